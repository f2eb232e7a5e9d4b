//! A checked version that somebody wants to store, and the configurations that it becomes.

use jiff::Timestamp;
use rollcall_api_types::ColdSort;
use rollcall_api_types::ai::AiKind;
use rollcall_core::{ConfigurationKey, Instance, Millis, ServiceKey};
use serde_json::Value;

use crate::error::SpecError;
use crate::json;
use crate::layout::{ATTACHMENTS, Location};
use crate::manifest::Manifest;

/// A configuration with its new content; `None` removes it.
pub type Write = (ConfigurationKey, Option<String>);

/// A version of an MCP server or an agent.
#[derive(Clone, Debug, Default)]
pub struct NewVersion {
    /// Which of the two.
    pub kind: AiKind,
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub name: String,
    /// The id that the caller gives for an MCP server, or empty.
    pub id: String,
    /// The version.
    pub version: String,
    /// True to make it the latest. The first version always is.
    pub as_latest: bool,
    /// The services whose addresses its readers will see.
    pub services: Vec<ServiceKey>,
    /// The fixed address of a `DIRECT` endpoint, with its service.
    pub direct: Option<(ServiceKey, Instance)>,
    pub(crate) specification: Value,
    /// In the order of [`ATTACHMENTS`].
    pub(crate) attachments: Vec<Option<String>>,
}

impl NewVersion {
    /// Adds the version to `manifest`, and returns the writes. In their order, no document refers to a missing one.
    pub fn writes(
        &self,
        location: &Location,
        manifest: &mut Manifest,
        now: Millis,
    ) -> Result<Vec<Write>, SpecError> {
        let time = Timestamp::from_second((now.0 / 1000).cast_signed()).unwrap_or(Timestamp::MAX);
        let is_latest = manifest.add(&self.version, self.as_latest, &time.to_string())?;
        let (mut specification, mut writes, mut capabilities) =
            (self.specification.clone(), Vec::new(), Vec::new());
        for (attachment, content) in ATTACHMENTS.iter().zip(&self.attachments) {
            let key = location.part(attachment.group, &self.version);
            if content.is_some() {
                specification[attachment.reference] = key.data_id().into();
                capabilities.push(attachment.capability);
            }
            writes.push((key, content.clone()));
        }
        if self.kind == AiKind::Mcp {
            specification["id"] = location.id.as_str().into();
            specification["capabilities"] = capabilities.into();
            specification["versionDetail"] = manifest.detail(&self.version);
        }
        if is_latest {
            manifest.describe(&specification);
        }
        writes.push((
            location.specification(&self.version),
            Some(specification.to_string()),
        ));
        writes.push((location.manifest(), Some(manifest.stored().to_string())));
        writes.cold_sort_by_key(|(_, content)| content.is_none());
        for (key, content) in &writes {
            // The added fields must not make it unreadable.
            json::check_limits(key.data_id(), content.as_deref().unwrap_or_default().as_bytes())?;
        }
        Ok(writes)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::agent::{CardReader, RegistrationType, check_card};
    use crate::definition::Definition;
    use crate::mcp::Specifications;

    fn store(new: &NewVersion, manifest: &mut Manifest) -> Result<(Location, Vec<Write>), SpecError> {
        let location = Location {
            kind: new.kind,
            namespace: "public".into(),
            id: "ID".into(),
        };
        new.writes(&location, manifest, Millis(1_500))
            .map(|writes| (location, writes))
    }

    fn server(version: usize) -> NewVersion {
        let sent = Specifications {
            server: json!({"version": version.to_string()}),
            attachments: [json!({"tools": []}), Value::Null],
            ..Specifications::default()
        };
        sent.check("", "weather").unwrap()
    }

    #[test]
    fn a_manifest_is_written_after_its_parts_and_before_removals() {
        let (_, writes) = store(&server(1), &mut Manifest::new(AiKind::Mcp)).unwrap();
        let ids: Vec<_> = writes.iter().map(|(key, _)| key.data_id()).collect();
        assert_eq!(
            ids,
            [
                "ID-1-mcp-tools.json",
                "ID-1-mcp-server.json",
                "ID-mcp-versions.json",
                "ID-1-mcp-resources.json"
            ]
        );
        let manifest = json!({
            "id": "ID", "name": "weather", "enabled": true, "capabilities": ["TOOL"], "latestPublishedVersion": "1",
            "versionDetails": [{"version": "1", "release_date": "1970-01-01T00:00:01Z", "is_latest": true}],
        });
        assert_eq!((&writes[2].1, &writes[3].1), (&Some(manifest.to_string()), &None));
    }

    #[test]
    fn a_full_manifest_takes_no_new_version_but_changes_of_old_ones() {
        let versions: Vec<_> = (0..1_000).map(|n| json!({"version": n.to_string()})).collect();
        let stored = json!({"name": "weather", "versionDetails": versions}).to_string();
        let mut manifest = Manifest::parse(AiKind::Mcp, stored.as_bytes()).unwrap();
        assert!(store(&server(1_000), &mut manifest).is_err());
        assert!(store(&server(5), &mut manifest).is_ok());
    }

    #[test]
    fn readers_of_a_card_spread_and_keep_their_endpoint_when_another_leaves() {
        let card = json!({"name": "a", "version": "1", "protocolVersion": "1", "preferredTransport": "JSONRPC", "url": "u"});
        let mut manifest = Manifest::new(AiKind::Agent);
        let (location, writes) = store(
            &check_card("", card, RegistrationType::Service).unwrap(),
            &mut manifest,
        )
        .unwrap();
        let definition = Definition::parse(
            &location,
            &manifest,
            "1",
            &[writes[0].1.as_deref().map(str::as_bytes)],
        )
        .unwrap();
        let url = |seed, n_endpoints| {
            let mut out = definition.head.to_vec();
            let lookup = |_: &ServiceKey| {
                (1..=n_endpoints)
                    .map(|port| Instance::at("h", port).into())
                    .collect()
            };
            definition.write_tail(
                &lookup,
                CardReader {
                    seed,
                    registration: None,
                },
                &mut out,
            );
            json::parse("", &out).unwrap()["url"].take()
        };
        let moved: Vec<_> = (0..90).filter(|seed| url(*seed, 3) != url(*seed, 2)).collect();
        assert!(
            (15..45).contains(&moved.len()) && moved.iter().all(|seed| url(*seed, 3) == "http://h:3"),
            "{moved:?}"
        );
    }
}
