//! The copy of all users and machine tokens in memory, and what each of them may do.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rollcall_core::{ConfigurationKey, Millis};
use smol_str::SmolStr;

use crate::call::Subject;
use crate::rights::identity::{Denial, Identity, Session};
use crate::rights::permission::{Access, Permission};

/// The built-in role that reads the audit log, and nothing else.
pub const AUDITOR: &str = "ROLE_AUDITOR";

/// What an account may do beyond its permissions. Each rank includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Rank {
    /// Nothing.
    #[default]
    Client,
    /// Reads all services and configurations, and the state of the cluster.
    Viewer,
    /// Changes all services, configurations and namespaces, and operates the cluster.
    Operator,
    /// Manages users, reads the audit log, and makes backups.
    Administrator,
}

/// A user or a machine token.
#[derive(Clone, Debug, Default)]
pub struct Account {
    /// Its roles.
    pub roles: BTreeSet<SmolStr>,
    /// Those of a user's roles that come from no group.
    pub assigned_roles: BTreeSet<SmolStr>,
    /// The highest rank of its roles.
    pub rank: Rank,
    /// The permissions of each of its roles.
    pub permissions: Vec<Arc<[Permission]>>,
    /// Time of the creation, in milliseconds since 1970.
    pub created: u64,
    /// Tokens from before this time are revoked. Equal to `created` until the first revocation.
    pub not_before: u64,
    /// Id of an older token that is still valid.
    pub spared: Option<u64>,
    /// Wall time at which the account ends.
    pub expires: Option<Millis>,
}

impl Account {
    /// True when rank or permissions cover the subject.
    pub fn may(&self, access: Access, subject: Subject<'_>) -> bool {
        let needed = match (subject, access) {
            (Subject::Public | Subject::Namespaces, _) => Some(Rank::Client),
            (Subject::AuditLog, Access::Read) if self.roles.contains(AUDITOR) => Some(Rank::Client),
            (subject, _) if subject.is_for_administrators() => Some(Rank::Administrator),
            (Subject::Secrets { .. }, Access::Read) => None,
            (Subject::Secrets { .. }, Access::Write) => Some(Rank::Administrator),
            (_, Access::Read) => Some(Rank::Viewer),
            (_, Access::Write) => Some(Rank::Operator),
        };
        let mut permissions = self.permissions.iter().flat_map(|of_role| of_role.iter());
        needed.is_some_and(|needed| self.rank >= needed)
            || permissions.any(|permission| permission.covers(access, subject))
    }

    /// True when it has the permissions with which a machine token gets the secrets of a configuration.
    pub fn receives_secrets(&self, key: &ConfigurationKey) -> bool {
        self.may(Access::Read, Subject::secrets_of(key)) && self.may(Access::Read, key.into())
    }

    fn has_write_only_services(&self) -> bool {
        let all = || self.permissions.iter().flat_map(|of_role| of_role.iter());
        self.rank < Rank::Viewer && all().any(|permission| permission.writes_unread_services(all()))
    }

    /// True when the account has not ended at the wall time `now`.
    pub fn lasts(&self, now: Millis) -> bool {
        self.expires.is_none_or(|end| now < end)
    }

    fn accepts(&self, session: &Session) -> bool {
        match *session {
            Session::Bearer { since, .. } => since >= self.not_before,
            Session::Own { since, id } => since >= self.not_before || (id.is_some() && id == self.spared),
            Session::Foreign => self.not_before == self.created,
            Session::Certificate => true,
        }
    }
}

/// All accounts at one moment.
#[derive(Clone, Debug, Default)]
pub struct Accounts {
    /// The users who are not locked, by name.
    pub users: BTreeMap<SmolStr, Arc<Account>>,
    /// The names of the users who are locked.
    pub locked: BTreeSet<SmolStr>,
    /// The machine tokens, by name.
    pub machines: BTreeMap<SmolStr, Arc<Account>>,
    /// What DNS queries may read.
    pub dns: Arc<Account>,
    /// The ranks of the built-in roles.
    pub ranks: BTreeMap<SmolStr, Rank>,
    /// The permissions, by role.
    pub permissions: BTreeMap<SmolStr, Arc<[Permission]>>,
    /// Each group of bearer tokens with a role that it gives.
    pub bearer_roles: Vec<(SmolStr, SmolStr)>,
}

