//! Introduces this node to the others, and founds the group when there is none.
//!
//! A group is founded only while a majority of the listed members answers and none of them was ever in a group. The
//! present member with the lowest address first asks all present members for a promise to join no other group. It begins
//! only when all of them have promised. Two founders can never both have the promises of a majority.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use openraft::BasicNode;
use rollcall_os::blocking_work::run_blocking;
use tokio::time::sleep;
use tracing::{error, info, warn};

use crate::group::Group;
use crate::identity::GroupId;
use crate::introductions::{Introductions, LIMIT, greet};
use crate::messages::{Answer, Hello, Question};
use crate::peers::Seen;
use crate::raft_types::NodeId;
use crate::rules::admission::Rejection;
use crate::rules::founding_quorum::{self, LIST_WAIT};

/// Time between two introductions.
const PAUSE: Duration = Duration::from_millis(1_000);
/// The same while this node belongs to no group, or a member is about to move.
const SHORT_PAUSE: Duration = Duration::from_millis(200);
/// Number of introductions in a row with the same result, before a group is founded. Members that start at the same time
/// thus begin with the same group.
const CALM_ROUNDS: u32 = 3;
/// Subject of the trouble of this file.
const SUBJECT: &str = "group";

/// Introduces this node again and again, as long as the store runs.
pub(crate) async fn run(group: Arc<Group>, mut random: fastrand::Rng) {
    let (mut before, mut n_calm) = (BTreeMap::new(), 0);
    let mut reported = Vec::new();
    give_up(&group).await; // An earlier process may have ended while it founded a group.
    let mut introductions = Introductions::begin(&group).await;
    loop {
        introductions.round(&group).await;
        if !group.log.is_pristine() {
            group.trouble.clear(SUBJECT);
            let others = group.members_of_other_groups().into_iter();
            let others: Vec<String> = others.map(|other| other.address).collect();
            for member in others.iter().filter(|member| !reported.contains(*member)) {
                error!(
                    member,
                    "a member has another store, with other persistent data; `rollcall store` says what to do"
                );
            }
            reported = others;
            let mut rejected = group.peers.rejected().into_values();
            let is_moving =
                rejected.any(|(seen, reason)| seen.is_present() && reason == Rejection::Unchecked);
            sleep(if is_moving { SHORT_PAUSE } else { PAUSE }).await;
            continue;
        }
        let present = present(&group);
        n_calm = if present == before { n_calm + 1 } else { 0 };
        before = present;
        match may_found(&group, &before) {
            Ok(true) if n_calm >= CALM_ROUNDS || before.is_empty() => {
                found(&group, &before, &mut random).await
            }
            Ok(_) => {}
            Err(reason) => {
                if group.trouble.set(SUBJECT, reason.to_string()) {
                    info!(%reason, "this node has no store yet");
                }
            }
        }
        sleep(SHORT_PAUSE).await;
    }
}

/// Saves the levels of commands that the members have said, whenever they change, as long as the store runs.
pub(crate) async fn save_levels(group: Arc<Group>) {
    let mut server = group.raft.server_metrics();
    loop {
        tokio::select! {
            biased;
            () = group.peers.introduced() => {}
            Ok(()) = server.changed() => {}
        }
        let levels = group.levels();
        // Right after the start the Raft library may not have told the members yet.
        if !levels.is_empty() && levels != group.saved_levels.get() {
            let saving = group.clone();
            let saved = run_blocking(move || saving.saved_levels.save(levels)).await;
            // The log and the state report a disk that takes nothing.
            if !matches!(saved, Ok(Ok(()))) {
                sleep(PAUSE).await;
            }
        }
    }
}

/// Ends what this node has begun to found. The promises of the others end when they hear of this.
async fn give_up(group: &Group) {
    let is_own = group
        .identity
        .group()
        .is_some_and(|begun| begun.founder == group.id());
    if is_own && group.log.is_pristine() {
        let _ = group.identity.set_group(None).await; // Tried again by the next attempt.
    }
}

/// The other listed members that answer, and that list this node. The others would refuse its request for a promise.
fn present(group: &Group) -> BTreeMap<String, Hello> {
    let listed = group.listed.borrow().members.clone();
    let present = group.peers.present().into_iter();
    let present = present.filter(|other| listed.contains(&other.address) && other.lists(&group.address));
    present.map(|other| (other.address.clone(), other)).collect()
}

/// True while this node is empty, and counts on more members than its list has.
pub(crate) fn awaits_list(group: &Group) -> bool {
    group.log.is_pristine()
        && founding_quorum::awaits_list(
            &group.listed.borrow(),
            group.expected_members,
            group.began.elapsed(),
        )
}

/// True while this node is empty, and knows of no store but one in its data directory that no member reads.
pub(crate) fn has_only_unread_store(group: &Group) -> bool {
    group.unread_store.is_some() && group.log.is_pristine() && group.peers.with_store().next().is_none()
}

