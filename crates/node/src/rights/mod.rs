//! Decides who may do what, from a copy of the accounts in memory.
//!
//! Admission control asks [`Rights::check`] once for each call. A call about many services or configurations passes
//! when the caller may reach some of them, and its handler filters by the [`Scope`]. Pushes ask for the scope again
//! each time.

pub(crate) mod accounts;
pub(crate) mod identity;
pub(crate) mod permission;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use arc_swap::ArcSwapOption;
use rollcall_core::{ConfigurationKey, Count, Metrics, Now};

use crate::call::{Call, Subject, Verb};
use crate::config::{Login, NodeConfig};
use crate::error::NodeError;
use crate::operators::access::OperatorAccess;
pub use crate::rights::accounts::{AUDITOR, Account, Accounts, Rank, Scope};
pub use crate::rights::identity::{ANONYMOUS, Denial, Identity, Session};
pub use crate::rights::permission::{Access, Permission, PermissionError, subject_of};

/// What admission control says about a call that passes.
#[derive(Clone, Debug, Default)]
pub struct Admitted {
    /// What the caller may do.
    pub scope: Scope,
    /// With [`Login::Warn`]: why [`Login::On`] would refuse the call.
    pub warning: Option<Denial>,
}

/// The rights of all callers.
#[derive(Debug)]
pub struct Rights {
    login: Login,
    operators: OperatorAccess,
    /// `None` until the node has a copy that it may use.
    accounts: ArcSwapOption<Accounts>,
    has_write_only_services: AtomicBool,
    version: AtomicU64,
    not_operators: Count,
    refused: Count,
    warned: Count,
}

impl Rights {
    pub(crate) fn new(config: &NodeConfig) -> Self {
        Rights {
            login: config.login,
            operators: config.operators.clone(),
            accounts: ArcSwapOption::empty(),
            has_write_only_services: AtomicBool::new(false),
            version: AtomicU64::new(0),
            not_operators: Count::default(),
            refused: Count::default(),
            warned: Count::default(),
        }
    }

    /// Whether clients must log in.
    pub fn login(&self) -> Login {
        self.login
    }

    /// True for the token in the file `operator.token`.
    pub fn is_token_file(&self, text: &str) -> bool {
        matches!(&self.operators, OperatorAccess::Token(token) if token.is(text))
    }

    /// True when the node has a copy of the accounts.
    pub fn has_accounts(&self) -> bool {
        self.accounts.load().is_some()
    }

    /// True when clients need a login, and there is no account, as before a restore. No provider can have registered then.
    pub fn refuses_all_clients(&self) -> bool {
        let is_empty = |all: &Accounts| all.users.is_empty() && all.machines.is_empty();
        self.login == Login::On && self.accounts.load().as_deref().is_some_and(is_empty)
    }

    /// True for a caller whose user or machine token exists, also if it is locked.
    pub(crate) fn knows(&self, identity: &Identity) -> bool {
        match (identity, &*self.accounts.load()) {
            (Identity::User(name, _), Some(all)) => all.users.contains_key(name) || all.locked.contains(name),
            (Identity::Machine(name, _), Some(all)) => all.machines.contains_key(name),
            _ => false,
        }
    }

    /// True while the node serves nobody, because it does not know the rights yet.
    pub(crate) fn is_waiting(&self) -> bool {
        self.login == Login::On && !self.has_accounts()
    }

    /// True when some account may register in a service, but not read it.
    pub fn has_write_only_services(&self) -> bool {
        self.has_write_only_services.load(Ordering::Acquire)
    }

    pub(crate) fn set(&self, accounts: Arc<Accounts>) {
        let is_so = self.login == Login::On && accounts.has_write_only_services();
        self.has_write_only_services.store(is_so, Ordering::Release);
        self.accounts.store(Some(accounts));
        self.note_change();
    }

    /// Notes that some client may see more or less than before.
    pub(crate) fn note_change(&self) {
        self.version.fetch_add(1, Ordering::AcqRel);
    }

    /// A number that rises with each [`Rights::note_change`].
    pub(crate) fn version(&self) -> u64 {
        self.version.load(Ordering::Acquire)
    }

    /// What a client may do now.
    pub fn scope(&self, identity: &Identity, now: Now) -> Scope {
        match self.login {
            Login::On => self.scope_with_login(identity, now).unwrap_or_default(),
            Login::Off | Login::Warn => Scope::Everything,
        }
    }

