//! Reasons why a request about configurations is refused. `rollcall_api` maps each to its responses.

use rollcall_consensus::StoreError;
use rollcall_core::{AboveLimit, Violation};
use rollcall_formats::syntax::SyntaxError;
use smol_str::SmolStr;

use crate::harm::Harm;
use crate::risk::way_to_insist;
pub use crate::rule_refusal::RULE_PREFIX;
use crate::rule_refusal::RuleRefusal;
use crate::secrets::SecretError;

/// A refused request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// A name breaks a rule that all names have. Answers in the protocols of Nacos have only the text of the violation.
    #[error("{0}{allowed}", allowed = allowed_characters(.0))]
    Name(#[from] Violation),
    /// A required value is missing or blank.
    #[error("invalid {name} : {value}")]
    Blank {
        /// Name of the value.
        name: &'static str,
        /// The value as sent.
        value: String,
    },
    /// The text is missing or blank.
    #[error("content is blank : {0}")]
    NoText(String),
    /// A value is too long.
    #[error("too long {name}, over {max}")]
    TooLong {
        /// Name of the value.
        name: &'static str,
        /// The largest number of characters.
        max: usize,
    },
    /// There are too many tags.
    #[error("too much config_tags, over {0}")]
    TooManyTags(usize),
    /// The tag of a gray release has characters that are not allowed.
    #[error("invalid tag : {0}")]
    Tag(String),
    /// The addresses of a gray release are none.
    #[error("betaIps has {0:?}, which is no IP address")]
    Address(String),
    /// A call names the gray release for some addresses, and also one for a tag.
    #[error("a gray release is for addresses (betaIps, beta) or for a tag; send only one of them")]
    TwoAudiences,
    /// The text is not what its type says, and its namespace refuses such texts.
    #[error("content of {data_id} is no {kind}: {reason}")]
    Syntax {
        /// Name of the configuration.
        data_id: String,
        /// The type of the text.
        kind: SmolStr,
        /// What is wrong, and where.
        reason: SyntaxError,
    },
    /// The publication would do harm, and its author has not allowed that risk.
    #[error("{0}. {way}, or the header `Rollcall-Allow: {name}`", way = way_to_insist(.0.risk().name()), name = .0.risk().name())]
    Harm(Box<Harm>),
    /// A value is above a limit of the table.
    #[error("{0}")]
    AboveLimit(#[from] AboveLimit),
    /// The present text is another one than the author has seen.
    #[error("Cas publish fail, server md5 may have changed.")]
    Conflict,
    /// The configurations of a former server are not here yet.
    #[error(
        "the configurations of the former server are not here yet. Bring them with `rollcall config import`, or say with \
         `rollcall config complete` that there are none"
    )]
    NotImported,
    /// A client has a copy of something that this new store has never had.
    #[error(
        "this new store has never had that name, but a client has a copy, so data may be lost. Restore a backup, publish or remove it, \
         or say with `rollcall config complete` that nothing is missing"
    )]
    Missing,
    /// A rule asks for a review or a rollout.
    #[error("{0}")]
    Rule(Box<RuleRefusal>),
    /// This kind of change cannot be passed to Nacos.
    #[error(
        "{0} is not possible during a bridge: Nacos is the home of configurations until `rollcall bridge finish`"
    )]
    Bridged(&'static str),
    /// A gray release is published or promoted beside a rollout.
    #[error(
        "the configuration has a rollout, and so no other gray release; use `rollcall config rollout promote` or `abort`"
    )]
    RollingOut,
    /// An undo would bring back what a rollout has withdrawn, with nothing to watch it.
    #[error("nothing is undone: the last change was a rollout, which is taken back already")]
    WithdrawnRollout,
    /// A rule of secrets is broken, or one cannot be inserted.
    #[error("{0}")]
    Secret(#[from] SecretError),
    /// The server that is the home of configurations does not answer, or does not take the change.
    #[error("{0}")]
    Upstream(String),
    /// The replicated store does not answer, or does not take the change.
    #[error("{0}")]
    Store(#[from] StoreError),
}

impl From<Harm> for Refusal {
    fn from(harm: Harm) -> Self {
        Refusal::Harm(Box::new(harm))
    }
}

fn allowed_characters(violation: &Violation) -> String {
    let allowed = violation.allowed_characters();
    allowed
        .map(|allowed| format!(" Allowed: {allowed}"))
        .unwrap_or_default()
}
