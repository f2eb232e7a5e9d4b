//! The settings that single features get: values, which know nothing of the features.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use rollcall_configs::secrets::EncryptionKeys;
use rollcall_consensus::parts::users::Secret;
use rollcall_core::Millis;
use rollcall_formats::syntax::Modes;
use rollcall_users::jwt::TokenKey;
use smol_str::SmolStr;

use crate::api_class::ClosedClasses;
use crate::providers::{LdapSettings, OidcSettings};

/// Where the audit log goes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum AuditPlace {
    /// Nowhere.
    #[default]
    Nowhere,
    /// To standard output.
    Output,
    /// To files in this directory, which together have at most this number of bytes.
    Directory(PathBuf, u64),
}

/// Settings for the event journal.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EventSettings {
    /// The folder of its files; `None` keeps the latest events in memory.
    pub dir: Option<PathBuf>,
    /// Largest size of all files, in bytes; 0 for no journal.
    pub size: usize,
    /// Time for which events stay.
    pub life: Millis,
}

impl Default for EventSettings {
    fn default() -> Self {
        EventSettings {
            dir: None,
            size: 256 << 20,
            life: Millis::secs(7 * 24 * 3600),
        }
    }
}

/// Settings for configurations.
#[derive(Clone, Debug)]
pub struct ConfigurationSettings {
    /// Time for which former texts stay.
    pub history_life: Duration,
    /// Largest number of bytes of all former texts.
    pub history_bytes: u64,
    /// Memory for texts that were read last, in bytes.
    pub cache_bytes: usize,
    /// True when a former server has configurations that must come here before anybody is told that one does not exist.
    pub awaits_import: bool,
    /// True when the former server had a database, so that its deployment may have no volume.
    pub replaces_database: bool,
    /// What happens to texts with a wrong syntax.
    pub syntax: Modes,
    /// The folder that fills a store that has never had a configuration.
    pub initial: Option<PathBuf>,
    /// The keys for secrets.
    pub encryption_keys: EncryptionKeys,
}

impl Default for ConfigurationSettings {
    fn default() -> Self {
        ConfigurationSettings {
            history_life: Duration::from_hours(30 * 24),
            history_bytes: 1 << 30,
            cache_bytes: 32 << 20,
            awaits_import: false,
            replaces_database: false,
            syntax: Modes::default(),
            initial: None,
            encryption_keys: EncryptionKeys::default(),
        }
    }
}

/// Settings about users.
#[derive(Clone, Debug, Default)]
pub struct UserSettings {
    /// The keys of tokens. Empty: those in the store.
    pub token_keys: Vec<TokenKey>,
    /// Time for which a token is valid.
    pub token_life: Millis,
    /// The file of the sessions that were signed out; `None` without a data directory.
    pub sign_outs_file: Option<PathBuf>,
    /// Password of the first administrator.
    pub admin_password: Option<Secret>,
    /// Path that creates the first administrator; `None` when this needs no secret.
    pub setup_path: Option<String>,
    /// The classes of routes that need a login even if clients need none.
    pub closed_classes: ClosedClasses,
    /// The roles of DNS queries.
    pub dns_roles: BTreeSet<SmolStr>,
    /// The directory, if there is one.
    pub ldap: Option<LdapSettings>,
    /// The provider of OpenID Connect, if there is one.
    pub oidc: Option<OidcSettings>,
}

impl UserSettings {
    /// True when the key that signs tokens is in the store, and not in the settings.
    pub fn signs_with_generated_key(&self) -> bool {
        self.token_keys
            .first()
            .is_none_or(|key| *key == TokenKey::GENERATED)
    }

    /// True when the keys in the store are in force, also if one of the settings signs.
    pub fn accepts_generated_keys(&self) -> bool {
        self.token_keys.is_empty() || self.token_keys.contains(&TokenKey::GENERATED)
    }
}

/// Longest time for a forwarded write, including the time to connect.
pub const FORWARD_TIMEOUT: Duration = Duration::from_millis(500);

/// What to tell the operator of a node whose settings name a database of Nacos. `folder` names its data directory.
pub fn only_copy_warning(folder: &str) -> String {
    format!(
        "the settings of Nacos name a database, which Rollcall does not use: {folder} holds the only copy of what you import or \
         publish. A container needs a persistent volume for it, or the data are lost with the container. After the import, remove \
         the settings of the database to end this warning"
    )
}
