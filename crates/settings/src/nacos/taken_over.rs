//! What the settings of a Nacos server amount to.

use crate::error::ConfigError;
use crate::setting::Setting;

/// The settings of a Nacos server, as settings of Rollcall.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct TakenOver {
    /// The settings.
    pub settings: Vec<Setting>,
    /// What the log has to say about settings without an effect.
    pub notes: Vec<String>,
    /// There is a key for tokens, also one that is not used.
    pub has_token_key: bool,
    /// The server had its data in a database.
    pub has_database: bool,
    /// The error for a node that should have members, unless a setting of Rollcall names them.
    pub lacks_members: Option<ConfigError>,
}

impl TakenOver {
    pub(super) fn set(&mut self, key: &str, text: &str, source_name: &str) {
        self.settings.push(Setting {
            key: key.to_owned(),
            text: text.to_owned(),
            source_name: source_name.to_owned(),
        });
    }
}
