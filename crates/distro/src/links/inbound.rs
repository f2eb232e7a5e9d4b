//! The state of a link from another member: how much of that member's rows is here.

use std::collections::VecDeque;

use rollcall_core::registry::{Heard, OpWithEntries, RowOp};
use rollcall_core::{MemberId, Millis};

use crate::batches::next_batch;
use crate::epoch::Process;
use crate::message::{ColdStart, Reply, Resume};

/// Replies that may wait on one link.
const MAX_REPLIES: usize = 4096;
/// Rows that may wait to be offered on one link.
const MAX_OFFERS: usize = 65_536;

/// Time without a frame after which the link, or this process, has stood still. A digest comes each second.
const STALL_TIMEOUT: Millis = Millis::secs(2);
/// Time in which the frames arrive that have waited for a new link, or during a standstill.
const BACKLOG_WINDOW: Millis = Millis::secs(2);

/// Identity of one link; a link that comes later has a greater one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LinkId {
    /// The member at the other end.
    pub member: MemberId,
    pub(super) number: u64,
}

/// What is held of a member, and the link from it.
#[derive(Debug, Default)]
pub(crate) struct Inbound {
    /// Format version that the peer reads on this link.
    pub(super) format: u8,
    pub(super) link: Option<LinkId>,
    /// How the member starts. It is expected to tell from its first link on.
    pub(super) cold: ColdStart,
    /// The members that its last digest named as dead. Its ids of their rows lack the orphans.
    pub(super) absent: Vec<MemberId>,
    /// The member has left. If it comes back, it has another `Inbound`.
    pub(super) is_retired: bool,
    /// The process whose rows are held.
    pub(super) known: Option<Process>,
    /// Last applied sequence number of its log.
    pub(super) applied: u64,
    /// First bucket of its snapshot that is missing, while it loads.
    pub(super) loading: Option<u16>,
    /// When the last part of a snapshot came.
    pub(super) snapshot_heard: Option<Millis>,
    /// Its own rows are complete.
    pub(super) is_loaded: bool,
    /// This process stood still. What it holds of the member counts again once a digest agrees.
    pub(super) is_stale: bool,
    /// Some of its rows were dropped here as orphans. Its log does not bring them again.
    is_incomplete: bool,
    /// Some of its orphans here are rows of the process whose log is followed.
    has_orphans: bool,
    pub(super) is_ack_due: bool,
    /// No frame has come on the link yet.
    is_unused: bool,
    /// When the last frame came, or the link was taken.
    pub(super) heard: Millis,
    /// Frames that come before this time may be old.
    backlog_until: Millis,
    replies: VecDeque<Reply>,
    /// Rows for the member, as the registry holds them.
    offers: VecDeque<RowOp>,
}

impl Inbound {
    /// Nothing is held yet of a member. `known` is the last of its processes that was followed here.
    pub(super) fn of(known: Option<Process>) -> Self {
        Inbound {
            known,
            ..Inbound::default()
        }
    }

    // === the process ===

    /// The process whose rows are here.
    pub(crate) fn known(&self) -> Option<Process> {
        self.known
    }

    /// Follows this process, which may be the one that is followed already.
    pub(crate) fn set_known(&mut self, process: Process) {
        self.known = Some(process);
    }

    /// True when a later process of the member than this one is followed.
    pub(super) fn follows_later_than(&self, process: Process) -> bool {
        self.known
            .is_some_and(|known| known.boot != process.boot && known.epoch >= process.epoch)
    }

    /// Follows another process of the member from now on, of which nothing is here.
    pub(crate) fn replace_process(&mut self) {
        *self = Inbound {
            heard: self.heard,
            cold: ColdStart::Reading,
            ..Inbound::default()
        };
    }

    // === the link ===

    /// Takes a new link of the process that is followed.
    pub(super) fn open(&mut self, link: LinkId, process: Process, now: Millis) {
        self.known = Some(process);
        self.link = Some(link);
        self.is_unused = true;
        self.cold = ColdStart::Reading;
        self.heard = now;
        self.backlog_until = now + BACKLOG_WINDOW;
        self.forget_replies();
        self.is_ack_due = false;
    }

    /// Notes that a frame has come. Returns true for the first one of the link.
    pub(super) fn note_frame(&mut self, now: Millis) -> bool {
        if now.since(self.heard) > STALL_TIMEOUT {
            self.backlog_until = now + BACKLOG_WINDOW;
        }
        self.heard = now;
        std::mem::take(&mut self.is_unused)
    }

    /// How the beats in the last frame were heard.
    pub(super) fn beats_heard(&self) -> Heard {
        match self.heard < self.backlog_until {
            true => Heard::Delayed,
            false => Heard::Relayed,
        }
    }

