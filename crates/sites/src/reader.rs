//! The reader's decisions for one namespace of a site: which URL to poll and when, which lists to hold, and how they count.
//!
//! Buckets are staged until a response comes without `more`, so a failure changes no list. They outlast the failure, so a
//! bad link still makes progress: the next poll compares them like all others. All times are monotonic.

use std::collections::BTreeMap;
use std::sync::Arc;

use rollcall_api_types::site_polls::{ListsRequest, ListsUnready, N_BUCKETS};
use rollcall_core::{Freshness, Millis, RemoteList};

use crate::bucket::{Bucket, MAX_NAMED};
use crate::error::PollError;
use crate::response::Response;

/// Time between the starts of two successful polls.
const POLL_INTERVAL: Millis = Millis::secs(1);
/// Pause after all URLs have failed.
const RETRY_DELAY: Millis = Millis::secs(3);
/// Time after which `more` fails a poll. Also the longest pause.
const POLL_TIMEOUT: Millis = Millis::secs(60);
/// Age at which lists become stale. The alert `RollcallSiteUnreachable` has the same.
pub const STALE_AFTER: Millis = Millis::secs(15);
/// Age at which lists become missing.
const MISSING_AFTER: Millis = Millis::secs(24 * 3600);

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

/// The position among the URLs and within a poll.
#[derive(Default, Debug)]
struct Schedule {
    n_urls: usize,
    url: usize,
    /// Failures since the last success or pause.
    n_failures: usize,
    has_polled: bool,
    /// The start of the running poll, or else of the next.
    due: Millis,
    next_bucket: usize,
}

/// The state of one source.
#[derive(Default, Debug)]
pub struct Reader {
    schedule: Schedule,
    held: BTreeMap<usize, Arc<Bucket>>,
    staged: BTreeMap<usize, Arc<Bucket>>,
    version: u64,
    last_success: Option<LastSuccess>,
    is_production: Option<bool>,
}

impl Reader {
    /// Begins to poll a new list of URLs. The lists stay.
    pub fn start(&mut self, n_urls: usize, now: Millis) {
        self.schedule = Schedule {
            n_urls,
            due: now,
            ..Schedule::default()
        };
        self.staged.clear();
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
        self.schedule.url
    }

    /// The next request.
    pub fn request(&self) -> ListsRequest {
        let digests = (0..N_BUCKETS).map(|index| self.newest(index).map_or(0, |bucket| bucket.digest));
        ListsRequest {
            digests: digests.map(|digest| format!("{digest:x}")).collect(),
            from: self.schedule.next_bucket,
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
        let schedule = &mut self.schedule;
        match &outcome {
            PollOutcome::More => return outcome,
            PollOutcome::Success(_) => {
                self.last_success = Some(LastSuccess::Polled { at: now });
                schedule.n_failures = 0;
                schedule.has_polled = true;
                schedule.due = now.max(schedule.due + POLL_INTERVAL);
            }
            PollOutcome::Failure(error) => {
                // Lists that do not fit are fetched in vain, which may occupy the link for only a tenth of the time.
                let mut pause = match error {
                    PollError::Memory => Millis(9 * now.since(schedule.due).0).min(POLL_TIMEOUT),
                    _ => Millis(0),
                };
                schedule.url = (schedule.url + 1) % schedule.n_urls.max(1);
                schedule.n_failures += 1;
                if schedule.n_failures >= schedule.n_urls {
                    schedule.n_failures = 0;
                    schedule.has_polled = true;
                    pause = pause.max(RETRY_DELAY);
                }
                schedule.due = now + pause;
            }
        }
        schedule.next_bucket = 0;
        outcome
    }

    fn accept(&mut self, response: Response, room: usize, now: Millis) -> Result<PollOutcome, PollError> {
        // A starting node may not have got the mark from its members yet.
        let may_lack_mark = matches!(response.buckets, Err(ListsUnready::Unconfirmed));
        self.is_production =
            Some(response.is_production || (may_lack_mark && self.is_production == Some(true)));
        let buckets = response.buckets.map_err(PollError::Unready)?;
        let next = buckets.iter().map(|bucket| bucket.index + 1).max().unwrap_or(0);
        if response.has_more && (next <= self.schedule.next_bucket || next == N_BUCKETS) {
            return Err(PollError::Malformed("it says `more` without making progress"));
        }
        self.stage(buckets, room)?;
        self.schedule.next_bucket = next;
        match response.has_more {
            false => self.commit(room).map(PollOutcome::Success),
            true if now.since(self.schedule.due) >= POLL_TIMEOUT => Err(PollError::TooSlow),
            true => Ok(PollOutcome::More),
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
            self.version += 1;
        }
        Ok(changed)
    }

    fn newest(&self, index: usize) -> Option<&Arc<Bucket>> {
        self.staged.get(&index).or_else(|| self.held.get(&index))
    }

    /// The time since the last success.
    pub fn age(&self, now: Millis) -> Option<Millis> {
        self.last_success.map(|success| match success {
            LastSuccess::Polled { at } => now.since(at),
            LastSuccess::Loaded { at, age } => now.since(at) + age,
        })
    }

    /// How the lists count. It changes with time alone, also while a request is under way.
    pub fn freshness(&self, now: Millis) -> Freshness {
        match (self.last_success, self.age(now)) {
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
        Some(limit.since(self.age(now)?))
    }

    /// True when a poll has succeeded since [`Reader::start`], or all URLs have failed.
    pub fn has_polled(&self) -> bool {
        self.schedule.has_polled
    }

    /// The last production mark that was received.
    pub fn is_production(&self) -> Option<bool> {
        self.is_production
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

    #[test]
    fn more_must_make_progress_and_end_in_time() {
        let mut reader = Reader::default();
        assert_eq!(
            reader.on_response(page(3, true), 999, Millis(0)),
            PollOutcome::More
        );
        let repeated = reader.on_response(page(3, true), 999, Millis(0));
        assert!(matches!(repeated, PollOutcome::Failure(PollError::Malformed(_))));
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
                buckets: Err(reason),
                has_more: false,
            };
            reader.on_response(Ok(response), 0, Millis(0));
            assert_eq!(reader.is_production(), Some(true));
        }
        assert_eq!(reader.freshness(Millis(0)), Freshness::Missing);
    }
}
