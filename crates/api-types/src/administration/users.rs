//! Users, roles, permissions and machine tokens.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::providers::{GroupRole, IdentityProvider};
use crate::Etag;
use crate::page::Paging;
use crate::scalars::{Span, Time};

/// The header in which a refusal outside the native API names the missing role or permission, percent-encoded.
pub const NEEDS: &str = "rollcall-needs";

/// One user or machine token.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AccountName {
    /// Its name.
    pub name: String,
}

/// A user.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct User {
    /// The name.
    pub name: String,
    /// The roles that were given to this very user.
    pub roles: Vec<String>,
    /// True while the user cannot sign in.
    pub locked: bool,
    /// False for a user who needs a client certificate or a provider.
    pub has_password: bool,
    /// When the user was created.
    pub created_at: Time,
    /// Where the user comes from; null for a local one.
    #[serde(default)]
    pub provider: Option<IdentityProvider>,
    /// The groups at the last login.
    #[serde(default)]
    pub groups: Vec<String>,
    /// The further roles that these groups give.
    #[serde(default)]
    pub group_roles: Vec<GroupRole>,
    /// Stands for the roles and the lock, as `ifMatch` of a write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub etag: Option<Etag>,
}

/// A new user.
#[derive(Clone, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NewUser {
    /// 1 to 72 bytes. Without it, the user needs a client certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// A bcrypt hash with a cost from 4 to 13, in place of `password`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_hash: Option<String>,
    /// The roles: `ROLE_ADMIN`, `ROLE_OPERATOR`, `ROLE_VIEWER`, `ROLE_AUDITOR`, or names of your own.
    #[serde(default)]
    pub roles: Vec<String>,
}

/// Changes of a user. What is left out stays.
#[derive(Clone, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct UserChange {
    /// A new password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// A bcrypt hash with a cost from 4 to 13, in place of `password`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_hash: Option<String>,
    /// All roles of the user from now on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<Vec<String>>,
    /// Locks or unlocks the user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub locked: Option<bool>,
    /// Ends all tokens and sessions of the user. By default, a new password does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revoke_tokens: Option<bool>,
}

/// A change is done.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Warnings {
    /// What it probably was not meant to do, in words.
    pub warnings: Vec<String>,
}

/// A role. It exists while somebody has it, or while it has a permission.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Role {
    /// The name.
    pub name: String,
    /// True for `ROLE_ADMIN`, `ROLE_OPERATOR`, `ROLE_VIEWER` and `ROLE_AUDITOR`, which need no permissions.
    pub built_in: bool,
    /// The users who have it, also through a group.
    pub users: Vec<String>,
    /// The machine tokens that have it.
    pub tokens: Vec<String>,
    /// Its permissions.
    pub permissions: Vec<Permission>,
}

/// Lets a role read or write some services or configurations.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Permission {
    /// The role.
    pub role: String,
    /// `namespace:group:naming/service`, `namespace:group:config/dataId` or `namespace:group:*`, with `*` for any text.
    /// MCP servers and agents are `namespace:DEFAULT_GROUP:ai/name`.
    pub resource: String,
    /// What the role may do.
    pub action: PermissionAction,
}

/// What a permission allows. Writing does not include reading.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum PermissionAction {
    /// Read.
    R,
    /// Write.
    W,
    /// Both.
    Rw,
}

/// A question about rights.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct WhoCanQuery {
    /// `namespace:group:naming/service` or `namespace:group:config/dataId` without `*`, `cluster`, `users`, or `audit`.
    pub resource: String,
    /// What they may do.
    pub action: PermissionAction,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// A user or a machine token.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Account {
    /// Which of the two.
    pub kind: AccountKind,
    /// Its name.
    pub name: String,
    /// Where the user comes from. This and the roles are left out for local accounts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider: Option<IdentityProvider>,
    /// The roles that were given to this very user.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<String>,
    /// The roles that the user has through groups.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub group_roles: Vec<GroupRole>,
}

/// A kind of account.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum AccountKind {
    /// A user.
    User,
    /// A machine token.
    Token,
}

/// The credentials of a program.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct MachineToken {
    /// The name.
    pub name: String,
    /// The roles.
    pub roles: Vec<String>,
    /// The networks from which it is valid; empty for all.
    pub networks: Vec<String>,
    /// When it was created.
    pub created_at: Time,
    /// When it ends; null for never.
    pub expires_at: Option<Time>,
    /// The user who has made it, directly or through other tokens, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub made_by: Option<String>,
    /// Tells it from a later token of this name, as `ifMatch` of a write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub etag: Option<Etag>,
}

/// A new machine token.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NewMachineToken {
    /// At least one role.
    pub roles: Vec<String>,
    /// Addresses or ranges such as `10.0.0.0/8` from which it is valid. Without any, it is valid from everywhere.
    #[serde(default)]
    pub networks: Vec<String>,
    /// How long it is valid, at least `1s`. Without it, for ever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub life: Option<Span>,
}

/// A machine token that has just been created.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct CreatedToken {
    /// The token. No later response has it.
    pub token: String,
    /// What it probably was not meant to do, in words.
    pub warnings: Vec<String>,
}
