//! The reader's decisions for one namespace of a site: which URL to poll and when, which lists to hold, and how they count.
//!
//! Lists are current only if a node of the known cluster vouches for them. Once they are stale, those of an unready node are
//! better than older ones, but they stay stale and empty nothing.
//!
//! A node without a majority may be the last survivor, or cut off. Its lists are current only while no other URL gives any.
//!
//! Buckets are staged until a response comes without `more`, so a failure changes no list. They outlast the failure, so a
//! bad link still makes progress: the next poll compares them like all others. All times are monotonic.

use std::collections::BTreeMap;
use std::sync::Arc;

use rollcall_api_types::site_polls::{ListsRequest, ListsUnready, N_BUCKETS};
use rollcall_core::{Freshness, Millis, RemoteList};

use crate::bucket::{Bucket, MAX_NAMED};
use crate::error::PollError;
use crate::known_cluster::KnownCluster;
use crate::response::Response;
use crate::schedule::{POLL_TIMEOUT, Schedule};

/// Age at which lists become stale. The alert `RollcallSiteUnreachable` has the same.
pub const STALE_AFTER: Millis = Millis::secs(15);
/// Time for which only a node with a majority counts, after one has. A load balancer gets several tries in it.
const MAJORITY_TIMEOUT: Millis = Millis::secs(5);
/// Age at which lists become missing.
const MISSING_AFTER: Millis = Millis::secs(24 * 3600);
/// The error for a cluster that is not believed yet.
const OTHER_CLUSTER: &str = "the URL leads to another cluster than before, which counts only if no URL leads to the former \
                             one for 15 s; check the member list of that node";

/// A request for no lists. It has the size of the largest poll, so a proxy that passes it passes all.
pub fn probe_request() -> ListsRequest {
    ListsRequest {
        digests: vec![format!("{:x}", u64::MAX); N_BUCKETS],
        from: N_BUCKETS - 1,
        probe: true,
    }
}

/// What a response has led to.
#[derive(PartialEq, Debug)]
pub enum PollOutcome {
    /// The poll continues.
    More,
    /// The poll has succeeded, and changed these lists. An empty one is removed.
    Success(Vec<RemoteList>),
    /// The poll has failed.
    Failure(PollError),
}

#[derive(Clone, Copy, Debug)]
enum LastSuccess {
    Polled { at: Millis },
    Loaded { at: Millis, age: Millis },
}

/// The state of one source.
#[derive(Default, Debug)]
pub struct Reader {
    schedule: Schedule,
    cluster: KnownCluster,
    next_bucket: usize,
    /// Why the sender of the last poll, or of one of its pages, could not vouch for its lists.
    doubt: Option<ListsUnready>,
    held: BTreeMap<usize, Arc<Bucket>>,
    staged: BTreeMap<usize, Arc<Bucket>>,
    version: u64,
    last_success: Option<LastSuccess>,
    /// When unready lists were last taken, if that was after the last success.
    last_lent: Option<Millis>,
    is_production: Option<bool>,
    is_drained: bool,
    /// True when the sender of the last accepted response had no majority.
    reads_minority: bool,
    /// When a node with a majority has last vouched for the lists.
    last_majority: Option<Millis>,
}

impl Reader {
    /// Begins to poll a new list of URLs. The lists stay.
    pub fn start(&mut self, n_urls: usize, now: Millis) {
        self.schedule = Schedule::new(n_urls, now);
        self.next_bucket = 0;
        self.staged.clear();
    }

    /// Names the cluster to prefer to others. With `None`, the first that vouches for its lists counts.
    pub fn expect_cluster(&mut self, id: Option<String>) {
        self.cluster = KnownCluster::new(id);
    }

    /// The id of the cluster that is preferred to others.
    pub fn cluster_id(&self) -> Option<&str> {
        self.cluster.id()
    }

    /// Takes saved buckets of this age, before the first poll, and returns their lists. They are never current.
    ///
    /// # Errors
    /// They need more than `room` bytes.
    pub fn load(
        &mut self,
        buckets: Vec<Bucket>,
        age: Millis,
        room: usize,
        now: Millis,
    ) -> Result<Vec<RemoteList>, PollError> {
        self.stage(buckets, room)?;
        let lists = self.commit(room)?;
        self.last_success = Some(LastSuccess::Loaded { at: now, age });
        Ok(lists)
    }

    /// When to send the next request.
    pub fn due(&self) -> Millis {
        self.schedule.due
    }

