//! Makes events of what happens to other members.

use rollcall_core::events::{Cause, Change, MemberChange};
use rollcall_distro::{Effect, Member, Report};

use crate::context::NodeContext;
use crate::turn::Turn;

/// Records the event of an effect of the replication, if it has one.
pub(crate) fn record(context: &NodeContext, effect: &Effect, turn: &Turn<'_>) {
    let member = |id| {
        context
            .engine
            .members()
            .into_iter()
            .find(|member| member.id == id)
    };
    let (id, change, cause) = match *effect {
        Effect::Joined(id) => {
            if let Some(member) = member(id) {
                context.registry.events().note_member(&member.address);
            }
            (id, MemberChange::Joined, Cause::Operator)
        }
        Effect::Left(id) => (id, MemberChange::Left, Cause::Operator),
        Effect::Report(Report::MemberBack(id)) => (id, MemberChange::Up, Cause::Registered),
        Effect::Report(Report::MemberDead(id, _)) => {
            let was_stopped = |member: Member| member.said.is_some_and(|said| said.leaving);
            match member(id).is_some_and(was_stopped) {
                true => (id, MemberChange::Down, Cause::Operator),
                false => (id, MemberChange::Down, Cause::NodeLost),
            }
        }
        _ => return,
    };
    let provenance = context.registry.provenance(cause, turn);
    context
        .registry
        .record_event(id.0, Change::Member(id, change), provenance, turn.now);
}
