//! Sessions of browsers: signed texts that every node accepts, and that stand for a user, a machine token or an operator.
//!
//! A session is a JSON Web Token whose subject has blanks. No user has such a name, so a session is no token of a login, and
//! no token of a login is a session.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rollcall_api_types::administration::{Caller, CallerKind};
use rollcall_consensus::parts::users::Provider;
use rollcall_node::rights::{Denial, Identity, Scope, Session};
use rollcall_users::jwt::{Claims, TokenKey, Tokens};
use rollcall_users::validation::UserError;
use rollcall_wire::credentials::Credentials;
use sha2::{Digest, Sha256};
use smol_str::{SmolStr, format_smolstr};

use crate::audit::{Audit, Changed, Verdict};
use crate::auth::directory::Directory;
use crate::auth::ended_sessions::EndedSession;
use crate::auth::login::LoginError;
use crate::auth::{Users, accounts, changes};

/// How all subjects begin.
const OF_ANYBODY: &str = "session of ";
const OF_USER: &str = "session of user ";
/// The name follows, and then the marks of the groups of the provider's token, with blanks between them.
const OF_BEARER: &str = "session of bearer ";
const OF_MACHINE: &str = "session of token ";
const OF_OPERATOR: &str = "session of operator";

/// Largest number of groups that fit into a session.
const MAX_MARKS: usize = 48;

/// A short hash of a group. It is compared only with those of the groups that give roles.
fn mark(group: &str) -> String {
    URL_SAFE_NO_PAD.encode(&Sha256::digest(group)[..6])
}

/// The subject of a session that is begun with a token of the provider. It has no role that the token lacks.
fn subject_of_bearer(directory: &Directory, name: &str, groups: &BTreeSet<SmolStr>) -> SmolStr {
    let mapped = groups
        .iter()
        .filter(|group| !directory.mappings_of(Provider::Oidc, group).is_empty());
    let marks: Vec<_> = mapped.take(MAX_MARKS).map(|group| mark(group)).collect();
    format_smolstr!("{OF_BEARER}{name} {}", marks.join(" "))
}

/// Reads what follows [`OF_BEARER`].
fn bearer_of_subject(directory: &Directory, text: &str, since: u64) -> Identity {
    let (name, marks) = text.split_once(' ').unwrap_or((text, ""));
    let mapped = directory.accounts.bearer_roles.iter().map(|(group, _)| group);
    let groups = mapped.filter(|group| marks.contains(&mark(group))).cloned();
    let groups = Arc::new(groups.collect());
    Identity::User(name.into(), Session::Bearer { since, groups })
}

/// A session that has just begun.
pub struct BegunSession {
    /// The signed text.
    pub text: String,
    /// For how long it is valid, in seconds.
    pub life: u64,
    /// Who has signed in.
    pub identity: Identity,
}

/// The last second of a token whose signature is checked.
fn end_of(token: &str) -> Option<u64> {
    let claims = URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?;
    serde_json::from_slice::<serde_json::Value>(&claims).ok()?["exp"].as_u64()
}

impl Users {
    /// Begins a session, and notes the attempt in the audit log.
    ///
    /// # Errors
    /// [`LoginError`].
    pub async fn sign_in(
        &self,
        credentials: Credentials<'_>,
        from: IpAddr,
        audit: &Audit,
    ) -> Result<BegunSession, LoginError> {
        let (identity, _, entry) = self.check_login(credentials, from, audit).await?;
        let session = self.begin_session(identity, Some(credentials)).await?;
        audit.note(entry, Verdict::Done);
        Ok(session)
    }

    /// Signs a session for a caller whose login has passed.
    pub(super) async fn begin_session(
        &self,
        identity: Identity,
        credentials: Option<Credentials<'_>>,
    ) -> Result<BegunSession, LoginError> {
        let directory = self.directory();
        let mut life = self.settings.token_life.0 / 1_000;
        let now = self.issue_time().0 / 1_000;
        let (sub, since) = match &identity {
            Identity::User(name, session) => {
                // Else a token could be exchanged for a session that outlives it.
                if let Some(Credentials::Token(token)) = credentials {
                    life = life.min(end_of(token).unwrap_or(now).saturating_sub(now));
                }
                let of_user = format_smolstr!("{OF_USER}{name}");
                match session {
                    Session::Bearer { since, groups } => {
                        (subject_of_bearer(&directory, name, groups), *since)
                    }
                    Session::Own { since, .. } => (of_user, *since),
                    _ => (of_user, directory.user(name).map_or(0, |user| user.created)),
                }
            }
            Identity::Machine(name, created) => (format_smolstr!("{OF_MACHINE}{name}"), *created),
            Identity::TokenFile => (OF_OPERATOR.into(), 0),
            _ => return Err(LoginError::Denied(Denial::NoUser)),
        };
        // A token that a change of the password has spared is known by its id.
        let random = fastrand::u64(..1 << 53);
        let (id, serial) = match identity {
            Identity::User(_, Session::Own { id: Some(id), .. }) => (id, Some(random)),
            _ => (random, None),
        };
        let claims = Claims {
            sub,
            exp: now + life,
            since: Some(since),
            id: Some(id),
            serial,
        };
        let text = match self.provide_key().await {
            Ok(()) => self.directory().tokens.sign(&claims),
            // Operators need the console most while the store has no leader.
            Err(UserError::Store(_)) => self.own_tokens()?.sign(&claims),
            Err(error) => return Err(error.into()),
        };
        let text = text.ok_or(LoginError::NotReady)?;
        Ok(BegunSession { text, life, identity })
    }

