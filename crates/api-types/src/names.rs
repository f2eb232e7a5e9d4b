//! The names of namespaces, services and configurations, with their defaults.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The namespace of a request that names none.
pub const DEFAULT_NAMESPACE: &str = "public";
/// The group of a request that names none.
pub const DEFAULT_GROUP: &str = "DEFAULT_GROUP";

/// [`DEFAULT_NAMESPACE`], for `#[serde(default = "...")]`.
pub fn default_namespace() -> String {
    DEFAULT_NAMESPACE.to_owned()
}

/// [`DEFAULT_GROUP`], for `#[serde(default = "...")]`.
pub fn default_group() -> String {
    DEFAULT_GROUP.to_owned()
}

/// The full name of a service or of a configuration.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Name {
    /// The id of the namespace.
    #[serde(default = "default_namespace")]
    pub namespace: String,
    /// The group.
    #[serde(default = "default_group")]
    pub group: String,
    /// The name of the service, or the data id of the configuration.
    pub name: String,
}

impl Name {
    /// The name with these parts.
    pub fn new(namespace: impl Into<String>, group: impl Into<String>, name: impl Into<String>) -> Self {
        Name {
            namespace: namespace.into(),
            group: group.into(),
            name: name.into(),
        }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.namespace, self.group, self.name)
    }
}

/// One namespace.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct InNamespace {
    /// The id of the namespace.
    #[serde(default = "default_namespace")]
    pub namespace: String,
}

impl Default for InNamespace {
    fn default() -> Self {
        InNamespace {
            namespace: default_namespace(),
        }
    }
}
