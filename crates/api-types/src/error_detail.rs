//! What is wrong, as a code with arguments. A program reads it in place of the English message, and the console translates it.

#[cfg(test)]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::configurations::ContentFinding;

/// What is wrong. A rule for a value is about the `field` of the error. Later versions add codes, so show the message for a code
/// that you do not know.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(tag = "code", rename_all = "camelCase")]
#[allow(missing_docs, reason = "each code describes its arguments")]
pub enum ErrorDetail {
    /// The value is missing or blank, or the list is empty.
    Required,
    /// The value does not have the form or the range of its type.
    Malformed,
    /// The value must have a form like that of `example`.
    Form { example: String },
    /// The text has more than `max` characters.
    TooLong { max: usize },
    /// The text must have `min` to `max` characters.
    Length { min: usize, max: usize },
    /// The text must have `min` to `max` bytes.
    ByteLength { min: usize, max: usize },
    /// The list has more than `max` items.
    TooMany { max: usize },
    /// The number or the duration must be from `min` to `max`.
    OutOfRange { min: String, max: String },
    /// The text has a character that is not allowed. `allowed` lists the others, if there is such a list.
    Characters { allowed: Option<String> },
    /// The name of a service must have no leading `@`, no `@@`, and no blanks, control characters or Chinese characters.
    ServiceName,
    /// The name of a user, a role or a token must have 1 to 128 bytes, without blanks, commas and control characters.
    AccountName,
    /// The name of a secret must have 1 to 63 of `a-z`, `0-9` and `-`, and begin with a letter.
    SecretName,
    /// The text must be one line without control characters.
    OneLine,
    /// An item of the list is blank, or has a comma.
    ListItem,
    /// `value` is no valid address.
    Address { value: String },
    /// The request is above the `limit` with this name, which allows `max` of its `unit`, such as `bytes`.
    AboveLimit { limit: String, max: usize, unit: String },
    /// All keys and values of the metadata together have more than `max` characters.
    MetadataTooLong { max: usize },
    /// The URL must be one of HTTP or HTTPS, of at most 1,024 bytes, and without user and password.
    PlainUrl,
    /// The content has a mistake in `line`. `finding` is in English, and `cause` says the same as a code with arguments.
    Content {
        line: usize,
        finding: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cause: Option<ContentFinding>,
    },
    /// The same, where `Rollcall-Allow: invalid-content` publishes it anyway.
    InvalidContent {
        line: usize,
        finding: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cause: Option<ContentFinding>,
    },
    /// The `line` is nearly a reference to a secret. `Rollcall-Allow: misspelt-reference` publishes it as text.
    MisspeltReference { line: usize },
    /// `count` listeners would lose the configuration, because they may not read `resource`. `listeners` names the first ones to
    /// a reader. `Rollcall-Allow: cut-off-listeners` publishes anyway.
    CutOffListeners {
        count: usize,
        listeners: Vec<String>,
        resource: String,
    },
    /// The configuration is encrypted, and the content has no key. `Rollcall-Allow: clear-text` publishes it anyway.
    ClearText,
    /// The last rollout has withdrawn this content. `Rollcall-Allow: withdrawn-content` starts another one.
    WithdrawnContent,
    /// A removed namespace with this id has left permissions, history or proposals. `Rollcall-Allow: reused-namespace` creates it anyway.
    ReusedNamespace,

    /// The caller has shown no credentials.
    SignInRequired,
    /// The name or the password is wrong.
    WrongLogin,
    /// The present password is wrong.
    WrongPassword,
    /// Too many wrong passwords have come from this address.
    LoginDelayed,
    /// The token or the session is not one of this cluster.
    TokenInvalid,
    /// The token or the session has expired.
    TokenExpired,
    /// The token or the session is revoked.
    TokenRevoked,
    /// The token is not valid from this address.
    TokenNetwork,
    /// The user or the token is locked, ended or removed.
    AccountClosed,
    /// The caller lacks `role`.
    NeedsRole { role: String },
    /// The caller may not read `resource`.
    NeedsRead { resource: String },
    /// The caller may not write `resource`.
    NeedsWrite { resource: String },
    /// The caller may not write this item of an import or a copy.
    NotWritable,
    /// The call needs the token of an administrator, or that in the file `operator.token`.
    NeedsOperatorToken,
    /// No administrator would be left.
    LastAdministrator,

    /// There is no `kind` of thing with this `name`.
    Missing { kind: ItemKind, name: String },
    /// A `kind` of thing with this `name` exists already.
    Exists { kind: ItemKind, name: String },
    /// Somebody has published the configuration `name` since the caller read it.
    PublishedMeanwhile { name: String },
    /// Nothing of a set is done, because somebody has changed the configurations with these `names`.
    FilesChanged { names: Vec<String> },
    /// The caller may not read all files of the set.
    NeedsAllFiles,
    /// The default namespace cannot be changed or removed.
    DefaultNamespace,
    /// The namespace still has so many `services` and `configurations`.
    NamespaceInUse { services: usize, configurations: usize },
    /// The namespace still has prompts or skills.
    NamespaceHasArtifacts,
    /// The namespace still has so many `versions` of secrets.
    NamespaceHasSecrets { versions: usize },
    /// The fallback `rule` names the namespace.
    NamespaceInFallback { rule: String },
    /// The service still has instances.
    ServiceHasInstances,
    /// The service takes only ephemeral instances.
    OnlyEphemeral,
    /// A running program registers the instance at `address`, here or at Nacos.
    InstanceRegistered { address: String },
    /// No other member would take the clients of a drained one.
    NoOtherMember,
    /// The store has no leader, or has not answered in time.
    NoLeader,
    /// A gray release needs either IP addresses or a tag.
    GrayAudience,
    /// The content of an item of an import or a copy is blank.
    BlankContent,
    /// The configuration is encrypted, so only a client with the key can publish a content.
    Encrypted,
    /// The file is no zip file, or its end is missing.
    NoZip,
    /// The zip file has no configuration.
    EmptyZip,
    /// Two copies would have the same `name`.
    SameCopyName { name: String },
    /// A zip file whose configurations become proposals may have `max` of them, with so many `bytes` together.
    TooMuchToPropose { max: usize, bytes: usize },

