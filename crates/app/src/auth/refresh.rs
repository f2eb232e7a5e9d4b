//! Refresh tokens, with which the command line gets new tokens without keeping a password.
//!
//! A refresh token is a JSON Web Token whose subject has blanks, so it is no token of a login and no session. It ends with
//! the tokens of its user, and with each change of the password.

use std::net::IpAddr;

use rollcall_api_types::Span;
use rollcall_api_types::administration::IssuedTokens;
use rollcall_node::Subject;
use rollcall_node::rights::{Denial, Identity, Session};
use rollcall_users::jwt::Claims;
use rollcall_wire::credentials::Credentials;
use sha2::{Digest, Sha256};
use smol_str::{SmolStr, format_smolstr};

use crate::audit::{Audit, Entry, Verdict};
use crate::auth::Users;
use crate::auth::login::LoginError;

const OF_USER: &str = "refresh token of ";
/// The life of a refresh token, in seconds. Using it does not prolong it.
const TTL_SECONDS: u64 = 30 * 86_400;

impl Users {
    /// As [`Users::log_in`], with a refresh token for a local user. Others must show their provider that they still exist.
    ///
    /// # Errors
    /// [`LoginError`].
    pub async fn issue_tokens(
        &self,
        (name, password): (&str, &str),
        from: IpAddr,
        audit: &Audit,
    ) -> Result<IssuedTokens, LoginError> {
        let (identity, _, entry) = self
            .check_login(Credentials::Password(name, password), from, audit)
            .await?;
        let (token, refresh_token) = match identity {
            Identity::User(name, Session::Own { since, .. }) => {
                let token = self.new_token(name.clone(), since).await?;
                let claims = Claims {
                    sub: format_smolstr!("{OF_USER}{name}"),
                    exp: self.issue_time().0 / 1_000 + TTL_SECONDS,
                    since: Some(since),
                    id: self.password_mark(&name),
                    serial: None,
                };
                (
                    token,
                    claims.id.and_then(|_| self.directory().tokens.sign(&claims)),
                )
            }
            _ => (password.to_owned(), None), // A machine token keeps its networks and its end.
        };
        audit.note(entry, Verdict::Done);
        Ok(self.issued(token, refresh_token))
    }

    /// Issues a token for a refresh token, and notes the attempt in the audit log.
    ///
    /// # Errors
    /// [`LoginError`].
    pub async fn refresh(&self, text: &str, from: IpAddr, audit: &Audit) -> Result<IssuedTokens, LoginError> {
        let (rights, now) = (self.exec.node().rights(), self.exec.now());
        if !rights.has_accounts() {
            return Err(LoginError::NotReady);
        }
        let entry =
            |identity: &Identity, subject| Entry::new(identity, from, "token renewal".into(), subject);
        let checked = self.holder(text).and_then(|(name, since)| {
            let identity = Identity::User(name.clone(), Session::Own { since, id: None });
            rights
                .scope_with_login(&identity, now)
                .map(|_| (identity, name, since))
        });
        let (identity, name, since) = checked.map_err(|denial| {
            audit.note(
                entry(&Identity::Unknown(denial), None).because(denial),
                Verdict::Refused,
            );
            LoginError::Denied(denial)
        })?;
        let token = self.new_token(name.clone(), since).await?;
        audit.note(entry(&identity, Some(Subject::Password(&name))), Verdict::Done);
        Ok(self.issued(token, Some(text.to_owned())))
    }

    /// The user of a refresh token, and the not-before time that the user had at the login.
    fn holder(&self, text: &str) -> Result<(SmolStr, u64), Denial> {
        let signed = self.directory().tokens.user(text, self.exec.now().earliest())?;
        let Identity::User(subject, Session::Own { since, id }) = signed else {
            return Err(Denial::Invalid);
        };
        let name = subject.strip_prefix(OF_USER).ok_or(Denial::Invalid)?;
        match id.is_some() && id == self.password_mark(name) {
            true => Ok((name.into(), since)),
            false => Err(Denial::Revoked),
        }
    }

    /// A number that changes with the password. The hash has a secret salt, so the number says nothing about the password.
    fn password_mark(&self, name: &str) -> Option<u64> {
        let directory = self.directory();
        let user = directory
            .user(name)
            .filter(|_| directory.external(name).is_none())?;
        let digest = Sha256::digest(user.hash.as_ref()?.0.as_bytes());
        Some(u64::from_le_bytes(*digest.first_chunk()?) >> 11)
    }

    fn issued(&self, token: String, refresh_token: Option<String>) -> IssuedTokens {
        IssuedTokens {
            token,
            expires_in: Span(self.settings.token_life.0),
            refresh_token,
        }
    }
}
