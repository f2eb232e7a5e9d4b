//! Accepts links from other members, and applies what comes in on them: logs, snapshots, digests and heartbeats.
//!
//! A link carries more than rows. It also tells whether the rows that this member holds of the sender still have living
//! connections. When a member dies, its rows become *orphans*, which are dropped after a grace period. When it dials
//! again, this file must tell a new process, whose former connections are gone, from the same process, whose clients
//! may still be there. The hello of a link names the process by an epoch and a random number (`boot`).
//!
//! For example, node A holds an instance that is registered at B. From 0 s on B answers no probe, and by 10 s A has
//! made the row an orphan. Then the hello of the same process of B gets through, but nothing more. A accepts the link,
//! and leaves the row an orphan. At 20 s the first frame arrives, and only now does the row live again. When that link
//! breaks and B stays silent, the row becomes an orphan once more. The test
//! `rows_are_orphans_again_when_a_dead_member_dials_and_dies_before_it_answers_a_probe` plays this.
//!
//! It would be simpler to take each hello as the return of the member. But over a network that lets only handshakes
//! through, the instances of B would then count as living, while none of their deregistrations could arrive.
//!
//! Two more rules protect the lists. Operations must follow each other without a gap, or the link is dropped. And the
//! *backlog* of a member that was away changes the rows at once, but the lists only later (`defer_if`), because one
//! backlog may remove a row that the backlog of another member brings again.

use std::sync::Arc;

use rollcall_core::events::{Cause, Provenance};
use rollcall_core::registry::{Heard, OpWithEntries, ReceivedVia, RowOp};
use rollcall_core::{MemberId, Millis, RowKey, ServiceKey};

use crate::epoch::Process;
use crate::faults::Fault;
use crate::links::inbound::{Inbound, LinkId};
use crate::links::peer_table::Peer;
use crate::links::{LinkError, Links};
use crate::members::member::Member;
use crate::message::convert::{for_format, row_op};
use crate::message::{
    Fixed64, Frame, LinkHello, LinkRefusal, Op, Reply, Welcome, WireProvenance, WireRow, WireService,
};
use crate::orphans::ShownBy;
use crate::turn::{Effect, Progress, Turn};

fn not_a_member(hello: &LinkHello) -> LinkRefusal {
    LinkRefusal::NotAMember {
        member: hello.member.clone(),
    }
}

impl Links {
    // === the link ===

    /// Takes a link from a member that dials. Returns the link and where the member's log shall start.
    ///
    /// # Errors
    /// [`LinkRefusal`]; nothing has changed then.
    pub(crate) fn accept(
        &self,
        hello: &LinkHello,
        turn: &mut Turn<'_>,
    ) -> Result<(LinkId, MemberId, Welcome), LinkRefusal> {
        let peer = self.check_hello(hello)?;
        let mut inbound = peer.inbound.lock();
        if inbound.is_retired {
            return Err(not_a_member(hello));
        }
        let process = Process {
            epoch: hello.epoch,
            boot: hello.boot,
        };
        let known = inbound.known();
        if known.is_some_and(|known| known.boot == process.boot) {
            // A member that seems dead or is cut off may get its hello through, and nothing more. Its first frame is awaited.
            let is_away = |member: &Member| member.death.is_some() || member.is_cut_off();
            let awaits_frame = self.members.table().peer(peer.id).is_some_and(is_away);
            if !awaits_frame {
                self.end_orphans(&peer, &mut inbound, turn);
            }
        } else if let Some(known) = known
            && !self.config.faults.has(Fault::ReusedEpoch)
        {
            if process.epoch <= known.epoch {
                return Err(LinkRefusal::EpochUsed {
                    at_least: known.epoch + 1,
                });
            }
            self.orphans.follow_process(&peer, &mut inbound, process, turn);
        }
        let resume = inbound.resume();
        let link = self.new_link(peer.id);
        inbound.open(link, process, turn.now.mono);
        peer.forget_agreed();
        let format = hello.formats.1.min(self.config.newest_format);
        inbound.format = format;
        self.members.table().note_format(peer.id, format);
        drop(inbound);
        self.start.step(turn);
        let Process { epoch, boot } = self.members.own_process();
        let welcome = Welcome { resume, epoch, boot };
        Ok((link, peer.id, welcome))
    }

    /// Lets the orphans of a peer live again, because the same process is back. Some orphans may be of an earlier
    /// process. Then digests tell which rows live.
    fn end_orphans(&self, peer: &Peer, inbound: &mut Inbound, turn: &mut Turn<'_>) {
        if self.orphans.end(peer.id, turn) {
            inbound.note_return();
        }
    }

    fn check_hello(&self, hello: &LinkHello) -> Result<Arc<Peer>, LinkRefusal> {
        self.members.hello().check(hello)?;
        let peer = self.peers.get(MemberId::of(&hello.member));
        peer.ok_or_else(|| not_a_member(hello))
    }

