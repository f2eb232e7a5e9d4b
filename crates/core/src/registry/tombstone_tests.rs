//! Tests of the age of operator data's tombstones, each with a record and with an override.

use super::*;
use crate::clock::{Millis, Now, SETTLING_TIME, Stamp};
use crate::events::Provenance;
use crate::member_id::MemberId;
use crate::model::instance::Instance;
use crate::model::service_key::ServiceKey;

const START: Millis = Millis(1_700_000_000_000);

struct NoLog;

impl ReplicationLog for NoLog {
    fn record(&self, _: RowOp, _: Provenance, _: &Digests, _: usize, _: u64) {}
}

fn days(n: u64) -> Millis {
    Millis::secs(n * 86_400)
}

fn turn(uptime: Millis) -> Turn<'static> {
    Turn::new(Now::at(uptime, START + uptime), &NoLog)
}

fn started() -> Registry {
    Registry::new(MemberId(1), 1, 0, Millis(0))
}

/// A switch and an override, or their removals.
fn written(time: Millis, is_set: bool) -> Vec<RowOp> {
    let stamp = Stamp {
        time: time.0 << 16,
        member: MemberId(2),
    };
    let over = Override {
        weight: Some(2.0),
        enabled: Some(false),
        metadata: Default::default(),
    };
    let record = RowOp::Record {
        key: RecordKey::Switch("x".into()),
        stamp,
        record: is_set.then(|| Record::Switch("1".into())),
    };
    let row = RowOp::Versioned {
        service: ServiceKey::new("", "", "orders"),
        row: Instance::at("10.0.0.1", 1).row_key(),
        stamp,
        value: match is_set {
            true => VersionedValue::Override(over.into()),
            false => VersionedValue::NoOverride,
        },
    };
    vec![record, row]
}

fn receive(registry: &Registry, ops: &[RowOp]) {
    registry.apply_snapshot(ops.iter().cloned(), &mut turn(Millis(0)));
}

fn held(registry: &Registry) -> Vec<RowOp> {
    written(START, true)
        .iter()
        .filter_map(|op| registry.inventory().known(op))
        .collect()
}

fn held_after(registry: &Registry, uptime: Millis) -> Vec<RowOp> {
    let lives = Lives {
        operator_tombstone: Millis::secs(7 * 86_400),
        empty_service: days(1),
        tombstone: days(1),
        over: days(1),
    };
    registry.clean_records(lives.operator_tombstone, &|_| false, &mut turn(uptime));
    for bucket in 0..N_BUCKETS {
        registry.clean(bucket, lives, &|_| false, &mut turn(uptime));
    }
    held(registry)
}

#[test]
fn a_tombstone_ages_from_its_stamp() {
    let (registry, removals) = (started(), written(START - days(5), false));
    registry.note_compared();
    receive(&registry, &removals);
    assert_eq!(held_after(&registry, days(1)), removals);
    assert_eq!(held_after(&registry, days(3)), []);
}

#[test]
fn an_expired_tombstone_of_a_snapshot_is_taken_only_if_it_removes_something() {
    let (registry, removals) = (started(), written(START - days(8), false));
    receive(&registry, &removals);
    assert_eq!(held(&registry), []);
    receive(&registry, &written(START - days(9), true));
    receive(&registry, &removals);
    assert_eq!(held(&registry), removals);
}

#[test]
fn tombstones_on_disk_are_effective_until_the_clock_has_settled_and_the_members_have_compared() {
    for (age, is_compared, uptime, is_effective) in [
        (30, true, SETTLING_TIME - Millis(1), true),
        (30, true, SETTLING_TIME, false),
        (30, false, days(6), true),
        (30, false, days(7), false),
        (1, true, days(1), true), // The clock was ahead at the start.
    ] {
        let (registry, removals) = (started(), written(START - days(age), false));
        registry.index_tombstones(removals.iter().filter_map(IndexedTombstone::of).collect());
        if is_compared {
            registry.note_compared();
        }
        assert_eq!(held_after(&registry, uptime), []);
        let (older, newer) = (written(START - days(40), true), written(START, true));
        receive(&registry, &older);
        assert_eq!(
            held(&registry),
            if is_effective { removals } else { older },
            "{uptime}"
        );
        receive(&registry, &newer);
        assert_eq!(held(&registry), newer);
    }
}

#[test]
fn a_hybrid_clock_that_is_years_ahead_does_not_change_the_life_of_tombstones() {
    for removed in [START, START + days(1_000)] {
        let (registry, removals) = (started(), written(removed, false));
        registry.note_compared();
        registry.clock().follow(START + days(1_000), turn(Millis(0)).now);
        receive(&registry, &removals);
        assert_eq!(held_after(&registry, days(6)), removals);
        assert_eq!(held_after(&registry, days(8)), []);
    }
}
