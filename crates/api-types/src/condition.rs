//! Writes on the condition that their target is still as the caller has read it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// Bytes of the digest in an etag.
const ETAG_BYTES: usize = 8;

/// Stands for one state of the settings of a thing. A write takes it as `ifMatch`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct Etag(pub String);

impl Etag {
    /// That of a thing with this state: a digest, which is stored nowhere, and which members with equal data compute alike.
    /// Anybody who sees it can test a guess of the state, so pass no secret.
    pub fn of(state: &impl Serialize) -> Self {
        Self::of_json(&serde_json::to_vec(state).unwrap_or_default())
    }

    fn of_json(json: &[u8]) -> Self {
        let bytes = Sha256::digest(json).into_iter().take(ETAG_BYTES);
        Etag(bytes.map(|byte| format!("{byte:02x}")).collect())
    }

    /// That of a thing that does not exist.
    pub fn absent() -> Self {
        Etag("none".into())
    }
}

/// What a write is about, and the state that it must have.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "Conditional{T}")]
pub struct Conditional<T> {
    /// What the write is about.
    #[serde(flatten)]
    pub target: T,
    /// The `etag` that the caller has read, or `none` for a thing that must not exist. If the thing is no longer so, the
    /// response is 409, and nothing changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub if_match: Option<Etag>,
}

impl<T> From<T> for Conditional<T> {
    /// Without a condition.
    fn from(target: T) -> Self {
        Conditional {
            target,
            if_match: None,
        }
    }
}