    /// The index of the URL for the next request.
    pub fn url(&self) -> usize {
        self.schedule.url()
    }

    /// True when the next request should ask for lists even if their sender is unready.
    pub fn accepts_unready(&self, now: Millis) -> bool {
        match self.freshness(now) {
            Freshness::Current => false,
            Freshness::Stale => self.schedule.may_lend(),
            Freshness::Missing => true,
        }
    }

    /// After [`PollOutcome::Success`], why its lists are not current.
    pub fn doubt(&self) -> Option<ListsUnready> {
        self.doubt
    }

    /// The next request.
    pub fn request(&self) -> ListsRequest {
        let digests = (0..N_BUCKETS).map(|index| self.newest(index).map_or(0, |bucket| bucket.digest));
        ListsRequest {
            digests: digests.map(|digest| format!("{digest:x}")).collect(),
            from: self.next_bucket,
            probe: false,
        }
    }

    /// Takes the result of [`Reader::request`]. `room` is the memory that this source may have, in bytes.
    pub fn on_response(
        &mut self,
        response: Result<Response, PollError>,
        room: usize,
        now: Millis,
    ) -> PollOutcome {
        let outcome = response
            .and_then(|response| self.accept(response, room, now))
            .unwrap_or_else(PollOutcome::Failure);
        match &outcome {
            PollOutcome::More => return outcome,
            PollOutcome::Success(_) if self.doubt.is_some() => {
                self.last_lent = Some(now);
                self.schedule.lent(now);
            }
            PollOutcome::Success(_) => {
                self.last_success = Some(LastSuccess::Polled { at: now });
                self.last_lent = None;
                if self.reads_minority {
                    self.schedule.lent(now);
                } else {
                    self.last_majority = Some(now);
                    self.schedule.succeeded(now);
                }
            }
            PollOutcome::Failure(error) => self.schedule.failed(error, now),
        }
        self.next_bucket = 0;
        outcome
    }

    fn accept(&mut self, response: Response, room: usize, now: Millis) -> Result<PollOutcome, PollError> {
        let id = response.cluster_id;
        if !self.cluster.admits(id.as_deref(), self.schedule.round, now) {
            let other = || PollError::Transport(OTHER_CLUSTER.into());
            return Err(response.unready.map_or_else(other, PollError::Unready));
        }
        // A starting node may not have got the mark from its members yet.
        let may_lack_mark = response.unready == Some(ListsUnready::Unconfirmed);
        self.is_production =
            Some(response.is_production || (may_lack_mark && self.is_production == Some(true)));
        self.doubt = response.unready.or(self.doubt.filter(|_| self.next_bucket > 0));
        if let Some(doubt) = self.doubt.filter(|_| !self.accepts_unready(now)) {
            return Err(PollError::Unready(doubt));
        }
        let awaits_majority = self
            .last_majority
            .is_some_and(|at| now.since(at) < MAJORITY_TIMEOUT);
        if self.doubt.is_none() && response.lacks_majority && (awaits_majority || !self.schedule.may_lend()) {
            return Err(PollError::Unready(ListsUnready::Unconfirmed));
        }
        self.reads_minority = response.lacks_majority;
        let buckets = response.buckets.map_err(PollError::Unready)?;
        let next = buckets.iter().map(|bucket| bucket.index + 1).max().unwrap_or(0);
        if response.has_more && (next <= self.next_bucket || next == N_BUCKETS) {
            return Err(PollError::Malformed("it says `more` without making progress"));
        }
        self.stage(buckets, room)?;
        self.next_bucket = next;
        match response.has_more {
            true if now.since(self.schedule.due) >= POLL_TIMEOUT => return Err(PollError::TooSlow),
            true => return Ok(PollOutcome::More),
            false => {}
        }
        // Missing lists are too old to come back.
        if let Some(doubt) = self.doubt.filter(|_| self.freshness(now) == Freshness::Stale) {
            self.keep_held(doubt);
        }
        let lists = self.commit(room)?;
        if self.doubt.is_none() {
            self.cluster = KnownCluster::new(id);
            self.is_drained = response.is_drained;
        }
        Ok(PollOutcome::Success(lists))
    }

    fn keep_held(&mut self, doubt: ListsUnready) {
        for (index, bucket) in &mut self.staged {
            if let Some(former) = self.held.get(index) {
                Arc::make_mut(bucket).keep_from(former, doubt);
            }
        }
    }