    fn own_tokens(&self) -> Result<&Tokens, UserError> {
        let key = TokenKey::read(&changes::new_key()?.0).map_err(|_| UserError::Random)?;
        Ok(self.own_tokens.get_or_init(|| Tokens::new(vec![key])))
    }

    /// The subject and the login of a session that is signed and has not ended, and its name for a sign-out.
    pub(super) fn open_session(&self, text: &str) -> Result<(SmolStr, Session, EndedSession), Denial> {
        let now = self.exec.now().earliest();
        let signed = match (self.directory().tokens.user(text, now), self.own_tokens.get()) {
            (Err(Denial::Forged), Some(own)) => own.user(text, now),
            (signed, _) => signed,
        };
        match (signed?, end_of(text)) {
            (Identity::User(subject, session), Some(end)) if subject.starts_with(OF_ANYBODY) => {
                let name = EndedSession::new(&subject, text, end);
                match self.sign_outs.has_ended(&name) {
                    true => Err(Denial::Revoked),
                    false => Ok((subject, session, name)),
                }
            }
            _ => Err(Denial::Invalid),
        }
    }

    /// Who has shown this session from this address.
    pub fn by_session(&self, text: &str, from: IpAddr) -> Identity {
        let (directory, now) = (self.directory(), self.exec.now().earliest());
        let found = self.open_session(text).and_then(|(subject, session, _)| {
            let Session::Own { since, .. } = session else {
                return Err(Denial::Invalid);
            };
            if let Some(rest) = subject.strip_prefix(OF_BEARER) {
                return Ok(bearer_of_subject(&directory, rest, since));
            }
            match (subject.strip_prefix(OF_USER), subject.strip_prefix(OF_MACHINE)) {
                (Some(name), _) => Ok(Identity::User(name.into(), session)),
                (_, Some(name)) => directory.machine_of_session(name, since, from, now),
                _ if subject == OF_OPERATOR => Ok(Identity::TokenFile),
                _ => Err(Denial::Invalid),
            }
        });
        found.unwrap_or_else(Identity::Unknown)
    }

    /// The caller with roles and permissions; `None` unless the credentials are valid now.
    pub fn caller(&self, identity: &Identity) -> Option<Caller> {
        let scope = self
            .exec
            .node()
            .rights()
            .scope_with_login(identity, self.exec.now())
            .ok()?;
        let (directory, none) = (self.directory(), BTreeSet::new());
        let (kind, name, roles) = match (identity, &scope) {
            (Identity::User(name, _), Scope::Of(account)) => {
                (CallerKind::User, name.to_string(), &account.roles)
            }
            (Identity::Machine(name, _), Scope::Of(account)) => {
                (CallerKind::Token, name.to_string(), &account.roles)
            }
            _ => (CallerKind::OperatorToken, identity.to_string(), &none),
        };
        let grants = directory
            .grants
            .iter()
            .filter(|grant| roles.contains(&grant.role));
        let external = directory.external(&name).filter(|_| kind == CallerKind::User);
        Some(Caller {
            provider: external.map(|user| accounts::shown_provider(user.provider)),
            kind,
            name,
            roles: accounts::texts(roles),
            permissions: grants.map(accounts::permission).collect(),
        })
    }

    /// Sets the password of a user who proves the present one. An unattended browser is no proof.
    ///
    /// # Errors
    /// [`LoginError::Denied`] for a wrong present password; else as [`Users::set_password`].
    pub async fn change_password(
        &self,
        name: &str,
        [current, new]: [&str; 2],
        (caller, from): (&Identity, IpAddr),
        audit: &Audit,
    ) -> Result<Changed, LoginError> {
        match self
            .identify(Some(Credentials::Password(name, current)), from, audit)
            .await
        {
            Identity::User(..) => Ok(self.set_password(name, new, caller).await?),
            Identity::Unknown(denial) => Err(LoginError::Denied(denial)),
            _ => Err(LoginError::Denied(Denial::NoUser)),
        }
    }
}
