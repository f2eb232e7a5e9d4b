//! Login: issues a token for a name and a password, and sets the lifetime of the token.

use std::net::IpAddr;

use rollcall_consensus::parts::users::Provider;
use rollcall_logins::ProviderError;
use rollcall_node::rights::{Access, Denial, Identity, Scope, Session};
use rollcall_node::{Login, Subject};
use rollcall_users::external::user_name;
use rollcall_users::jwt::Claims;
use rollcall_users::validation::UserError;
use rollcall_wire::credentials::Credentials;
use smol_str::SmolStr;

use crate::audit::{Audit, Entry, Verdict, short};
use crate::auth::Users;
use crate::auth::external_users::origins;

/// The result of a login.
pub struct IssuedToken {
    /// The token.
    pub token: String,
    /// The lifetime to tell the client, in seconds. The token may be valid for longer.
    pub lifetime: u64,
    /// True when the user may change users.
    pub is_administrator: bool,
}

/// Why a login fails.
#[derive(Debug, thiserror::Error)]
pub enum LoginError {
    /// The name or the password is wrong, or was wrong too often.
    #[error("{0}")]
    Denied(Denial),
    /// The node is starting.
    #[error("this node does not know the users yet")]
    NotReady,
    /// The key for tokens cannot be made.
    #[error(transparent)]
    Key(#[from] UserError),
    /// A flow of OIDC has ended without a user.
    #[error(transparent)]
    Provider(ProviderError),
    /// This kind of login needs a setting.
    #[error("this login needs the setting {0}, which the node lacks")]
    NotSetUp(&'static str),
}

impl Users {
    /// Checks the credentials of a login, and notes a refusal in the audit log. Returns the caller, what the caller may do,
    /// and the entry for a success.
    pub(super) async fn check_login(
        &self,
        credentials: Credentials<'_>,
        from: IpAddr,
        audit: &Audit,
    ) -> Result<(Identity, Scope, Entry), LoginError> {
        let rights = self.exec.node().rights();
        let is_operator = matches!(credentials, Credentials::Token(token) if rights.is_token_file(token));
        let may_have_users = rights.login() == Login::On || !self.directory().rows.is_empty();
        if !rights.has_accounts() && may_have_users && !is_operator {
            return Err(LoginError::NotReady);
        }
        let identity = self.identify(Some(credentials), from, audit).await;
        // An unknown name may be a password in the wrong field.
        let directory = self.directory();
        let user = match credentials {
            Credentials::Password(name, _) => directory
                .user(name)
                .or_else(|| directory.user(&user_name(Provider::Ldap, &short(name)))),
            Credentials::Token(_) | Credentials::Certificate(_) => None,
        };
        let (scope, entry) = self.admit_login(
            &identity,
            user.map(|user| Subject::Password(&user.name)),
            from,
            audit,
        )?;
        Ok((identity, scope, entry))
    }

    /// The part of [`Users::check_login`] after the caller is known.
    pub(super) fn admit_login(
        &self,
        identity: &Identity,
        subject: Option<Subject<'_>>,
        from: IpAddr,
        audit: &Audit,
    ) -> Result<(Scope, Entry), LoginError> {
        let (mut entry, directory) = (
            Entry::new(identity, from, "login".into(), subject),
            self.directory(),
        );
        if let Identity::User(name, session) = identity
            && let Some(mut user) = directory.external(name).cloned()
        {
            if let Session::Bearer { groups, .. } = session {
                user.groups.clone_from(groups);
            }
            entry.parameters.extend(origins(&directory, &user));
        }
        match self
            .exec
            .node()
            .rights()
            .scope_with_login(identity, self.exec.now())
        {
            Ok(scope) => Ok((scope, entry)),
            Err(denial) => {
                audit.note(entry.because(denial), Verdict::Refused);
                Err(LoginError::Denied(denial))
            }
        }
    }

    /// Issues a token for a name and a password, and notes the attempt in the audit log.
    ///
    /// # Errors
    /// [`LoginError`].
    pub async fn log_in(
        &self,
        name: &str,
        password: &str,
        from: IpAddr,
        audit: &Audit,
    ) -> Result<IssuedToken, LoginError> {
        let checked = self.check_login(Credentials::Password(name, password), from, audit);
        let (identity, scope, entry) = checked.await?;
        let life = self.settings.token_life.0 / 1_000;
        let token = match identity {
            Identity::User(name, Session::Own { since, .. }) => self.new_token(name, since).await?,
            _ => password.to_owned(), // A machine token keeps its networks and its end.
        };
        audit.note(entry, Verdict::Done);
        Ok(IssuedToken {
            token,
            lifetime: announced(life),
            is_administrator: scope.may(Access::Write, Subject::Users),
        })
    }

    /// Signs a token for a user who is known to have the not-before time `since`.
    pub(super) async fn new_token(&self, name: SmolStr, since: u64) -> Result<String, LoginError> {
        self.provide_key().await?;
        let claims = Claims {
            sub: name,
            exp: self.issue_time().0 / 1_000 + self.settings.token_life.0 / 1_000,
            since: Some(since),
            id: Some(fastrand::u64(..1 << 53)),
            serial: None,
        };
        self.directory().tokens.sign(&claims).ok_or(LoginError::NotReady)
    }
}

/// The life of a token as clients hear it, in seconds. Clients renew a token in the last fifteenth of that time, and some look
/// only every 30 s. So they would be too late for a short life.
fn announced(life: u64) -> u64 {
    if life < 600 { life.div_ceil(2) } else { life }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kf_089_clients_that_look_seldom_renew_in_time() {
        for (period, shortest) in [(5, 10), (30, 60)] {
            for life in shortest..2_000 {
                assert!(announced(life) * 14 / 15 + period <= life, "{life} s");
            }
        }
        assert_eq!(announced(18_000), 18_000);
    }
}
