//! A key with its text, as a source gives it, and the keys whose texts are secret.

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

/// The keys whose values must never be shown.
pub(super) const SECRETS: &[&str] = &[
    "cluster_secret",
    "second_cluster_secret",
    "admin_password",
    "ldap_bind_password",
    "oidc_client_secret",
    "oidc_device_client_secret",
    "oidc_proxy",
    "token_keys",
    "encryption_keys",
    "webhook_proxy",
];

/// True when the value of this key must never be shown.
pub fn is_secret(key: &str) -> bool {
    SECRETS.contains(&key)
}