    fn stage(&mut self, buckets: Vec<Bucket>, room: usize) -> Result<(), PollError> {
        for mut bucket in buckets {
            if let Some(former) = self.held.get(&bucket.index) {
                bucket.share_with(former);
            }
            self.staged.insert(bucket.index, Arc::new(bucket));
        }
        // Held buckets do not count yet, since the rest of the poll may empty them.
        self.check_room(total_bytes(self.staged.values()), room)
    }

    /// Lists that do not grow always fit, so that one source cannot make the others stale.
    fn check_room(&mut self, n_bytes: usize, room: usize) -> Result<(), PollError> {
        if n_bytes > room && n_bytes > total_bytes(self.held.values()) {
            self.staged.clear();
            return Err(PollError::Memory);
        }
        Ok(())
    }

    fn commit(&mut self, room: usize) -> Result<Vec<RemoteList>, PollError> {
        self.check_room(
            total_bytes((0..N_BUCKETS).filter_map(|index| self.newest(index))),
            room,
        )?;
        let mut changed = Vec::new();
        for (index, bucket) in std::mem::take(&mut self.staged) {
            let former = self.held.insert(index, bucket.clone()).unwrap_or_default();
            changed.extend(
                bucket
                    .lists
                    .iter()
                    .filter(|list| former.find(list) != Some(*list))
                    .cloned(),
            );
            let removed = former.lists.iter().filter(|list| bucket.find(list).is_none());
            changed.extend(removed.map(|list| RemoteList {
                instances: Vec::new(),
                ..list.clone()
            }));
            self.version += u64::from(former != bucket);
        }
        Ok(changed)
    }

    fn newest(&self, index: usize) -> Option<&Arc<Bucket>> {
        self.staged.get(&index).or_else(|| self.held.get(&index))
    }

    /// The time since lists were last taken, also unready ones.
    pub fn age_of_lists(&self, now: Millis) -> Option<Millis> {
        self.last_lent.map(|at| now.since(at)).or(self.age(now))
    }

    /// The time since a sender has last vouched for the lists.
    pub fn age(&self, now: Millis) -> Option<Millis> {
        self.last_success.map(|success| match success {
            LastSuccess::Polled { at } => now.since(at),
            LastSuccess::Loaded { at, age } => now.since(at) + age,
        })
    }

    /// How the lists count. It changes with time alone, also while a request is under way.
    pub fn freshness(&self, now: Millis) -> Freshness {
        let vouched = self.last_success.filter(|_| self.last_lent.is_none());
        match (vouched, self.age_of_lists(now)) {
            (Some(LastSuccess::Polled { .. }), Some(age)) if age < STALE_AFTER => Freshness::Current,
            (_, Some(age)) if age < MISSING_AFTER => Freshness::Stale,
            _ => Freshness::Missing,
        }
    }

    /// The time until [`Reader::freshness`] changes without a success.
    pub fn freshness_lasts(&self, now: Millis) -> Option<Millis> {
        let limit = match self.freshness(now) {
            Freshness::Current => STALE_AFTER,
            Freshness::Stale => MISSING_AFTER,
            Freshness::Missing => return None,
        };
        Some(limit.since(self.age_of_lists(now)?))
    }

    /// True when a poll has succeeded since [`Reader::start`], or all URLs have failed.
    pub fn has_polled(&self) -> bool {
        self.schedule.has_polled
    }

    /// The last production mark that was received.
    pub fn is_production(&self) -> Option<bool> {
        self.is_production
    }

    /// True when the last sender that vouched for the lists was drained.
    pub fn is_drained(&self) -> bool {
        self.is_drained
    }

    /// True when the last lists have come from a node without a majority. The next poll should look for another one.
    pub fn reads_minority(&self) -> bool {
        self.reads_minority
    }

    /// The buckets of the last success.
    pub fn buckets(&self) -> Vec<Arc<Bucket>> {
        self.held.values().cloned().collect()
    }

    /// A number that rises when [`Reader::buckets`] change.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// The estimated memory of held and staged lists, in bytes. Two versions of a bucket share most of it.
    pub fn n_bytes(&self) -> usize {
        let growth = self.staged.iter().map(|(index, bucket)| {
            bucket
                .n_bytes
                .saturating_sub(self.held.get(index).map_or(0, |held| held.n_bytes))
        });
        total_bytes(self.held.values()) + growth.sum::<usize>()
    }

    /// The number of instances.
    pub fn n_instances(&self) -> usize {
        self.held.values().map(|bucket| bucket.n_instances).sum()
    }

    /// The number of services and instances that are left out.
    pub fn n_skipped(&self) -> usize {
        self.held.values().map(|bucket| bucket.n_skipped).sum()
    }

