//! The sender's side of a poll: digests of its lists, and the buckets that differ from the reader's.

use std::collections::HashMap;
use std::sync::Arc;

use foldhash::fast::FixedState;
use rollcall_api_types::ApiError;
use rollcall_api_types::site_polls::{ListsBucket, ListsRequest, ListsResponse, N_BUCKETS, PolledService};
use rollcall_core::{Millis, ServiceKey, ServiceView};
use xxhash_rust::xxh3::xxh3_64;

use crate::bucket::{encode_instance, index_of};

/// Size of a response after which no bucket is added, in bytes.
pub const PAGE_BYTES: usize = 4 << 20;
/// Largest JSON of a service, in bytes.
const MAX_SERVICE_BYTES: usize = 8 << 20;
/// How long an unused digest is cached.
const CACHE_TTL: Millis = Millis::secs(60);

/// A valid request.
#[derive(Debug)]
pub struct Poll {
    digests: Vec<u64>,
    from: usize,
}

impl Poll {
    /// Checks a request.
    ///
    /// # Errors
    /// 400 with the field that is wrong.
    pub fn new(request: &ListsRequest) -> Result<Self, ApiError> {
        if ![0, N_BUCKETS].contains(&request.digests.len()) {
            return Err(ApiError::invalid("digests", "want 1024 digests, or none"));
        }
        if request.from >= N_BUCKETS {
            return Err(ApiError::invalid("from", "want a number from 0 to 1023"));
        }
        let digests: Result<Vec<_>, _> = request
            .digests
            .iter()
            .map(|text| u64::from_str_radix(text, 16))
            .collect();
        let mut digests =
            digests.map_err(|_| ApiError::invalid("digests", "want 1 to 16 hexadecimal digits in each"))?;
        digests.resize(N_BUCKETS, 0);
        Ok(Poll {
            digests,
            from: request.from,
        })
    }

    /// Adds the buckets that differ to `head`, until they have `page_bytes`.
    pub fn respond(
        &self,
        lists: &DigestedLists<'_>,
        head: ListsResponse,
        page_bytes: usize,
    ) -> ListsResponse {
        let mut differing = lists
            .0
            .iter()
            .enumerate()
            .skip(self.from)
            .filter(|(index, bucket)| self.digests.get(*index) != Some(&bucket.digest));
        let mut buckets = Vec::new();
        let mut n_bytes = 0;
        while n_bytes < page_bytes
            && let Some((index, bucket)) = differing.next()
        {
            n_bytes += bucket
                .services
                .iter()
                .map(|(_, digest)| digest.n_bytes)
                .sum::<usize>();
            buckets.push(ListsBucket {
                index,
                digest: format!("{:x}", bucket.digest),
                services: bucket
                    .services
                    .iter()
                    .map(|(view, digest)| encode_service(view, digest.is_too_large))
                    .collect(),
            });
        }
        ListsResponse {
            buckets: Some(buckets),
            more: differing.next().is_some(),
            ..head
        }
    }
}

/// The lists that one reader may see, by bucket.
pub struct DigestedLists<'a>(Vec<DigestedBucket<'a>>);

#[derive(Clone, Default)]
struct DigestedBucket<'a> {
    digest: u64,
    services: Vec<(&'a ServiceView, ServiceDigest)>,
}

#[derive(Clone, Copy)]
struct ServiceDigest {
    version: u64,
    hash: u64,
    n_bytes: usize,
    is_too_large: bool,
    is_used: bool,
}

impl ServiceDigest {
    fn of(view: &ServiceView) -> Self {
        // Texts and numbers cannot fail.
        let encode = |too_large| serde_json::to_vec(&encode_service(view, too_large)).unwrap_or_default();
        let whole = encode(false);
        let is_too_large = whole.len() > MAX_SERVICE_BYTES;
        let json = if is_too_large { encode(true) } else { whole };
        ServiceDigest {
            version: view.version(),
            hash: xxh3_64(&json),
            n_bytes: json.len(),
            is_too_large,
            is_used: true,
        }
    }
}

/// The digest of each polled service, by the version of its view.
#[derive(Default)]
pub struct DigestCache {
    services: HashMap<ServiceKey, ServiceDigest, FixedState>,
    swept: Millis,
}

impl DigestCache {
    /// Sorts the views into buckets. An empty one counts as absent, since members forget it at different times.
    pub fn digest<'a>(&mut self, views: &'a [Arc<ServiceView>], now: Millis) -> DigestedLists<'a> {
        let mut buckets = vec![DigestedBucket::default(); N_BUCKETS];
        for view in views.iter().filter(|view| !view.is_empty()) {
            let cached = self
                .services
                .entry(view.service().clone())
                .or_insert_with(|| ServiceDigest::of(view));
            if cached.version != view.version() {
                *cached = ServiceDigest::of(view);
            }
            cached.is_used = true;
            let bucket = &mut buckets[index_of(view.service().grouped_name())];
            bucket.digest = bucket.digest.wrapping_add(cached.hash);
            bucket.services.push((&**view, *cached));
        }
        if now.since(self.swept) >= CACHE_TTL {
            self.services
                .retain(|_, cached| std::mem::take(&mut cached.is_used));
            self.swept = now;
        }
        DigestedLists(buckets)
    }
}

fn encode_service(view: &ServiceView, too_large: bool) -> PolledService {
    PolledService {
        group: view.service().group().to_owned(),
        name: view.service().name().to_owned(),
        protection: view.protection(),
        instances: match too_large {
            true => Vec::new(),
            false => view.entries().map(encode_instance).collect(),
        },
        too_large,
    }
}
