//! Configurations: texts under (namespace, group, data id), their gray releases, and what they were before.
//!
//! | files | contents |
//! |---|---|
//! | `commands.rs`, [`rules`] | applies commands; which edits need a review or a rollout |
//! | [`change_sets`] | which versions belong to one set |
//! | `reverts.rs` | which edits take back the last change |
//! | `publish.rs` | what each edit changes |
//! | `history.rs` | former texts, and when they go |
//! | [`eviction`] | which of them give way when the history is full |
//! | [`marks`] | the names that a new store lacks although listeners have copies |
//! | [`reserved`] | the groups in which features keep their own data |
//! | `annotations.rs` | the facts in the name of an author and in a note |
//! | `queries.rs` | what the rest of the program reads |

mod annotations;
pub mod change_sets;
mod commands;
pub mod eviction;
mod history;
pub mod marks;
mod publish;
mod queries;
pub mod reserved;
mod reverts;
pub mod rules;
#[cfg(test)]
mod tests;

use std::ops::Range;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

pub use self::annotations::AuthorName;
pub use self::commands::check_rules;
pub use self::history::{ChangeKind, Entry, Recorded, first_number, version_of};
pub(in crate::parts) use self::publish::{edit, holds, release, releases};
pub(crate) use self::queries::visit_sizes;
pub use self::queries::{
    Text, entries, entry, has_had_any, has_history_in, history_end, md5_after, oldest_entry, recorded,
    recorded_before, recorded_in, text,
};
pub use self::reverts::was_undone;
use self::rules::{Exemption, Pattern, Reach, Rule, RuleViolation};
use crate::parts::instances;

/// Key of the row with all rules.
const RULES: &[u8] = b"rules";

/// Names one configuration.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Key {
    /// Namespace.
    pub namespace: SmolStr,
    /// Group.
    pub group: SmolStr,
    /// Data id.
    pub data_id: SmolStr,
}

/// A release: a text of a configuration with its attributes. This type has everything but the text itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release {
    /// Number of the write that has created the configuration, or its gray release. Stays the same with each change.
    pub id: u64,
    /// Number of the write that has brought the text. Rises with each change.
    pub version: u64,
    /// MD5 of the text.
    pub md5: [u8; 16],
    /// Length of the text, in bytes.
    pub size: u64,
    /// Time of the creation, in milliseconds since 1970.
    pub created: u64,
    /// Time of the last change, in milliseconds since 1970.
    pub modified: u64,
    /// Who has made the last change.
    pub author: Author,
    /// Everything else that the author says about the text.
    pub attributes: Attributes,
    /// Who reads a gray release; `None` for the text that all others read.
    pub audience: Option<Audience>,
}

/// Who has written something.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Author {
    /// User, as the client names itself.
    pub user: Option<SmolStr>,
    /// IP address.
    pub ip: SmolStr,
}

impl Author {
    /// The name of the user; empty without one.
    pub fn name(&self) -> AuthorName<'_> {
        AuthorName::decode(self.user.as_deref().unwrap_or_default())
    }
}

/// What an author says about a text. `None` where nothing was said.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attributes {
    /// Form of the text, such as `yaml`.
    pub kind: Option<SmolStr>,
    /// Application.
    pub app: Option<SmolStr>,
    /// Tags for searches, with commas between them.
    pub tags: Option<SmolStr>,
    /// Description.
    pub description: Option<SmolStr>,
    /// What the text is for.
    pub purpose: Option<SmolStr>,
    /// What a change brings about.
    pub effect: Option<SmolStr>,
    /// Schema of the text.
    pub schema: Option<SmolStr>,
    /// Key of a client that has encrypted the text. Nobody else uses it.
    pub encrypted_key: Option<SmolStr>,
}

/// The readers of a gray release.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Audience {
    /// Clients at these IP addresses, with commas between them.
    Addresses(SmolStr),
    /// Clients with this tag.
    Tag(SmolStr),
}

/// Names a release of a configuration.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ReleaseKey {
    /// The formal release, for all who read no gray release.
    Formal,
    /// The gray release for some addresses. There is one at most.
    Beta,
    /// The gray release for a tag.
    Tag(SmolStr),
}

/// When a text may be published.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    /// Always.
    None,
    /// If the present text has this MD5, in lower case hexadecimal digits, or if there is none.
    Md5(String),
    /// If there is none.
    Absent,
    /// If no other configuration of its group has its application. Only for a [`Command::Batch`], which has its level.
    UniqueApp,
}

/// A text to publish.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Publication {
    /// The configuration.
    pub key: Key,
    /// The text.
    #[serde(with = "crate::as_bytes")]
    pub text: Vec<u8>,
    /// MD5 of the text.
    pub md5: [u8; 16],
    /// What the author says about the text.
    pub attributes: Attributes,
    /// The readers; `None` for everybody.
    pub audience: Option<Audience>,
    /// When to publish.
    pub condition: Condition,
}

/// Who wants a change, and when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Authorship {
    /// The author.
    pub author: Author,
    /// Time, in milliseconds since 1970.
    pub time: u64,
    /// How much history stays.
    pub kept: Kept,
}

/// How much history stays.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Kept {
    /// Entries before this time go, in milliseconds since 1970.
    pub since: u64,
    /// Largest number of bytes of all entries.
    pub bytes: u64,
}

