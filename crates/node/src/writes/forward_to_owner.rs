//! Sends a write to the owner of its service, or to the next member in rank when the owner does not answer.

use rollcall_core::{MemberId, Millis, ServiceKey};
use rollcall_distro::message::{Forward, ForwardReply, WireDone, WireError};
use rollcall_distro::{Progress, Stage};
use smol_str::SmolStr;

use crate::action::{Accepted, Action, CorrelationId, ForwardId};
use crate::error::NodeError;
use crate::request::WriteDone;
use crate::turn::Turn;
use crate::writes::pending::{Answer, Forwarded, Job, Way};
use crate::writes::{Writes, answer, wire};

/// Largest number of times that a write is forwarded. The last member applies the write.
const MAX_HOPS: u8 = 2;
/// Number of tries at a member that has a newer version of the row, before the next member in rank gets the write.
/// Needed only when two clients write one row at the same moment, through members whose clocks differ.
const MAX_OUTDATED: u8 = 3;
/// Longest time that the answer to a forwarded write waits until this node has the change. Then this node repeats the write.
const VISIBILITY_TIMEOUT: Millis = Millis(500);

impl Writes {
    /// The advertised address of the member that takes the writes of a service now, unless that is this node.
    pub fn other_owner(&self, service: &ServiceKey) -> Option<SmolStr> {
        let view = self.context.engine.view();
        let owner = view.ranked(service).find(|id| self.takes_writes(*id))?;
        view.address(owner)
            .filter(|_| owner != self.context.engine.me())
            .cloned()
    }

    fn takes_writes(&self, member: MemberId) -> bool {
        member == self.context.engine.me() || self.context.engine.is_trusted(member)
    }

    /// Counts a write that an owner has not taken.
    pub fn count_failed_forward(&self) {
        self.forwards_failed.add();
    }

    /// Takes a write that another member forwarded. The write may arrive late or twice. If the row has changed after
    /// the client sent the write, the row stays as it is.
    pub fn forwarded(&self, correlation_id: CorrelationId, forward: Forward, turn: &mut Turn<'_>) {
        self.forwards_received.add();
        // If the sender sees the same members as this node, it knows the owner. So this node is the owner, or the
        // owner did not answer the sender. In both cases this node applies the write and does not forward it.
        let sees_the_same = forward.view == self.context.engine.view().number();
        let way = Way {
            hops: if sees_the_same { MAX_HOPS } else { forward.hops },
            received_at: Some(forward.time),
            is_forwarded: true,
            ..Way::default()
        };
        let write = wire::from_wire(forward.write);
        self.route(Job::new(correlation_id, write, way, turn.by.clone()), turn);
    }

    /// Takes the reply to a forwarded write.
    pub fn forward_replied(&self, id: ForwardId, reply: ForwardReply, turn: &mut Turn<'_>) {
        let Some(forwarded) = self.pending.take_forward(id) else {
            return;
        };
        let (to, mut job) = (forwarded.to, forwarded.job);
        let result = match reply.result {
            Ok(done) => Ok(wire::from_wire_done(done)),
            Err(WireError::NotReady | WireError::OverLimit) => return self.unanswered(to, job, turn),
            Err(WireError::Outdated(newest)) if job.way.is_own_and_prompt() => {
                self.context.registry.clock().observe(newest);
                job.way.received_at = None;
                job.way.n_outdated += 1;
                if job.way.n_outdated < MAX_OUTDATED {
                    job.tried.retain(|id| *id != to);
                }
                return self.route_again(job, turn);
            }
            Err(WireError::Outdated(_)) if !job.way.is_forwarded => Ok(self.overtaken(&job.write)),
            Err(error) => Err(wire::from_wire_error(error)),
        };
        let Some((origin, epoch, seq)) = reply.accepted else {
            return answer(job.correlation_id, result, None, turn);
        };
        let accepted = Accepted {
            origin: MemberId(origin),
            epoch,
            seq,
        };
        self.answer_when_visible(job, result, accepted, turn);
    }

