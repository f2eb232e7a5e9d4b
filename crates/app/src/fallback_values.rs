//! Converts fallback rules between the API, the node and the store.

use rollcall_api_types::fallbacks::{Fallback, FallbackSource};
use rollcall_node::fallbacks::FallbackRule;

/// A rule as the native API shows it.
pub(crate) fn shown(rule: &FallbackRule) -> Fallback {
    let sources = rule.sources.iter().map(|source| FallbackSource {
        namespace: source.namespace.to_string(),
        group: source.group.as_deref().map(str::to_owned),
    });
    Fallback {
        namespace: rule.namespace.to_string(),
        group: rule.group.as_deref().map(str::to_owned),
        service: rule.service.as_deref().map(str::to_owned),
        sources: sources.collect(),
        min_instances: rule.min_instances,
    }
}
