//! Logins through LDAP and OpenID Connect, and the roles that their groups give.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::scalars::Span;

/// A source of users outside the cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum IdentityProvider {
    /// An LDAP server or Active Directory.
    Ldap,
    /// A provider of OpenID Connect.
    Oidc,
}

impl IdentityProvider {
    /// The name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            IdentityProvider::Ldap => "ldap",
            IdentityProvider::Oidc => "oidc",
        }
    }
}

/// Gives a role to all members of a group.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GroupRole {
    /// Where the group is.
    pub provider: IdentityProvider,
    /// For LDAP the DN of the group, in any case. For OIDC the exact text in the token.
    pub group: String,
    /// The role.
    pub role: String,
}

/// A row of the table of groups and roles.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ListedGroupRole {
    /// The group and its role.
    #[serde(flatten)]
    pub mapping: GroupRole,
    /// True for the row of the setting `oidc_admin_group`, which no call removes.
    pub from_settings: bool,
    /// The users who were in the group at their last login.
    pub users: Vec<String>,
}

/// Where a browser signs in.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct OidcRedirect {
    /// A page of the provider. It sends the browser back to the console.
    pub url: String,
}

/// The parameters with which the provider has sent a browser back.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct OidcCallback {
    /// The authorization code.
    pub code: String,
    /// The state.
    pub state: String,
}

/// A login that the user confirms in any browser.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct DeviceLogin {
    /// The secret with which the caller asks for the result.
    pub device_code: String,
    /// The page that the user opens.
    pub url: String,
    /// The code that the user types or compares there.
    pub user_code: String,
    /// The least time between two polls.
    pub interval: Span,
    /// The time that the user has.
    pub expires_in: Span,
}

/// Names a device login.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DeviceCode {
    /// From the response that began it.
    pub device_code: String,
}

/// How far a device login is.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct DeviceProgress {
    /// A token for `Authorization: Bearer`, valid for `token_life`; null until the user has confirmed.
    pub token: Option<String>,
    /// True when the provider wants five seconds more between polls.
    pub slow_down: bool,
}

/// Whom a check of the logins tries. Without anything, it tries only the servers.
#[derive(Clone, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LoginCheckRequest {
    /// A user of LDAP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub username: Option<String>,
    /// The password of that user. Groups and roles need none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// A bearer token of the OIDC provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
}

/// The result of a check of the logins.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct LoginCheck {
    /// For each server its steps, up to the first that fails. Empty when no provider is set.
    pub steps: Vec<LoginStep>,
}

/// One step of a login.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct LoginStep {
    /// The URL of the LDAP server, or the issuer.
    pub server: String,
    /// Such as `connection`, `TLS`, `bind`, `search`, `groups` or `roles`.
    pub step: String,
    /// False when a login would end here.
    pub passed: bool,
    /// What was found, or why the step fails.
    pub detail: String,
}
