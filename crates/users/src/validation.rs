//! The rules for names, passwords, hashes and permissions, and the reasons why a change of users is refused.

use rollcall_consensus::StoreError;
use rollcall_consensus::parts::users::{ADMINISTRATOR, Key, Provider, Row, Secret};
use rollcall_core::{AboveLimit, Limit, Limits};
use rollcall_node::rights::{AUDITOR, Permission, PermissionError, Rank};
use rollcall_platform::ip_network::Network;
use smol_str::SmolStr;

use crate::external::{self, MAX_GROUPS};

/// The roles that need no permissions.
pub const RANKS: [(&str, Rank); 4] = [
    (ADMINISTRATOR, Rank::Administrator),
    ("ROLE_OPERATOR", Rank::Operator),
    ("ROLE_VIEWER", Rank::Viewer),
    (AUDITOR, Rank::Client),
];

/// Nacos keeps a local user with this prefix for each user of LDAP.
const LDAP_PREFIX: &str = external::prefix(Provider::Ldap);
/// The password that Nacos gives to all these users.
const LDAP_PASSWORD: &str = "nacos";

/// What a value must be.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub enum Wanted {
    /// The name of a user, a role or a machine token.
    #[error("1 to 128 bytes without blanks, commas and control characters")]
    Name,
    /// A password.
    #[error("a text of 1 to 72 bytes")]
    Password,
    /// A group of LDAP.
    #[error("a whole DN of at most 512 bytes, such as cn=shop,ou=groups,dc=example,dc=org")]
    LdapGroup,
    /// The networks from which a machine token is valid.
    #[error("addresses or ranges such as 10.0.0.0/8")]
    Networks,
    /// What this text says, for a value that no form of the console has.
    #[error("{0}")]
    Other(&'static str),
}

