//! Checks the card of an A2A agent, and puts its endpoints into it.

use rollcall_api_types::ai::AiKind;
use rollcall_core::{Instance, Metadata, ServiceKey};
use serde_json::{Value, json};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::endpoints::{Lookup, url};
use crate::error::SpecError;
use crate::json::{fill, items, or, remove, required, text, without_nulls};
use crate::release::NewVersion;
use crate::{layout, shape};

const DEFAULT_TRANSPORT: &str = "JSONRPC";
const DEFAULT_PROTOCOL_VERSION: &str = "0.3.0";
/// Where a card of A2A 1.0 has its URLs, the preferred one first.
const INTERFACES: &str = "supportedInterfaces";
const TRANSPORT: &str = "__nacos.agent.endpoint.transport__";
const PATH: &str = "__nacos.agent.endpoint.path__";
const TLS: &str = "__nacos.agent.endpoint.supportTls__";
const PROTOCOL: &str = "__nacos.agent.endpoint.protocol__";
const QUERY: &str = "__nacos.agent.endpoint.query__";
/// The fields that only an interface of A2A 1.0 has, each with its key in the metadata of an endpoint.
const LATER_FIELDS: [(&str, &str); 2] = [
    ("tenant", "__nacos.agent.endpoint.tenant__"),
    ("protocolVersion", "__nacos.agent.endpoint.protocolVersion__"),
];

/// Where the URLs in a card come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegistrationType {
    /// The card itself.
    Url,
    /// The registered endpoints, if there are any.
    Service,
}

impl RegistrationType {
    /// `None` for an empty text.
    pub fn parse(text: &str) -> Result<Option<Self>, SpecError> {
        match text.to_ascii_uppercase().as_str() {
            "" => Ok(None),
            "URL" => Ok(Some(Self::Url)),
            "SERVICE" => Ok(Some(Self::Service)),
            _ => Err(SpecError::invalid("registrationType", "want URL or SERVICE")),
        }
    }
}

/// Fills the fields of A2A 0.3 from the interface of A2A 1.0 that they describe, or with the defaults of the A2A SDK.
pub(crate) fn complete_interface(card: &mut Value) {
    let url = text(&card["url"]).trim();
    let described = items(&card[INTERFACES])
        .iter()
        .find(|one| url.is_empty() || one["url"] == url);
    let described = described.cloned().unwrap_or_default();
    for (field, its_field, default) in [
        ("url", "url", ""),
        ("preferredTransport", "protocolBinding", DEFAULT_TRANSPORT),
        ("protocolVersion", "protocolVersion", DEFAULT_PROTOCOL_VERSION),
    ] {
        let value = or(text(&card[field]), or(text(&described[its_field]), default)).into();
        card[field] = value;
    }
}

/// Gives each further interface both names of its transport. Java copies interfaces of A2A 1.0 there, and Python reads `transport`.
fn complete_transports(card: &mut Value) {
    let further = card.get_mut("additionalInterfaces").and_then(Value::as_array_mut);
    for one in further.into_iter().flatten().filter(|one| one.is_object()) {
        let transport = or(text(&one["transport"]), text(&one["protocolBinding"])).to_owned();
        for field in ["transport", "protocolBinding"] {
            if !transport.is_empty() {
                fill(&mut one[field], transport.as_str());
            }
        }
    }
}

/// Checks a card, and fills the fields without which the Python SDK refuses it.
pub fn check_card(
    namespace: &str,
    mut card: Value,
    registration: RegistrationType,
) -> Result<NewVersion, SpecError> {
    complete_transports(&mut card);
    shape::CARD.conform("agentCard", &mut card)?;
    layout::check_name(AiKind::Agent, "agentCard.name", text(&card["name"]))?;
    layout::check_version("agentCard.version", text(&card["version"]))?;
    complete_interface(&mut card);
    required("agentCard.url", text(&card["url"]))?;
    remove(
        &mut card,
        &["latestVersion", "latestPublishedVersion", "versionDetails"],
    );
    fill(&mut card["description"], "");
    fill(&mut card["capabilities"], json!({}));
    for field in ["skills", "defaultInputModes", "defaultOutputModes"] {
        fill(&mut card[field], json!([]));
    }
    for skill in card["skills"].as_array_mut().into_iter().flatten() {
        ["id", "name", "description"]
            .iter()
            .for_each(|field| fill(&mut skill[field], ""));
        fill(&mut skill["tags"], json!([]));
    }
    if let Some(provider) = card.get_mut("provider") {
        ["organization", "url"]
            .iter()
            .for_each(|field| fill(&mut provider[field], ""));
    }
    card["registrationType"] = match registration {
        RegistrationType::Url => "URL".into(),
        RegistrationType::Service => "SERVICE".into(),
    };
    Ok(NewVersion {
        kind: AiKind::Agent,
        namespace: layout::namespace(namespace)?.into(),
        name: text(&card["name"]).into(),
        version: text(&card["version"]).into(),
        specification: card,
        ..NewVersion::default()
    })
}

/// The metadata of the instance for an endpoint.
pub fn endpoint_metadata(
    transport: &str,
    protocol: &str,
    has_tls: bool,
    path: &str,
    query: &str,
) -> Metadata {
    let pairs = [
        (TRANSPORT, or(transport, DEFAULT_TRANSPORT)),
        (PROTOCOL, protocol),
        (TLS, if has_tls { "true" } else { "false" }),
        (PATH, path),
        (QUERY, query),
    ];
    Metadata::from_pairs(pairs.map(|(key, value)| (key.into(), value.into())))
}

