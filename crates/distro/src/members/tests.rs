//! Tests of the member list, of the view of ownership, and of both together while members come and go.

use std::sync::Arc;

use proptest::prelude::*;
use rollcall_core::member_ranking::{Mapper, ModuloMapper, mapper};
use rollcall_core::registry::Judge;
use rollcall_core::{MemberId, Millis, ServiceKey};
use smol_str::SmolStr;

use super::member::{Member, MemberState, ProbeResult};
use super::service_owner::{OwnershipView, Participant};
use super::table::MemberTable;
use super::watch::{Death, Pace};
use crate::codec::OLDEST_FORMAT;
use crate::message::{Found, Liveness, News, Probe, State, hash_of};

fn said(address: &str, ready: bool) -> Probe {
    saying(address, &["a:1", "b:1", "c:1"], |state| state.ready = ready)
}

fn saying(address: &str, members: &[&str], change: impl FnOnce(&mut State)) -> Probe {
    let mut state = State {
        epoch: 1,
        boot: 1,
        incarnation: 0,
        ready: true,
        leaving: false,
        impaired: false,
        rows: 0,
        connections: 0,
        sdk_connections: 0,
        memory: 0,
        count: 0,
        list: hash_of(members),
    };
    change(&mut state);
    Probe {
        format: OLDEST_FORMAT,
        formats: (OLDEST_FORMAT, OLDEST_FORMAT),
        cluster: "rollcall".into(),
        mapper: "modulo".into(),
        member: address.into(),
        state,
        time: 0,
        knows: 0,
        members: Some(members.iter().map(|m| (*m).to_owned()).collect()),
        ask: Vec::new(),
        found: Vec::new(),
        news: Vec::new(),
    }
}

fn answer(probe: Probe) -> ProbeResult {
    ProbeResult::Answer(Box::new(probe))
}

fn lists(address: &str, members: &[&str]) -> ProbeResult {
    answer(saying(address, members, |_| {}))
}

/// The member's address refuses connections, and none of the others reaches it in time.
fn refuse(table: &mut MemberTable, id: MemberId, now: u64) {
    table.note(id, &ProbeResult::Refused, Millis(now));
    table.look(Millis(now + 500));
}

/// A member says that another one's address refuses its connections.
fn note_refused(table: &mut MemberTable, by: &str, of: MemberId, now: u64) {
    let found = vec![Found {
        member: of.0,
        state: None,
    }];
    table.note_said(
        &Probe {
            found,
            ..said(by, true)
        },
        Millis(now),
    );
}

fn table(list: &[&str]) -> MemberTable {
    let list: Vec<SmolStr> = list.iter().map(SmolStr::new).collect();
    let pace = Pace {
        interval: Millis::secs(1),
        misses: 3,
        seed: 1,
    };
    MemberTable::new(&"b:1".into(), 1, &list, pace)
}

/// The part of `b:1`.
fn me(serves: bool, is_impaired: bool) -> Participant {
    Participant {
        id: MemberId::of("b:1"),
        serves,
        is_impaired,
        is_confirmed: true,
    }
}

fn view(table: &MemberTable, former: Option<&OwnershipView>, now: u64) -> OwnershipView {
    OwnershipView::new(
        me(true, false),
        table,
        Arc::new(ModuloMapper),
        former,
        Millis(now),
    )
}

fn addresses(table: &MemberTable) -> Vec<(&str, bool)> {
    let peers = table.peers().iter();
    peers.map(|m| (m.address.as_str(), m.is_listed)).collect()
}