    /// Answers a forwarded write as soon as this node has the change.
    fn answer_when_visible(
        &self,
        job: Job,
        result: Result<WriteDone, NodeError>,
        accepted: Accepted,
        turn: &mut Turn<'_>,
    ) {
        let engine = &self.context.engine;
        let Accepted { origin, seq, .. } = accepted;
        if origin == engine.me() || engine.applied(origin) >= seq {
            return answer(job.correlation_id, result, Some(accepted), turn);
        }
        let waiting = Answer {
            correlation_id: job.correlation_id,
            forwarded: result.is_ok().then(|| Box::new(job)),
            result,
            accepted: Some(accepted),
        };
        let deadline = turn.now.mono + VISIBILITY_TIMEOUT;
        self.pending.add_wait(Some(origin), seq, deadline, waiting);
        // The change may have arrived between the first check and `add_wait`.
        if engine.applied(origin) >= seq {
            self.reached(Progress::LogOf(origin, seq), turn);
        }
        turn.wake_at(deadline);
    }

    /// Notes that a forwarded write got no reply. Sends this write, and all other writes that wait for the same
    /// member, to the next member in rank. The silent member gets no further write before it has answered a probe. So
    /// when a member hangs, each client waits once, and no longer than the first one.
    pub fn forward_failed(&self, id: ForwardId, turn: &mut Turn<'_>) {
        let Some(Forwarded { job, to }) = self.pending.take_forward(id) else {
            return;
        };
        self.unanswered(to, job, turn);
        self.forward_elsewhere(to, turn);
    }

    /// Sends a write to the next member in rank, because `member` did not accept it.
    fn unanswered(&self, member: MemberId, mut job: Job, turn: &mut Turn<'_>) {
        job.way.has_failed = true;
        self.forwards_failed.add();
        self.context.engine.suspect(member);
        self.route_again(job, turn);
    }

    /// Sends all writes that a member has not answered to other members. The member may have applied some of them.
    /// This does no harm, because a write keeps its time when it is sent again.
    pub(crate) fn forward_elsewhere(&self, member: MemberId, turn: &mut Turn<'_>) {
        for mut forwarded in self.pending.take_forwards_to(member) {
            forwarded.job.way.has_failed = true;
            self.route_again(forwarded.job, turn);
        }
    }

    fn route_again(&self, mut job: Job, turn: &mut Turn<'_>) {
        job.way.hops -= 1;
        self.route(job, turn);
    }

    /// Applies a write here, or forwards it to the owner.
    pub(super) fn route(&self, mut job: Job, turn: &mut Turn<'_>) {
        let engine = &self.context.engine;
        // `Admission::admit` has let the write pass, but the stage may have changed since then: a forwarded write has
        // failed, or this node stood still and the client has gone to another member.
        let stage = engine.stage(turn.now);
        if stage != Stage::Serving {
            return answer(
                job.correlation_id,
                Err(crate::admission::refusal(stage)),
                None,
                turn,
            );
        }
        let (view, me) = (engine.view(), engine.me());
        let is_candidate = |id: &MemberId| !job.tried.contains(id) && self.takes_writes(*id);
        let to = view.ranked(job.write.service()).find(is_candidate);
        let Some(to) = to.filter(|id| *id != me && job.way.hops < MAX_HOPS) else {
            return self.apply(job, turn);
        };
        if self.pending.is_full() {
            self.over_limit.add();
            let error = NodeError::OverLimit("forwards in flight");
            return answer(job.correlation_id, Err(error), None, turn);
        }
        job.tried.push(to);
        job.way.hops += 1;
        let clock = self.context.registry.clock();
        let time = job.way.received_at.unwrap_or_else(|| clock.tick(turn.now));
        job.way.received_at = Some(time);
        let forward = Forward {
            view: view.number(),
            hops: job.way.hops,
            time,
            write: wire::to_wire(&job.write),
        };
        let by = job.by.clone();
        let id = self.pending.add_forward(Forwarded { job, to });
        self.forwards_sent.add();
        turn.ask(Action::Forward { id, to, forward, by });
    }

    /// Makes the reply to a forwarded write.
    pub fn forward_reply(result: Result<WriteDone, NodeError>, accepted: Option<Accepted>) -> ForwardReply {
        ForwardReply {
            result: match result {
                Ok(WriteDone::Ok) => Ok(WireDone::Ok),
                Ok(WriteDone::BeatKnown { interval }) => Ok(WireDone::BeatKnown(interval.0)),
                Ok(WriteDone::BeatUnknown { interval }) => Ok(WireDone::BeatUnknown(interval.0)),
                Err(error) => Err(wire::to_wire_error(&error)),
            },
            accepted: accepted.map(|a| (a.origin.0, a.epoch, a.seq)),
        }
    }
}
