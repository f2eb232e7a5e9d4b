//! Logins at a directory: finds the one entry of a name, binds as that entry, and collects its groups.

mod connection;
mod groups;
mod responses;

use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::future::BoxFuture;
use ldap3::ldap_escape;
use rollcall_outbound::trusted_authorities::TrustedAuthorities;
use rollcall_settings::providers::LdapSettings;
use tokio::time::timeout;
use url::Url;

use self::connection::Connection;
use self::groups::MEMBER_OF;
use self::responses::Entry;
use crate::outcome::{Profile, ProviderError, Trace, refused, unavailable};

/// The results of a bind that are about the account: constraintViolation, noSuchObject, inappropriateAuthentication,
/// invalidCredentials, insufficientAccessRights and unwillingToPerform. Servers differ in what they say for a locked one.
const REFUSALS: [u32; 6] = [19, 32, 48, 49, 50, 53];

/// A name as directories compare it: without case and surplus blanks.
pub fn folded(name: &str) -> String {
    name.split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
        .to_lowercase()
}

/// Asks the servers of one directory.
pub struct LdapClient {
    settings: LdapSettings,
    authorities: TrustedAuthorities,
    /// The server that has responded last.
    preferred: AtomicUsize,
}

impl LdapClient {
    /// Connects to nothing yet.
    pub fn new(settings: LdapSettings) -> Self {
        LdapClient {
            authorities: TrustedAuthorities::new(settings.authority.clone()),
            settings,
            preferred: AtomicUsize::new(0),
        }
    }