#[test]
fn whom_a_listed_member_lists_is_a_guest_until_the_last_one_drops_it() {
    let a = MemberId::of("a:1");
    let mut table = table(&["a:1", "b:1"]);
    table.note(a, &lists("a:1", &["a:1", "b:1", "d:1"]), Millis(0));
    let changes = table.renew_peers();
    assert_eq!(changes.joined, [MemberId::of("d:1")]);
    assert_eq!(addresses(&table), [("a:1", true), ("d:1", false)]);
    // A guest has guests: whoever follows it follows them, too.
    table.note(MemberId::of("d:1"), &lists("d:1", &["d:1", "e:1"]), Millis(0));
    assert_eq!(table.renew_peers().joined, [MemberId::of("e:1")]);
    assert_eq!(addresses(&table), [("a:1", true), ("d:1", false), ("e:1", false)]);
    // They keep nobody by their own word alone, nor each other.
    table.note(MemberId::of("e:1"), &lists("e:1", &["d:1", "e:1"]), Millis(0));
    table.note(a, &lists("a:1", &["a:1", "b:1"]), Millis(1));
    let left = table.renew_peers().left;
    assert_eq!(
        left.iter().map(|m| m.address.as_str()).collect::<Vec<_>>(),
        ["d:1", "e:1"]
    );
}

#[test]
fn a_dead_host_has_no_guests() {
    let a = MemberId::of("a:1");
    let mut table = table(&["a:1", "b:1"]);
    table.note(a, &lists("a:1", &["a:1", "b:1", "d:1"]), Millis(0));
    table.renew_peers();
    table.note(a, &ProbeResult::Refused, Millis(1));
    assert_eq!(table.renew_peers().left.len(), 1);
}

#[test]
fn while_lists_differ_all_hear_and_judge_from_then_on() {
    let (a, c) = (MemberId::of("a:1"), MemberId::of("c:1"));
    let mut table = table_of_three();
    let before = view(&table, None, 10);
    let services: Vec<_> = (0..50)
        .map(|n| ServiceKey::new("", "", &format!("s{n}")))
        .collect();
    table.note(a, &lists("a:1", &["a:1", "b:1", "c:1", "d:1"]), Millis(1));
    table.renew_peers();
    let d = MemberId::of("d:1");
    table.note(d, &lists("d:1", &["a:1", "b:1", "c:1", "d:1"]), Millis(1));
    let differing = view(&table, Some(&before), 20);
    assert!(!differing.lists_agree());
    for service in &services {
        std::assert_matches!(differing.judge(service), Judge::Since(_));
        assert_eq!(
            differing.hearers(service).count(),
            4,
            "three listed and the guest"
        );
        assert_ne!(differing.owner(service), Some(d), "a guest owns nothing");
    }
    table.set_list(&["a:1".into(), "b:1".into(), "c:1".into(), "d:1".into()]);
    table.renew_peers();
    table.note(c, &lists("c:1", &["a:1", "b:1", "c:1", "d:1"]), Millis(2));
    let after = view(&table, Some(&differing), 30);
    assert!(after.lists_agree());
    for service in &services {
        assert_eq!(after.hearers(service).count(), 2);
        let b = MemberId::of("b:1");
        let expected = match after.owner(service) == Some(b) {
            true if before.hearers(service).any(|id| id == b) => Judge::Since(Millis(10)),
            true => Judge::Since(Millis(20)),
            false => Judge::Elsewhere,
        };
        assert_eq!(after.judge(service), expected, "{service}");
    }
}

/// The view of `b:1` when all members of a list have taken it at once.
fn view_of_list(list: &[&str], me: Participant, former: Option<&OwnershipView>, now: u64) -> OwnershipView {
    let mut table = table(list);
    for address in list.iter().filter(|address| **address != "b:1") {
        table.note(MemberId::of(address), &lists(address, list), Millis(now));
    }
    OwnershipView::new(me, &table, Arc::new(ModuloMapper), former, Millis(now))
}

#[test]
fn a_beat_history_outlasts_changes_of_the_list_while_the_member_gets_the_beats() {
    let mut views: Vec<OwnershipView> = Vec::new();
    for (n_members, now) in [(3, 10), (4, 20), (5, 30), (3, 40)] {
        views.push(view_of_list(
            &FIVE[..n_members],
            me(true, false),
            views.last(),
            now,
        ));
    }
    let (b, last) = (MemberId::of("b:1"), views.last().expect("some"));
    let services = (0..200).map(|n| ServiceKey::new("", "", &format!("s{n}")));
    let mut seen = Vec::new();
    for service in services.filter(|service| last.owner(service) == Some(b)) {
        let hears = |view: &&OwnershipView| view.hearers(&service).any(|id| id == b);
        let since = 50 - 10 * views.iter().rev().take_while(hears).count() as u64;
        assert_eq!(last.judge(&service), Judge::Since(Millis(since)), "{service}");
        seen.push(since);
    }
    assert!([10, 30, 40].iter().all(|since| seen.contains(since)), "{seen:?}");
}

