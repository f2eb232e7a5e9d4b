//! The namespaces and lists of a site: another cluster whose instances fallback rules may borrow.

use std::fmt;
use std::sync::Arc;

use smol_str::SmolStr;

use crate::model::instance::Instance;

/// Stands between namespace and site. No id of a local namespace has it.
const SITE_SEPARATOR: char = '@';

/// A namespace of a site. Its text, such as `prod@west`, is the *qualified namespace* in rules and in the keys of sources.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RemoteNamespace {
    /// Id of the namespace at the site.
    pub namespace: SmolStr,
    /// Name of the site.
    pub site: SmolStr,
}

impl RemoteNamespace {
    /// Checks neither part.
    pub fn new(namespace: &str, site: &str) -> Self {
        RemoteNamespace {
            namespace: namespace.into(),
            site: site.into(),
        }
    }

    /// Splits a qualified namespace, and checks neither part; `None` for a local one.
    pub fn parse(qualified: &str) -> Option<Self> {
        let (namespace, site) = qualified.split_once(SITE_SEPARATOR)?;
        Some(RemoteNamespace::new(namespace, site))
    }

    /// True when the namespace of a source names a site.
    pub fn is_qualified(namespace: &str) -> bool {
        namespace.contains(SITE_SEPARATOR)
    }
}

impl fmt::Display for RemoteNamespace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{SITE_SEPARATOR}{}", self.namespace, self.site)
    }
}

/// How the lists of a source count.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Freshness {
    /// Like local lists.
    Current,
    /// Only if callers would have nothing to call.
    Stale,
    /// Not at all.
    Missing,
}

/// The list of one service at a site.
#[derive(Clone, PartialEq, Debug)]
pub struct RemoteList {
    /// Group of the service.
    pub group: SmolStr,
    /// Name of the service.
    pub name: SmolStr,
    /// The instances with their real health, in any order. Without one, the service is removed. Several with one row key
    /// are the [`Entries`](crate::Entries) of that row, the first one first.
    pub instances: Vec<Arc<Instance>>,
    /// The protection threshold, if the service has one.
    pub protection: Option<f64>,
}
