//! Chooses the frames that go out on a link to another member: the log of this member, digests, and answers to
//! questions.
//!
//! A peer may be slow or away for any time. That must neither fill the memory of this member, nor make the peer list
//! instances that are gone. So writes are not queued for each peer. They stand once in a bounded log, each link has a
//! position in it, and the stream pulls frames as fast as it takes them. A peer that has fallen out of the log gets a
//! `Frame::Jump`, and digests then find what it lacks. While there is other work, frames of the log take turns with it,
//! so that a long snapshot does not hold up new writes.
//!
//! For example, the link from node A to C is down. At 0 s an instance with heartbeats registers at A. At 1 s it
//! deregisters at B, and A hears of that. At 10 s the link comes up, and C asks for the log from where it has stopped.
//! The next operation is the registration. But A knows a newer version of that row, so `renewed` sends the removal in
//! its place. If A has forgotten the tombstone by then, it makes a new removal. The test
//! `a_member_that_was_away_is_not_told_of_a_row_that_another_one_has_removed` plays this.
//!
//! It would be simpler to send the log as it was written. But the removal stands in the log of B, which may reach C
//! much later. Until then C would list an instance that has deregistered long ago.
//!
//! Had the instance belonged to a connection at A, C would get its registration and then its removal as they were
//! written, because both stand in the log of A. So `renewed` replaces only writes of versioned rows and of records,
//! which any member may change, and only if they were logged before the link came up.

use std::borrow::Cow;

use hashbrown::HashSet;
use rollcall_core::events::Provenance;
use rollcall_core::registry::{N_BUCKETS, RowOp, Versioned};
use rollcall_core::{MemberId, Now};

use crate::batches::{Batch, MAX_ROWS};
use crate::faults::Fault;
use crate::links::inbound::LinkId;
use crate::links::outbound::Outbound;
use crate::links::silence_reports::NO_MEMBER;
use crate::links::staged::RowsIn;
use crate::links::{LinkError, Links};
use crate::message::convert::for_format;
use crate::message::{Frame, Op, Reply, Welcome};
use crate::replication_log::Next;
use crate::turn::{Effect, Progress, Turn};

/// Ends of connections in one frame of operations. The end of a connection may remove many rows, and a frame is applied
/// in one go.
const MAX_ENDS: usize = 8;
/// Ids in one frame: more than a bucket of one member holds in a cluster of millions of rows. They take 4.5 MiB at most.
pub(super) const MAX_IDS: usize = 262_144;
/// Rows of one bucket that are asked for at once. The rest still differs at the next digest.
pub(super) const MAX_WANTED: usize = 16_384;
/// Questions that may wait on one link.
const MAX_WANTS: usize = 1024;

impl Links {
    /// Takes a link to a member that has come up, and on which the member reads `format`.
    pub(crate) fn link_up(&self, to: MemberId, format: u8, welcome: &Welcome, turn: &mut Turn<'_>) -> LinkId {
        let link = self.new_link(to);
        self.members.table().note_owned(to);
        let members = self.members.others().into_iter();
        let dead: Vec<_> = members
            .filter(|m| m.death.is_some() && m.id != to)
            .map(|m| m.id)
            .collect();
        if let Some(peer) = self.peers.get(to)
            && let mut outbound = peer.outbound.lock()
            && !outbound.is_retired
        {
            outbound.renew(Some(link), format, turn.now);
            outbound.missed_until = self.log.head();
            if let Some(cold) = self.start.told_to(to) {
                outbound.tell(Frame::Starting(cold));
            }
            #[cfg(feature = "next-format")]
            outbound.tell(Frame::Nothing);
            outbound.resume(&welcome.resume, self.log.head());
            dead.into_iter().for_each(|writer| outbound.passed_on.add(writer));
        }
        turn.push(Effect::LinkReady(to));
        link
    }

    /// Ends a link that broke.
    pub(crate) fn link_down(&self, link: LinkId, now: Now) {
        if let Some(peer) = self.peers.get(link.member) {
            let mut outbound = peer.outbound.lock();
            if outbound.link == Some(link) {
                outbound.renew(None, 0, now);
            }
        }
    }

