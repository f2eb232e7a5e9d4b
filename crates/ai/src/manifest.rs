//! The document that lists the versions of an MCP server or an agent, and repeats fields of the latest one.

use rollcall_api_types::ai::{AiKind, AiVersion};
use serde_json::{Value, json};

use crate::error::SpecError;
use crate::json::{self, fill, items, text, without_nulls};
use crate::shape;

/// Most versions of one MCP server or agent. Each response for a server lists them all.
const MAX_VERSIONS: usize = 1_000;
/// The fields of a server specification that its manifest repeats.
const REPEATED: [&str; 8] = [
    "id",
    "name",
    "description",
    "protocol",
    "frontProtocol",
    "repository",
    "capabilities",
    "enabled",
];

/// A manifest.
#[derive(Clone, Debug)]
pub struct Manifest {
    kind: AiKind,
    fields: Value,
    versions: Vec<Value>,
    latest: String,
}

/// Checks the types in a specification or a card.
pub(crate) fn conform(kind: AiKind, path: &str, document: &mut Value) -> Result<(), SpecError> {
    match kind {
        AiKind::Mcp => shape::SERVER.conform(path, document),
        AiKind::Agent => shape::CARD.conform(path, document),
    }
}

impl Manifest {
    /// A manifest without versions.
    pub fn new(kind: AiKind) -> Self {
        Manifest {
            kind,
            fields: json!({}),
            versions: Vec::new(),
            latest: String::new(),
        }
    }

    /// Reads a stored manifest. If it names no latest version, that is the one added last.
    pub fn parse(kind: AiKind, stored: &[u8]) -> Result<Self, SpecError> {
        let mut fields = json::parse("manifest", stored)?;
        shape::MANIFEST.conform("manifest", &mut fields)?;
        conform(kind, "manifest", &mut fields)?;
        let (versions, latest) = (
            items(&fields["versionDetails"]).to_vec(),
            text(&fields["latestPublishedVersion"]).into(),
        );
        let mut manifest = Manifest {
            kind,
            fields,
            versions,
            latest,
        };
        manifest.choose_latest();
        json::required("manifest.versionDetails", &manifest.latest)?;
        Ok(manifest)
    }

    /// The name of the server or agent.
    pub fn name(&self) -> &str {
        text(&self.fields["name"])
    }

    /// The version for clients that name none; empty without versions.
    pub fn latest(&self) -> &str {
        &self.latest
    }

    /// The names of the versions, the oldest first.
    pub fn versions(&self) -> impl DoubleEndedIterator<Item = &str> {
        self.versions.iter().map(|detail| text(&detail["version"]))
    }

    /// True when it lists this version.
    pub fn has(&self, version: &str) -> bool {
        self.versions().any(|known| known == version)
    }

    /// Adds a version, or dates it anew. Returns true when it is the latest.
    pub(crate) fn add(&mut self, version: &str, as_latest: bool, time: &str) -> Result<bool, SpecError> {
        if !self.has(version) {
            if self.versions.len() >= MAX_VERSIONS {
                return Err(SpecError::invalid(
                    "version",
                    format_args!("want at most {MAX_VERSIONS} versions; remove old ones"),
                ));
            }
            self.versions.push(json!({"version": version}));
        }
        for detail in self
            .versions
            .iter_mut()
            .filter(|detail| detail["version"] == version)
        {
            match self.kind {
                AiKind::Mcp if as_latest => detail["release_date"] = time.into(),
                AiKind::Mcp => fill(&mut detail["release_date"], time),
                AiKind::Agent => {
                    fill(&mut detail["createdAt"], time);
                    detail["updatedAt"] = time.into();
                }
            }
        }
        if as_latest {
            self.latest = version.into();
        }
        self.choose_latest();
        Ok(self.latest == version)
    }

    /// Takes the fields of the latest version.
    pub(crate) fn describe(&mut self, specification: &Value) {
        match self.kind {
            AiKind::Mcp => REPEATED
                .iter()
                .for_each(|field| self.fields[field] = specification[field].clone()),
            AiKind::Agent => self.fields = specification.clone(),
        }
    }

    /// Takes the fields of a stored version that has become the latest. Keeps the name, as that version may have a former one.
    pub fn fall_back_to(&mut self, stored: &[u8]) {
        if let Ok(mut specification) = json::parse("", stored)
            && conform(self.kind, "", &mut specification).is_ok()
        {
            specification["name"] = self.name().into();
            self.describe(&specification);
        }
    }

    /// Removes the versions that pass a test.
    pub fn remove(&mut self, is_meant: impl Fn(&str) -> bool) {
        self.versions.retain(|detail| !is_meant(text(&detail["version"])));
        self.choose_latest();
    }

    fn choose_latest(&mut self) {
        if !self.has(&self.latest) {
            let last = self.versions().next_back().unwrap_or_default().to_owned();
            self.latest = last;
        }
        let flag = if self.kind == AiKind::Mcp {
            "is_latest"
        } else {
            "latest"
        };
        for detail in &mut self.versions {
            detail[flag] = (detail["version"] == self.latest).into();
        }
    }

    /// The versions in the form of Nacos.
    pub fn details(&self) -> &[Value] {
        &self.versions
    }

    pub(crate) fn detail(&self, version: &str) -> Value {
        self.versions
            .iter()
            .find(|detail| detail["version"] == version)
            .cloned()
            .unwrap_or_default()
    }

    /// The versions in the form of the native API.
    pub fn history(&self) -> Vec<AiVersion> {
        let version = |detail: &Value| AiVersion {
            version: text(&detail["version"]).into(),
            latest: detail["version"] == self.latest,
            released: json::or(text(&detail["release_date"]), text(&detail["createdAt"]))
                .parse()
                .ok(),
        };
        self.versions.iter().map(version).collect()
    }

    /// The stored form.
    pub fn stored(&self) -> Value {
        let mut stored = without_nulls(self.fields.clone());
        stored["latestPublishedVersion"] = self.latest().into();
        stored["versionDetails"] = self.details().into();
        stored
    }

    /// The form in lists of Nacos.
    pub fn listed(&self) -> Value {
        let mut listed = self.stored();
        if self.kind == AiKind::Mcp {
            listed["version"] = self.latest().into();
            listed["versionDetail"] = self.detail(&self.latest);
            fill(&mut listed["enabled"], true);
            fill(&mut listed["protocol"], Value::Null); // The MCP router needs the field.
        }
        listed
    }
}
