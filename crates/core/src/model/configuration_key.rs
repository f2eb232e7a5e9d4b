//! The key of a configuration: namespace, group and data id.

use std::fmt;

use crate::model::service_key::{DEFAULT_NAMESPACE, ServiceKey};

/// Key of a configuration. Clones share the text.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConfigurationKey(ServiceKey);

impl ConfigurationKey {
    /// The key of configuration `data_id` in `group` of `namespace`. The default namespace has several names, which all mean
    /// the same.
    pub fn new(namespace: &str, group: &str, data_id: &str) -> Self {
        ConfigurationKey(ServiceKey::new(namespace_of(namespace), group, data_id))
    }

    /// A key before all keys of a namespace.
    pub fn first_of(namespace: &str) -> Self {
        // No group begins with a character before this one.
        ConfigurationKey(ServiceKey::new(namespace, "!", ""))
    }

    /// The namespace id.
    pub fn namespace(&self) -> &str {
        self.0.namespace()
    }

    /// The group.
    pub fn group(&self) -> &str {
        self.0.group()
    }

    /// The data id.
    pub fn data_id(&self) -> &str {
        self.0.name()
    }

    /// A hash that is the same on every member and in every version.
    pub fn stable_hash(&self) -> u64 {
        self.0.stable_hash()
    }
}

/// The namespace that clients mean by this text. Old clients write nothing, `PUBLIC` or `null` for the default one.
pub fn namespace_of(text: &str) -> &str {
    match text.trim() {
        "" | "null" => DEFAULT_NAMESPACE,
        text if text.eq_ignore_ascii_case(DEFAULT_NAMESPACE) => DEFAULT_NAMESPACE,
        text => text,
    }
}

impl fmt::Debug for ConfigurationKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for ConfigurationKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_names_of_the_default_namespace_mean_the_same() {
        let key = |namespace| ConfigurationKey::new(namespace, "g", "d");
        for namespace in ["", " ", "PUBLIC", "null"] {
            assert_eq!(key(namespace), key("public"), "{namespace:?}");
        }
        assert_ne!(key("dev"), key("public"));
        let key = key("dev");
        assert_eq!((key.namespace(), key.group(), key.data_id()), ("dev", "g", "d"));
    }
}
