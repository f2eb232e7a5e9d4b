//! A configuration as a line of a backup. Its history is not in the backup.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rollcall_configs::draft::Draft;
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{Attributes, Audience, Condition, Key, Release};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use smol_str::SmolStr;

/// See [`Item::Configuration`](super::item::Item::Configuration).
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ConfigurationItem {
    namespace: SmolStr,
    group: SmolStr,
    data_id: SmolStr,
    #[serde(serialize_with = "write_text", deserialize_with = "read_text")]
    content: String,
    /// Addresses that read a gray release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    beta_ips: Option<SmolStr>,
    /// Tag of the clients that read a gray release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tag: Option<SmolStr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    r#type: Option<SmolStr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    app_name: Option<SmolStr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    config_tags: Option<SmolStr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    desc: Option<SmolStr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    r#use: Option<SmolStr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    effect: Option<SmolStr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    schema: Option<SmolStr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    encrypted_data_key: Option<SmolStr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    src_user: Option<SmolStr>,
}

/// The forms of a text in a line.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Text {
    Plain(String),
    Encoded { base64: String },
}

/// JSON needs up to six bytes for a control character. So write a text with many of them in Base64. Then each text grows to 2.5
/// times its length at most, and fits into a request that restores it.
pub(super) fn write_text<S: Serializer>(text: &str, to: S) -> Result<S::Ok, S::Error> {
    let is_long_in_json = |byte: &u8| *byte < b' ' && !b"\n\r\t".contains(byte);
    if text.bytes().filter(is_long_in_json).count() <= text.len() / 8 {
        return to.serialize_str(text);
    }
    let base64 = STANDARD.encode(text);
    Text::Encoded { base64 }.serialize(to)
}

pub(super) fn read_text<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    let wrong = || D::Error::custom("content is no text in UTF-8, neither plain nor as {\"base64\":\"...\"}");
    match Text::deserialize(from).map_err(|_| wrong())? {
        Text::Plain(text) => Ok(text),
        Text::Encoded { base64 } => {
            let bytes = STANDARD.decode(base64).map_err(|_| wrong())?;
            String::from_utf8(bytes).map_err(|_| wrong())
        }
    }
}

impl ConfigurationItem {
    /// The item for a release with its text.
    pub fn new(key: Key, release: Release, content: String) -> Self {
        let (beta_ips, tag) = match release.audience {
            None => (None, None),
            Some(Audience::Addresses(addresses)) => (Some(addresses), None),
            Some(Audience::Tag(tag)) => (None, Some(tag)),
        };
        let attributes = release.attributes;
        ConfigurationItem {
            namespace: key.namespace,
            group: key.group,
            data_id: key.data_id,
            content,
            beta_ips,
            tag,
            r#type: attributes.kind,
            app_name: attributes.app,
            config_tags: attributes.tags,
            desc: attributes.description,
            r#use: attributes.purpose,
            effect: attributes.effect,
            schema: attributes.schema,
            encrypted_data_key: attributes.encrypted_key,
            src_user: release.author.user,
        }
    }
}

impl From<ConfigurationItem> for Draft {
    fn from(item: ConfigurationItem) -> Self {
        Draft {
            namespace: item.namespace.into(),
            group: item.group.into(),
            data_id: item.data_id.into(),
            text: item.content,
            attributes: Attributes {
                kind: item.r#type,
                app: item.app_name,
                tags: item.config_tags,
                description: item.desc,
                purpose: item.r#use,
                effect: item.effect,
                schema: item.schema,
                encrypted_key: item.encrypted_data_key,
            },
            addresses: item.beta_ips,
            tag: item.tag,
            condition: Condition::None,
            author: Writer::exempt(item.src_user),
        }
    }
}

/// See [`Item::Rollout`](super::item::Item::Rollout).
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RolloutItem {
    /// Its content, as the formal release that it would become.
    pub configuration: ConfigurationItem,
    /// What its author has said.
    pub note: Option<SmolStr>,
    /// Plan, steps and chosen addresses.
    pub state: serde_json::Value,
    /// The other contents of a set.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub further: Vec<ConfigurationItem>,
    /// Group and data id of each configuration that its promotion removes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removals: Vec<(SmolStr, SmolStr)>,
}