    /// The `rule` asks for a review of this change.
    NeedsReview { rule: String },
    /// The `rule` asks for a rollout.
    NeedsRollout { rule: String },
    /// The `rule` asks for a rollout, but nobody listens, so a plain publication passes.
    NeedsPublication { rule: String },
    /// The `rule` asks for a rollout unless nobody listens, and not all members can say who listens.
    ListenersUnknown { rule: String },
    /// The `rule` asks for a review or a rollout, and a bridge allows neither.
    RuleDuringBridge { rule: String },
    /// The `rule` asks for a review or a rollout, and an encrypted content can have neither.
    RuleForEncrypted { rule: String },
    /// The plan is less careful than that of the `rule`. `lack` says in English what it must have.
    PlanTooLax { rule: String, lack: String },
    /// The `rule` lets nobody skip steps of the rollout.
    NeedsAllSteps { rule: String },
    /// The `rule` lets only a second user skip approved steps.
    NeedsSecondUser { rule: String },
    /// The approver is the author of the proposal, counts as the same person, or is no user.
    NeedsOtherApprover,
    /// An author may have `max` open proposals with `files` files, and a cluster `total` files.
    TooManyProposals {
        max: usize,
        #[serde(default)]
        files: usize,
        total: usize,
    },
    /// The proposal is closed or replaced, or has never existed.
    ProposalClosed,
    /// Reviews need logins.
    ReviewNeedsLogins,
    /// A rule must ask for a review, a rollout, or both.
    EmptyRule,

    /// The configuration has a rollout already.
    HasRollout,
    /// The configuration has a gray release.
    HasGrayRelease,
    /// The configuration has this content already.
    SameContent,
    /// Nobody listens to the configuration, so no step could be watched.
    NoListeners,
    /// All `listeners` poll from one `address`, and cannot be told apart.
    SharedAddress { listeners: usize, address: String },
    /// The first step would reach all `listeners`.
    LargeFirstStep { listeners: usize },
    /// No listener responds with 200 at the health `path`.
    HealthPathFails { path: String },
    /// A health port needs a health path.
    PortWithoutPath,
    /// The check URL does not respond with 200.
    CheckUrlFails,
    /// Steps must rise, with counts before shares, but `step` comes `after` a larger one.
    StepOrder { step: String, after: String },

    /// The node has no `encryption_keys_file`.
    NoEncryptionKeys,
    /// The `member` lacks the encryption `key` with this id.
    MemberLacksKey { member: String, key: String },
    /// The value has `${` or a control character, so it must be given as it shall stand in the content.
    NeedsVerbatim,
    /// The value of a secret must have 1 to `max` bytes.
    SecretSize { max: usize },
    /// All secrets together may have `max` bytes.
    SecretsFull { max: usize },
    /// The configuration `name` already has text like a reference to a secret.
    HasReference { name: String },
    /// Secrets and a bridge exclude each other.
    SecretsAndBridge,

    /// A code of a later version.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}

impl ErrorDetail {
    /// [`ErrorDetail::Form`].
    pub fn form(example: &str) -> Self {
        ErrorDetail::Form {
            example: example.to_owned(),
        }
    }

    /// [`ErrorDetail::OutOfRange`].
    pub fn out_of_range(min: impl ToString, max: impl ToString) -> Self {
        ErrorDetail::OutOfRange {
            min: min.to_string(),
            max: max.to_string(),
        }
    }

    /// [`ErrorDetail::Characters`], with the list of those that are allowed.
    pub fn characters(allowed: &str) -> Self {
        ErrorDetail::Characters {
            allowed: Some(allowed.to_owned()),
        }
    }
}

/// What is missing, or exists already.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
#[allow(missing_docs, reason = "the names say it all")]
pub enum ItemKind {
    Namespace,
    Service,
    Instance,
    Override,
    Configuration,
    Version,
    GrayRelease,
    Rollout,
    User,
    Token,
    Permission,
    GroupRole,
    Webhook,
    /// A kind of a later version.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}

impl ItemKind {
    /// [`ErrorDetail::Missing`].
    pub fn missing(self, name: impl ToString) -> ErrorDetail {
        ErrorDetail::Missing {
            kind: self,
            name: name.to_string(),
        }
    }

    /// [`ErrorDetail::Exists`].
    pub fn exists(self, name: impl ToString) -> ErrorDetail {
        ErrorDetail::Exists {
            kind: self,
            name: name.to_string(),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_reader_takes_the_errors_of_earlier_and_later_versions() {
        let detail_in = |detail| {
            let body = json!({"code": "invalid", "message": "m", "detail": detail});
            serde_json::from_value::<crate::ApiError>(body)
                .unwrap()
                .detail
                .map(|it| *it)
        };
        assert_eq!(detail_in(json!(null)), None);
        assert_eq!(
            detail_in(json!({"code": "new", "n": 1})),
            Some(ErrorDetail::Other)
        );
        let known = json!({"code": "tooLong", "max": 3});
        assert_eq!(detail_in(known), Some(ErrorDetail::TooLong { max: 3 }));
    }
}