    /// The next frame for a link; `None` when there is nothing to send now.
    pub(crate) fn poll_link(&self, link: LinkId, now: Now) -> Option<Frame> {
        let peer = self.peers.get(link.member)?;
        let mut outbound = peer.outbound.lock();
        if outbound.link != Some(link) {
            return None;
        }
        let mut frame = self.next_frame(&mut outbound, now)?;
        for_format(outbound.format, frame.ops_mut(), &self.registry);
        Some(frame)
    }

    fn next_frame(&self, outbound: &mut Outbound, now: Now) -> Option<Frame> {
        if let Some(frame) = outbound.staged.next() {
            return Some(frame);
        }
        let is_ops_turn = !outbound.was_ops || !outbound.has_work();
        outbound.was_ops = false;
        if is_ops_turn && let Some(frame) = self.next_ops(outbound) {
            return Some(frame);
        }
        if let Some(want) = outbound.wants.pop_front() {
            self.answer(outbound, want, now);
        } else if let Some(bucket) = outbound.own_bucket {
            outbound.own_bucket = self.stage_bucket(outbound, bucket, false, now);
        } else if let Some(bucket) = outbound.all_bucket {
            outbound.all_bucket = self.stage_bucket(outbound, bucket, true, now);
        } else if let Some((bucket, rows)) = outbound.passed_on.next(&self.registry, now.mono) {
            outbound.staged.rows(RowsIn::Aside { bucket }, rows);
        }
        if let Some(frame) = outbound.staged.next() {
            return Some(frame);
        }
        let beats = outbound.beats.next(now.mono);
        beats
            .or_else(|| self.next_ops(outbound))
            .or_else(|| self.next_digest(outbound, now))
    }

    /// Tells the other members of a write of a persistent instance. Leaves out a member for which `MAX_WANTS` frames
    /// wait already.
    pub(crate) fn announce(&self, row: u64, provenance: &Provenance, turn: &mut Turn<'_>) {
        for peer in self.peers.all().values() {
            let mut outbound = peer.outbound.lock();
            if outbound.staged.len() < MAX_WANTS {
                let provenance = provenance.into();
                outbound.tell(Frame::Announcement { row, provenance });
                turn.push(Effect::LinkReady(peer.id));
            }
        }
    }

    /// The next operations of this member's log.
    fn next_ops(&self, outbound: &mut Outbound) -> Option<Frame> {
        match self.log.after(outbound.sent, MAX_ROWS) {
            Next::Nothing => None,
            Next::Gap(head) => {
                outbound.sent = head;
                outbound.passed_on.add(self.registry.me());
                outbound.last_digest = None;
                Some(Frame::Jump { seq: head })
            }
            Next::Ops(first, logged) => {
                let (mut batch, mut n_ends) = (Batch::default(), 0);
                let (mut ops, mut provenances) = (Vec::new(), Vec::new());
                let mut former = None;
                for ((op, provenance), seq) in logged.iter().zip(first..) {
                    let is_further_entry = former.replace(op).is_some_and(|former| op.continues(former));
                    let op = match seq <= outbound.missed_until {
                        true => self.renewed(op),
                        false => Cow::Borrowed(op),
                    };
                    let n_bytes = op.size() + provenance.size();
                    if is_further_entry {
                        batch.extend(n_bytes);
                    } else if n_ends == MAX_ENDS || !batch.add(n_bytes) {
                        break;
                    }
                    n_ends += usize::from(matches!(*op, RowOp::ClientGone { .. }));
                    ops.push(self.wire_op(&op));
                    provenances.push(matches!(op, Cow::Borrowed(_)).then(|| provenance.into()));
                }
                outbound.sent = first + ops.len() as u64 - 1;
                outbound.was_ops = true;
                Some(Frame::Ops {
                    first,
                    ops,
                    provenances,
                })
            }
        }
    }