    /// Ends a link from a member that broke. Returns false when it was not in use any more.
    pub(crate) fn inbound_down(&self, link: LinkId) -> bool {
        let Some(peer) = self.peers.get(link.member) else {
            return false;
        };
        let mut inbound = peer.inbound.lock();
        let was_in_use = inbound.link() == Some(link);
        if was_in_use {
            inbound.close();
        }
        was_in_use
    }

    /// The position up to which a member's log is applied here.
    pub(crate) fn applied(&self, origin: MemberId) -> u64 {
        let peer = self.peers.get(origin);
        peer.map_or(0, |peer| peer.inbound.lock().applied)
    }

    /// The next reply for a link from a member.
    pub(crate) fn poll_reply(&self, link: LinkId) -> Option<Reply> {
        let peer = self.peers.get(link.member)?;
        let mut inbound = peer.inbound.lock();
        if inbound.link() != Some(link) {
            return None;
        }
        let mut reply = inbound.next_reply()?;
        if let Reply::Offer { rows } = &mut reply {
            for_format(inbound.format, rows, &self.registry);
        }
        Some(reply)
    }

    // === frames ===

    /// Takes a frame on a link from a member.
    ///
    /// # Errors
    /// [`LinkError`] when the link is not in use or the peer breaks the protocol: drop the link.
    pub(crate) fn on_frame(&self, link: LinkId, frame: Frame, turn: &mut Turn<'_>) -> Result<(), LinkError> {
        let peer = self.peers.get(link.member).ok_or(LinkError::Closed)?;
        // These replies are made before this link is locked, because making them locks other links.
        let replies = match &frame {
            Frame::Digest { .. } => {
                let mut replies = self.questions_to_relay(peer.id, turn);
                replies.extend(self.silence_report(&peer, turn.now.mono));
                replies
            }
            _ => Vec::new(),
        };
        let mut inbound = peer.inbound.lock();
        if inbound.link() != Some(link) {
            return Err(LinkError::Closed);
        }
        let is_new_link = inbound.note_frame(turn.now.mono);
        if is_new_link {
            self.end_orphans(&peer, &mut inbound, turn);
        }
        let is_backlog = {
            let mut arrivals = peer.arrivals.lock();
            arrivals.note_frame(is_new_link, turn.now.mono);
            arrivals.has_backlog(turn.now.mono)
        };
        if let Frame::Beats {
            owner: Some(owner),
            rows,
        } = frame
        {
            drop(inbound);
            self.pass_on_beats(MemberId(owner), rows, turn);
            return Ok(());
        }
        self.defer_if(is_backlog, turn, |turn| {
            self.take_frame(&peer, &mut inbound, frame, turn)
        })?;
        for reply in replies {
            inbound.reply(reply);
        }
        if inbound.n_replies() > 0 {
            turn.push(Effect::RepliesReady(peer.id));
        }
        drop(inbound);
        self.start.step(turn);
        Ok(())
    }

    fn take_frame(
        &self,
        peer: &Peer,
        inbound: &mut Inbound,
        frame: Frame,
        turn: &mut Turn<'_>,
    ) -> Result<(), LinkError> {
        match frame {
            Frame::Retired => return Err(LinkError::Protocol("a frame of a retired format")),
            Frame::Ops {
                first,
                ops,
                provenances,
            } => self.take_ops(peer, inbound, first, ops, provenances, turn)?,
            Frame::Announcement { row, provenance } => {
                self.registry.announce(row, provenance.at(peer.id), turn.now);
            }
            Frame::SnapshotBegin { seq } => {
                peer.follow(inbound, seq);
                inbound.begin_snapshot();
                let epoch = inbound.known().map_or(0, |process| process.epoch);
                peer.registration_times.lock().begin_snapshot(epoch);
                self.start.note_process(peer.followed(), turn.now.mono);
            }
            Frame::SnapshotRows {
                bucket,
                all,
                rows,
                last,
            } => {
                inbound.snapshot_heard = Some(turn.now.mono);
                peer.registration_times.lock().note(&rows);
                self.take_snapshot_rows(peer.id, rows, turn);
                if last && all {
                    self.start.note_bucket(bucket);
                } else if last {
                    inbound.loading = Some(bucket + 1);
                }
            }
            Frame::Orphans {
                origin,
                remaining,
                rows,
            } => self.take_orphans(MemberId(origin), Millis(remaining), rows, turn),
            Frame::SnapshotEnd => inbound.end_snapshot(),
            Frame::AllEnd { followed } => self.start.end_load(inbound, followed, turn),
            Frame::Jump { .. } if !self.lifecycle.is_complete() => {
                // The log has a gap. Digests would find what is missing, but a starting member does not wait for them,
                // and would serve without those rows. So it drops the link, and gets a new snapshot on the next one.
                inbound.start_over();
                return Err(LinkError::Closed);
            }
            Frame::Jump { seq } => {
                peer.follow(inbound, seq);
                inbound.is_ack_due = true;
            }
            Frame::Digest { seq, root, absent } => self.take_digest(peer, inbound, seq, root, &absent, turn),
            Frame::Buckets { origin, digests } => {
                self.compare_buckets(peer, inbound, origin, &digests, turn.now)
            }
            Frame::Ids { origin, bucket, rows } => {
                self.compare_ids(peer, inbound, origin, bucket, rows, turn);
            }
            Frame::Rows { rows } => self.take_rows(peer, inbound, peer.id, rows, turn),
            Frame::RowsOf { origin, rows } => {
                let origin = MemberId(origin);
                if self.is_relay_of(origin, peer.id) {
                    self.repairs.relayed.add_many(rows.len());
                    self.take_rows(peer, inbound, origin, rows, turn);
                }
            }
            #[cfg(feature = "next-format")]
            Frame::Nothing => {}
            Frame::Starting(cold) => inbound.cold = cold,
            // Beats for another owner were passed on already.
            Frame::Beats { rows, .. } => self.hear_beats(rows, inbound.beats_heard(), turn),
        }
        Ok(())
    }

