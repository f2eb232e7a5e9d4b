//! What is made of stored configurations for responses, in memory up to a number of bytes.

use std::sync::Arc;

use bytes::Bytes;
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use rollcall_ai::artifact;
use rollcall_ai::definition::Definition;
use rollcall_core::ConfigurationKey;
use smol_str::SmolStr;

use crate::support::weighted_cache::weighted_cache;

/// Memory for all items, in bytes.
const CACHE_BYTES: u64 = 64 << 20;

/// Items by the revision of the configuration that they are made of, and by the version as asked for. No revision comes twice.
pub(super) type AiCache = Cache<(u64, SmolStr), Cached, ByLength>;

/// A version, with the revisions of the configurations from which it was made.
#[derive(Debug)]
pub struct Prepared {
    /// The version.
    pub definition: Definition,
    pub(super) parts: Vec<(ConfigurationKey, u64)>,
}

#[derive(Clone)]
pub(super) enum Cached {
    /// Of an MCP server or an agent.
    Version(Arc<Prepared>),
    /// Of a prompt or a skill.
    Manifest(Arc<artifact::Manifest>),
    /// A prompt as JSON, or a skill as a zip file. All responses share these bytes.
    Content(Bytes),
}

#[derive(Clone)]
pub(super) struct ByLength;

impl<K> Weighter<K, Cached> for ByLength {
    fn weight(&self, _: &K, cached: &Cached) -> u64 {
        let n_bytes = match cached {
            Cached::Version(prepared) => {
                2 * prepared.definition.head.len() + 64 * prepared.definition.tools.len()
            }
            Cached::Manifest(manifest) => {
                let versions = manifest.versions.iter().map(|it| 512 + it.note.len());
                manifest.description.len() + versions.sum::<usize>()
            }
            Cached::Content(bytes) => bytes.len(),
        };
        n_bytes as u64 + 1024
    }
}

pub(super) fn new() -> AiCache {
    weighted_cache(128, CACHE_BYTES, ByLength)
}
