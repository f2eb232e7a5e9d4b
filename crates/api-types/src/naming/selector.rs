//! Selects services by the parts of their names.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Name;

/// Selects services by the parts of their names. A part that is left out matches all.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ServiceSelector {
    /// The id of the namespace. Without it, all namespaces.
    pub namespace: Option<String>,
    /// The group. Without it, all groups.
    pub group: Option<String>,
    /// The whole name of the service. Without it, all services.
    pub name: Option<String>,
}

impl From<Name> for ServiceSelector {
    fn from(name: Name) -> Self {
        ServiceSelector {
            namespace: Some(name.namespace),
            group: Some(name.group),
            name: Some(name.name),
        }
    }
}