#[test]
fn a_beat_history_of_earlier_lists_is_bounded_and_ends_with_any_break() {
    let service = ServiceKey::new("", "", "s");
    let serving = me(true, false);
    let change = |former: &OwnershipView, now: u64| {
        let pair = view_of_list(&["a:1", "b:1"], serving, Some(former), now);
        view_of_list(&["b:1"], serving, Some(&pair), now + 10)
    };
    let at_30 = change(&view_of_list(&["b:1"], serving, None, 10), 20);
    let at_50 = change(&at_30, 40);
    assert_eq!(at_50.judge(&service), Judge::Since(Millis(10)));
    assert_eq!(change(&at_50, 60).judge(&service), Judge::Since(Millis(30)));

    let stalled = at_30.renewed(Millis(35));
    assert_eq!(change(&stalled, 40).judge(&service), Judge::Since(Millis(35)));
    for absent in [me(false, false), me(true, true)] {
        let broken = view_of_list(&["b:1"], absent, Some(&at_30), 35);
        assert_eq!(change(&broken, 40).judge(&service), Judge::Since(Millis(40)));
    }
}

#[test]
fn what_was_said_earlier_and_comes_later_changes_nothing() {
    let a = MemberId::of("a:1");
    let mut table = table(&["a:1", "b:1"]);
    let told = |boot, count, ready| {
        saying("a:1", &["a:1", "b:1"], |state| {
            (state.boot, state.count, state.ready) = (boot, count, ready);
        })
    };
    table.note(a, &answer(told(1, 2, true)), Millis(0));
    table.note_said(&told(1, 1, false), Millis(0));
    table.note(a, &answer(told(1, 1, false)), Millis(1));
    assert_eq!(table.peer(a).map(Member::is_serving), Some(true));
    table.note_said(&told(2, 1, false), Millis(2));
    assert_eq!(table.peer(a).map(Member::is_serving), Some(false));
}

#[test]
fn a_member_is_unlisted_when_whoever_answers_disowns_it() {
    let (a, c) = (MemberId::of("a:1"), MemberId::of("c:1"));
    let mut table = table_of_three();
    assert!(table.note_disowned(a) && !table.note_disowned(a));
    table.note(a, &ProbeResult::Missed, Millis(0));
    table.tick(Millis(9_000));
    assert_eq!(table.peer(a).map(Member::state), Some(MemberState::Isolated));
    assert!(!table.is_unlisted(), "c still knows it");
    table.note(c, &ProbeResult::Refused, Millis(1));
    assert!(table.is_unlisted());
    table.note(a, &answer(said("a:1", true)), Millis(2));
    assert!(!table.is_unlisted());
}

#[test]
fn a_survivor_is_not_unlisted_by_a_member_that_has_never_listed_it() {
    let a = MemberId::of("a:1");
    let mut table = table(&["a:1", "b:1", "c:1"]);
    table.note_disowned(MemberId::of("c:1"));
    assert!(table.is_unlisted(), "nobody has listed it yet");
    table.note(a, &answer(said("a:1", true)), Millis(0));
    refuse(&mut table, a, 1);
    assert_eq!(table.peer(a).map(Member::state), Some(MemberState::Down));
    assert!(!table.is_unlisted());
}

#[test]
fn members_that_are_dropped_together_are_unlisted_though_they_know_each_other() {
    let ids = ["a:1", "c:1", "d:1", "e:1"].map(|address| (MemberId::of(address), address));
    let mut table = table(&["a:1", "b:1", "c:1", "d:1", "e:1"]);
    for (id, address) in ids {
        table.note(id, &answer(said(address, true)), Millis(0));
    }
    table.note_disowned(ids[0].0);
    assert!(!table.is_unlisted(), "one against four");
    table.note_disowned(ids[1].0);
    assert!(!table.is_unlisted(), "two against three");
    table.note_disowned(ids[2].0);
    assert!(table.is_unlisted(), "three against two");
    table.note(ids[2].0, &answer(said("d:1", true)), Millis(1));
    assert!(!table.is_unlisted());
}

