//! A key with its text, as a source gives it.

use crate::keys::is_secret;

/// Source of the settings that every Nacos image has. Nobody has asked for them.
pub(crate) const IMAGE_DEFAULT: &str = "the default of Nacos images";

/// A key with its text, from one source.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Setting {
    /// Name of the key.
    pub key: String,
    /// Text of the value.
    pub text: String,
    /// Name of the source, for messages.
    pub source_name: String,
}

impl Setting {
    /// The same setting, without its text if that is secret.
    pub(crate) fn without_secret(&self) -> Self {
        let mut shown = self.clone();
        if is_secret(&self.key) {
            shown.text.clear();
        }
        shown
    }
}
