//! The edges of each rule. `tests/group/accidents.rs` has the rules at work.

mod search;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use openraft::BasicNode;

use super::admission::{Receiver, Rejection};
use super::bootstrap::{Empty, Holders, Wait};
use super::clones::{Findings, identity_state};
use super::dropped_voters::{Voter, VoterLists};
use super::readiness::{Objection, Readiness, Starting, objection, readiness};
use super::view::View;
use crate::command_levels::OLDEST;
use crate::configured_members::ConfiguredMembers;
use crate::messages::{Details, Hello, IdentityState, Standing};
use crate::raft_types::{Membership, NodeId};

/// Each letter is an address.
fn addresses(letters: &str) -> BTreeSet<String> {
    letters.chars().map(String::from).collect()
}

/// Member 1 is at `a`, and so on.
fn membership(voters: &[&[NodeId]]) -> Membership {
    let nodes = (1..).zip(addresses("abcde").into_iter().map(BasicNode::new));
    let nodes: BTreeMap<NodeId, _> = nodes.filter(|(id, _)| voters.concat().contains(id)).collect();
    Membership::new(
        voters.iter().map(|ids| ids.iter().copied().collect()).collect(),
        nodes,
    )
    .unwrap()
}

fn hello(id: NodeId, address: &str, change: impl FnOnce(&mut Details)) -> Hello {
    let mut details = Details {
        cluster: "production".into(),
        identity_state: IdentityState::Original,
        leader: None,
        expects_at: None,
        knows_predecessor: false,
        n_lost_to_leader: 0,
        standing: Standing::default(),
    };
    change(&mut details);
    Hello {
        id,
        address: address.into(),
        group: None,
        is_new: false,
        members: Vec::new(),
        listed: addresses("abcd").into_iter().collect(),
        level: OLDEST,
        details: Box::new(details),
    }
}

#[test]
fn a_node_is_accepted_where_the_membership_has_it_or_moves_to_a_listed_address() {
    let receiver = Receiver {
        id: 1,
        address: "a",
        cluster: "production",
        listed: &addresses("abd"),
        membership: &membership(&[&[1, 2, 3]]),
        has_asked: true,
    };
    for (id, address, answers_at, expected) in [
        (3, "c", None, Ok(())),
        (2, "b", Some("d"), Ok(())),
        (2, "d", None, Ok(())),
        (9, "d", None, Ok(())),
        (2, "d", Some("b"), Err(Rejection::SameId("b".into()))),
        (1, "d", None, Err(Rejection::SameId("a".into()))),
        (2, "x", None, Err(Rejection::Unlisted)),
        (9, "c", None, Err(Rejection::Unlisted)),
    ] {
        let new = hello(id, address, |_| {});
        assert_eq!(receiver.accept(&new, answers_at), expected, "{id} at {address}");
    }
    let old = Hello {
        level: OLDEST - 1,
        ..hello(2, "b", |_| {})
    };
    assert_eq!(receiver.accept(&old, None), Err(Rejection::OldRelease));
    let staging = hello(2, "b", |details| details.cluster = "staging".into());
    assert_eq!(
        receiver.accept(&staging, None),
        Err(Rejection::OtherCluster("staging".into()))
    );
    let starting = Receiver {
        has_asked: false,
        ..receiver
    };
    assert_eq!(
        starting.accept(&hello(2, "d", |_| {}), None),
        Err(Rejection::Unchecked)
    );
}

#[test]
fn an_original_stops_only_for_a_process_that_claims_its_id_and_lists_it() {
    let rival = IdentityState::RivalOf("d".into());
    for (address, other, expected) in [
        ("a", IdentityState::Original, &rival),
        ("a", IdentityState::MovedFrom("x".into()), &rival),
        (
            "a",
            IdentityState::MovedFrom("a".into()),
            &IdentityState::Original,
        ),
        ("a", IdentityState::CloneOf("a".into()), &IdentityState::Original),
        ("unlisted", IdentityState::Original, &IdentityState::Original),
    ] {
        let found = Findings {
            address,
            former: None,
            original_answers: false,
            namesakes: &[hello(1, "d", |details| details.identity_state = other)],
        };
        assert_eq!(
            identity_state(&IdentityState::Original, found),
            *expected,
            "{found:?}"
        );
    }
}

#[test]
fn a_voter_goes_when_most_of_the_others_have_dropped_it() {
    // The lists of `a`, `b` and so on. Those with a dash are silent, and `a` leads.
    for (all, removed, successors) in [
        ("a abc abc", &[][..], &[][..]),
        ("abc b abc", &[], &[]),
        ("ab ab -", &[3], &[]),
        ("ab - ab", &[], &[]),
        ("a a a", &[2, 3], &[]),
        ("b b b", &[], &[2]),
        ("a b c", &[], &[]),
        ("a ab", &[2], &[]),
        ("ab ab abcde abcde abcde", &[], &[]),
        ("abc abc abc - -", &[4, 5], &[]),
    ] {
        let voters = addresses("abcde")
            .into_iter()
            .zip(all.split(' '))
            .map(|(address, list)| Voter {
                address,
                list: (list != "-").then(|| addresses(list)),
            });
        let lists = VoterLists((1..).zip(voters).collect());
        assert_eq!(
            Vec::from_iter((1..=5).filter(|id| lists.may_remove(1, *id))),
            removed,
            "{all}"
        );
        assert_eq!(Vec::from_iter(lists.successors_of(1)), successors, "{all}");
    }
}

