//! Tells the other nodes who this one is, notes who they are, and finds other processes with the id of this one.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::{join, join_all};
use tokio::time::sleep;
use tracing::{error, info};

use crate::command_levels;
use crate::group::Group;
use crate::identity_problems;
use crate::messages::{Answer, Details, Hello, Question, Standing};
use crate::problem::StoreProblem;
use crate::raft_types::{NodeId, address_in};
use crate::rules::admission::Rejection;
use crate::rules::copies::{self, Findings};

/// Longest time for an answer.
pub(crate) const LIMIT: Duration = Duration::from_millis(800);
/// Times after its start at which a node with a new address asks at the old one, in milliseconds. One lost message must not
/// let a copy pass for moved.
const FIRST_CHECKS: [u64; 3] = [0, 150, 300];

/// The rounds of introductions of one process.
pub(crate) struct Introductions {
    /// The address of this node in the membership, until that has the present one.
    former: Option<String>,
    /// The problems that the log has already.
    logged: Vec<StoreProblem>,
}

impl Introductions {
    /// Looks for the original, if this node has a new address. That comes before any introduction, which a member of 0.3.0
    /// would take for a move.
    pub(crate) async fn begin(group: &Group) -> Introductions {
        let membership = group.membership();
        let former =
            address_in(membership.membership(), group.id()).filter(|former| *former != group.address);
        let rounds = Introductions {
            former: former.map(String::from),
            logged: Vec::new(),
        };
        let mut is_found = false;
        if former.is_some() {
            let checks = FIRST_CHECKS.map(|delay| async move {
                sleep(Duration::from_millis(delay)).await;
                original_answers(group, former).await
            });
            is_found = join_all(checks).await.contains(&true);
        }
        rounds.judge_standing(group, is_found);
        rounds
    }

    /// Tells all listed nodes, and all members of the group, who this node is. A copy tells nobody.
    pub(crate) async fn round(&mut self, group: &Group) {
        if !matches!(group.peers.standing(), Standing::CopyOf(_)) {
            let membership = group.membership();
            if address_in(membership.membership(), group.id()) == Some(&group.address) {
                self.former = None;
            }
            let mut addresses: BTreeSet<String> = group.listed.borrow().members.clone();
            let others = membership.nodes().filter(|(id, _)| **id != group.id());
            addresses.extend(others.map(|(_, node)| node.addr.clone()));
            addresses.remove(&group.address);
            group.as_receiver(|receiver| group.peers.forget_unknown(receiver));
            let greetings = join_all(addresses.iter().map(|address| greet(group, address, LIMIT)));
            let (is_found, _) = join(original_answers(group, self.former.as_deref()), greetings).await;
            self.judge_standing(group, is_found);
        }
        group.has_asked.store(true, Ordering::Relaxed);
        let problems = identity_problems::all(group);
        for problem in problems.iter().filter(|problem| !self.logged.contains(problem)) {
            error!("{problem}");
        }
        self.logged = problems;
    }

    fn judge_standing(&self, group: &Group, original_answers: bool) {
        let rejected = group.peers.rejected().into_values();
        let same_id = rejected
            .filter(|(seen, reason)| seen.hello.id == group.id() && matches!(reason, Rejection::SameId(_)));
        let namesakes: Vec<Hello> = same_id.map(|(seen, _)| seen.hello).collect();
        let found = Findings {
            address: &group.address,
            former: self.former.as_deref(),
            original_answers,
            namesakes: &namesakes,
        };
        let before = group.peers.standing();
        let now = copies::standing(&before, found);
        if let (Standing::Checking, Standing::MovedFrom(former)) = (&before, &now) {
            info!(
                former,
                "no original answers at the former address, so this node counts as moved"
            );
        }
        group.peers.set_standing(now);
    }
}

/// True when a process with the id of this node answers at its former address, and is no copy itself.
async fn original_answers(group: &Group, former: Option<&str>) -> bool {
    let Some(former) = former else {
        return false;
    };
    // A pre-vote changes nothing, and all versions refuse one that is meant for another id.
    match group
        .peers
        .ask_at(former, Some(group.id()), Question::Canvass(None), LIMIT)
        .await
    {
        Ok(Answer::Hello(hello)) => !matches!(hello.standing(), Some(Standing::CopyOf(_))),
        answer => answer.is_ok(),
    }
}

/// Introduces this node at one address. Returns the answer, and notes it.
pub(crate) async fn greet(group: &Group, address: &str, limit: Duration) -> Option<Hello> {
    let question = Question::Hello(hello(group, group.peers.id_at(address).map(|id| (id, address))));
    let Ok(Answer::Hello(hello)) = group.peers.ask_at(address, None, question, limit).await else {
        return None;
    };
    let hello = Hello {
        address: address.to_owned(),
        ..hello
    };
    group.as_receiver(|receiver| group.peers.note_answer(hello.clone(), receiver));
    Some(hello)
}

/// Notes an introduction, and answers it. A rejected node gets the answer too, and can tell from it why it is rejected.
pub(crate) fn answer(group: &Group, other: Hello) -> Answer {
    // Versions up to 0.3.0 believe each answer.
    if other.details.is_none()
        && let Some(reason) = group.why_suspended()
    {
        return Answer::Refused(reason);
    }
    group.as_receiver(|receiver| group.peers.note_question(other.clone(), receiver));
    Answer::Hello(hello(group, Some((other.id, &other.address))))
}

/// What this node says about itself, to the node with this id and address if these are known.
pub(crate) fn hello(group: &Group, to: Option<(NodeId, &str)>) -> Hello {
    let membership = group.membership();
    let details = Details {
        cluster: group.peers.cluster().into(),
        standing: group.peers.standing(),
        leader: group.leader(),
        expects_at: to.and_then(|(id, address)| group.address_of(id).filter(|accepted| accepted != address)),
        knows_predecessor: to.is_some_and(|(id, address)| {
            membership
                .nodes()
                .any(|(other, node)| *other != id && node.addr == address)
        }),
        n_lost_to_leader: group.n_lost_to_leader.load(Ordering::Relaxed),
    };
    Hello {
        id: group.id(),
        address: group.address.clone(),
        // Read in this order: the group of a node that is not new never changes.
        is_new: group.log.is_pristine(),
        group: group.identity.group(),
        members: membership.nodes().map(|(id, _)| *id).collect(),
        listed: group.listed.borrow().newest().iter().cloned().collect(),
        level: command_levels::KNOWN,
        details: Some(Box::new(details)),
    }
}
