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
use rollcall_node::Subject;
use rollcall_node::rights::{Denial, Identity, Session};
use sha2::{Digest, Sha256};
use tokio::time::timeout;
use tracing::info;

use crate::audit::{Audit, Entry, Verdict, short};
use crate::auth::Users;
use crate::auth::accounts::shown_provider;
use crate::auth::directory::Directory;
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

/// Where a user and each role come from, as parameters in the audit log.
pub(super) fn origins(directory: &Directory, user: &ExternalUser) -> [(String, String); 2] {
    [
        ("provider".into(), shown_provider(user.provider).name().into()),
        ("roles".into(), short(&directory.role_origins(user).join("; "))),
    ]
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
        audit: &Audit,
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
        let is_stored = || accepted.is_stored.load(Ordering::Relaxed);
        // Most logins end here, whatever number of groups the user has.
        let (directory, name) = (
            self.directory(),
            user_name(Provider::Ldap, &accepted.profile.name),
        );
        if is_stored()
            && let Some(user) = directory.external(&name).and(directory.user(&name))
        {
            return Ok(logged_in(user));
        }
        let user = self
            .link(Provider::Ldap, &accepted.profile, |_| is_stored(), from, audit)
            .await
            .map_err(|error| match error {
                ProviderError::Unavailable(reason) => self.providers.health.failed(&reason),
                _ => Denial::NoUser,
            })?;
        accepted.is_stored.store(true, Ordering::Relaxed);
        Ok(logged_in(&user))
    }

    pub(super) async fn by_bearer(
        &self,
        oidc: &OidcClient,
        token: &str,
        from: IpAddr,
        audit: &Audit,
    ) -> Result<Identity, Denial> {
        let bearer = self
            .check_bearer(oidc, token, from, audit)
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

    async fn check_bearer(
        &self,
        oidc: &OidcClient,
        token: &str,
        from: IpAddr,
        audit: &Audit,
    ) -> Result<CheckedBearer, ProviderError> {
        let (key, keys_hash): ([u8; 32], _) = (Sha256::digest(token).into(), oidc.keys_hash().await?);
        if let Some(known) = self.providers.bearers.get(&key)
            && known.keys_hash == keys_hash
            && self.directory().user_of_subject(&known.subject).is_some()
        {
            return Ok(known);
        }
        let (profile, end) = Box::pin(oidc.bearer(token, self.token_time())).await?;
        // An older token must not bring back a group that its user has lost.
        self.link(
            Provider::Oidc,
            &profile,
            |stored| profile.issued < stored.issued,
            from,
            audit,
        )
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
        from: IpAddr,
        audit: &Audit,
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
        let turn = timeout(WAIT, self.providers.linking.lock())
            .await
            .map_err(|_| not_stored("too many wait"))?;
        if let Some(user) = current() {
            return Ok(user);
        }
        let mut begun = audit.begin(self.entry_of_link(&row, from));
        let written = Box::pin(self.write(Command::Link(row.clone(), self.exec.now().wall.0))).await;
        drop(turn);
        match written {
            Ok(changed) => begun.entry.changes.push(changed),
            Err(error) => {
                // Each request may fail anew. Refusals are counted, so they push no change out of the log.
                begun.entry.reason = error.to_string();
                begun.end(Verdict::Refused).await;
                return Err(match error {
                    UserError::Exists(_) => taken(&row.name),
                    error => not_stored(&error.to_string()),
                });
            }
        }
        begun.end(Verdict::Done).await;
        info!(user = %row.name, n_groups = row.groups.len(), "stored the groups of a user");
        current().ok_or_else(|| not_stored("the user has changed meanwhile"))
    }

    fn entry_of_link(&self, row: &ExternalUser, from: IpAddr) -> Entry {
        let directory = self.directory();
        let call = match directory.external(&row.name) {
            None => "first login",
            Some(_) => "login with other groups",
        };
        let who = Identity::User(row.name.clone(), Session::Own { since: 0, id: None });
        Entry {
            parameters: origins(&directory, row).into(),
            ..Entry::new(&who, from, call.into(), Some(Subject::Users))
        }
    }
}
