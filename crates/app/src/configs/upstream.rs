//! Another server that is the home of all configurations, as Nacos is during a bridge.

use std::fmt::Debug;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use parking_lot::RwLock;
use rollcall_configs::refusal::Refusal;
use rollcall_consensus::parts::configurations::{Edit, Outcome};
use rollcall_core::ConfigurationKey;

/// The server that takes each write first, and knows which configurations exist.
pub trait Upstream: Debug + Send + Sync {
    /// Publishes or removes a formal release there. The edit has passed the rules, and its base versions were the present
    /// ones. After a success this applies it here too.
    fn pass(&self, edit: Edit) -> BoxFuture<'_, Result<Outcome, Refusal>>;

    /// Copies a configuration that is not here, if it exists there.
    fn fetch<'a>(&'a self, key: &'a ConfigurationKey) -> BoxFuture<'a, Result<(), Refusal>>;
}

/// The upstream server, while there is one. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct UpstreamSlot(Arc<RwLock<Option<Arc<dyn Upstream>>>>);

impl UpstreamSlot {
    /// Makes another server the home of all configurations, or this cluster again.
    pub fn set(&self, upstream: Option<Arc<dyn Upstream>>) {
        *self.0.write() = upstream;
    }

    pub(super) fn get(&self) -> Option<Arc<dyn Upstream>> {
        self.0.read().clone()
    }

    /// True while another server is the home of all configurations.
    pub(crate) fn is_set(&self) -> bool {
        self.0.read().is_some()
    }

    /// Refuses what cannot be passed to an upstream server. `what` is its name, such as `an import`. The store refuses each
    /// local change anyway, so call this only to refuse before other work, or to refuse more.
    ///
    /// # Errors
    /// [`Refusal::Bridged`].
    pub fn check_none(&self, what: &'static str) -> Result<(), Refusal> {
        self.get().map_or(Ok(()), |_| Err(Refusal::Bridged(what)))
    }
}
