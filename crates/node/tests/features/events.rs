//! Each change that readers see becomes the same event at every member.

use std::sync::Arc;

use rollcall_core::events::{Author, Cause, Change, Event, MemberChange, Provenance};
use rollcall_core::registry::{DataKind, HiddenRows, NamespaceDrain, ReceivedVia};
use rollcall_core::{Instance, MemberId, Millis, ServiceKey};

use crate::trio::{ADDRESSES, Trio};

fn orders() -> ServiceKey {
    ServiceKey::new("", "", "orders")
}

fn ann() -> Option<Arc<Author>> {
    Some(Arc::new(Author {
        user: Some("ann".into()),
        ..Author::default()
    }))
}

fn recording() -> Trio {
    let trio = Trio::new();
    for node in &trio.nodes {
        node.registry().events().set_capacity(1 << 20);
    }
    trio
}

fn events(trio: &Trio, n: usize) -> Vec<Event> {
    trio.nodes[n].registry().events().take(usize::MAX).events
}

/// What has happened and why.
fn told(events: &[Event]) -> Vec<(&'static str, Cause)> {
    let name = |event: &Event| match &event.change {
        Change::Instance { before: None, .. } => "up",
        Change::Instance { after: None, .. } => "down",
        Change::Instance { .. } => "changed",
        Change::Service { is_empty: true, .. } => "empty",
        Change::Service { .. } => "recovered",
        Change::Override(_) => "override",
        Change::Configuration(_) | Change::Notice(..) => "configuration",
        Change::Member(_, MemberChange::Down) => "member down",
        Change::Member(..) => "member",
    };
    events.iter().map(|e| (name(e), e.provenance.cause)).collect()
}

/// The events of all members, which must be the same to the last bit of their times.
fn shared_events(trio: &mut Trio) -> Vec<Event> {
    trio.run(500);
    let [first, second, third] = [0, 1, 2].map(|n| events(trio, n));
    assert_eq!(first, second);
    assert_eq!(first, third);
    first
}

#[test]
fn all_members_record_the_same_time_cause_author_and_member() {
    let mut trio = recording();
    let (connection, instance) = (trio.open(0), Instance::at("10.1.0.1", 80));
    trio.register(0, connection, &orders(), 80);
    trio.with(0, |node, turn| {
        turn.by = ann();
        node.clients
            .deregister(connection, &orders(), &instance.row_key(), turn)
    })
    .unwrap();
    trio.register(0, connection, &orders(), 80);
    trio.with(0, |node, turn| node.close_connection(connection, turn));
    let events = shared_events(&mut trio);
    let expected = [
        ("up", Cause::Registered),
        ("down", Cause::Deregistered),
        ("empty", Cause::Deregistered),
        ("up", Cause::Registered),
        ("recovered", Cause::Registered),
        ("down", Cause::ConnectionClosed),
        ("empty", Cause::ConnectionClosed),
    ];
    assert_eq!(told(&events), expected);
    assert_eq!(events[1].provenance.by, ann());
    assert_eq!(events[5].provenance.member, MemberId::of(ADDRESSES[0]));
}

/// A start from the disk snapshots sets the hybrid clock ahead, and all members follow it for good.
#[test]
fn events_have_the_wall_time_however_far_the_hybrid_clock_is_ahead() {
    for lead in [1_000, 15_000] {
        let mut trio = recording();
        let ahead = trio.clock().wall + Millis(lead);
        trio.nodes[0].registry().clock().observe(ahead.0 << 16);
        trio.run(5_000);
        let (connection, began) = (trio.open(1), trio.clock().wall);
        assert!(trio.nodes[1].registry().clock().wall(trio.clock()) > began);
        trio.register(1, connection, &orders(), 80);
        trio.with(1, |node, turn| node.close_connection(connection, turn));
        trio.run(500);
        for n in 0..3 {
            let times = events(&trio, n)
                .into_iter()
                .map(|event| Millis(event.provenance.time >> 16));
            let offsets: Vec<_> = times.map(|time| time.0.abs_diff(began.0)).collect();
            assert!(
                offsets.len() == 3 && offsets.iter().all(|offset| *offset <= 500),
                "{offsets:?}"
            );
        }
    }
}

