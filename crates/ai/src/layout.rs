//! The rules for names, and the configurations and services in which Nacos keeps things.

use rollcall_api_types::ai::AiKind;
use rollcall_core::{ConfigurationKey, ServiceKey, limits};
use xxhash_rust::xxh3::xxh3_128;

use crate::error::SpecError;
use crate::json::required;

const MANIFEST_SUFFIX: &str = "-mcp-versions.json";
const ENCODED_PREFIX: &str = "____:";
const MAX_VERSION: usize = 64;

/// A document that a version of an MCP server may have beside its specification.
#[derive(Debug)]
pub struct Attachment {
    /// Its field in requests.
    pub parameter: &'static str,
    pub(crate) group: &'static str,
    /// The field of the specification that has its data id.
    pub(crate) reference: &'static str,
    /// Its field in responses.
    pub(crate) field: &'static str,
    pub(crate) capability: &'static str,
    /// Without any of these fields it is not stored.
    pub(crate) contents: &'static [&'static str],
}

const MCP_SPECIFICATIONS: &str = "mcp-server";
const AGENT_VERSIONS: &str = "agent-version";

/// Tools and resources.
pub const ATTACHMENTS: [Attachment; 2] = [
    Attachment {
        parameter: "toolSpecification",
        group: "mcp-tools",
        reference: "toolsDescriptionRef",
        field: "toolSpec",
        capability: "TOOL",
        contents: &["tools", "securitySchemes", "encryptData"],
    },
    Attachment {
        parameter: "resourceSpecification",
        group: "mcp-resources",
        reference: "resourceDescriptionRef",
        field: "resourceSpec",
        capability: "RESOURCE",
        contents: &["resources", "resourceTemplates", "encryptData"],
    },
];

/// Where one MCP server or agent is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Location {
    /// Which of the two.
    pub kind: AiKind,
    /// Its namespace.
    pub namespace: String,
    /// The UUID of an MCP server, or the encoded name of an agent.
    pub id: String,
}

impl Location {
    /// The location of a manifest, unless its data id is of another form.
    pub fn of_manifest(kind: AiKind, key: &ConfigurationKey) -> Option<Self> {
        let id = match kind {
            AiKind::Mcp => key.data_id().strip_suffix(MANIFEST_SUFFIX)?,
            AiKind::Agent => key.data_id(),
        };
        Some(Location {
            kind,
            namespace: key.namespace().into(),
            id: id.into(),
        })
    }

    /// The configuration that lists the versions.
    pub fn manifest(&self) -> ConfigurationKey {
        let suffix = if self.kind == AiKind::Mcp {
            MANIFEST_SUFFIX
        } else {
            ""
        };
        ConfigurationKey::new(
            &self.namespace,
            manifest_group(self.kind),
            &format!("{}{suffix}", self.id),
        )
    }

    /// The configuration with the specification or the card of a version.
    pub fn specification(&self, version: &str) -> ConfigurationKey {
        match self.kind {
            AiKind::Mcp => self.part(MCP_SPECIFICATIONS, version),
            AiKind::Agent => {
                ConfigurationKey::new(&self.namespace, AGENT_VERSIONS, &format!("{}-{version}", self.id))
            }
        }
    }

    pub(crate) fn part(&self, group: &str, version: &str) -> ConfigurationKey {
        ConfigurationKey::new(
            &self.namespace,
            group,
            &format!("{}-{version}-{group}.json", self.id),
        )
    }

    /// All configurations that a version may have: the specification, and then the attachments.
    pub fn parts(&self, version: &str) -> Vec<ConfigurationKey> {
        let mut parts = vec![self.specification(version)];
        if self.kind == AiKind::Mcp {
            parts.extend(ATTACHMENTS.map(|attachment| self.part(attachment.group, version)));
        }
        parts
    }

    /// The tags of one of its configurations.
    pub fn tags(&self, key: &ConfigurationKey, name: &str) -> String {
        match self.kind {
            AiKind::Mcp if *key == self.manifest() => {
                format!("nacos.internal.config=mcp,mcpServerName={name}")
            }
            AiKind::Mcp => "nacos.internal.config=mcp".into(),
            AiKind::Agent => format!("nacos.internal.config={}", key.group()),
        }
    }
}

/// The group of manifests.
pub fn manifest_group(kind: AiKind) -> &'static str {
    match kind {
        AiKind::Mcp => "mcp-server-versions",
        AiKind::Agent => "agent",
    }
}