#[test]
fn a_deputy_judges_from_the_first_moment_by_what_it_has_heard_before() {
    let (a, c) = (MemberId::of("a:1"), MemberId::of("c:1"));
    let mut table = table_of_three();
    let before = view(&table, None, 10);
    // In the order of ranks, b comes right after a, and after c only when a is gone too.
    let owned_by = |id| {
        let names = (0..100).map(|n| ServiceKey::new("", "", &format!("s{n}")));
        names.into_iter().find(|s| before.owner(s) == Some(id))
    };
    let (of_a, of_c) = (owned_by(a).expect("some"), owned_by(c).expect("some"));
    assert_eq!(before.judge(&of_a), Judge::Elsewhere);
    assert!(before.hearers(&of_a).any(|id| id == MemberId::of("b:1")));
    refuse(&mut table, a, 1);
    let without_a = view(&table, Some(&before), 20);
    assert_eq!(without_a.judge(&of_a), Judge::Since(Millis(10)));
    refuse(&mut table, c, 2);
    let alone = view(&table, Some(&without_a), 30);
    assert_eq!(
        alone.judge(&of_c),
        Judge::Since(Millis(20)),
        "deputy since a's death"
    );
}

#[test]
fn a_member_that_leaves_is_down_although_it_answers() {
    let c = MemberId::of("c:1");
    let mut table = table(&["b:1", "c:1"]);
    let leaving = saying("c:1", &["b:1", "c:1"], |state| {
        (state.ready, state.leaving) = (false, true);
    });
    table.note(c, &answer(leaving), Millis(0));
    assert_eq!(table.peer(c).map(Member::state), Some(MemberState::Down));
}

#[test]
fn a_death_moves_only_that_members_share() {
    let (a, c) = (MemberId::of("a:1"), MemberId::of("c:1"));
    let mut table = table_of_three();
    let before = view(&table, None, 10);
    table.note(c, &ProbeResult::Missed, Millis(1));
    assert_eq!(table.peer(c).map(Member::state), Some(MemberState::Suspicious));
    note_refused(&mut table, "a:1", c, 1);
    table.note(c, &ProbeResult::Missed, Millis(1_001));
    table.tick(Millis(2_000));
    assert_eq!(table.take_steps().died, []);
    table.tick(Millis(2_001));
    assert_eq!(table.take_steps().died, [(c, Death::Unreachable)]);
    table.note(c, &ProbeResult::Missed, Millis(2_002));
    assert_eq!(table.take_steps().died, []);
    refuse(&mut table, c, 2_003);
    assert_eq!(table.take_steps().died, [(c, Death::Gone)]);
    let after = view(&table, Some(&before), 20);
    assert_ne!(before.number(), after.number());
    for n in 0..100 {
        let service = ServiceKey::new("", "", &format!("s{n}"));
        match before.owner(&service) {
            Some(owner) if owner == c => {
                assert_eq!(
                    after.owner(&service),
                    Some(a),
                    "the next in rank after c wraps to a"
                );
            }
            owner => assert_eq!(after.owner(&service), owner),
        }
        if before.owner(&service) == Some(MemberId::of("b:1")) {
            assert_eq!(after.judge(&service), Judge::Since(Millis(10)));
        }
    }
}

#[test]
fn an_impaired_member_comes_last_in_every_rank_and_is_never_out() {
    let (a, c) = (MemberId::of("a:1"), MemberId::of("c:1"));
    let mut table = table_of_three();
    let before = view(&table, None, 10);
    let services: Vec<_> = (0..50)
        .map(|n| ServiceKey::new("", "", &format!("s{n}")))
        .collect();
    let impair = |table: &mut MemberTable, id| {
        let member = table.peers.iter_mut().find(|m| m.id == id);
        let said = member.and_then(|m| m.said.as_mut());
        said.expect("a member that has answered").impaired = true;
    };
    impair(&mut table, a);
    assert_eq!(table.peer(a).map(Member::state), Some(MemberState::Suspicious));
    let without_a = view(&table, Some(&before), 20);
    for service in &services {
        let ranked: Vec<_> = without_a.ranked(service).collect();
        assert_eq!((ranked.len(), ranked[2]), (3, a));
        let healthy: Vec<_> = before.ranked(service).filter(|id| *id != a).collect();
        assert_eq!(ranked[..2], healthy, "the others keep their order");
    }
    impair(&mut table, c);
    let all = OwnershipView::new(me(true, true), &table, Arc::new(ModuloMapper), None, Millis(30));
    for service in &services {
        assert!(
            all.ranked(service).eq(before.ranked(service)),
            "all are: nothing changes"
        );
    }
}