/// A change of configurations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Publishes a text.
    Publish(Box<Publication>, Authorship),
    /// Removes a release. With the formal one go all gray ones.
    Remove(Key, ReleaseKey, Authorship),
    /// Makes a gray release the formal release, and ends the gray release.
    Promote(Key, ReleaseKey, Authorship),
    /// Says that all configurations of a former server are here, or that there are none to bring.
    Complete,
    /// Does one of the first three, on conditions and with a note.
    Edit(Box<Edit>),
    /// Does all edits in order, or none. Each gets a version of its own. Several edits must be about the formal releases of
    /// different configurations.
    Batch(Vec<Edit>, Exemption),
    /// Adds a rule, or replaces the one with its pattern.
    SetRule(Box<Rule>),
    /// Removes a rule.
    RemoveRule(Pattern),
    /// Does a [`Command::Batch`], and just before its edits changes the persistent instances to which the texts refer. Does
    /// all or nothing. The commands about instances must have no conditions.
    BatchWithInstances(Vec<Edit>, Exemption, Vec<instances::Command>),
    /// Does a [`Command::BatchWithInstances`], and tells the rules whom each edit reaches.
    RuledBatch(Vec<(Edit, Reach)>, Exemption, Vec<instances::Command>),
    /// Does a [`Command::SetRule`], for a rule whose plan every member must enforce.
    SetEnforcingRule(Box<Rule>),
    /// Removes the entries of the history with these numbers, which [`eviction::plan`] has chosen.
    Evict(Vec<u64>),
    /// Notes which names are missing, or no longer are.
    Mark(Vec<(Key, marks::Mark)>),
    /// Does a [`Command::RuledBatch`] of several files, and notes that they are one [set](change_sets).
    Together(Vec<(Edit, Reach)>, Exemption),
}

impl Command {
    /// The command for a change set. One of a single file is an ordinary batch.
    pub fn change_set(edits: Vec<(Edit, Reach)>, exemption: Exemption) -> Self {
        match edits.len() {
            0 | 1 => Command::RuledBatch(edits, exemption, Vec::new()),
            _ => Command::Together(edits, exemption),
        }
    }
}

#[cfg(test)]
impl From<Edit> for Command {
    /// The command with which the first releases have written the edit.
    fn from(edit: Edit) -> Self {
        if !edit.base.is_empty() || edit.note.is_some() {
            return Command::Edit(Box::new(edit));
        }
        match edit.action {
            Action::Publish(publication) => Command::Publish(publication, edit.origin),
            Action::Remove(key, which) => Command::Remove(key, which, edit.origin),
            Action::Promote(key, which) => Command::Promote(key, which, edit.origin),
        }
    }
}

/// A change with conditions on versions, and a note. Unlike an MD5, a version also notices a change of attributes, a
/// removal, and a removal that was undone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edit {
    /// What to do.
    pub action: Action,
    /// Releases of the configuration, each with the version that it must have; 0 if it must not exist.
    pub base: Vec<(ReleaseKey, u64)>,
    /// Why. Stays as long as the entries in the history.
    pub note: Option<SmolStr>,
    /// Who, and when.
    pub origin: Authorship,
}

impl Edit {
    /// An edit without base versions and without a note.
    pub fn plain(action: Action, origin: Authorship) -> Self {
        Edit {
            action,
            base: Vec::new(),
            note: None,
            origin,
        }
    }
}

/// What an [`Edit`] does: the same as the command of this name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Publishes a text.
    Publish(Box<Publication>),
    /// Removes a release.
    Remove(Key, ReleaseKey),
    /// Promotes a gray release.
    Promote(Key, ReleaseKey),
}

impl Action {
    /// The configuration.
    pub fn key(&self) -> &Key {
        match self {
            Action::Publish(publication) => &publication.key,
            Action::Remove(key, _) | Action::Promote(key, _) => key,
        }
    }
}

/// What a command has done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The text is published.
    Published {
        /// Version of the release.
        version: u64,
    },
    /// The release is removed.
    Removed,
    /// There was no such release.
    Missing,
    /// Nothing has changed, because the condition does not hold.
    Refused,
    /// The command is done, and has no result.
    Done,
    /// Nothing has changed, because a rule forbids it.
    Forbidden(Box<RuleViolation>),
    /// Nothing has changed, because a rollout has the only gray release.
    RollingOut,
    /// All files of a set are changed.
    Together {
        /// The id of the set.
        id: u64,
    },
}

/// What readers learn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// A release has changed.
    Release {
        /// The configuration.
        key: Key,
        /// The release.
        which: ReleaseKey,
        /// Its new state; `None`: removed.
        now: Option<Box<Release>>,
    },
    /// All configurations of a former server are here.
    Complete,
    /// The history has a new entry. Comes only when a command is applied, never while all data follow anew.
    Recorded(Box<Recorded>),
    /// These are all rules now.
    Rules(Vec<Rule>),
    /// A name has this mark now.
    Marked(Key, marks::Mark),
    /// These versions are one set. Comes before their entries, and never while all data follow anew.
    Set(Range<u64>),
}

impl Release {
    /// The MD5 of the text as clients know it.
    pub fn md5_text(&self) -> String {
        hex(&self.md5)
    }
}

impl ReleaseKey {
    /// The release that these readers get.
    pub fn of(audience: Option<&Audience>) -> ReleaseKey {
        match audience {
            None => ReleaseKey::Formal,
            Some(Audience::Addresses(_)) => ReleaseKey::Beta,
            Some(Audience::Tag(tag)) => ReleaseKey::Tag(tag.clone()),
        }
    }
}

/// The key of the row with the text of a version.
pub(in crate::parts) fn text_key(version: u64) -> [u8; 8] {
    version.to_be_bytes()
}

/// Bytes as lower case hexadecimal digits.
pub fn hex(bytes: &[u8]) -> String {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits
        .map(|digit| char::from(DIGITS[usize::from(digit)]))
        .collect()
}
