//! Which step follows from what the leader knows.

use std::collections::BTreeMap;

use openraft::BasicNode;

use super::*;
use crate::command_levels::{KNOWN, OLDEST};
use crate::configured_members::ConfiguredMembers;
use crate::messages::Intent;
use crate::raft_types::Membership;

fn ids(ids: &[NodeId]) -> BTreeSet<NodeId> {
    ids.iter().copied().collect()
}

fn vote(voters: &[NodeId]) -> Option<Step> {
    Some(Step::Vote(ids(voters)))
}

/// A group in which member 1 leads, with members at the addresses `a`, `b` and so on.
struct TestGroup {
    membership: Membership,
    listed: ConfiguredMembers,
    expected_members: Option<usize>,
    /// The id at each address, and whether that node lists the leader.
    here: BTreeMap<String, (NodeId, bool)>,
    behind: BTreeSet<NodeId>,
    stopping: BTreeSet<NodeId>,
    /// Members of the previous release.
    old: BTreeSet<NodeId>,
}

impl TestGroup {
    fn of(voters: &[NodeId], learners: &[NodeId]) -> TestGroup {
        let address = |id: NodeId| char::from(b'a' + id as u8 - 1).to_string();
        let all = voters.iter().chain(learners).copied();
        let nodes = all.clone().map(|id| (id, BasicNode::new(address(id))));
        TestGroup {
            membership: Membership::new(vec![ids(voters)], BTreeMap::from_iter(nodes)).unwrap(),
            listed: ConfiguredMembers {
                members: all.clone().map(address).collect(),
                is_binding: true,
                without_self: None,
            },
            expected_members: Some(3),
            here: all.map(|id| (address(id), (id, true))).collect(),
            behind: BTreeSet::new(),
            stopping: BTreeSet::new(),
            old: BTreeSet::new(),
        }
    }

    fn here(mut self, address: &str, id: NodeId, lists_leader: bool) -> TestGroup {
        self.here.insert(address.into(), (id, lists_leader));
        self
    }

    fn down(mut self, address: &str) -> TestGroup {
        self.here.remove(address);
        self
    }

    fn listed(mut self, members: &[&str]) -> TestGroup {
        self.listed.members = members.iter().map(ToString::to_string).collect();
        self
    }

    fn behind(mut self, id: NodeId) -> TestGroup {
        self.behind.insert(id);
        self
    }

    fn stopping(mut self, members: &[NodeId]) -> TestGroup {
        self.stopping.extend(members);
        self
    }

    fn expecting(mut self, expected_members: Option<usize>) -> TestGroup {
        self.expected_members = expected_members;
        self
    }

    fn told_by_a_name_server(mut self) -> TestGroup {
        self.listed.is_binding = false;
        self
    }

    fn view_if_others_list(&self, others: &BTreeSet<String>) -> View {
        let hellos = self.here.iter().map(|(address, &(id, lists_leader))| {
            let list = if id == 1 { &self.listed.members } else { others };
            let mut hello = Hello {
                id,
                address: address.clone(),
                group: None,
                is_new: false,
                members: Vec::new(),
                listed: list.iter().filter(|_| lists_leader).cloned().collect(),
                level: if self.old.contains(&id) { OLDEST } else { KNOWN },
                details: Box::default(),
            };
            hello.details.standing.intent = Intent {
                expected_members: self.expected_members,
                has_binding_list: self.listed.is_binding,
                is_current: self.membership.get_node(&id).is_some() && !self.behind.contains(&id),
                is_stopping: self.stopping.contains(&id),
                is_changing: false,
            };
            hello
        });
        let mut hellos = Vec::from_iter(hellos);
        View::new(
            hellos.remove(0),
            hellos,
            self.membership.clone(),
            self.listed.clone(),
        )
    }

    fn view(&self) -> View {
        self.view_if_others_list(&self.listed.members)
    }

    fn next(&self) -> Option<Step> {
        next_step(&self.view())
    }

    fn next_if_others_list(&self, others: &BTreeSet<String>) -> Option<Step> {
        next_step(&self.view_if_others_list(others))
    }

    fn holds_up_stop(&self) -> bool {
        seats::holds_up_stop(&self.view())
    }
}

#[test]
fn a_group_that_fits_its_list_stays() {
    assert_eq!(TestGroup::of(&[1, 2, 3], &[]).next(), None);
    assert_eq!(
        TestGroup::of(&[1, 2, 3], &[]).down("b").down("c").next(),
        None,
        "members that are down stay"
    );
}

#[test]
fn a_new_member_gets_all_data_before_it_votes() {
    let listed = ["a", "b", "c"];
    let new = TestGroup::of(&[1, 2], &[]).listed(&listed).here("c", 3, true);
    assert_eq!(new.next(), Some(Step::Add(3, "c".into())));
    assert_eq!(TestGroup::of(&[1, 2], &[3]).behind(3).next(), None);
    assert_eq!(
        TestGroup::of(&[1, 2], &[3]).next(),
        Some(Step::Vote(ids(&[1, 2, 3])))
    );
    let unrelated = TestGroup::of(&[1, 2], &[]).listed(&listed).here("c", 3, false);
    assert_eq!(unrelated.next(), None);
    let unlisted = TestGroup::of(&[1, 2], &[]).here("c", 3, true);
    assert_eq!(unlisted.next(), None);
}