#[test]
fn a_list_that_may_be_incomplete_counts_as_longer() {
    for (members, is_binding, expected, seconds, result) in [
        ("a", true, None, 0, (1, false)),
        ("a", false, Some(3), 29, (3, true)),
        ("a", false, Some(3), 30, (3, false)),
        ("a", false, Some(1), 0, (1, false)),
        ("a", true, Some(3), 0, (3, true)),
        ("ab", false, Some(5), 30, (5, false)),
        ("abcde", false, Some(3), 0, (5, false)),
    ] {
        let (listed, holders) = (listed(members, is_binding), Holders::default());
        let node = Empty {
            expected_members: expected,
            age: Duration::from_secs(seconds),
            ..empty(&listed, &holders)
        };
        let n_members = match node.founders(&[]) {
            Err(Wait::NoQuorum { n_listed, .. }) => n_listed,
            Err(Wait::FewerThanExpected { n_expected, .. }) => n_expected,
            founders => founders.unwrap().len() + 1,
        };
        assert_eq!((n_members, node.awaits_list()), result, "{node:?}");
    }
}

fn listed(members: &str, is_binding: bool) -> ConfiguredMembers {
    ConfiguredMembers {
        members: addresses(members),
        is_binding,
        without_self: None,
    }
}

/// An empty node at `a`.
fn empty<'a>(listed: &'a ConfiguredMembers, holders: &'a Holders) -> Empty<'a> {
    Empty {
        address: "a",
        listed,
        expected_members: None,
        holders,
        unread_store: None,
        age: Duration::from_secs(5),
        introductions_time: Duration::ZERO,
    }
}

#[test]
fn behind_a_name_server_only_the_expected_number_of_founders_votes() {
    let present = [(2, "b"), (3, "c"), (4, "d")].map(|(id, address)| hello(id, address, |_| {}));
    for (is_binding, n_others) in [(false, 2), (true, 3)] {
        let (listed, holders) = (listed("abcd", is_binding), Holders::default());
        let node = Empty {
            expected_members: Some(3),
            ..empty(&listed, &holders)
        };
        assert_eq!(node.founders(&present), Ok(&present[..n_others]));
    }
}

/// DE-15
#[test]
fn an_empty_node_remembers_a_store_until_its_holder_is_wiped_or_unrelated() {
    let (alone, with_x) = (listed("a", false), listed("ax", false));
    let mut holders = Holders::default();
    let early = Empty {
        introductions_time: Duration::from_secs(6),
        ..empty(&alone, &holders)
    };
    assert_eq!(
        (early.founders(&[]), early.awaits_list()),
        (Err(Wait::Introductions), true)
    );
    let old = hello(9, "x", |_| {});
    let (mut wiped, mut unrelated) = (old.clone(), old.clone());
    (wiped.is_new, unrelated.listed) = (true, Vec::new());
    let staging = hello(9, "x", |details| details.cluster = "staging".into());
    for end in [wiped, unrelated, staging] {
        holders.note(&old, "a", "production");
        assert_eq!(holders.objection(&with_x), Some(Wait::GroupExists("x".into())));
        assert_eq!(
            empty(&alone, &holders).founders(&[]),
            Err(Wait::UnlistedStore("x".into()))
        );
        assert!(empty(&alone, &holders).awaits_list());
        holders.note(&end, "a", "production");
        assert_eq!(empty(&alone, &holders).founders(&[]), Ok(&[][..]), "{end:?}");
    }
    holders.note_alone("x");
    assert_eq!(holders.objection(&with_x), Some(Wait::ServesAlone("x".into())));
    assert_eq!(holders.retain(&alone), [""; 0]);
}

#[test]
fn a_wiped_member_waits_for_its_vote_only_while_there_is_a_leader() {
    let judge = |voters: &[&[NodeId]], leader| {
        let follower = hello(2, "b", |details| {
            details.leader = leader;
            details.knows_predecessor = true;
        });
        let own = hello(4, "c", |_| {});
        let node = Starting {
            view: &View::new(own, vec![follower], membership(voters), listed("abc", true)),
            awaits_list: false,
            has_unread_store: false,
        };
        let is_withheld = readiness(node) == Readiness::Withheld;
        assert_eq!(objection(node), is_withheld.then_some(Objection::AwaitsVote));
        readiness(node)
    };
    assert_eq!(judge(&[], Some(1)), Readiness::Withheld);
    assert_eq!(judge(&[&[1, 2, 3], &[1, 2, 4]], Some(1)), Readiness::Withheld);
    assert_eq!(judge(&[&[1, 2, 4]], Some(1)), Readiness::Granted);
    assert_eq!(judge(&[], None), Readiness::Granted);
    assert_eq!(judge(&[&[4]], None), Readiness::SoleMember);
}