#[test]
fn a_view_gets_another_number_whichever_member_is_impaired() {
    for list in [["a:1", "b:1"], ["b:1", "c:1"]] {
        let healthy = view_of_list(&list, me(true, false), None, 10);
        let impaired = view_of_list(&list, me(true, true), None, 10);
        assert_ne!(healthy.number(), impaired.number(), "{list:?}");
    }
}

#[test]
fn one_refused_connection_is_a_death_and_one_answer_a_return() {
    let a = MemberId::of("a:1");
    let mut table = table(&["a:1", "b:1"]);
    table.note(a, &ProbeResult::Refused, Millis(0));
    assert_eq!(table.take_steps().died, [(a, Death::Gone)]);
    assert_eq!(table.peer(a).map(Member::state), Some(MemberState::Down));
    table.note(a, &answer(said("a:1", false)), Millis(1));
    assert_eq!(table.take_steps().reached, [a], "its link is dialed anew");
    table.note(a, &answer(said("a:1", false)), Millis(2));
    assert!(table.take_steps().reached.is_empty(), "it was not in doubt");
    assert_eq!(table.peer(a).map(Member::state), Some(MemberState::Starting));
}

/// The table of `b:1`, which `a:1` and `c:1` have answered.
fn table_of_three() -> MemberTable {
    let mut table = table(&["a:1", "b:1", "c:1"]);
    for address in ["a:1", "c:1"] {
        table.note(MemberId::of(address), &answer(said(address, true)), Millis(0));
    }
    table
}

#[test]
fn a_link_is_not_dialed_anew_because_another_member_suspects_its_receiver() {
    let c = MemberId::of("c:1");
    for is_missed_here in [false, true] {
        let mut table = table_of_three();
        let news = vec![News {
            member: c.0,
            liveness: Liveness::Suspect,
            state: said("c:1", true).state,
        }];
        table.note_said(
            &Probe {
                news,
                ..said("a:1", true)
            },
            Millis(1),
        );
        assert_eq!(table.peer(c).map(Member::state), Some(MemberState::Suspicious));
        if is_missed_here {
            table.note(c, &ProbeResult::Missed, Millis(2));
        }
        table.note(c, &answer(said("c:1", true)), Millis(3));
        assert_eq!(table.take_steps().reached.contains(&c), is_missed_here);
    }
}

/// The name of `c:1` leads to an old address here, and `a:1` reaches it.
fn table_with_relay() -> MemberTable {
    let (mut table, c) = (table_of_three(), MemberId::of("c:1"));
    table.note(c, &ProbeResult::Refused, Millis(1));
    let found = vec![Found {
        member: c.0,
        state: Some(said("c:1", true).state),
    }];
    table.note_said(
        &Probe {
            found,
            ..said("a:1", true)
        },
        Millis(2),
    );
    assert_eq!(table.peer(c).and_then(Member::relay), Some(MemberId::of("a:1")));
    table
}

#[test]
fn a_member_behind_a_relay_is_not_gone_because_the_relay_is_silent_once() {
    let c = MemberId::of("c:1");
    for is_relay_doubted in [false, true] {
        let mut table = table_with_relay();
        if is_relay_doubted {
            table.note(MemberId::of("a:1"), &ProbeResult::Missed, Millis(900));
        }
        refuse(&mut table, c, 1_000);
        assert_eq!(table.take_steps().died, []);
        refuse(&mut table, c, 2_000);
        assert_eq!(table.take_steps().died, [(c, Death::Gone)]);
    }
}