/// The metadata of an endpoint with its tenant and its version of A2A, where they are not blank.
pub fn with_later_fields(metadata: &Metadata, tenant: &str, protocol_version: &str) -> Metadata {
    let later = LATER_FIELDS
        .map(|(_, key)| key)
        .into_iter()
        .zip([tenant, protocol_version]);
    let given = later.filter(|(_, value)| !value.trim().is_empty());
    Metadata::from_pairs(
        metadata
            .iter()
            .cloned()
            .chain(given.map(|(key, value)| (key.into(), value.into()))),
    )
}

fn interface(instance: &Instance) -> Value {
    let said = |key| instance.metadata.get(key).unwrap_or_default();
    let scheme = or(said(PROTOCOL), "http").to_ascii_lowercase();
    let scheme: &str = if scheme == "http" && said(TLS) == "true" {
        "https"
    } else {
        &scheme
    };
    let mut url = url(scheme, instance, said(PATH));
    if !said(QUERY).is_empty() {
        url.extend(["?", said(QUERY)]);
    }
    let mut interface = json!({"url": url, "transport": or(said(TRANSPORT), DEFAULT_TRANSPORT)});
    for (field, key) in LATER_FIELDS.into_iter().filter(|(_, key)| !said(key).is_empty()) {
        interface[field] = said(key).into();
    }
    interface
}

/// What the card for one reader depends on.
#[derive(Clone, Copy, Debug, Default)]
pub struct CardReader {
    /// `None` for the stored type.
    pub registration: Option<RegistrationType>,
    /// Tells readers apart, so that they spread over the endpoints.
    pub seed: u64,
}

/// The sources of the endpoints of one version of an agent.
#[derive(Debug)]
pub(crate) struct AgentEndpoints {
    pub(crate) service: ServiceKey,
    pub(crate) registration: RegistrationType,
    stored: Value,
    protocol_version: String,
}

impl AgentEndpoints {
    /// Takes the fields that depend on endpoints out of `card`.
    pub(crate) fn take(service: ServiceKey, card: &mut Value) -> Result<Self, SpecError> {
        const FIELDS: [&str; 4] = ["url", "preferredTransport", "additionalInterfaces", INTERFACES];
        required("url", text(&card["url"]))?;
        let stored = without_nulls(
            FIELDS
                .into_iter()
                .map(|field| (field, card[field].take()))
                .collect(),
        );
        remove(card, &FIELDS);
        let registration =
            RegistrationType::parse(text(&card["registrationType"]))?.unwrap_or(RegistrationType::Url);
        let mut endpoints = AgentEndpoints {
            service,
            registration,
            stored,
            protocol_version: text(&card["protocolVersion"]).into(),
        };
        if items(&endpoints.stored[INTERFACES]).is_empty() {
            let stored = &endpoints.stored;
            let preferred = json!({"url": stored["url"], "transport": stored["preferredTransport"]});
            endpoints.stored[INTERFACES] =
                endpoints.supported_interfaces(&preferred, items(&stored["additionalInterfaces"]));
        }
        Ok(endpoints)
    }

    /// Chooses `url` by rendezvous hashing: a reader keeps its endpoint when another one leaves.
    pub(crate) fn fields(&self, lookup: Lookup<'_>, reader: CardReader) -> Value {
        let all: Vec<_> = match reader.registration.unwrap_or(self.registration) {
            RegistrationType::Service => lookup(&self.service).iter().map(|one| interface(one)).collect(),
            RegistrationType::Url => Vec::new(),
        };
        let rank = |one: &&Value| {
            let is_preferred =
                text(&one["transport"]).eq_ignore_ascii_case(text(&self.stored["preferredTransport"]));
            (
                is_preferred,
                xxh3_64_with_seed(text(&one["url"]).as_bytes(), reader.seed),
            )
        };
        let Some(chosen) = all.iter().max_by_key(rank) else {
            return self.stored.clone();
        };
        let interfaces = self.supported_interfaces(chosen, &all);
        json!({"url": chosen["url"], "preferredTransport": chosen["transport"], "additionalInterfaces": all, INTERFACES: interfaces})
    }

    /// Endpoints in the form of A2A 1.0, where the preferred one comes first.
    fn supported_interfaces(&self, preferred: &Value, all: &[Value]) -> Value {
        let is_other = |one: &&Value| {
            ["url", "transport", "tenant"]
                .iter()
                .any(|field| one[field] != preferred[field])
        };
        let in_order = [preferred].into_iter().chain(all.iter().filter(is_other));
        in_order.map(|one| self.supported_interface(one)).collect()
    }

    /// An endpoint in the form of A2A 1.0, with the further fields of the stored interface for its transport.
    fn supported_interface(&self, endpoint: &Value) -> Value {
        let transport = text(&endpoint["transport"]);
        let stored = items(&self.stored[INTERFACES])
            .iter()
            .filter(|one| one.is_object())
            .find(|one| text(&one["protocolBinding"]).eq_ignore_ascii_case(transport));
        let mut interface = stored
            .cloned()
            .unwrap_or_else(|| json!({"protocolBinding": transport}));
        interface["url"] = endpoint["url"].clone();
        for (field, _) in LATER_FIELDS
            .into_iter()
            .filter(|(field, _)| endpoint[field].is_string())
        {
            interface[field] = endpoint[field].clone();
        }
        fill(&mut interface["protocolVersion"], self.protocol_version.as_str());
        interface
    }

    pub(crate) fn urls(&self, lookup: Lookup<'_>) -> Vec<String> {
        let fields = self.fields(lookup, CardReader::default());
        let all = items(&fields["additionalInterfaces"])
            .iter()
            .chain(items(&fields[INTERFACES]));
        let urls: std::collections::BTreeSet<_> = all.chain([&fields]).map(|one| text(&one["url"])).collect();
        urls.into_iter()
            .filter(|url| !url.is_empty())
            .map(str::to_owned)
            .collect()
    }
}