#[test]
fn one_member_changes_at_a_time() {
    assert_eq!(
        TestGroup::of(&[1], &[2, 3]).next(),
        Some(Step::Vote(ids(&[1, 2])))
    );
    let fewer = TestGroup::of(&[1, 2, 3], &[]).listed(&["a"]);
    assert_eq!(fewer.next(), Some(Step::Vote(ids(&[1, 3]))));
    assert_eq!(
        TestGroup::of(&[1], &[2]).listed(&["a"]).next(),
        Some(Step::Forget(2))
    );
}

#[test]
fn a_wiped_disk_replaces_its_former_self_in_one_step() {
    // Member 4 answers where member 3 was.
    let wiped = || {
        TestGroup::of(&[1, 2, 3], &[4])
            .down("d")
            .listed(&["a", "b", "c"])
            .here("c", 4, true)
    };
    let moved = wiped().next();
    assert_eq!(moved, Some(Step::Move(4, "c".into())));
    let mut known = wiped();
    let nodes = [(1, "a"), (2, "b"), (3, "c"), (4, "c")];
    let nodes: BTreeMap<NodeId, BasicNode> = nodes.map(|(id, address)| (id, BasicNode::new(address))).into();
    known.membership = Membership::new(vec![ids(&[1, 2, 3])], nodes.clone()).unwrap();
    assert_eq!(known.next(), Some(Step::Vote(ids(&[1, 2, 4]))));
    known.behind.insert(4);
    assert_eq!(
        known.next(),
        None,
        "the former self stays until the new one has all data"
    );
    known.behind.clear();
    known.membership = Membership::new(vec![ids(&[1, 2, 4])], nodes).unwrap();
    assert_eq!(known.next(), Some(Step::Forget(3)));
}

#[test]
fn a_member_is_removed_only_by_a_binding_list_of_members_that_are_all_here() {
    let dropped = || TestGroup::of(&[1, 2, 3], &[]).down("c").listed(&["a", "b"]);
    assert_eq!(dropped().next(), Some(Step::Vote(ids(&[1, 2]))));
    assert_eq!(dropped().told_by_a_name_server().next(), None);
    // The member at the unknown address may be member 3 with a new address.
    assert_eq!(dropped().listed(&["a", "b", "x"]).next(), None);
    let moved = dropped().listed(&["a", "b", "x"]).here("x", 3, true);
    assert_eq!(moved.next(), Some(Step::Move(3, "x".into())));
}

#[test]
fn a_dropped_voter_keeps_its_vote_until_its_successor_takes_it() {
    let edited = || TestGroup::of(&[1, 2, 3], &[4]).listed(&["a", "b", "d"]);
    assert_eq!(edited().behind(4).next(), None);
    assert_eq!(edited().behind(4).down("c").next(), None);
    assert_eq!(edited().next(), Some(Step::Vote(ids(&[1, 2, 4]))));
}

/// DE-12
#[test]
fn behind_a_name_server_a_learner_gets_only_a_vote_that_another_member_loses() {
    let told = || TestGroup::of(&[1, 2, 3], &[4]).told_by_a_name_server();
    assert_eq!(told().next(), None);
    assert_eq!(told().expecting(None).next(), None);
    assert!(seats::is_spare(&told().view(), 4));
    for group in [
        told().down("c"),
        told().stopping(&[3]),
        told().listed(&["a", "b", "d"]),
    ] {
        assert_eq!(group.next(), vote(&[1, 2, 4]));
        assert!(!seats::is_spare(&group.view(), 4));
    }
    let all = ["a", "b", "c", "d"].map(String::from).into();
    assert_eq!(told().listed(&["a", "b", "d"]).next_if_others_list(&all), None);
    assert_eq!(told().expecting(Some(4)).next(), vote(&[1, 2, 3, 4]));
}

#[test]
fn a_file_gives_as_many_seats_as_most_voters_list() {
    let grown = || TestGroup::of(&[1, 2, 3], &[4]);
    assert_eq!(grown().next(), vote(&[1, 2, 3, 4]));
    let former = ["a", "b", "c"].map(String::from).into();
    assert_eq!(grown().next_if_others_list(&former), None);
}

#[test]
fn each_learner_gets_a_vote_while_a_member_runs_the_previous_release() {
    for old in [2, 4] {
        let mut group = TestGroup::of(&[1, 2, 3], &[4]).told_by_a_name_server();
        group.old.insert(old);
        assert_eq!(group.next(), vote(&[1, 2, 3, 4]));
    }
}