#[test]
fn a_silent_connection_is_told_from_a_closed_one() {
    let mut trio = recording();
    let connection = trio.open(0);
    trio.register(0, connection, &orders(), 80);
    trio.run(30_000);
    let cause = Cause::ConnectionSilent;
    for n in 0..3 {
        let expected = [("up", Cause::Registered), ("down", cause), ("empty", cause)];
        assert_eq!(told(&events(&trio, n)), expected, "node {n}");
    }
}

#[test]
fn a_client_that_moves_makes_no_event_and_one_that_does_not_return_goes_with_its_node() {
    let mut trio = recording();
    for port in [80, 81] {
        let connection = trio.open(0);
        trio.register(0, connection, &orders(), port);
    }
    assert_eq!(shared_events(&mut trio).len(), 2);
    trio.dead = Some(0);
    let connection = trio.open(1);
    trio.answering.push((1, connection));
    trio.register(1, connection, &orders(), 80);
    trio.run(45_000);
    let events = events(&trio, 2);
    assert_eq!(
        told(&events),
        [("member down", Cause::NodeLost), ("down", Cause::NodeLost)]
    );
    assert_eq!(events[1].provenance.member, MemberId::of(ADDRESSES[0]));
    assert_eq!(trio.ports(2, &orders()), [80]);
}

#[test]
fn a_quarantine_has_its_author_and_its_end_has_none() {
    let mut trio = recording();
    let connection = trio.open(0);
    trio.answering.push((0, connection));
    trio.register(0, connection, &orders(), 80);
    shared_events(&mut trio);
    let rows = HiddenRows {
        ip: "10.1.0.1".into(),
        port: 80,
        cluster: None,
    };
    trio.with(1, |node, turn| {
        turn.by = ann();
        node.records
            .quarantine(&orders(), rows, Some(Millis::secs(2)), "".into(), turn)
    })
    .unwrap();
    let events = shared_events(&mut trio);
    assert_eq!(
        told(&events),
        ["override", "changed", "empty"].map(|name| (name, Cause::Operator))
    );
    assert!(events.iter().all(|event| event.provenance.by == ann()));
    assert!(events.is_sorted_by(|a, b| a.provenance.time < b.provenance.time));
    trio.run(20_000);
    let expected = ["override", "changed", "recovered"].map(|name| (name, Cause::Expired));
    assert_eq!(told(&shared_events(&mut trio)), expected);
}

#[test]
fn a_persistent_instance_has_the_author_that_was_announced_and_loading_makes_no_event() {
    let mut trio = recording();
    let row = Instance::at("10.1.0.1", 80).row_key();
    for n in 0..3 {
        trio.with(n, |node, turn| {
            node.persistent
                .put(&orders(), Instance::at("10.1.0.1", 80), 1, turn);
            node.persistent.complete(turn);
        });
    }
    trio.with(0, |node, turn| {
        turn.by = ann();
        node.persistent
            .announce(&orders(), &row, Cause::Deregistered, turn);
    });
    assert_eq!(shared_events(&mut trio), []);
    for n in 0..3 {
        trio.with(n, |node, turn| {
            node.persistent.remove(&orders(), "10.1.0.1", 80, turn)
        });
    }
    let events = shared_events(&mut trio);
    assert_eq!(
        told(&events),
        [("down", Cause::Deregistered), ("empty", Cause::Deregistered)]
    );
    assert_eq!(events[0].provenance.by, ann());
}