    /// The first of those, each with the reason.
    pub fn skipped(&self) -> impl Iterator<Item = &String> {
        self.held
            .values()
            .flat_map(|bucket| &bucket.skipped)
            .take(MAX_NAMED)
    }
}

fn total_bytes<'a>(buckets: impl Iterator<Item = &'a Arc<Bucket>>) -> usize {
    buckets.map(|bucket| bucket.n_bytes).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A response with one bucket of 100 bytes.
    fn page(index: usize, has_more: bool) -> Result<Response, PollError> {
        let bucket = Bucket {
            index,
            digest: 1,
            n_bytes: 100,
            ..Bucket::default()
        };
        Ok(Response {
            cluster_id: None,
            is_production: false,
            is_drained: false,
            lacks_majority: false,
            unready: None,
            buckets: Ok(vec![bucket]),
            has_more,
        })
    }

    #[test]
    fn the_pause_comes_after_the_last_url() {
        let mut reader = Reader::default();
        reader.start(2, Millis(0));
        for expected in [(1, Millis(5), false), (0, Millis(3_005), true)] {
            reader.on_response(Err(PollError::ThisCluster), 0, Millis(5));
            assert_eq!((reader.url(), reader.due(), reader.has_polled()), expected);
        }
    }

    /// Polls for half a minute. `lacks_majority` says it for each URL, or `None` if it is down. Returns the URLs that gave lists.
    fn used_urls(reader: &mut Reader, lacks_majority: [Option<bool>; 3]) -> Vec<usize> {
        let (end, mut used) = (reader.due() + Millis::secs(30), Vec::new());
        while reader.due() < end {
            let (url, now) = (reader.url(), reader.due());
            let response = match lacks_majority[url] {
                Some(lacks) => page(1, false).map(|page| page.with_minority_mark(lacks)),
                None => Err(PollError::Unavailable(502)),
            };
            if let PollOutcome::Success(_) = reader.on_response(response, 999, now) {
                used.push(url);
            }
            assert_eq!(reader.freshness(now), Freshness::Current);
        }
        used.dedup();
        used
    }

    #[test]
    fn a_node_without_a_majority_counts_only_while_no_other_answers() {
        let mut reader = Reader::default();
        reader.start(3, Millis(0));
        assert_eq!(used_urls(&mut reader, [Some(false); 3]), [0]);
        assert_eq!(
            used_urls(&mut reader, [Some(true), Some(false), Some(false)]),
            [1]
        );
        assert_eq!(used_urls(&mut reader, [Some(true), None, None]), [0]);
        assert_eq!(
            used_urls(&mut reader, [Some(true), None, Some(false)]).last(),
            Some(&2)
        );
    }

    #[test]
    fn more_must_make_progress_and_end_in_time() {
        let mut reader = Reader::default();
        assert_eq!(
            reader.on_response(page(3, true), 999, Millis(0)),
            PollOutcome::More
        );
        let repeated = reader.on_response(page(3, true), 999, Millis(0));
        std::assert_matches!(repeated, PollOutcome::Failure(PollError::Malformed(_)));
        let late = reader.on_response(page(4, true), 999, Millis::secs(63));
        assert_eq!(late, PollOutcome::Failure(PollError::TooSlow));
        assert!(reader.buckets().is_empty());
    }

    #[test]
    fn only_growth_fails_for_lack_of_memory() {
        let mut reader = Reader::default();
        reader.on_response(page(1, false), 150, Millis(0));
        assert_eq!(
            reader.on_response(page(2, false), 150, Millis(0)),
            PollOutcome::Failure(PollError::Memory)
        );
        assert_eq!(reader.n_bytes(), 100);
        assert_eq!(
            reader.on_response(page(1, false), 0, Millis(0)),
            PollOutcome::Success(Vec::new())
        );
    }

    #[test]
    fn an_unready_sender_gives_the_production_mark() {
        let mut reader = Reader::default();
        for (is_production, reason) in [
            (true, ListsUnready::Providers),
            (false, ListsUnready::Unconfirmed),
        ] {
            let response = Response {
                cluster_id: None,
                is_production,
                is_drained: false,
                lacks_majority: false,
                unready: Some(reason),
                buckets: Err(reason),
                has_more: false,
            };
            reader.on_response(Ok(response), 0, Millis(0));
            assert_eq!(reader.is_production(), Some(true));
        }
        assert_eq!(reader.freshness(Millis(0)), Freshness::Missing);
    }
}