#[test]
fn a_stopping_voter_waits_only_for_a_current_learner_that_stays() {
    let stopping = || {
        TestGroup::of(&[1, 2, 3], &[4])
            .told_by_a_name_server()
            .stopping(&[1])
    };
    assert_eq!(
        (stopping().next(), stopping().holds_up_stop()),
        (vote(&[2, 3, 4]), true)
    );
    for group in [
        stopping().behind(4),
        stopping().stopping(&[4]),
        stopping().down("d"),
    ] {
        assert_eq!((group.next(), group.holds_up_stop()), (None, false));
    }
    assert!(
        !stopping().down("b").down("c").holds_up_stop(),
        "without a quorum"
    );
}

#[test]
fn a_stopping_voter_stays_for_a_change_that_has_overtaken_the_introductions() {
    let mut group = TestGroup::of(&[1, 2, 3], &[4]).stopping(&[1, 2, 3]);
    let nodes = BTreeMap::from_iter(group.membership.nodes().map(|(id, node)| (*id, node.clone())));
    group.membership = Membership::new(vec![ids(&[1, 2, 3]), ids(&[1, 3, 4])], nodes).unwrap();
    assert!(group.holds_up_stop());
}

#[test]
fn a_stop_that_would_end_the_quorum_shrinks_it_but_not_below_the_expected_number() {
    let stopping = |voters: &[NodeId], stopping: &[NodeId], expected| {
        let group = TestGroup::of(voters, &[]).stopping(stopping).expecting(expected);
        assert_eq!(group.holds_up_stop(), group.next().is_some());
        group.next()
    };
    assert_eq!(stopping(&[1, 2], &[1], None), vote(&[2]));
    assert_eq!(stopping(&[1, 2], &[1], Some(1)), vote(&[2]));
    assert_eq!(stopping(&[1, 2], &[1], Some(2)), None);
    assert_eq!(stopping(&[1, 2], &[1, 2], None), None);
    assert_eq!(stopping(&[1, 2, 3], &[1, 2], None), None);
    assert_eq!(stopping(&[1, 2, 3, 4], &[1], Some(3)), None);
    assert_eq!(stopping(&[1, 2, 3, 4], &[1, 2], Some(3)), vote(&[1, 3, 4]));
    assert_eq!(stopping(&[1, 2, 3, 4, 5], &[1, 2, 3], None), None);
}

#[test]
fn a_name_server_removes_silent_voters_only_down_to_the_expected_number() {
    let dropped = || {
        let four = TestGroup::of(&[1, 2, 3, 4], &[]);
        four.told_by_a_name_server().listed(&["a", "b", "d"])
    };
    assert_eq!(dropped().next(), None);
    assert_eq!(dropped().down("c").next(), Some(Step::Vote(ids(&[1, 2, 4]))));
    let all = ["a", "b", "c", "d"].map(String::from).into();
    assert_eq!(dropped().down("c").next_if_others_list(&all), None);
    for expected in [None, Some(4)] {
        let mut group = dropped().down("c");
        group.expected_members = expected;
        assert_eq!(group.next(), None);
    }
    let mut three = TestGroup::of(&[1, 2, 3], &[]).told_by_a_name_server();
    three.expected_members = Some(1);
    assert_eq!(three.down("c").listed(&["a", "b"]).next(), None);
}

#[test]
fn a_voter_at_the_address_of_a_silent_one_leaves_the_expected_number() {
    let moved = || {
        let mut group = TestGroup::of(&[1, 2, 3], &[]).down("b").here("c", 2, true);
        let nodes = [(1, "a"), (2, "c"), (3, "c")].map(|(id, address)| (id, BasicNode::new(address)));
        group.membership = Membership::new(vec![ids(&[1, 2, 3])], BTreeMap::from(nodes)).unwrap();
        group.listed(&["a", "c"])
    };
    assert_eq!(moved().told_by_a_name_server().next(), None);
    assert_eq!(moved().next(), Some(Step::Vote(ids(&[1, 2]))));
}

#[test]
fn a_learner_that_has_stopped_and_is_unlisted_is_forgotten() {
    let told = || TestGroup::of(&[1, 2, 3], &[4]).told_by_a_name_server().behind(4);
    assert_eq!(told().down("d").next(), None);
    assert_eq!(told().listed(&["a", "b", "c"]).next(), None);
    assert_eq!(
        told().listed(&["a", "b", "c"]).down("d").next(),
        Some(Step::Forget(4))
    );
}

#[test]
fn the_list_of_the_leader_alone_removes_no_voter() {
    let all = ["a", "b", "c"].map(String::from).into();
    let truncated = TestGroup::of(&[1, 2, 3], &[]).listed(&["a"]);
    assert_eq!(truncated.next_if_others_list(&all), None);
    assert_eq!(truncated.down("c").next_if_others_list(&all), None);
}

#[test]
fn a_new_leader_finishes_a_change_that_has_begun() {
    let mut group = TestGroup::of(&[1, 2, 3], &[]);
    group.membership = Membership::new_with_defaults(vec![ids(&[1, 2]), ids(&[1, 2, 3])], []);
    assert_eq!(group.next(), Some(Step::Finish(ids(&[1, 2, 3]))));
}