/// Reason why a change of users is refused.
#[derive(Debug, thiserror::Error)]
pub enum UserError {
    /// A parameter breaks a rule.
    #[error("Param '{0}' is illegal, it must be {1}.")]
    Illegal(&'static str, Wanted),
    /// A permission has a wrong form.
    #[error(transparent)]
    Permission(#[from] PermissionError),
    /// There are too many.
    #[error(transparent)]
    AboveLimit(#[from] AboveLimit),
    /// The row exists already.
    #[error("{} exists already", describe(.0))]
    Exists(Key),
    /// The row does not exist.
    #[error("{} does not exist", describe(.0))]
    Missing(Key),
    /// The user of LDAP is stored under a name that differs in case or blanks.
    #[error("no user has this name; that of the same person is {0}")]
    OtherSpelling(SmolStr),
    /// No administrator would be left.
    #[error("this user is the last administrator; give ROLE_ADMIN to another user first")]
    LastAdministrator,
    /// The keys of tokens are not in the store.
    #[error("the setting token_keys names the keys; change them there")]
    KeysAreSet,
    /// The operating system gives no random bytes.
    #[error("the operating system gives no random bytes")]
    Random,
    /// The store has not taken the change.
    #[error(transparent)]
    Store(#[from] StoreError),
}

fn describe(key: &Key) -> String {
    match key {
        Key::User(name) | Key::External(name) => format!("user {name}"),
        Key::Machine(name) => format!("token {name}"),
        Key::Grant(grant) => format!(
            "the permission {} {} of role {}",
            grant.resource, grant.action, grant.role
        ),
        Key::GroupRole(mapping) => format!("the role {} of group {}", mapping.role, mapping.group),
        Key::TokenKeys | Key::Version => "the key of tokens".to_owned(),
    }
}

/// True for a role that has its rights by its name.
pub fn is_built_in(role: &str) -> bool {
    RANKS.iter().any(|(name, _)| *name == role)
}

/// Checks the name of a user, a role or a machine token.
///
/// # Errors
/// The rule.
pub fn name(param: &'static str, text: &str) -> Result<SmolStr, UserError> {
    let is_odd = |c: char| c.is_control() || c.is_whitespace() || c == ',';
    match (1..=128).contains(&text.len()) && !text.contains(is_odd) {
        true => Ok(text.into()),
        false => Err(UserError::Illegal(param, Wanted::Name)),
    }
}

/// The form of a group in the store.
///
/// # Errors
/// The rule.
pub fn group(provider: Provider, text: &str) -> Result<SmolStr, UserError> {
    let rule = match provider {
        Provider::Ldap => Wanted::LdapGroup,
        Provider::Oidc => Wanted::Other("1 to 512 bytes without control characters"),
    };
    external::group_name(provider, text).ok_or(UserError::Illegal("group", rule))
}

fn stored_group(provider: Provider, text: &str) -> Result<(), UserError> {
    match group(provider, text)? == text {
        true => Ok(()),
        false => Err(UserError::Illegal(
            "group",
            Wanted::Other("in lower case, without blanks beside , and ="),
        )),
    }
}

/// Checks a password. bcrypt reads only 72 bytes.
///
/// # Errors
/// The rule.
pub fn password(text: &str) -> Result<Secret, UserError> {
    match text.len() <= 72 && !text.trim().is_empty() && !text.contains('\0') {
        true => Ok(Secret(text.to_owned())),
        false => Err(UserError::Illegal("password", Wanted::Password)),
    }
}

/// Checks whether a user may get a password.
///
/// # Errors
/// The user stands for one of LDAP.
pub fn may_have_password(user: &str) -> Result<(), UserError> {
    match user.starts_with(LDAP_PREFIX) {
        false => Ok(()),
        true => Err(UserError::Illegal(
            "password",
            Wanted::Other(
                "left out for a name that begins with LDAP_: Nacos gives all users of LDAP the same well-known local \
             password. Add this user without a password, or with another name",
            ),
        )),
    }
}

/// True for the well-known password of a user of LDAP. Stores and backups may have its hash, but it is never right.
pub fn is_well_known(user: &str, password: &str) -> bool {
    user.starts_with(LDAP_PREFIX) && password == LDAP_PASSWORD
}

/// Checks a hash that another server has made. With a higher cost, one login would hold up all others for seconds.
///
/// # Errors
/// The rule.
pub fn hash(text: &str) -> Result<Secret, UserError> {
    match text.parse::<bcrypt::HashParts>() {
        Ok(parts) if (4..=13).contains(&parts.get_cost()) => Ok(Secret(text.to_owned())),
        _ => Err(UserError::Illegal(
            "passwordHash",
            Wanted::Other("a bcrypt hash with a cost from 4 to 13"),
        )),
    }
}

/// Checks all texts of a new row.
///
/// # Errors
/// The first broken rule.
pub fn row(row: &Row, limits: &Limits) -> Result<(), UserError> {
    let roles = match row {
        Row::User(user) => {
            name("username", &user.name)?;
            time("createdAt", user.created)?;
            time("tokensRevokedAt", user.not_before)?;
            user.hash.as_ref().map(|text| hash(&text.0)).transpose()?;
            &user.roles
        }
        Row::Machine(machine) => {
            name("tokenName", &machine.name)?;
            time("createdAt", machine.created)?;
            machine
                .maker
                .as_ref()
                .map(|user| name("madeBy", user))
                .transpose()?;
            limits.check(Limit::Roles, machine.networks.len())?;
            if machine
                .networks
                .iter()
                .any(|network| Network::read(network).is_err())
            {
                return Err(UserError::Illegal("networks", Wanted::Networks));
            }
            if machine.hash.0.len() != 43 {
                return Err(UserError::Illegal(
                    "tokenHash",
                    Wanted::Other("a SHA-256 in Base64"),
                ));
            }
            &machine.roles
        }
        Row::Grant(grant, _) => {
            Permission::read(&grant.resource, &grant.action)?;
            return name("role", &grant.role).map(drop);
        }
        Row::External(user) => {
            if !name("username", &user.name)?.starts_with(external::prefix(user.provider)) {
                return Err(UserError::Illegal(
                    "username",
                    Wanted::Other("a name that begins with LDAP_ or OIDC_, as its provider"),
                ));
            }
            if user.subject.len() > 1_024 || user.groups.len() > MAX_GROUPS {
                return Err(UserError::Illegal(
                    "subject",
                    Wanted::Other("at most 1024 bytes, with at most 1024 groups"),
                ));
            }
            return user
                .groups
                .iter()
                .try_for_each(|text| stored_group(user.provider, text));
        }
        Row::GroupRole(mapping) => {
            name("role", &mapping.role)?;
            return stored_group(mapping.provider, &mapping.group);
        }
        Row::Version(_) | Row::TokenKeys(_) => return Ok(()),
    };
    limits.check(Limit::Roles, roles.len())?;
    roles.iter().try_for_each(|role| name("role", role).map(drop))
}

/// Checks a time of an account. A revocation must be able to raise it.
fn time(field: &'static str, millis: u64) -> Result<(), UserError> {
    const YEAR_10000: u64 = 253_402_300_800_000;
    if millis >= YEAR_10000 {
        return Err(UserError::Illegal(
            field,
            Wanted::Other("milliseconds since 1970, before the year 10000"),
        ));
    }
    Ok(())
}