#[test]
fn a_member_behind_a_relay_is_gone_as_soon_as_the_relay_is_refused_too() {
    let (mut table, c) = (table_with_relay(), MemberId::of("c:1"));
    table.note(c, &ProbeResult::Refused, Millis(1_000));
    note_refused(&mut table, "a:1", c, 1_001);
    assert_eq!(table.take_steps().died, [(c, Death::Gone)]);
}

#[test]
fn all_helpers_are_asked_for_a_member_that_never_answered_here_while_it_is_said_to_live() {
    let c = MemberId::of("c:1");
    for (liveness, n_expected) in [(Liveness::Alive, 3), (Liveness::Gone, 1)] {
        let (mut table, helpers) = (table(&FIVE), ["a:1", "d:1", "e:1"]);
        table.note(c, &ProbeResult::Refused, Millis(0));
        let mut probe = saying("a:1", &FIVE, |_| {});
        let n_asked = |table: &mut MemberTable, probe: &Probe| {
            let sent = helpers.map(|helper| table.add_news(MemberId::of(helper), probe.clone()));
            sent.iter().filter(|probe| probe.ask.contains(&c.0)).count()
        };
        for helper in helpers {
            table.note(MemberId::of(helper), &lists(helper, &FIVE), Millis(1));
        }
        assert_eq!(n_asked(&mut table, &probe), 1, "the first that has answered");
        probe.news.push(News {
            member: c.0,
            liveness,
            state: probe.state,
        });
        table.note_said(&probe, Millis(2));
        table.tick(Millis(1_000));
        assert_eq!(n_asked(&mut table, &probe), n_expected);
    }
}

/// A start at the same moment: the first probe is refused because the other process does not listen yet, and the next
/// one is answered with a refusal of the rules.
#[test]
fn a_member_that_refuses_other_rules_is_not_gone_until_its_address_refuses_connections() {
    let a = MemberId::of("a:1");
    let mut table = table(&["a:1", "b:1"]);
    table.note(a, &ProbeResult::Refused, Millis(0));
    table.note_differs(a);
    let death = |table: &MemberTable| table.peer(a).and_then(|member| member.death);
    assert_eq!(death(&table), Some(Death::Unreachable));
    table.note(a, &ProbeResult::Refused, Millis(1));
    assert_eq!(death(&table), Some(Death::Gone));
}

const FIVE: [&str; 5] = ["a:1", "b:1", "c:1", "d:1", "e:1"];

/// The views of `b:1` among five while members come and go, with who served from when on.
struct History {
    mapper: Arc<dyn Mapper>,
    view: OwnershipView,
    table: MemberTable,
    serving: Vec<(u64, [bool; 5])>,
}

impl History {
    fn new(rule: &str) -> Self {
        let (table, mapper) = (table(&FIVE), mapper(rule).expect("a rule"));
        let view = OwnershipView::new(me(true, false), &table, mapper.clone(), None, Millis(1));
        let serving = vec![(1, FIVE.map(|address| address == "b:1"))];
        History {
            mapper,
            view,
            table,
            serving,
        }
    }

    fn toggle(&mut self, at: usize, now: u64) {
        let mut serving = self.serving.last().expect("one").1;
        serving[at] = !serving[at];
        self.serving.push((now, serving));
        if at != 1 {
            let id = MemberId::of(FIVE[at]);
            match serving[at] {
                true => self.table.note(id, &lists(FIVE[at], &FIVE), Millis(now)),
                false => refuse(&mut self.table, id, now),
            }
        }
        let former = Some(&self.view);
        self.view = OwnershipView::new(
            me(serving[1], false),
            &self.table,
            self.mapper.clone(),
            former,
            Millis(now),
        );
    }

    /// Since when `b:1` is among the first two that serve, by who served when; and the latest change among those
    /// that rank before it, or of itself.
    fn heard_since(&self, service: &ServiceKey) -> (Option<u64>, u64) {
        let ids = FIVE.map(MemberId::of);
        let order = self.mapper.order(service, 5);
        let before: Vec<_> = order.positions(&ids).take_while(|at| *at != 1).collect();
        let (mut since, mut changed, mut former) = (None, 0, None);
        for (time, serving) in &self.serving {
            let n_before = before.iter().filter(|at| serving[**at]).count();
            since = (serving[1] && n_before < 2).then(|| since.unwrap_or(*time));
            let now: Vec<_> = before.iter().chain(&[1]).map(|at| serving[*at]).collect();
            if former.as_ref() != Some(&now) {
                changed = *time;
            }
            former = Some(now);
        }
        (since, changed)
    }
}

