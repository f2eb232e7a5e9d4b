//! How a write learns whether anybody listens. `review` answers, since that takes all members.

use std::fmt::Debug;

use futures_util::future::BoxFuture;
use rollcall_core::ConfigurationKey;
use rollcall_domain::configs::rule_refusal::Listeners;

/// Asks the cluster for listeners.
pub(crate) trait ListenerCensus: Debug + Send + Sync {
    /// Whether anybody listens to a configuration.
    fn listeners<'a>(&'a self, key: &'a ConfigurationKey) -> BoxFuture<'a, Listeners>;
}
