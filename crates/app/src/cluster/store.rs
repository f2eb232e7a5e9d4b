//! The state of the replicated store.

use rollcall_api_types::U64;
use rollcall_api_types::administration::{StoreMember, StoreRole, StoreStatus};
use rollcall_consensus::{Role, Status, StoreProblem};
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::request::member_questions::Question;

/// Asks how a member sees the store.
#[derive(Serialize, Deserialize)]
pub struct StoreView;

impl Question for StoreView {
    const NAME: &'static str = "store";
    type Answer = StoreStatus;

    async fn answer(self, app: &Application, _: Scope) -> StoreStatus {
        status(app)
    }
}

/// What the store says of itself, whether this node can decrypt its present releases, and whether it still has its file of
/// operator settings.
pub fn checked_status(app: &Application) -> Status {
    let mut status = app.store().status();
    let address = app.executor().node().address();
    if let Some(problem) = app.key_gate().problem(address, app.configurations().vault()) {
        status.add_problem(StoreProblem::Local(problem));
    }
    if let Some(problem) = app.executor().store().and_then(|file| file.problem()) {
        status.add_problem(StoreProblem::Local(problem));
    }
    status
}

/// The store as this node sees it.
pub(super) fn status(app: &Application) -> StoreStatus {
    let status = checked_status(app);
    let members = status.members.into_iter().map(|member| StoreMember {
        id: member.id,
        address: member.address,
        votes: member.votes,
        position: member.position.map(U64),
        answers: member.answers,
        stalled: member.stalled,
        equal: member.equal,
    });
    StoreStatus {
        node: app.executor().node().address().to_owned(),
        role: match status.role {
            Role::Off => StoreRole::Off,
            Role::Waiting => StoreRole::Waiting,
            Role::Learner => StoreRole::Learner,
            Role::Follower => StoreRole::Follower,
            Role::Candidate => StoreRole::Candidate,
            Role::Leader => StoreRole::Leader,
        },
        leader: status.leader,
        term: U64(status.term),
        last: U64(status.last),
        applied: U64(status.applied),
        behind: status.behind,
        log_bytes: status.log_bytes,
        members: members.collect(),
        problems: status.problems,
    }
}