    /// The link that is in use.
    pub(crate) fn link(&self) -> Option<LinkId> {
        self.link
    }

    /// When the last part of its snapshot came.
    pub(crate) fn snapshot_heard(&self) -> Option<Millis> {
        self.snapshot_heard
    }

    /// Where the log of the member shall go on.
    pub(super) fn resume(&self) -> Resume {
        let has_nothing = !self.is_loaded && self.loading.is_none();
        match self.loading {
            _ if has_nothing || self.is_incomplete => Resume::Fresh,
            Some(bucket) => Resume::Loading {
                seq: self.applied,
                bucket,
            },
            None => Resume::At { seq: self.applied },
        }
    }

    /// Ends the link, with what waits on it.
    pub(crate) fn close(&mut self) {
        self.link = None;
        self.forget_replies();
    }

    fn forget_replies(&mut self) {
        self.replies.clear();
        self.offers.clear();
    }

    /// Ends for good, as the member has left. Returns the process that was followed.
    pub(crate) fn retire(&mut self) -> Option<Process> {
        let known = self.known;
        *self = Inbound {
            is_retired: true,
            ..Inbound::default()
        };
        known
    }

    /// Queues a reply. What does not fit is asked for again at the next digest.
    pub(super) fn reply(&mut self, reply: Reply) {
        if self.replies.len() < MAX_REPLIES {
            self.replies.push_back(reply);
        }
    }

    /// Queues rows for the member. What does not fit is found again at the next digest.
    pub(super) fn offer(&mut self, rows: impl IntoIterator<Item = RowOp>) {
        let room = MAX_OFFERS.saturating_sub(self.offers.len());
        let runs = OpWithEntries::joined(rows).take(room);
        self.offers.extend(runs.flat_map(OpWithEntries::into_run));
    }

    /// The next reply.
    pub(super) fn next_reply(&mut self) -> Option<Reply> {
        if std::mem::take(&mut self.is_ack_due) {
            return Some(Reply::Ack { seq: self.applied });
        }
        if let Some(reply) = self.replies.pop_front() {
            return Some(reply);
        }
        let rows = next_batch(&mut self.offers);
        (!rows.is_empty()).then_some(Reply::Offer { rows })
    }

    /// Asks for all versioned rows and all orphans, from this bucket on.
    pub(crate) fn want_all(&mut self, bucket: u16) {
        self.reply(Reply::WantAll { bucket });
    }

    /// Replies that wait on the link.
    pub(super) fn n_replies(&self) -> usize {
        self.replies.len() + usize::from(self.is_ack_due) + usize::from(!self.offers.is_empty())
    }

    // === the rows ===

    /// True when the member's own rows are complete, and were so at the last look.
    pub(crate) fn is_current(&self) -> bool {
        self.is_loaded && !self.is_stale
    }

    /// What the member says of its disk snapshot.
    pub(crate) fn cold(&self) -> ColdStart {
        self.cold
    }

    /// Begins a snapshot of the member's rows.
    pub(super) fn begin_snapshot(&mut self) {
        self.loading = Some(0);
        self.is_loaded = false;
        self.is_incomplete = false;
    }

    /// Ends the snapshot.
    pub(super) fn end_snapshot(&mut self) {
        self.loading = None;
        self.is_loaded = true;
        self.is_ack_due = true;
    }

    /// Has the member dial again and send all its rows.
    pub(super) fn start_over(&mut self) {
        self.close();
        self.is_loaded = false;
        self.is_incomplete = true;
    }

    /// Ends the link, as this process stood still and what waits on the link is old. The member dials again and its log
    /// goes on where it was.
    pub(crate) fn distrust(&mut self) {
        self.close();
        self.is_stale = true;
    }

    /// Ends the link of a member that counts as dead. Otherwise its stream would make rows live that are orphans. A
    /// member that lives dials again, and then all its rows do.
    pub(crate) fn note_death(&mut self, has_orphans: bool) {
        self.has_orphans |= has_orphans;
        self.close();
    }

    /// The rows of the followed process live again.
    pub(super) fn note_return(&mut self) {
        self.has_orphans = false;
    }

    /// Notes how many orphans of the member were dropped, and whether any are left.
    pub(crate) fn note_dropped(&mut self, n_dropped: usize, has_more: bool) {
        self.is_incomplete |= n_dropped > 0 && self.has_orphans;
        self.has_orphans &= has_more;
    }

    /// Rows of the followed process were dropped: its log does not bring them again.
    pub(crate) fn note_lost_rows(&mut self) {
        self.distrust();
        self.is_incomplete = true;
    }
}
