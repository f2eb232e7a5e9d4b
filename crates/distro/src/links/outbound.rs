//! The state of a link to another member: how far that member has read this one's log, and what it has asked for.

use std::collections::VecDeque;

use rollcall_core::{Latencies, MemberId, Micros, Millis, Now};

use crate::codec::Message;
use crate::links::beat_queue::BeatQueue;
use crate::links::deregistrations::PassedOn;
use crate::links::inbound::LinkId;
use crate::links::staged::Staged;
use crate::message::{Frame, Reply, Resume};

/// Writes of one link for which the time until their acknowledgement is measured.
const MAX_UNACKED: usize = 4096;
/// After a digest that differed, the next one comes so many times earlier.
const EARLY_DIGEST: u64 = 4;

/// State of a link to another member.
#[derive(Debug, Default)]
pub(crate) struct Outbound {
    pub(super) link: Option<LinkId>,
    /// Format version that the peer reads on this link.
    pub(super) format: u8,
    /// The member has left. If it comes back, it has another `Outbound`.
    pub(super) is_retired: bool,
    /// Last sequence number that was handed to the stream.
    pub(super) sent: u64,
    /// Where this member's log stood when the link came up. The peer was away when operations up to here were written.
    pub(super) missed_until: u64,
    /// Next bucket in the snapshot of this member's own rows.
    pub(super) own_bucket: Option<u16>,
    /// Next bucket of what the peer has asked for with [`Reply::WantAll`].
    pub(super) all_bucket: Option<u16>,
    /// What [`Graces::n_ends`](crate::orphans::grace_periods::Graces::n_ends) was when the answer to [`Reply::WantAll`] began.
    pub(super) all_since: Option<u64>,
    /// Frames that were made together and must follow each other.
    pub(super) staged: Staged,
    /// Questions of the peer that wait for their answer.
    pub(super) wants: VecDeque<Reply>,
    /// The last frame held operations: other frames have the next turn.
    pub(super) was_ops: bool,
    pub(super) last_digest: Option<Millis>,
    /// The peer has found a difference. The next digest comes early, to tell whether that is repaired.
    pub(super) has_differed: bool,
    /// The members that the last digest named as dead.
    pub(super) absent: Vec<MemberId>,
    pub(super) beats: BeatQueue,
    pub(super) passed_on: PassedOn,
    /// Last sequence number that the peer has acknowledged.
    pub(super) acked: u64,
    /// Where this member's log stood after some of its writes, and when they were made, until they are acknowledged.
    unacked: VecDeque<(u64, Micros)>,
}

impl Outbound {
    pub(crate) fn is_up(&self) -> bool {
        self.link.is_some()
    }

    /// When the link has something to send by time alone: its digest, and its beats.
    pub(super) fn deadlines(&self, verify_interval: Millis) -> impl Iterator<Item = Millis> {
        let deadlines = std::iter::once(self.digest_due(verify_interval)).chain(self.beats.due());
        deadlines.filter(|_| self.is_up())
    }

    /// When the next digest is due.
    pub(super) fn digest_due(&self, verify_interval: Millis) -> Millis {
        let pause = match self.has_differed {
            true => Millis(verify_interval.0 / EARLY_DIGEST),
            false => verify_interval,
        };
        self.last_digest.map_or(Millis(0), |last| last + pause)
    }

    /// Begins anew with another link, or with none. Beats and deregistrations that wait stay.
    pub(super) fn renew(&mut self, link: Option<LinkId>, format: u8, now: Now) {
        self.beats.tell_again(now.mono);
        *self = Outbound {
            link,
            format,
            beats: std::mem::take(&mut self.beats),
            passed_on: self.passed_on.for_next_link(now.mono),
            acked: self.acked,
            unacked: std::mem::take(&mut self.unacked),
            all_since: self.all_since,
            ..Outbound::default()
        };
    }

    /// Goes on where the peer says. `head` is the position of this member's log.
    pub(super) fn resume(&mut self, resume: &Resume, head: u64) {
        match *resume {
            Resume::Fresh => {
                // The peer has nothing, and acknowledges the position before it has the rows that belong to it.
                self.acked = 0;
                self.unacked.clear();
                self.sent = head;
                self.staged.frame(Frame::SnapshotBegin { seq: head });
                self.own_bucket = Some(0);
            }
            Resume::At { seq } => self.sent = seq.min(head),
            Resume::Loading { seq, bucket } => {
                self.sent = seq.min(head);
                self.own_bucket = Some(bucket);
            }
        }
    }

    /// Ends for good, as the member has left.
    pub(crate) fn retire(&mut self) {
        *self = Outbound {
            is_retired: true,
            ..Outbound::default()
        };
    }

    /// Notes when the log reached `head`, so that the acknowledgement tells how long it took. Leaves out further writes
    /// while many wait.
    pub(super) fn note_write(&mut self, head: u64, now: Micros) {
        let is_newer = self.unacked.back().is_none_or(|last| last.0 < head);
        if is_newer && self.unacked.len() < MAX_UNACKED {
            self.unacked.push_back((head, now));
        }
    }

    /// Notes an acknowledgement.
    pub(super) fn note_ack(&mut self, seq: u64, synced: &Latencies, now: Micros) {
        self.acked = seq;
        while let Some((_, made)) = self.unacked.pop_front_if(|(head, _)| *head <= seq) {
            synced.record(now.since(made));
        }
    }

    /// Queues a frame, if the peer speaks a format that has it.
    pub(crate) fn tell(&mut self, frame: Frame) {
        if self.is_up() && frame.since() <= self.format {
            self.staged.frame(frame);
        }
    }

    pub(super) fn has_work(&self) -> bool {
        !self.staged.is_empty()
            || !self.wants.is_empty()
            || self.own_bucket.is_some()
            || self.all_bucket.is_some()
            || self.passed_on.has_work()
    }
}
