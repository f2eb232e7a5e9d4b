//! What the leader knows about the progress of the other members, and why one makes none.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::raft_peers::AskError;
use crate::raft_types::NodeId;

/// Time without progress after which a member counts as stalled.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);

/// The progress of all other members. Clones are cheap and share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Progress(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    members: Mutex<BTreeMap<NodeId, Member>>,
    n_failed: AtomicU64,
    /// Number of entries that no member gets any more.
    n_given_up: AtomicU64,
}

#[derive(Debug)]
struct Member {
    /// The member counts as stalled if it makes no progress until then.
    deadline: Instant,
    /// Number of entries that it had at the last look.
    n_entries: u64,
    /// The furthest offset in a snapshot. To send the same bytes again is no progress.
    snapshot_offset: Option<u64>,
    /// True when it has taken the last entries or heartbeat.
    is_accepting: bool,
    /// The last failure since its last progress.
    failure: Option<String>,
    is_stalled: bool,
}

impl Default for Member {
    fn default() -> Member {
        Member {
            deadline: Instant::now() + STALL_TIMEOUT,
            n_entries: 0,
            snapshot_offset: None,
            is_accepting: false,
            failure: None,
            is_stalled: false,
        }
    }
}

/// What the leader sees of a member at one moment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sample {
    /// Number of entries that the member has confirmed.
    pub(crate) n_entries: u64,
    /// True when these are all entries of the leader.
    pub(crate) has_all: bool,
    /// True when the member answers at all.
    pub(crate) is_present: bool,
}

impl Progress {
    fn change<T>(&self, id: NodeId, change: impl FnOnce(&mut Member) -> T) -> T {
        change(self.0.members.lock().entry(id).or_default())
    }

    fn fail(&self, member: &mut Member, error: &AskError) {
        self.0.n_failed.fetch_add(1, Ordering::Relaxed);
        member.failure = Some(error.to_string());
    }

    /// Notes the result of entries or of a heartbeat.
    pub(crate) fn note_append(&self, id: NodeId, error: Option<&AskError>) {
        self.change(id, |member| {
            member.is_accepting = error.is_none();
            if let Some(error) = error {
                self.fail(member, error);
            }
        });
    }

    /// Notes that a snapshot has arrived up to `offset`. The member may need `extra` time for the piece that follows.
    pub(crate) fn note_piece(&self, id: NodeId, offset: u64, extra: Duration) {
        self.change(id, |member| {
            if offset > 0 && Some(offset) > member.snapshot_offset {
                member.snapshot_offset = Some(offset);
                member.deadline = Instant::now() + STALL_TIMEOUT + extra;
            }
        });
    }

    /// Notes that a piece of a snapshot was not taken.
    pub(crate) fn note_failed_piece(&self, id: NodeId, error: &AskError) {
        self.change(id, |member| {
            self.fail(member, error);
            member.deadline = member.deadline.min(Instant::now() + STALL_TIMEOUT);
        });
    }

    /// Notes that the member gets another snapshot than before, so that each of its pieces is progress.
    pub(crate) fn note_new_snapshot(&self, id: NodeId) {
        self.change(id, |member| member.snapshot_offset = None);
    }

    /// Notes that the member has waited for this node for some time.
    pub(crate) fn excuse(&self, id: NodeId, waited: Duration) {
        self.change(id, |member| member.deadline += waited);
    }

    /// Judges a member. Returns whether it is stalled, if this has just changed.
    pub(crate) fn judge(&self, id: NodeId, sample: Sample) -> Option<bool> {
        self.change(id, |member| {
            let now = Instant::now();
            if sample.n_entries > member.n_entries || (sample.has_all && member.is_accepting) {
                member.n_entries = sample.n_entries;
                (member.deadline, member.snapshot_offset, member.failure) = (now + STALL_TIMEOUT, None, None);
            } else if !sample.is_present {
                // That is another problem. When the member comes back, it needs a moment, and a snapshot from its beginning.
                (member.deadline, member.snapshot_offset) =
                    (member.deadline.max(now + STALL_TIMEOUT / 2), None);
            }
            let is_stalled = now > member.deadline;
            (std::mem::replace(&mut member.is_stalled, is_stalled) != is_stalled).then_some(is_stalled)
        })
    }

    /// Forgets all members but these.
    pub(crate) fn retain(&self, is_kept: impl Fn(NodeId) -> bool) {
        self.0.members.lock().retain(|id, _| is_kept(*id));
    }

    /// The reason why a member is stalled, if it is.
    pub(crate) fn stall(&self, id: NodeId) -> Option<String> {
        let members = self.0.members.lock();
        let failure = members
            .get(&id)
            .filter(|member| member.is_stalled)?
            .failure
            .clone();
        Some(failure.unwrap_or_else(|| AskError::Late.to_string()))
    }

    /// True when the member has taken the last entries or heartbeat.
    pub(crate) fn is_accepting(&self, id: NodeId) -> bool {
        let members = self.0.members.lock();
        members.get(&id).is_some_and(|member| member.is_accepting)
    }

    /// Lets no member get the first `n_entries` entries any more. openraft must have been told to purge them.
    pub(crate) fn give_up_entries(&self, n_entries: u64) {
        self.0.n_given_up.fetch_max(n_entries, Ordering::Relaxed);
    }

    /// True when no member gets the entry with this index any more.
    pub(crate) fn is_given_up(&self, index: u64) -> bool {
        index < self.0.n_given_up.load(Ordering::Relaxed)
    }

    /// Number of entries, heartbeats and pieces of snapshots that were not taken, since the start.
    pub(crate) fn n_failed(&self) -> u64 {
        self.0.n_failed.load(Ordering::Relaxed)
    }
}