proptest! {
    /// Whatever comes and goes, only the owner judges, by nothing that it has not heard itself, and whoever was one
    /// of the two all the time keeps its time.
    #[test]
    fn an_owner_judges_by_what_it_has_heard(
        rule in prop_oneof![Just("modulo"), Just("rendezvous")],
        toggles in proptest::collection::vec(0..5usize, 0..12),
    ) {
        let mut history = History::new(rule);
        for (n, at) in toggles.into_iter().enumerate() {
            history.toggle(at, 10 * (n as u64 + 1));
        }
        for n in 0..40 {
            let service = ServiceKey::new("", "", &format!("s{n}"));
            let (heard, changed) = history.heard_since(&service);
            let is_owner = history.view.owner(&service) == Some(MemberId::of("b:1"));
            match history.view.judge(&service) {
                Judge::Elsewhere => prop_assert!(!is_owner),
                Judge::Since(Millis(since)) => {
                    prop_assert!(is_owner);
                    let heard = heard.expect("an owner hears");
                    prop_assert!(heard <= since && since <= changed, "{heard} {since} {changed}");
                }
            }
        }
    }

    /// A death moves the services of the dead member and no other, to the next in rank.
    #[test]
    fn a_death_moves_nothing_else(
        rule in prop_oneof![Just("modulo"), Just("rendezvous")],
        alive in proptest::collection::vec(0..5usize, 0..5),
        dies in 0..5usize,
    ) {
        let mut history = History::new(rule);
        for (n, at) in alive.into_iter().enumerate().filter(|(_, at)| *at != 1) {
            history.toggle(at, n as u64 + 2);
        }
        prop_assume!(history.serving.last().is_some_and(|(_, serving)| serving[dies]));
        let services: Vec<_> = (0..40).map(|n| ServiceKey::new("", "", &format!("s{n}"))).collect();
        let ranked = |view: &OwnershipView| -> Vec<Vec<MemberId>> {
            services.iter().map(|service| view.ranked(service).collect()).collect()
        };
        let before = ranked(&history.view);
        history.toggle(dies, 100);
        let dead = MemberId::of(FIVE[dies]);
        for (before, after) in before.into_iter().zip(ranked(&history.view)) {
            let without: Vec<_> = before.into_iter().filter(|id| *id != dead).collect();
            prop_assert_eq!(without, after);
        }
    }
}

#[test]
fn with_rendezvous_a_member_becomes_the_deputy_of_what_it_was_third_for() {
    let mut history = History::new("rendezvous");
    for at in [0, 2, 3, 4] {
        history.toggle(at, 10);
    }
    // Ranked as the third of five: deputy after one death before it, owner after two.
    let (ids, rank) = (
        FIVE.map(MemberId::of),
        |view: &OwnershipView, service: &ServiceKey| {
            view.ranked(service).position(|id| id == MemberId::of("b:1"))
        },
    );
    let names = (0..100).map(|n| ServiceKey::new("", "", &format!("s{n}")));
    let third: Vec<_> = names.filter(|s| rank(&history.view, s) == Some(2)).collect();
    let service = third.first().expect("some");
    let first_two: Vec<_> = history.view.ranked(service).take(2).collect();
    let at = |id: MemberId| ids.iter().position(|other| *other == id).expect("listed");
    assert_eq!(history.view.judge(service), Judge::Elsewhere);
    history.toggle(at(first_two[0]), 20);
    assert_eq!(history.view.judge(service), Judge::Elsewhere);
    history.toggle(at(first_two[1]), 30);
    assert_eq!(
        history.view.judge(service),
        Judge::Since(Millis(20)),
        "deputy since the first death"
    );
    assert_eq!(
        history.view.renewed(Millis(40)).judge(service),
        Judge::Since(Millis(40))
    );
}
