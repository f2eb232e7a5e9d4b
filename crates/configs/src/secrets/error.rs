//! Why a request about secrets is refused. No message has a value, or a part of one.

use http::StatusCode;
use rollcall_api_types::Name;
use rollcall_api_types::configurations::ContentFinding;
use rollcall_consensus::parts::configurations::hex;
use rollcall_consensus::parts::secrets::{MAX_VERSIONS, VersionName};
use rollcall_core::ConfigurationKey;
use rollcall_node::Subject;
use smol_str::SmolStr;

/// A refusal.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SecretError {
    /// The caller is no recipient.
    #[error(
        "{} has secrets: only a machine token with r on {} gets it; use rollcall config get",
        .0.data_id(),
        Subject::secrets_of(.0)
    )]
    NoRecipient(ConfigurationKey),
    /// A recipient would write back what it has read.
    #[error("a token that receives the secrets of {0} cannot change it")]
    RecipientWrites(SmolStr),
    /// Clients hold contents with the values in them.
    #[error("a node with encryption keys or secrets does not ask clients for their contents")]
    HeldContents,
    /// A reference in a content is wrong.
    #[error("line {line}: {fault}")]
    Reference {
        /// Its line, from 1.
        line: usize,
        /// Its column, from 1.
        column: usize,
        /// What is wrong.
        fault: ContentFinding,
    },
    /// The name of a secret breaks its rule.
    #[error("the name of a secret has 1 to 63 of a-z, 0-9 and -, and begins with a letter")]
    Name,
    /// A value is empty or too long.
    #[error("the value must have 1 to {0} bytes")]
    Size(usize),
    /// A value has this, for which there is no escape.
    #[error(
        "the value has {0}: choose another one, or give it as it must stand in the content, with --verbatim"
    )]
    NeedsVerbatim(&'static str),
    /// The content is passed on to others, or is not readable for nodes.
    #[error("encrypted configurations, MCP servers and agents take no secrets")]
    Unfit,
    /// There is no such version.
    #[error("{0} has no secret {1}")]
    Missing(Box<Name>, VersionName),
    /// A `version` or a `proposal` with this number names the version.
    #[error("{0} is used by {1} {2}")]
    Used(VersionName, &'static str, u64),
    /// The first secret would give a meaning to an older text.
    #[error("{0} already has text like a reference: remove it first")]
    HasReference(SmolStr),
    /// A backup has another value for a present version.
    #[error("{0} has another value of {1} than the backup, or a key for comparing them is missing")]
    OtherValue(Box<Name>, VersionName),
    /// The store is full.
    #[error("the cluster has {MAX_VERSIONS} versions of secrets; destroy old ones first")]
    TooMany,
    /// All values together would have more than this number of bytes.
    #[error("all secrets together may have {0} bytes; destroy old versions first, or raise memory_limit")]
    TooLarge(usize),
    /// The source of a copy has no version with a value.
    #[error("{0} has no secrets")]
    NothingToCopy(Box<Name>),
    /// The target of a copy has, or has had, a version with this number or a higher one.
    #[error("{0} has versions of its own, so the copy cannot be {1} there")]
    NumberTaken(SmolStr, VersionName),
    /// Others add versions all the time.
    #[error("somebody else is setting this secret; try again")]
    Contended,
    /// Nacos would serve the references.
    #[error(
        "secrets and a bridge exclude each other, because Nacos would serve the bare references. Finish the bridge \
         before the first secret. To start one, put the values back and destroy all that `rollcall secrets list -A` shows: see \
         \"Go back to Nacos\" in docs/use/secrets.md"
    )]
    Bridge,
    /// The node has no key.
    #[error("set encryption_keys_file first")]
    NoKeys,
    /// The member with this address cannot decrypt what has this key id.
    #[error("member {0} lacks the encryption key {key}", key = hex(.1))]
    MissingKey(SmolStr, [u8; 8]),
    /// The system gives no nonce.
    #[error("the system gives no random numbers")]
    NoRandomness,
}

impl SecretError {
    /// The status of HTTP, and the code of gRPC. For a client it is never that of a missing configuration.
    pub fn status(&self) -> StatusCode {
        match self {
            Self::NoRecipient(_) | Self::RecipientWrites(_) | Self::HeldContents => StatusCode::FORBIDDEN,
            Self::Reference { .. } | Self::Name | Self::Size(_) | Self::NeedsVerbatim(_) | Self::Unfit => {
                StatusCode::BAD_REQUEST
            }
            Self::Missing(..) | Self::NothingToCopy(_) => StatusCode::NOT_FOUND,
            Self::Used(..)
            | Self::HasReference(_)
            | Self::OtherValue(..)
            | Self::TooMany
            | Self::TooLarge(_)
            | Self::NumberTaken(..)
            | Self::Contended
            | Self::Bridge
            | Self::NoKeys => StatusCode::CONFLICT,
            Self::MissingKey(..) | Self::NoRandomness => StatusCode::SERVICE_UNAVAILABLE,
        }
    }
}