#[test]
fn a_replacement_and_a_failed_move_have_their_own_causes_at_all_members() {
    let mut trio = recording();
    let connection = trio.open(0);
    trio.register(0, connection, &orders(), 80);
    trio.register(0, connection, &orders(), 81);
    assert!(trio.with(0, |node, turn| {
        node.moves.reset_connection("connection-at-0", None, turn)
    }));
    trio.with(0, |node, turn| node.close_connection(connection, turn));
    trio.run(60_000);
    let mut removals = shared_events(&mut trio);
    removals.retain(|event| matches!(event.change, Change::Instance { after: None, .. }));
    assert_eq!(
        told(&removals),
        [("down", Cause::Replaced), ("down", Cause::MoveFailed)]
    );
    let successor = removals[0]
        .provenance
        .by
        .as_ref()
        .and_then(|by| by.reason.as_deref());
    assert_eq!(successor, Some("10.1.0.1:81"));
}

/// A relay compares rows, and does not know why one is gone.
#[test]
fn an_end_that_a_relay_brings_has_the_cause_repair_and_the_late_log_adds_no_event() {
    let mut trio = recording();
    let connection = trio.open(0);
    trio.register(0, connection, &orders(), 80);
    shared_events(&mut trio);
    trio.cut = Some((0, 2));
    trio.with(0, |node, turn| node.close_connection(connection, turn));
    trio.run(5_000);
    trio.cut = None;
    trio.run(5_000);
    let removals = [0, 1, 2].map(|n| {
        let mut all = told(&events(&trio, n));
        all.retain(|(what, _)| *what == "down");
        all
    });
    let causes = [Cause::ConnectionClosed, Cause::ConnectionClosed, Cause::Repair];
    assert_eq!(removals, causes.map(|cause| vec![("down", cause)]));
}

/// Each member ends a drain at its own tick. If a digest comes first, the end reaches the others as a repair.
#[test]
fn a_drain_expires_at_all_members_also_when_a_repair_brings_its_end() {
    let mut trio = recording();
    let until = trio.clock().wall + Millis::secs(2);
    trio.with(0, |node, turn| {
        node.set_namespace_drain("prod", Some(until), turn)
    });
    assert_eq!(told(&shared_events(&mut trio)), [("override", Cause::Operator)]);

    trio.now += 1_500;
    trio.with(1, |node, turn| node.tick(turn));
    let key = NamespaceDrain::record_key(&"prod".into());
    let removal = trio.nodes[1].registry().records().op(&key).unwrap();
    let repair = Provenance::at(MemberId::of(ADDRESSES[1]), Cause::Repair);
    trio.with(0, |node, turn| {
        turn.with_provenance(repair, |turn| {
            node.registry().apply(removal, ReceivedVia::Log, turn)
        })
    });
    assert_eq!(trio.nodes[0].registry().records().get(&key), None);
    assert_eq!(told(&shared_events(&mut trio)), [("override", Cause::Expired)]);
}

/// Both commands come in one millisecond, so only the counter of the hybrid clock tells their stamps apart.
#[test]
fn a_drain_that_is_undone_at_once_has_not_expired() {
    let mut trio = recording();
    let until = trio.clock().wall + Millis::secs(2);
    for until in [Some(until), None] {
        trio.with(0, |node, turn| node.set_namespace_drain("prod", until, turn));
    }
    assert_eq!(
        told(&shared_events(&mut trio)),
        [("override", Cause::Operator); 2]
    );
}

#[test]
fn a_drain_that_is_prolonged_at_once_holds_at_a_member_that_has_seen_it_expire() {
    let mut trio = recording();
    let (key, start) = (NamespaceDrain::record_key(&"prod".into()), trio.clock().wall);
    let [brief, prolonged] = [Millis(100), Millis::secs(99)].map(|span| {
        trio.with(0, |node, turn| {
            node.set_namespace_drain("prod", Some(start + span), turn)
        });
        trio.nodes[0].registry().records().op(&key).unwrap()
    });
    trio.with(1, |node, turn| {
        node.registry().apply(brief, ReceivedVia::Log, turn)
    });
    trio.now += 500;
    trio.with(1, |node, turn| node.tick(turn));
    assert_eq!(trio.nodes[1].registry().records().get(&key), None);

    trio.run(500);
    for node in &trio.nodes {
        assert_eq!(node.registry().records().op(&key).as_ref(), Some(&prolonged));
    }
}
