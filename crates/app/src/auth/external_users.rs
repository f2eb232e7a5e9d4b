//! Turns a password of LDAP or a token of OIDC into a user of the store.
//!
//! A login writes only when the user is new or has other groups, so known users need no quorum.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use rollcall_consensus::parts::users::{Command, ExternalUser, Provider, User};
use rollcall_domain::users::external::{group_name, user_name};
use rollcall_domain::users::rules::{self, UserError};
use rollcall_logins::oidc::OidcClient;
use rollcall_logins::{Profile, ProviderError};
use rollcall_node::rights::{Denial, Identity, Session};
use sha2::{Digest, Sha256};
use tokio::time::timeout;
use tracing::info;

use crate::auth::Users;
use crate::auth::ldap_passwords::LdapPasswords;
use crate::auth::providers::CheckedBearer;

/// Longest wait for the writes of other logins.
const WAIT: Duration = Duration::from_secs(5);

/// A user who has just proven who they are.
pub(super) fn logged_in(user: &User) -> Identity {
    Identity::User(
        user.name.clone(),
        Session::Own {
            since: user.not_before,
            id: None,
        },
    )
}

fn taken(name: &str) -> ProviderError {
    ProviderError::Refused(format!(
        "the name {name} belongs to another account; an administrator can remove that user"
    ))
}

impl Users {
    /// The time with which the tokens of a provider are compared, in seconds since 1970.
    pub(super) fn token_time(&self) -> u64 {
        self.issue_time().0 / 1_000
    }

    pub(super) async fn by_ldap(
        &self,
        ldap: &Arc<LdapPasswords>,
        typed: (&str, &str),
        from: IpAddr,
    ) -> Result<Identity, Denial> {
        // The name may be a local one, whose password no other server may see.
        if !self.exec.node().rights().has_accounts() {
            return Err(Denial::Unavailable);
        }
        let accounts = self.directory().accounts.clone();
        let is_locked = move |profile: &Profile| {
            accounts
                .locked
                .contains(&user_name(Provider::Ldap, &profile.name))
        };
        let accepted = ldap.check(typed, from, is_locked).await?;
        let is_outdated = |_: &ExternalUser| accepted.is_stored.load(Ordering::Relaxed);
        let user = self
            .link(Provider::Ldap, &accepted.profile, is_outdated)
            .await
            .map_err(|error| match error {
                ProviderError::Unavailable(reason) => self.providers.health.failed(&reason),
                _ => Denial::NoUser,
            })?;
        accepted.is_stored.store(true, Ordering::Relaxed);
        Ok(logged_in(&user))
    }

    pub(super) async fn by_bearer(&self, oidc: &OidcClient, token: &str) -> Result<Identity, Denial> {
        let bearer = self
            .check_bearer(oidc, token)
            .await
            .map_err(|error| self.providers.health.denial(&error))?;
        let directory = self.directory();
        let user = directory
            .user_of_subject(&bearer.subject)
            .ok_or(Denial::NoAccount)?;
        if bearer.end < self.token_time() {
            Err(Denial::Expired)
        } else if user.not_before > user.created && bearer.issued <= user.not_before / 1_000 {
            Err(Denial::Revoked)
        } else {
            Ok(logged_in(user))
        }
    }

    async fn check_bearer(&self, oidc: &OidcClient, token: &str) -> Result<CheckedBearer, ProviderError> {
        let (key, keys_hash): ([u8; 32], _) = (Sha256::digest(token).into(), oidc.keys_hash().await?);
        if let Some(known) = self.providers.bearers.get(&key)
            && known.keys_hash == keys_hash
            && self.directory().user_of_subject(&known.subject).is_some()
        {
            return Ok(known);
        }
        let (profile, end) = Box::pin(oidc.bearer(token, self.token_time())).await?;
        // An older token must not bring back a group that its user has lost.
        self.link(Provider::Oidc, &profile, |stored| profile.issued < stored.issued)
            .await?;
        let bearer = CheckedBearer {
            subject: profile.subject.into(),
            issued: profile.issued,
            end,
            keys_hash,
        };
        self.providers.bearers.insert(key, bearer.clone());
        Ok(bearer)
    }

    /// The row for a profile. A subject keeps its first name, so a new name at the provider escapes no lock.
    pub(super) fn row_for(
        &self,
        provider: Provider,
        profile: &Profile,
    ) -> Result<ExternalUser, ProviderError> {
        let directory = self.directory();
        let name = match directory.user_of_subject(&profile.subject) {
            Some(user) => user.name.clone(),
            None => match user_name(provider, &profile.name) {
                name if provider == Provider::Oidc && directory.user(&name).is_some() => {
                    return Err(taken(&name));
                }
                name => name,
            },
        };
        Ok(ExternalUser {
            name: rules::name("username", &name)
                .map_err(|_| ProviderError::Refused("the name of the user is too long".into()))?,
            provider,
            subject: profile.subject.as_str().into(),
            groups: profile
                .groups
                .iter()
                .filter_map(|group| group_name(provider, group))
                .collect(),
            issued: profile.issued,
        })
    }

    /// The user of a profile. Stores its groups, unless `is_outdated` says that the stored ones are newer.
    pub(super) async fn link(
        &self,
        provider: Provider,
        profile: &Profile,
        is_outdated: impl Fn(&ExternalUser) -> bool,
    ) -> Result<User, ProviderError> {
        let not_stored = |reason: &str| {
            ProviderError::Unavailable(format!("a new user or new groups cannot be stored: {reason}"))
        };
        if !self.exec.node().rights().has_accounts() {
            return Err(not_stored("this node does not know the users yet"));
        }
        let row = self.row_for(provider, profile)?;
        let current = || {
            let directory = self.directory();
            let stored = directory
                .external(&row.name)
                .filter(|stored| stored.subject == row.subject)?;
            directory
                .user(&row.name)
                .filter(|_| stored.groups == row.groups || is_outdated(stored))
                .cloned()
        };
        if let Some(user) = current() {
            return Ok(user);
        }
        let _turn = timeout(WAIT, self.providers.linking.lock())
            .await
            .map_err(|_| not_stored("too many wait"))?;
        if current().is_none() {
            match Box::pin(self.write(Command::Link(row.clone(), self.exec.now().wall.0))).await {
                Ok(_) => info!(user = %row.name, n_groups = row.groups.len(), "stored the groups of a user"),
                Err(UserError::Exists(_)) => return Err(taken(&row.name)),
                Err(error) => return Err(not_stored(&error.to_string())),
            }
        }
        current().ok_or_else(|| not_stored("the user has changed meanwhile"))
    }
}
