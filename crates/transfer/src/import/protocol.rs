//! What `rollcall config import` sends to a node in each batch, and what comes back.

use std::fmt;

use rollcall_consensus::parts::configurations::AuthorName;
use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use smol_str::SmolStr;

use crate::import::Item;

/// Largest number of configurations that are written at a time. One entry of the audit log has room for as many.
pub const MAX_ITEMS: usize = 200;

/// Configurations that are written at a time have about this many bytes, unless one alone has more.
pub const MAX_BYTES: usize = 1 << 20;

/// What to do with a configuration that exists already.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Policy {
    /// Stop.
    #[default]
    Abort,
    /// Leave it as it is.
    Skip,
    /// Replace it.
    Overwrite,
    /// Replace it if it came from a former server, and nobody has changed or removed it since.
    Update,
}

/// The kind of source. It stands in the author of each imported configuration, by which a repetition knows its own work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ImportKind {
    /// A zip file or a dump.
    File,
    /// A running server.
    Server,
}

impl ImportKind {
    fn tool(self) -> &'static str {
        match self {
            ImportKind::File => "import",
            ImportKind::Server => "rollcall-import",
        }
    }

    /// The author for the history, such as `alice (import)`.
    pub fn author(self, user: Option<&str>) -> SmolStr {
        AuthorName::of_tool(user, self.tool())
    }

    /// Whether an import from this kind of source has made this author.
    pub fn has_made(self, author: Option<&str>) -> bool {
        AuthorName::decode(author.unwrap_or_default()).tool == self.tool()
    }
}

/// How configurations are imported.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct Options {
    /// What to do with those that exist.
    pub policy: Policy,
    /// `None`: the import is no repetition, and cannot be continued.
    pub origin: Option<ImportKind>,
    /// Only find out the outcomes, and write nothing.
    pub check: bool,
}

/// What has become of one configuration, or would.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Outcome {
    /// It is new here.
    Created,
    /// It has replaced another one.
    Replaced,
    /// An earlier import has brought the same.
    ImportedBefore,
    /// Somebody has published the same.
    Equal,
    /// Another one is here, and the policy leaves it.
    Exists,
    /// With [`Policy::Update`]: somebody has changed or removed it here.
    ChangedHere,
    /// With [`Policy::Abort`]: an earlier one exists.
    NotTried,
    /// It breaks this rule.
    Refused(String),
}

/// The path.
pub const PATH: &str = "/rollcall/configurations/import";

/// The body of a request.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Batch {
    /// How to import.
    #[serde(default)]
    pub options: Options,
    /// Who imports, for the history. The name of a logged-in caller counts first.
    pub user: Option<String>,
    /// At most [`MAX_ITEMS`] configurations.
    #[serde(deserialize_with = "bounded")]
    pub items: Vec<Item>,
}

/// The data of a response.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Imported {
    /// One for each item.
    pub outcomes: Vec<Outcome>,
    /// Largest content and largest request that this node takes, in bytes.
    pub message_limit: usize,
    /// Whether this node still waits for the configurations of a former server.
    pub awaits_import: bool,
    /// Whether the settings of this node name a database of Nacos. Left out if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replaces_database: bool,
}

/// Stops reading at the first item above the limit.
fn bounded<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Item>, D::Error> {
    struct Items;
    impl<'de> Visitor<'de> for Items {
        type Value = Vec<Item>;

        fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(out, "a list of at most {MAX_ITEMS} configurations")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Vec<Item>, A::Error> {
            let mut items = Vec::new();
            while let Some(item) = list.next_element()? {
                if items.len() == MAX_ITEMS {
                    return Err(Error::invalid_length(MAX_ITEMS + 1, &self));
                }
                items.push(item);
            }
            Ok(items)
        }
    }
    deserializer.deserialize_seq(Items)
}