    fn take_digest(
        &self,
        peer: &Peer,
        inbound: &mut Inbound,
        seq: Fixed64,
        root: Fixed64,
        absent: &[(Fixed64, Fixed64)],
        turn: &mut Turn<'_>,
    ) {
        inbound.absent = absent.iter().map(|(id, _)| MemberId((*id).into())).collect();
        // While rows of the member become orphans or live again, digests cannot be compared.
        let is_whole = inbound.loading.is_none() && !self.orphans.graces().is_marking(peer.id);
        if u64::from(seq) == inbound.applied && is_whole {
            self.compare_digest(peer, inbound, root.into(), absent, turn);
        }
    }

    /// Applies the next operations of the log of a member. Members of format 1 send no provenances.
    fn take_ops(
        &self,
        peer: &Peer,
        inbound: &mut Inbound,
        first: u64,
        ops: Vec<Op>,
        provenances: Vec<Option<WireProvenance>>,
        turn: &mut Turn<'_>,
    ) -> Result<(), LinkError> {
        if first != inbound.applied + 1 && !self.config.faults.has(Fault::NoRepair) {
            return Err(LinkError::Protocol("operations out of order"));
        }
        peer.follow(inbound, first + ops.len() as u64 - 1);
        peer.registration_times.lock().note(&ops);
        // What a backlog from beyond the cut ends has ended long ago, beside members that would have heard of the client.
        let is_of_this_side = |since| peer.arrivals.lock().has_left_after(since);
        let are_ends_certain =
            turn.defers && !self.lifecycle.unconfirmed_since().is_some_and(is_of_this_side);
        let provenances = provenances.into_iter().chain(std::iter::repeat_with(|| None));
        let mut ops = ops
            .into_iter()
            .map(|op| row_op(op, peer.id))
            .zip(provenances)
            .peekable();
        while let Some((op, told)) = ops.next() {
            let run = OpWithEntries::with_run(op, |op| Some(ops.next_if(|(next, _)| next.continues(op))?.0));
            let (op, told) = (&run.op, told.map(|told| told.at(peer.id)));
            let provenance = told.unwrap_or_else(|| op.implied_provenance());
            if let RowOp::ClientGone { client } = *op
                && !are_ends_certain
                && self.orphans.keep_ended(client, provenance.cause, turn).is_some()
            {
                continue;
            }
            // The member has heard that the client has moved. The new row may be in a backlog that is still arriving here.
            let has_moved =
                matches!(op, RowOp::Withdraw { .. }) && provenance.cause == Cause::ConnectionClosed;
            let defers = turn.defers || (has_moved && self.is_any_backlog_arriving(turn.now.mono));
            self.defer_if(defers, turn, |turn| {
                turn.with_provenance(provenance, |turn| {
                    self.registry.apply_with_entries(run, ReceivedVia::Log, turn)
                });
            });
        }
        inbound.is_ack_due = true;
        turn.progress.push(Progress::LogOf(peer.id, inbound.applied));
        Ok(())
    }

    fn is_any_backlog_arriving(&self, now: Millis) -> bool {
        let peers = self.peers.all();
        peers.values().any(|peer| peer.arrivals.lock().sends_backlog(now))
    }

    /// Applies rows of a snapshot of a member. They are events only if this member has served without them.
    fn take_snapshot_rows(&self, origin: MemberId, ops: Vec<Op>, turn: &mut Turn<'_>) {
        turn.with_provenance(Provenance::at(origin, Cause::Repair), |turn| {
            self.registry
                .apply_snapshot(ops.into_iter().map(|op| row_op(op, origin)), turn);
        });
    }

    fn take_orphans(&self, origin: MemberId, rest: Millis, rows: Vec<Op>, turn: &mut Turn<'_>) {
        self.orphans.take(ShownBy::Member, origin, rest, rows, turn);
    }

    fn hear_beats(&self, rows: Vec<(WireService, Vec<WireRow>)>, heard: Heard, turn: &mut Turn<'_>) {
        for (service, keys) in rows {
            let service = ServiceKey::from(&service);
            for key in keys {
                let key = RowKey::from(key);
                self.registry.beat(&service, (&key).into(), heard, turn);
            }
        }
    }
}