    /// Checks a password at the first server that responds.
    ///
    /// # Errors
    /// The refusal, or the faults of all servers.
    #[inline(never)]
    pub fn log_in<'a>(
        &'a self,
        name: &'a str,
        password: &'a str,
    ) -> BoxFuture<'a, Result<Profile, ProviderError>> {
        Box::pin(async move {
            let (urls, mut faults) = (&self.settings.urls, Vec::new());
            let first = self.preferred.load(Ordering::Relaxed);
            for (at, url) in urls.iter().enumerate().cycle().skip(first).take(urls.len()) {
                let mut trace = Trace::new(url.as_str());
                match self
                    .in_time(self.ask(url, name, Some(password), &mut trace))
                    .await
                {
                    Err(ProviderError::Unavailable(fault)) => {
                        faults.push(format!("{url}, {}: {fault}", trace.step))
                    }
                    result => {
                        self.preferred.store(at, Ordering::Relaxed);
                        return result;
                    }
                }
            }
            Err(unavailable(faults.join("; ")))
        })
    }

    /// Tries each server, as far as the arguments allow.
    #[inline(never)]
    pub fn check<'a>(
        &'a self,
        name: Option<&'a str>,
        password: Option<&'a str>,
    ) -> BoxFuture<'a, Vec<(Trace, Option<Profile>)>> {
        Box::pin(async move {
            let mut all = Vec::new();
            for url in &self.settings.urls {
                let mut trace = Trace::new(url.as_str());
                let found = match name {
                    Some(name) => self
                        .in_time(self.ask(url, name, password, &mut trace))
                        .await
                        .map(Some),
                    None => self
                        .in_time(self.find_anybody(url, &mut trace))
                        .await
                        .map(|()| None),
                };
                let profile = found.inspect_err(|error| trace.fail(error)).unwrap_or_default();
                all.push((trace, profile));
            }
            all
        })
    }

    async fn in_time<T>(
        &self,
        work: impl Future<Output = Result<T, ProviderError>>,
    ) -> Result<T, ProviderError> {
        let limit = self.settings.timeout;
        timeout(limit, work)
            .await
            .map_err(|_| unavailable(format_args!("no response within {limit:?}")))?
    }

    async fn connect(&self, url: &Url, trace: &mut Trace) -> Result<Connection, ProviderError> {
        Box::pin(Connection::open(
            url,
            self.settings.start_tls,
            &self.authorities,
            trace,
        ))
        .await
    }

    /// Binds for searches, and finds up to two users whose attribute fits `pattern`.
    async fn search(
        &self,
        url: &Url,
        pattern: &str,
        trace: &mut Trace,
    ) -> Result<(Connection, Vec<Entry>), ProviderError> {
        let bind = &self.settings.bind;
        let mut connection = self.connect(url, trace).await?;
        trace.begin("bind");
        if let Some((dn, password)) = bind {
            let result = connection.bind(dn, &password.0).await?;
            if result.rc != 0 {
                return Err(unavailable(format_args!(
                    "ldap_bind_dn and ldap_bind_password are refused: {result}"
                )));
            }
        }
        trace.pass(bind.as_ref().map_or("anonymous", |(dn, _)| dn));
        trace.begin("search");
        let entries = self.users(&mut connection, pattern).await?;
        Ok((connection, entries))
    }

    async fn users(&self, connection: &mut Connection, pattern: &str) -> Result<Vec<Entry>, ProviderError> {
        let LdapSettings {
            base_dn,
            user_attribute,
            user_filter,
            ..
        } = &self.settings;
        let filter = format!(
            "(&({user_attribute}={pattern}){})",
            user_filter.as_deref().unwrap_or_default()
        );
        connection
            .search(base_dn, &filter, &[user_attribute, MEMBER_OF], 2)
            .await
    }

    async fn find_anybody(&self, url: &Url, trace: &mut Trace) -> Result<(), ProviderError> {
        let (_, entries) = self.search(url, "*", trace).await?;
        let entry = entries.first().ok_or_else(|| self.nobody("*"))?;
        trace.pass(format_args!("finds users, such as {}", entry.dn));
        Ok(())
    }

    fn nobody(&self, name: &str) -> ProviderError {
        let LdapSettings {
            base_dn,
            user_attribute,
            user_filter,
            ..
        } = &self.settings;
        let filter = user_filter.as_deref().unwrap_or_default();
        refused(format_args!(
            "no entry below {base_dn} fits ({user_attribute}={name}){filter}"
        ))
    }

    async fn ask(
        &self,
        url: &Url,
        typed: &str,
        password: Option<&str>,
        trace: &mut Trace,
    ) -> Result<Profile, ProviderError> {
        let (mut connection, entries) = self.search(url, &ldap_escape(typed.trim()), trace).await?;
        let found = self.the_user(typed, &entries);
        if found.is_err() && password.is_some() {
            // An unknown name takes the same round trips as a wrong password.
            let nobody = format!("cn=rollcall-unknown-user,{}", self.settings.base_dn);
            let _ = self.check_password(url, &nobody, "none").await;
        }
        let (entry, name) = found?;
        trace.pass(&entry.dn);
        if let Some(password) = password {
            trace.begin("password");
            self.check_password(url, &entry.dn, password).await?;
            trace.pass("accepted");
        }
        if folded(name) != folded(typed) {
            // Else an entry could become another user by having that name as a second one.
            trace.begin("alias");
            self.the_user(name, &self.users(&mut connection, &ldap_escape(name)).await?)?;
            trace.pass(format_args!("of {name}"));
        }
        trace.begin("groups");
        let groups = groups::collect(&mut connection, &self.settings, entry, name).await?;
        trace.pass_with(&groups);
        let name = if self.settings.lower_case {
            name.to_lowercase()
        } else {
            name.to_owned()
        };
        Ok(Profile {
            name,
            groups,
            ..Profile::default()
        })
    }

    /// The one entry, and its name. Of several names it is always the same, so that no alias escapes a lock.
    fn the_user<'a>(&self, typed: &str, entries: &'a [Entry]) -> Result<(&'a Entry, &'a str), ProviderError> {
        let entry = match entries {
            [] => return Err(self.nobody(typed)),
            [entry] => entry,
            [one, other, ..] => {
                return Err(refused(format_args!(
                    "both {} and {} have the name {typed}",
                    one.dn, other.dn
                )));
            }
        };
        let names = || entry.values(&self.settings.user_attribute);
        // Servers fold more, such as full-width letters. Each such spelling would have its own count of wrong passwords.
        let name = names()
            .min()
            .filter(|_| names().any(|name| folded(name) == folded(typed)));
        Ok((
            entry,
            name.ok_or_else(|| refused(format_args!("{} does not show this name", entry.dn)))?,
        ))
    }

    async fn check_password(&self, url: &Url, dn: &str, password: &str) -> Result<(), ProviderError> {
        // Such a bind is anonymous, and may succeed (RFC 4513, 5.1). Some servers end a password at NUL.
        if dn.is_empty() || password.is_empty() || password.contains('\0') {
            return Err(refused("an empty password is never accepted"));
        }
        let mut connection = self.connect(url, &mut Trace::new("")).await?;
        match connection.bind(dn, password).await? {
            result if result.rc == 0 => Ok(()),
            result if REFUSALS.contains(&result.rc) => Err(refused(result)),
            result => Err(unavailable(result)),
        }
    }
}
