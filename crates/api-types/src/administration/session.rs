//! Who the caller is, and how to sign in.

#[cfg(test)]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::providers::{IdentityProvider, OidcCallback};
use super::users::Permission;
use crate::may::May;
use crate::scalars::Span;

/// The caller, and the node that responds.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Session {
    /// Who has signed in; null for an anonymous caller.
    pub caller: Option<Caller>,
    /// Whether clients must log in.
    pub mode: AuthMode,
    /// What the caller may do with the cluster and with all its data.
    pub may: May,
    /// True when the caller may manage users and make backups.
    pub may_administer: bool,
    /// True when the caller may read the audit log.
    #[serde(default)]
    pub may_audit: bool,
    /// True while no administrator exists.
    pub needs_administrator: bool,
    /// The name of the cluster.
    pub cluster: String,
    /// The address of this node.
    pub node: String,
    /// The version of this node.
    pub version: String,
    /// The path before the paths of Nacos on the main port; empty for none.
    pub context_path: String,
    /// The hash in the paths of the console's files; null when this node serves no console.
    pub console_build: Option<String>,
    /// The providers at which a browser can sign in.
    #[serde(default)]
    pub providers: Vec<IdentityProvider>,
}

/// Somebody who has shown valid credentials.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Caller {
    /// The kind of the credentials.
    pub kind: CallerKind,
    /// The name of the user or of the machine token, or `operator.token`.
    pub name: String,
    /// The roles, also those from groups.
    pub roles: Vec<String>,
    /// The permissions of all these roles.
    pub permissions: Vec<Permission>,
    /// Where the user comes from; null for a local one.
    #[serde(default)]
    pub provider: Option<IdentityProvider>,
}

/// A kind of credentials.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum CallerKind {
    /// A user.
    User,
    /// A machine token.
    Token,
    /// The token in the file `operator.token` of a node.
    OperatorToken,
}

/// The setting `auth`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum AuthMode {
    /// Only operators need credentials.
    Off,
    /// As `off`, but the audit log names the calls that `on` would refuse.
    Warn,
    /// Everybody needs credentials.
    On,
}

/// A name with its password, a token, or the result of a login at the OIDC provider.
#[derive(Clone, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SignInRequest {
    /// The name of a user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub username: Option<String>,
    /// The password of the user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// A machine token, the token of a login, or the operator token of the node that gets the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    /// Ends the login that `POST session/oidc` has begun in this browser.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oidc: Option<OidcCallback>,
}

/// A name with its password, or else a refresh token.
#[derive(Clone, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TokenRequest {
    /// The name of a user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub username: Option<String>,
    /// The password of the user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// The `refreshToken` of an earlier response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refresh_token: Option<String>,
}

/// A token for `Authorization: Bearer`, and the means to get the next one.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct IssuedTokens {
    /// The token.
    pub token: String,
    /// For how long it is valid.
    pub expires_in: Span,
    /// Gets new tokens for 30 days from the login, until the password changes or the user's tokens are revoked. Null for
    /// a user of LDAP, and for a machine token that was sent as a password.
    pub refresh_token: Option<String>,
}

/// A new password, with the proof of the present one.
#[derive(Clone, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PasswordChange {
    /// The present password.
    pub current_password: String,
    /// The new password: 1 to 72 bytes.
    pub new_password: String,
}

/// The password of the first administrator.
#[derive(Clone, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct FirstPassword {
    /// 1 to 72 bytes.
    pub password: String,
}
