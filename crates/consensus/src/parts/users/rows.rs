//! The rows about users: users with their roles, permissions of roles, machine tokens, and the keys of tokens.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// The role of administrators.
pub const ADMINISTRATOR: &str = "ROLE_ADMIN";

/// A password, a hash or a key. Its debug text is empty, so that no log shows the secret.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secret(pub String);

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret")
    }
}

/// A user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    /// The name.
    pub name: SmolStr,
    /// The bcrypt hash of the password. `None` for a user who logs in only with a certificate, or at a provider.
    pub hash: Option<Secret>,
    /// The roles.
    pub roles: BTreeSet<SmolStr>,
    /// True when the user may do nothing.
    pub is_locked: bool,
    /// Time of the creation, in milliseconds since 1970.
    pub created: u64,
    /// Tokens from before this time are revoked. Equal to `created` until the first revocation.
    pub not_before: u64,
    /// Id of a token that is still valid: the one with which the user has changed the own password.
    pub spared: Option<u64>,
}

impl User {
    /// True for an administrator who is not locked.
    pub fn can_administer(&self) -> bool {
        !self.is_locked && self.roles.contains(ADMINISTRATOR)
    }

    /// True when a first login with this name may become this user. Users of OIDC may choose their names, so they inherit
    /// nothing but a lock.
    pub fn may_be_claimed_by(&self, provider: Provider) -> bool {
        provider == Provider::Ldap || (self.roles.is_empty() && self.hash.is_none())
    }
}

/// What a role may do.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Grant {
    /// The role.
    pub role: SmolStr,
    /// The services or configurations, such as `dev:*:*`.
    pub resource: SmolStr,
    /// `r`, `w` or `rw`.
    pub action: SmolStr,
}

/// A token for a program.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machine {
    /// The name.
    pub name: SmolStr,
    /// The SHA-256 of the token, in Base64.
    pub hash: Secret,
    /// The roles whose permissions the token has.
    pub roles: BTreeSet<SmolStr>,
    /// The networks from which the token is valid. Empty for all.
    pub networks: Vec<SmolStr>,
    /// Time of the creation, in milliseconds since 1970.
    pub created: u64,
    /// The end of the token, if it has one.
    pub expires: Option<u64>,
    /// The user who has made it, or the token that has made it, and so on. Earlier releases do not know this field: it follows
    /// the row on disk, where they ignore it, and only [`Command::PutMachine`](super::Command::PutMachine) carries it.
    #[serde(skip)]
    pub maker: Option<SmolStr>,
}

/// A source of users outside the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Provider {
    /// A directory.
    Ldap,
    /// A provider of OpenID Connect.
    Oidc,
}

/// What a provider has last said about a [`User`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExternalUser {
    /// The name of the user here.
    pub name: SmolStr,
    /// The provider.
    pub provider: Provider,
    /// The account to which the name is bound: where its id is from, a blank, and the id. Empty for a user of LDAP who has
    /// none yet.
    pub subject: SmolStr,
    /// The groups.
    pub groups: BTreeSet<SmolStr>,
    /// For OIDC, when the token with these groups was issued, in seconds since 1970.
    pub issued: u64,
}

/// Gives a role to the members of a group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupRole {
    /// Where the group is.
    pub provider: Provider,
    /// The group.
    pub group: SmolStr,
    /// The role.
    pub role: SmolStr,
}

/// One row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Row {
    /// A number that rises with each change of the other rows. Of two copies, the one with the higher number is newer.
    Version(u64),
    /// A user.
    User(User),
    /// A permission, and the version at which it was given.
    Grant(Grant, u64),
    /// A machine token.
    Machine(Machine),
    /// The keys of tokens in Base64: the one that signs, then the one before.
    TokenKeys(Vec<Secret>),
    /// The origin and the groups of a user.
    External(ExternalUser),
    /// A role of a group.
    GroupRole(GroupRole),
}

/// Names a row.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Key {
    /// Of [`Row::Version`].
    Version,
    /// Of [`Row::User`].
    User(SmolStr),
    /// Of [`Row::Grant`].
    Grant(Grant),
    /// Of [`Row::Machine`].
    Machine(SmolStr),
    /// Of [`Row::TokenKeys`].
    TokenKeys,
    /// Of [`Row::External`].
    External(SmolStr),
    /// Of [`Row::GroupRole`].
    GroupRole(GroupRole),
}

impl Row {
    /// The name of this row.
    pub fn key(&self) -> Key {
        match self {
            Row::Version(_) => Key::Version,
            Row::User(user) => Key::User(user.name.clone()),
            Row::Grant(grant, _) => Key::Grant(grant.clone()),
            Row::Machine(machine) => Key::Machine(machine.name.clone()),
            Row::TokenKeys(_) => Key::TokenKeys,
            Row::External(user) => Key::External(user.name.clone()),
            Row::GroupRole(mapping) => Key::GroupRole(mapping.clone()),
        }
    }
}

impl Key {
    pub(in crate::parts) fn bytes(&self) -> Vec<u8> {
        postcard::to_vec(self).unwrap_or_default()
    }
}