/// True for a group in which parts of MCP servers or agents are stored.
pub fn is_own_group(group: &str) -> bool {
    [AiKind::Mcp, AiKind::Agent].map(manifest_group).contains(&group)
        || [MCP_SPECIFICATIONS, AGENT_VERSIONS].contains(&group)
        || ATTACHMENTS.iter().any(|attachment| attachment.group == group)
}

/// The group of the services that exist only for endpoints.
pub fn endpoint_group(kind: AiKind) -> &'static str {
    match kind {
        AiKind::Mcp => "mcp-endpoints",
        AiKind::Agent => "agent-endpoints",
    }
}

/// The service that exists only for the endpoints of this version.
pub fn own_service(kind: AiKind, namespace: &str, name: &str, version: &str) -> ServiceKey {
    let name: &str = if kind == AiKind::Agent {
        &agent_id(name)
    } else {
        name
    };
    ServiceKey::new(namespace, endpoint_group(kind), &format!("{name}::{version}"))
}

/// True for [`own_service`] of any version.
pub fn is_own_service(service: &ServiceKey, kind: AiKind, namespace: &str, name: &str) -> bool {
    service
        .as_str()
        .starts_with(own_service(kind, namespace, name, "").as_str())
}

/// The name of an agent as a data id.
pub fn agent_id(name: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphabetic() || "-.:".contains(c);
    if name.chars().all(is_plain) {
        return name.into();
    }
    let encode = |c| {
        if is_plain(c) {
            String::from(c)
        } else {
            format!("_{:03}", u32::from(c))
        }
    };
    ENCODED_PREFIX.to_owned() + &name.chars().map(encode).collect::<String>()
}

/// A UUID of version 8 for a new MCP server. It follows from the name, so replicas agree on it also during a bridge, when
/// the store cannot decide. `attempt` rises while a renamed server has the id.
pub fn mcp_id(namespace: &str, name: &str, attempt: usize) -> String {
    let hash = xxh3_128(format!("{namespace} {name} {attempt}").as_bytes());
    let mut id = format!("{:032x}", hash & !(0xf << 76 | 3 << 62) | 8 << 76 | 2 << 62);
    [8, 13, 18, 23].into_iter().for_each(|at| id.insert(at, '-'));
    id
}

/// Checks an id that a caller has chosen.
pub fn check_id(id: &str) -> Result<(), SpecError> {
    let is_uuid = id.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && id.chars().all(|c| c == '-' || c.is_ascii_hexdigit());
    is_uuid
        .then_some(())
        .ok_or_else(|| SpecError::invalid("serverSpecification.id", "want a UUID"))
}

/// Checks the name of an MCP server or an agent.
pub fn check_name(kind: AiKind, field: &str, name: &str) -> Result<(), SpecError> {
    let is_printable = name.bytes().all(|byte| (b' '..=b'~').contains(&byte));
    match kind {
        AiKind::Mcp => check_word(field, name, 128, "-_/."),
        AiKind::Agent if required(field, name)?.len() > 64 || !is_printable => Err(SpecError::invalid(
            field,
            "want at most 64 printable ASCII characters",
        )),
        AiKind::Agent if name.starts_with(ENCODED_PREFIX) || name != name.trim() => Err(SpecError::invalid(
            field,
            "it must not begin with ____:, nor begin or end with a blank",
        )),
        AiKind::Agent => Ok(()),
    }
}

/// Checks a version. It becomes a part of data ids, and a colon would make names of services ambiguous.
pub fn check_version(field: &str, version: &str) -> Result<(), SpecError> {
    check_word(field, version, MAX_VERSION, "-_.")
}

fn check_word(field: &str, word: &str, most: usize, signs: &str) -> Result<(), SpecError> {
    let is_legal = required(field, word)?.len() <= most
        && word
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || signs.contains(c));
    let rule = || {
        SpecError::invalid(
            field,
            format_args!("want at most {most} letters, digits and {signs}"),
        )
    };
    is_legal.then_some(()).ok_or_else(rule)
}

/// The id of the namespace that a request names.
pub fn namespace(sent: &str) -> Result<&str, SpecError> {
    limits::check_namespace(sent).map_err(|violation| SpecError::invalid("namespaceId", violation))?;
    Ok(rollcall_core::model::configuration_key::namespace_of(sent))
}