    /// Returns the newest version of the row that `op` has written, for a peer that was away at that time. Another
    /// member may have removed the row since. The log of that member may arrive later, and until then the peer would
    /// list an instance that is gone.
    fn renewed<'a>(&self, op: &'a RowOp) -> Cow<'a, RowOp> {
        match (self.known_since(op), op) {
            (Some(known), _) if known.replaces(op) => match self.registry.inventory().with_entries(known) {
                known if known.further.is_empty() => Cow::Owned(known.op),
                // One operation cannot stand for several entries. The row is still there, and its writer sends them.
                _ => Cow::Borrowed(op),
            },
            // The row was removed so long ago that the removal is forgotten.
            (
                None,
                RowOp::Versioned {
                    service,
                    row,
                    stamp,
                    value,
                },
            ) if !value.is_removal() => {
                let (stamp, value) = (*stamp, value.clone());
                let removal = Versioned { stamp, value }.removal(self.registry.me());
                Cow::Owned(RowOp::Versioned {
                    service: service.clone(),
                    row: row.clone(),
                    stamp: removal.stamp,
                    value: removal.value,
                })
            }
            _ => Cow::Borrowed(op),
        }
    }

    /// Returns the version that this member holds of the row of `op`, unless it is older than `op`. It can be older
    /// when a removal was forgotten, and the backlog of another member has then brought an earlier version.
    pub(super) fn known_since(&self, op: &RowOp) -> Option<RowOp> {
        self.registry
            .inventory()
            .known(op)
            .filter(|known| !op.replaces(known))
    }

    fn wire_op(&self, op: &RowOp) -> Op {
        if self.config.faults.has(Fault::LostRemoval)
            && matches!(op, RowOp::Withdraw { .. } | RowOp::ClientGone { .. })
        {
            return Op::NOTHING;
        }
        op.into()
    }

    /// The digest of this member's rows, if it is due and the peer has been sent all of the log.
    fn next_digest(&self, outbound: &mut Outbound, now: Now) -> Option<Frame> {
        if outbound.own_bucket.is_some() {
            return None;
        }
        if now.mono < outbound.digest_due(self.config.verify_interval) {
            return None;
        }
        let root = self.log.root_at(outbound.sent, self.registry.digests())?;
        outbound.last_digest = Some(now.mono);
        outbound.has_differed = false;
        let digests = self.registry.digests();
        // Leave out members without a row here: the other side tells if it has some.
        let (ids, absent) = digests
            .origins()
            .into_iter()
            .filter(|origin| !self.members.has_alive(*origin) && !self.orphans.graces().is_marking(*origin))
            .map(|origin| (origin, digests.root(origin)))
            .filter(|(_, root)| *root != 0)
            .map(|(origin, root)| (origin, (origin.0.into(), root.into())))
            .unzip();
        outbound.absent = ids;
        Some(Frame::Digest {
            seq: outbound.sent.into(),
            root: root.into(),
            absent,
        })
    }

    /// Takes a reply on a link to a member.
    ///
    /// # Errors
    /// [`LinkError`] when the link is not in use or the peer breaks the protocol: drop the link.
    pub(crate) fn on_reply(&self, link: LinkId, reply: Reply, turn: &mut Turn<'_>) -> Result<(), LinkError> {
        let peer = self.peers.get(link.member).ok_or(LinkError::Closed)?;
        let mut outbound = peer.outbound.lock();
        if outbound.link != Some(link) {
            return Err(LinkError::Closed);
        }
        match reply {
            Reply::Ack { seq } => {
                if seq > outbound.sent {
                    return Err(LinkError::Protocol("acknowledged what was not sent"));
                }
                outbound.note_ack(seq, &peer.synced, turn.now.fine);
                turn.progress.push(Progress::OwnLog(seq));
            }
            Reply::WantAll { bucket } => {
                if usize::from(bucket) >= N_BUCKETS {
                    return Err(LinkError::Protocol("bucket out of range"));
                }
                // A load goes on at `bucket` only if no member has died or left since the last such request. Otherwise
                // the earlier buckets may have new orphans, so the load begins at the first one.
                let ends = Some(self.orphans.graces().n_ends());
                let goes_on = std::mem::replace(&mut outbound.all_since, ends) == ends;
                outbound.all_bucket = Some(if goes_on { bucket } else { 0 });
                turn.push(Effect::LinkReady(peer.id));
            }
            Reply::Offer { rows } => {
                drop(outbound);
                // An offer may be the answer to what another member's backlog has brought.
                let is_backlog = peer.arrivals.lock().has_backlog(turn.now.mono)
                    || self.registry.deferred_since().is_some();
                self.defer_if(is_backlog, turn, |turn| self.take_offer(&peer, rows, turn));
            }
            Reply::Relay {
                origin: NO_MEMBER,
                boot: n_known,
                root: n_silent,
            } => {
                drop(outbound);
                self.take_silence_report(&peer, n_known, n_silent, turn);
            }
            Reply::Relay { origin, boot, root } => {
                let can_correct = self.can_correct(MemberId(origin), boot, root, turn.now);
                if can_correct && outbound.wants.len() < MAX_WANTS {
                    outbound.wants.push_back(Reply::WantBuckets { origin });
                    outbound.passed_on.add(MemberId(origin));
                    turn.push(Effect::LinkReady(peer.id));
                }
            }
            want => {
                if is_too_long(&want) {
                    return Err(LinkError::Protocol("asked for too much at once"));
                }
                if outbound.wants.len() >= MAX_WANTS {
                    return Err(LinkError::Protocol("too many requests outstanding"));
                }
                outbound.has_differed |= matches!(want, Reply::WantBuckets { .. });
                outbound.wants.push_back(want);
                turn.push(Effect::LinkReady(peer.id));
            }
        }
        Ok(())
    }

    /// Queues the answer to a question of the peer.
    fn answer(&self, outbound: &mut Outbound, want: Reply, now: Now) {
        match want {
            Reply::WantBuckets { origin } => {
                let digests = self.registry.digests().all(MemberId(origin));
                outbound.staged.frame(Frame::Buckets { origin, digests });
            }
            Reply::WantIds { origin, mut buckets } => {
                // One bucket at a time, so that the ids of all rows never wait together.
                let Some(bucket) = buckets.pop() else { return };
                if usize::from(bucket) < N_BUCKETS {
                    let id = MemberId(origin);
                    let rows = self.registry.inventory().bucket_ids(usize::from(bucket), id);
                    // Rows may have become orphans since the question. The peer would take them for removed.
                    if id != self.registry.me() && !outbound.absent.contains(&id) && !self.can_relay(id, now)
                    {
                        return;
                    }
                    // Of a larger bucket only a part is compared.
                    let rows = rows.into_iter().take(MAX_IDS).collect();
                    outbound.staged.frame(Frame::Ids { origin, bucket, rows });
                }
                if !buckets.is_empty() {
                    outbound.wants.push_front(Reply::WantIds { origin, buckets });
                }
            }
            Reply::WantRows { origin, bucket, rows } => {
                let ids: HashSet<u64> = rows.into_iter().collect();
                let rows =
                    self.registry
                        .inventory()
                        .rows_with_ids(usize::from(bucket), MemberId(origin), &ids);
                let is_own = MemberId(origin) == self.registry.me();
                let of_connections = rows.iter().any(|op| op.version().is_none());
                let rows_in = match of_connections && !is_own {
                    true => RowsIn::RowsOf { origin },
                    false => RowsIn::Rows,
                };
                outbound.staged.rows(rows_in, rows);
            }
            Reply::Ack { .. } | Reply::WantAll { .. } | Reply::Offer { .. } | Reply::Relay { .. } => {}
        }
    }
}

/// True of a question with more ids than a member ever asks for at once.
fn is_too_long(want: &Reply) -> bool {
    match want {
        Reply::WantIds { buckets, .. } => buckets.len() > N_BUCKETS,
        Reply::WantRows { rows, .. } => rows.len() > MAX_WANTED,
        _ => false,
    }
}