impl Accounts {
    /// An account that has nothing but these roles.
    pub fn with_roles(&self, roles: BTreeSet<SmolStr>) -> Account {
        let ranks = roles.iter().filter_map(|role| self.ranks.get(role));
        let permissions = roles.iter().filter_map(|role| self.permissions.get(role));
        Account {
            rank: ranks.max().copied().unwrap_or_default(),
            permissions: permissions.cloned().collect(),
            roles,
            ..Account::default()
        }
    }

    /// True when somebody may register in a service, but not read it.
    pub(super) fn has_write_only_services(&self) -> bool {
        let mut accounts = self.users.values().chain(self.machines.values());
        let mut of_bearers =
            (self.bearer_roles.iter()).map(|(_, role)| self.with_roles([role.clone()].into()));
        accounts.any(|account| account.has_write_only_services())
            || of_bearers.any(|account| account.has_write_only_services())
    }

    /// The account of a user who shows a token with these groups.
    fn of_bearer(&self, user: &Arc<Account>, groups: &BTreeSet<SmolStr>) -> Arc<Account> {
        let of_groups = self
            .bearer_roles
            .iter()
            .filter(|(group, _)| groups.contains(group));
        let roles = of_groups.map(|(_, role)| role).chain(&user.assigned_roles);
        match roles.cloned().collect::<BTreeSet<_>>() {
            // Callers with the same account share filtered lists.
            roles if roles == user.roles => user.clone(),
            roles => Arc::new(self.with_roles(roles)),
        }
    }

    /// The account of a caller at the wall time `now`.
    pub(super) fn of(&self, identity: &Identity, now: Millis) -> Result<Arc<Account>, Denial> {
        match identity {
            Identity::User(name, session) => {
                let account = self.users.get(name).ok_or(Denial::NoAccount)?;
                match session {
                    _ if !account.accepts(session) => Err(Denial::Revoked),
                    Session::Bearer { groups, .. } => Ok(self.of_bearer(account, groups)),
                    _ => Ok(account.clone()),
                }
            }
            Identity::Machine(name, created) => {
                let account = self
                    .machines
                    .get(name)
                    .filter(|account| account.created == *created);
                account
                    .filter(|account| account.lasts(now))
                    .cloned()
                    .ok_or(Denial::NoAccount)
            }
            Identity::Dns => Ok(self.dns.clone()),
            Identity::Unknown(denial) => Err(*denial),
            Identity::TokenFile | Identity::SetupSecret | Identity::Member => Err(Denial::NoRight),
        }
    }
}

/// What a caller may do now. Filters lists and pushes.
#[derive(Clone, Debug, Default)]
pub enum Scope {
    /// Everything, because the caller needs no login or has all rights.
    Everything,
    /// What this account may do.
    Of(Arc<Account>),
    /// Nothing.
    #[default]
    Nothing,
}

impl Scope {
    /// True when the caller may do this.
    pub fn may<'a>(&self, access: Access, subject: impl Into<Subject<'a>>) -> bool {
        match self {
            Scope::Everything => true,
            Scope::Of(account) => account.may(access, subject.into()),
            Scope::Nothing => false,
        }
    }

    /// True when both scopes belong to the same account at the same moment.
    pub fn is_same(&self, other: &Scope) -> bool {
        match (self, other) {
            (Scope::Of(one), Scope::Of(other)) => Arc::ptr_eq(one, other),
            _ => std::mem::discriminant(self) == std::mem::discriminant(other),
        }
    }

    /// True when the caller may read this.
    pub fn shows<'a>(&self, subject: impl Into<Subject<'a>>) -> bool {
        self.may(Access::Read, subject)
    }
}
