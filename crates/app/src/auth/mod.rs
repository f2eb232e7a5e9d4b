//! Users and their credentials. This module finds out who a caller is; the node decides what the caller may do.
//!
//! | file | contents |
//! |---|---|
//! | [`credentials`] | from a token, a password or a certificate to an identity |
//! | [`login`] | issues a token for a name and a password; the lifetime of a token |
//! | [`sessions`] | signed sessions for browsers |
//! | [`sign_out`], `ended_sessions.rs`, `sign_out_memory.rs` | ends one of them at all members; the set of such sessions; its file |
//! | `refresh.rs` | refresh tokens, for the command line |
//! | `passwords.rs`, `login_delays.rs` | bcrypt, and delays after wrong passwords |
//! | `external_users.rs`, `oidc_flows.rs`, `bearer_tokens.rs` | from a login by LDAP or OIDC to a user of the store |
//! | `external_names.rs` | which user that is |
//! | `providers.rs`, `ldap_passwords.rs`, `provider_health.rs` | their clients, caches, limits and metrics |
//! | `group_roles.rs` | the roles that their groups give |
//! | [`directory`], `copies.rs`, `follow.rs` | the copy of all rows in memory, and from when on the node may use it |
//! | [`accounts`] | lists of users, roles and machine tokens |
//! | [`administration`] | changes of users, roles and permissions |
//! | [`changes`] | writes to the store |
//! | [`first_administrator`], [`machine_tokens`] | how each is created |
//! | `expiring_tokens.rs` | the machine tokens in use that end soon |
//! | `warnings.rs` | changes that are valid, but probably a slip |

pub mod accounts;
pub mod administration;
mod bearer_tokens;
pub mod changes;
mod copies;
pub mod credentials;
pub mod directory;
mod ended_sessions;
mod expiring_tokens;
mod external_names;
mod external_users;
pub mod first_administrator;
mod follow;
mod group_roles;
mod ldap_passwords;
pub mod login;
mod login_delays;
pub mod machine_tokens;
mod oidc_flows;
mod passwords;
mod provider_health;
mod providers;
mod refresh;
pub mod sessions;
pub mod sign_out;
mod sign_out_memory;
mod warnings;

use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use rollcall_consensus::Store;
use rollcall_consensus::parts::users::Secret;
use rollcall_core::Millis;
use rollcall_node::OperatorToken;
use rollcall_runtime::executor::Executor;
use rollcall_settings::features::UserSettings;
use rollcall_users::jwt::Tokens;
use rollcall_users::validation::UserError;

use self::copies::Copies;
use self::directory::{Directory, Rows};
use self::expiring_tokens::ExpiringTokens;
use self::passwords::Passwords;
use self::providers::Providers;
use self::sign_out_memory::SignOutMemory;

/// The users of the cluster, as this node knows them.
pub struct Users {
    /// The settings.
    pub settings: UserSettings,
    exec: Executor,
    store: Store,
    copies: Mutex<Copies>,
    directory: ArcSwap<Directory>,
    passwords: Arc<Passwords>,
    providers: Providers,
    pub(crate) expiring_tokens: Arc<ExpiringTokens>,
    sign_outs: Arc<SignOutMemory>,
    /// The secret for the first administrator, and its end.
    setup_secret: OnceLock<(OperatorToken, Millis)>,
    /// Signs sessions for this process alone, while the cluster has no key.
    own_tokens: OnceLock<Tokens>,
}

impl Users {
    /// Begins without users.
    pub fn new(settings: UserSettings, exec: Executor, store: Store) -> Self {
        let passwords = Passwords::new(exec.clock().clone());
        let counted = passwords.clone();
        exec.sources().add(move |_, out| counted.metrics(out));
        let providers = Providers::new(&settings, &passwords);
        let health = providers.health.clone();
        exec.sources().add(move |_, out| health.metrics(out));
        Users {
            directory: ArcSwap::from_pointee(Directory::new(Rows::new(), &settings)),
            expiring_tokens: ExpiringTokens::start(&exec),
            sign_outs: SignOutMemory::start(settings.sign_outs_file.clone(), &exec),
            settings,
            exec,
            store,
            copies: Mutex::default(),
            passwords,
            providers,
            setup_secret: OnceLock::new(),
            own_tokens: OnceLock::new(),
        }
    }

    /// All rows at this moment.
    pub fn directory(&self) -> Arc<Directory> {
        self.directory.load_full()
    }

    /// All rows, with the changes that other nodes have made until now.
    async fn latest_directory(&self) -> Result<Arc<Directory>, UserError> {
        self.store.catch_up().await?;
        Ok(self.directory())
    }

    /// Hashes a new password.
    ///
    /// # Errors
    /// The rule that the password breaks.
    pub async fn hash(&self, password: &str) -> Result<Secret, UserError> {
        self.passwords.hash(password).await
    }
}

/// A text that nobody can guess.
///
/// # Errors
/// [`UserError::Random`].
fn random_text() -> Result<String, UserError> {
    rollcall_settings::operator_token::random_token().map_err(|_| UserError::Random)
}
