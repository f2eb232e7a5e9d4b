//! What clients can watch by a pattern: services and configurations.

use std::fmt::Debug;

use rollcall_core::{ConfigurationKey, ServiceKey};

use crate::action::Action;
use crate::call::Subject;
use crate::pattern_watches::told::FuzzyMessage;
use crate::request::ConnectionId;

/// A kind of keys.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// Services.
    Services,
    /// Configurations.
    Configurations,
}

/// A key that patterns can match.
pub trait Watched: Clone + Ord + Debug + Send + 'static {
    /// Its kind.
    const KIND: Kind;
    /// Name of the metric for messages.
    const MESSAGES_METRIC: &'static str;
    /// Its help text.
    const MESSAGES_HELP: &'static str;
    /// Name of the metric for watches.
    const WATCHES_METRIC: &'static str;
    /// Its help text.
    const WATCHES_HELP: &'static str;

    /// Namespace, group and name.
    fn parts(&self) -> [&str; 3];

    /// The key as the subject of a permission.
    fn subject(&self) -> Subject<'_>;

    /// The action that sends a message.
    fn action(connection: ConnectionId, request_id: u64, message: Box<FuzzyMessage<Self>>) -> Action;
}

impl Watched for ServiceKey {
    const KIND: Kind = Kind::Services;
    const MESSAGES_METRIC: &'static str = "rollcall_fuzzy_messages_sent";
    const MESSAGES_HELP: &'static str = "Messages to clients that watch services by a pattern";
    const WATCHES_METRIC: &'static str = "rollcall_fuzzy_watches";
    const WATCHES_HELP: &'static str = "Watches of services by a pattern";

    fn parts(&self) -> [&str; 3] {
        [self.namespace(), self.group(), self.name()]
    }

    fn subject(&self) -> Subject<'_> {
        self.into()
    }

    fn action(connection: ConnectionId, request_id: u64, message: Box<FuzzyMessage<Self>>) -> Action {
        Action::Fuzzy {
            connection,
            request_id,
            message,
        }
    }
}

impl Watched for ConfigurationKey {
    const KIND: Kind = Kind::Configurations;
    const MESSAGES_METRIC: &'static str = "rollcall_fuzzy_configuration_messages_sent";
    const MESSAGES_HELP: &'static str = "Messages to clients that watch configurations by a pattern";
    const WATCHES_METRIC: &'static str = "rollcall_fuzzy_configuration_watches";
    const WATCHES_HELP: &'static str = "Watches of configurations by a pattern";

    fn parts(&self) -> [&str; 3] {
        [self.namespace(), self.group(), self.data_id()]
    }

    fn subject(&self) -> Subject<'_> {
        self.into()
    }

    fn action(connection: ConnectionId, request_id: u64, message: Box<FuzzyMessage<Self>>) -> Action {
        Action::FuzzyConfiguration {
            connection,
            request_id,
            message,
        }
    }
}

/// Where the present keys are.
pub trait Names<K>: Send + Sync {
    /// A number that changes when a key comes or goes.
    fn version(&self) -> u64;

    /// The first `limit` keys for which `is_meant` is true, sorted.
    fn matching(&self, limit: usize, is_meant: &dyn Fn(&K) -> bool) -> Vec<K>;

    /// Further keys of a namespace, or of one of its groups, that exist only through a fallback.
    fn borrowed(&self, _namespace: &str, _group: Option<&str>) -> Vec<K> {
        Vec::new()
    }
}

/// No keys at all.
#[derive(Clone, Copy, Debug)]
pub struct Nothing;

impl<K> Names<K> for Nothing {
    fn version(&self) -> u64 {
        0
    }

    fn matching(&self, _: usize, _: &dyn Fn(&K) -> bool) -> Vec<K> {
        Vec::new()
    }
}