    /// What a caller may do where a login is needed.
    ///
    /// # Errors
    /// The reason why the caller has no account.
    pub fn scope_with_login(&self, identity: &Identity, now: Now) -> Result<Scope, Denial> {
        match (identity, &*self.accounts.load()) {
            (Identity::TokenFile | Identity::Member, _) => Ok(Scope::Everything),
            (_, Some(accounts)) => accounts.of(identity, now.earliest()).map(Scope::Of),
            (_, None) => Err(Denial::NoUser),
        }
    }

    /// True for a machine token that may read both a configuration and its secrets. Nobody else ever gets their values.
    pub fn receives_secrets(&self, identity: &Identity, key: &ConfigurationKey, now: Now) -> bool {
        matches!(identity, Identity::Machine(..))
            && matches!(self.scope(identity, now), Scope::Of(account) if account.receives_secrets(key))
    }

    /// Lets a call pass, or refuses its caller.
    pub(crate) fn check(&self, call: &Call<'_>, now: Now) -> Result<Admitted, NodeError> {
        let operates = call.verb == Verb::Operate || call.subjects.iter().any(Subject::is_for_administrators);
        if !operates && call.subjects.iter().all(|subject| *subject == Subject::Public) {
            return Ok(Admitted {
                scope: self.scope(call.identity, now),
                warning: None,
            });
        }
        let needs_login = self.login == Login::On || call.needs_login;
        let is_open = self.operators == OperatorAccess::Open;
        if !needs_login && (!operates || (is_open && !call.is_forwarded)) {
            let warning = (self.login == Login::Warn)
                .then(|| self.judge(call, now).err())
                .flatten();
            let warning = warning.inspect(|_| self.warned.add());
            return Ok(Admitted {
                scope: Scope::Everything,
                warning,
            });
        }
        match self.judge(call, now) {
            Ok(scope) => Ok(Admitted { scope, warning: None }),
            Err(_)
                if !self.has_accounts()
                    && (needs_login || !matches!(call.identity, Identity::Unknown(_))) =>
            {
                Err(NodeError::NotReady)
            }
            Err(denial) => {
                self.refused.add();
                self.not_operators.add_many(operates.into());
                match needs_login || denial == Denial::Unavailable {
                    true => Err(NodeError::Denied(denial)),
                    false if is_open && denial == Denial::NoUser => Err(NodeError::ForwardedOperator),
                    false => Err(NodeError::NoOperator(denial)),
                }
            }
        }
    }

    fn judge(&self, call: &Call<'_>, now: Now) -> Result<Scope, Denial> {
        if *call.identity == Identity::SetupSecret && call.subjects == [Subject::FirstAdministrator] {
            return Ok(Scope::Nothing);
        }
        let scope = self.scope_with_login(call.identity, now)?;
        let access = access_of(call.verb);
        let is_covered = |subject: &Subject<'_>| match (subject, call.identity) {
            (Subject::Password(of), Identity::User(name, _)) if name == of => true,
            _ => scope.may(access, *subject),
        };
        // No permission for a service lets anybody operate the cluster.
        let has_rank = call.verb != Verb::Operate || scope.may(access, Subject::Cluster);
        match has_rank && call.subjects.iter().all(is_covered) {
            true => Ok(scope),
            false => Err(Denial::NoRight),
        }
    }

    pub(crate) fn metrics(&self, out: &mut Metrics) {
        out.flag(
            "rollcall_operator_token_needed",
            "1 when operators need a token, 0 when everybody who reaches this node may operate the cluster",
            self.operators != OperatorAccess::Open,
        );
        out.counter(
            "rollcall_operator_calls_refused",
            "Calls refused because the operator token was missing or wrong",
            &self.not_operators,
        );
        out.flag(
            "rollcall_auth_enabled",
            "1 when clients must log in. Alert when the nodes of a cluster differ",
            self.login == Login::On,
        );
        out.flag(
            "rollcall_auth_has_rights",
            "1 when this node has a copy of the users and their permissions",
            self.has_accounts(),
        );
        out.counter(
            "rollcall_auth_refused",
            "Calls refused because of missing credentials or permissions",
            &self.refused,
        );
        out.counter(
            "rollcall_auth_would_refuse",
            "Calls that were served only because auth is warn",
            &self.warned,
        );
    }
}

/// The access that a verb needs. The answer to the end of a subscription has the list, so it is a read.
pub fn access_of(verb: Verb) -> Access {
    match verb {
        Verb::Connect | Verb::Read | Verb::Subscribe | Verb::Unsubscribe | Verb::Propose => Access::Read,
        Verb::Renew | Verb::Write | Verb::Remove | Verb::Operate => Access::Write,
    }
}