/// What a node waits for before it founds the group.
#[derive(Debug, thiserror::Error)]
enum FoundingWait {
    #[error(
        "waits for the group of {0} to take in this node. `rollcall store` there must show a leader, and the member \
         lists of that leader and of this node must name each other"
    )]
    GroupExists(String),
    #[error(
        "creates no store, because {unread} has one that no member reads. If the port of this node has changed, list each \
         member with its present port at all nodes; or stop this node, move {own} away, and give that name to {unread}. If its \
         data are not needed, move it out of data_dir, and restart this node"
    )]
    UnreadStore { unread: String, own: String },
    #[error("waits for a majority of the listed members: {n_present} of {n_listed} are here")]
    NoQuorum { n_present: usize, n_listed: usize },
    #[error(
        "waits for a majority of the expected_members: {n_present} of {n_expected} are here. List and start the others, or correct \
         that setting"
    )]
    FewerThanExpected { n_present: usize, n_expected: usize },
    #[error(
        "finds only itself in a member list that may be incomplete, and waits {} s for other members before it creates a \
         store. Set expected_members to the size of the cluster",
        LIST_WAIT.as_secs()
    )]
    Alone,
    #[error("the store of the cluster is about to begin")]
    OtherFounder,
}

/// True when it is up to this node to found the group now.
fn may_found(group: &Group, present: &BTreeMap<String, Hello>) -> Result<bool, FoundingWait> {
    if let Some(member) = group.peers.with_store().find(Seen::is_present) {
        return Err(FoundingWait::GroupExists(member.hello.address));
    }
    if let Some(unread) = &group.unread_store {
        return Err(FoundingWait::UnreadStore {
            unread: unread.display().to_string(),
            own: group.state.dir().display().to_string(),
        });
    }
    let listed = group.listed.borrow().clone();
    let n_listed = listed.members.len();
    let n_members = founding_quorum::n_members(&listed, group.expected_members, group.began.elapsed());
    let n_present = present.len() + 1;
    if n_present * 2 <= n_members {
        return Err(match group.expected_members {
            _ if n_members == n_listed => FoundingWait::NoQuorum { n_present, n_listed },
            Some(n_expected) => FoundingWait::FewerThanExpected {
                n_present,
                n_expected,
            },
            None => FoundingWait::Alone,
        });
    }
    let is_first = present.keys().all(|address| *address > group.address);
    match is_first {
        true => Ok(true),
        false => Err(FoundingWait::OtherFounder),
    }
}

async fn found(group: &Group, present: &BTreeMap<String, Hello>, random: &mut fastrand::Rng) {
    let new = GroupId {
        number: random.u64(..),
        founder: group.id(),
    };
    if !matches!(promise(group, new).await, Ok(true)) {
        let what = "waits for the member that has begun to found the store: start it, or take it off the member list";
        group.trouble.set(SUBJECT, what.into());
        return;
    }
    let asked = present.iter().map(|(address, member)| async move {
        let answer = group
            .peers
            .ask_at(address, Some(member.id), Question::Found(new), LIMIT)
            .await;
        matches!(answer, Ok(Answer::Yes))
    });
    if !join_all(asked).await.into_iter().all(|promised| promised) {
        give_up(group).await;
        return;
    }
    let others = present
        .iter()
        .map(|(address, member)| (member.id, BasicNode::new(address)));
    let own = (group.id(), BasicNode::new(&group.address));
    let members: BTreeMap<NodeId, BasicNode> = others.chain([own]).collect();
    let mut has_joined = group.has_joined.lock().await;
    if *has_joined || group.identity.group() != Some(new) {
        return;
    }
    *has_joined = true;
    match group.raft.initialize(members).await {
        Ok(()) => info!(n_members = present.len() + 1, "founded the group of the store"),
        Err(error) => warn!(%error, "cannot found the group of the store"),
    }
}

/// Reason why this node can promise nothing to a founder.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PromiseError {
    #[error("this member belongs to a group already")]
    HasGroup,
    #[error("the data directory of this member has a store that no member reads")]
    UnreadStore,
    #[error("cannot keep the promise to join a group: {0}")]
    NotStored(std::io::Error),
}

/// Promises to join no other group than the new one. False when this node has promised this to another founder.
pub(crate) async fn promise(group: &Group, new: GroupId) -> Result<bool, PromiseError> {
    let has_joined = group.has_joined.lock().await;
    if *has_joined || !group.log.is_pristine() {
        return Err(PromiseError::HasGroup);
    }
    if group.unread_store.is_some() {
        return Err(PromiseError::UnreadStore);
    }
    let earlier = group.identity.group().filter(|earlier| *earlier != new);
    if let Some(earlier) = earlier
        && is_open(group, earlier, new).await
    {
        return Ok(false);
    }
    let kept = group.identity.set_group(Some(new)).await;
    kept.map(|()| true).map_err(PromiseError::NotStored)
}

/// True when the founder of the `earlier` group may still count on the promise of this node.
async fn is_open(group: &Group, earlier: GroupId, new: GroupId) -> bool {
    if earlier.founder == group.id() {
        return true;
    }
    let Some(address) = group.peers.address_of(earlier.founder) else {
        // If all members are here, the disk of the founder was wiped, or it is off the list.
        return present(group).len() + 1 < group.listed.borrow().members.len();
    };
    // Its last introduction may be older than the promise, so only a new one can tell that it has given up.
    match greet(group, &address, LIMIT / 2).await {
        Some(founder) if founder.id == earlier.founder => founder
            .group
            .is_some_and(|begun| begun.founder == founder.id && begun != new),
        // A founder begins one group at a time.
        _ => earlier.founder != new.founder,
    }
}
