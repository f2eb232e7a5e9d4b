//! How a write learns whether anybody listens. `review` answers, since that takes all members.

use std::fmt::Debug;
use std::sync::{Arc, OnceLock};

use futures_util::future::BoxFuture;
use rollcall_configs::rule_refusal::Listeners;
use rollcall_configs::table::Reader;
use rollcall_core::ConfigurationKey;

/// Asks the cluster for listeners.
pub(crate) trait ListenerCensus: Debug + Send + Sync {
    /// Whether anybody listens to a configuration.
    fn listeners<'a>(&'a self, keys: &'a [ConfigurationKey]) -> BoxFuture<'a, Listeners>;

    /// The listeners that may not read its secrets, each with its name for people.
    fn without_secrets<'a>(&'a self, key: &'a ConfigurationKey) -> BoxFuture<'a, Vec<(Reader, String)>>;
}

/// Who finds listeners, once the node has started. Clones share it.
pub(crate) type CensusSlot = Arc<OnceLock<Arc<dyn ListenerCensus>>>;
