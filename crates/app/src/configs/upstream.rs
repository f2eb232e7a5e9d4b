//! Another server that is the home of all configurations, as Nacos is during a bridge.

use std::fmt::Debug;

use futures_util::future::BoxFuture;
use rollcall_consensus::parts::configurations::Edit;
use rollcall_core::ConfigurationKey;
use rollcall_domain::configs::refusal::Refusal;

/// The server that takes each write first, and knows which configurations exist.
pub trait Upstream: Debug + Send + Sync {
    /// Publishes or removes a formal release there. The edit has passed the rules, and its base versions were the present
    /// ones. After a success it is applied here, with the conditions that this method leaves in it.
    fn pass<'a>(&'a self, edit: &'a mut Edit) -> BoxFuture<'a, Result<(), Refusal>>;

    /// Copies a configuration that is not here, if it exists there.
    fn fetch<'a>(&'a self, key: &'a ConfigurationKey) -> BoxFuture<'a, Result<(), Refusal>>;
}
