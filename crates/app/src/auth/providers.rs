//! What a node keeps in memory for LDAP and OIDC.

use std::collections::BTreeSet;
use std::sync::Arc;

use quick_cache::Weighter;
use quick_cache::sync::Cache;
use rollcall_logins::oidc::OidcClient;
use rollcall_settings::features::UserSettings;
use smol_str::SmolStr;
use tokio::sync::Mutex;

use crate::auth::ldap_passwords::LdapPasswords;
use crate::auth::passwords::Passwords;
use crate::auth::provider_health::ProviderHealth;
use crate::support::weighted_cache::weighted_cache;

/// Number of bearer tokens that a node remembers, if they have few groups.
const REMEMBERED: usize = 16_384;

/// A bearer token that has passed all checks. Times are seconds since 1970.
#[derive(Clone)]
pub(super) struct CheckedBearer {
    pub(super) subject: SmolStr,
    pub(super) groups: Arc<BTreeSet<SmolStr>>,
    pub(super) issued: u64,
    pub(super) end: u64,
    pub(super) keys_hash: u64,
}

#[derive(Clone)]
pub(super) struct ByGroups;

impl<K> Weighter<K, CheckedBearer> for ByGroups {
    fn weight(&self, _: &K, bearer: &CheckedBearer) -> u64 {
        1 + bearer.groups.len() as u64 / 16
    }
}

pub(super) struct Providers {
    pub(super) ldap: Option<Arc<LdapPasswords>>,
    pub(super) oidc: Option<OidcClient>,
    pub(super) bearers: Cache<[u8; 32], CheckedBearer, ByGroups>,
    pub(super) health: Arc<ProviderHealth>,
    /// Held while a user is written, so that many first logins of one user cause one write.
    pub(super) linking: Mutex<()>,
}

impl Providers {
    pub(super) fn new(settings: &UserSettings, passwords: &Arc<Passwords>) -> Self {
        let health = Arc::<ProviderHealth>::default();
        Providers {
            ldap: settings
                .ldap
                .clone()
                .map(|ldap| LdapPasswords::new(ldap, passwords.clone(), health.clone())),
            oidc: settings.oidc.clone().map(OidcClient::new),
            bearers: weighted_cache(REMEMBERED, REMEMBERED as u64, ByGroups),
            health,
            linking: Mutex::default(),
        }
    }
}
