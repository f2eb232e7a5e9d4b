//! All keys of the settings. Each is one row in the file of its topic; `topic.rs` has the form of a row.
//!
//! Flags, variables, `--help-all`, `rollcall settings` and the tables of docs/reference/settings.md follow from the rows.

pub(crate) mod access;
pub(crate) mod cluster;
pub(crate) mod connections;
pub(crate) mod distro;
pub(crate) mod dns;
mod key;
pub(crate) mod ldap;
pub(crate) mod limits;
pub(crate) mod naming;
pub(crate) mod oidc;
pub(crate) mod ports;
pub(crate) mod process;
pub(crate) mod storage;
pub(crate) mod tls;
mod topic;
pub(crate) mod webhooks;

use std::sync::LazyLock;

use crate::error::{ConfigError, ValueError};

pub use self::key::{Key, KeyKind, PREFIX};
pub use crate::setting::Setting;

macro_rules! topics {
    ($($topic:ident),*) => {
        /// All keys, in the order of the manual.
        pub static KEYS: LazyLock<Vec<Key>> = LazyLock::new(|| [$(&$topic::KEYS[..]),*].concat());

        /// The values of all keys, by topic.
        #[derive(Clone, Debug)]
        pub struct Topics {
            $(pub(crate) $topic: $topic::Values,)*
        }

        impl Topics {
            pub(crate) fn defaults() -> Result<Self, ConfigError> {
                Ok(Topics { $($topic: $topic::Values::defaults()?,)* })
            }

            pub(crate) fn read(&mut self, key: &Key, text: &str) -> Result<(), ValueError> {
                $(self.$topic.set(key.name, text)?;)*
                Ok(())
            }
        }
    };
}

topics! { ports, dns, cluster, tls, access, ldap, oidc, storage, webhooks, process, connections, naming, distro, limits }

impl Key {
    /// The key with this name.
    pub fn named(name: &str) -> Option<&'static Key> {
        KEYS.iter().find(|key| key.name == name)
    }
}

/// True when the value of this key must never be shown.
pub fn is_secret(key: &str) -> bool {
    Key::named(key).is_some_and(|key| key.kind == KeyKind::Secret)
}

#[cfg(test)]
mod tests;
