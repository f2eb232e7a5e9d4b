//! Whatever a member has accepted can be replicated, stored and loaded, also when every text is as long as it may be.

use proptest::prelude::*;
use rollcall_core::Millis;
use rollcall_distro::codec::FORMAT;

use crate::check_at_rest;
use crate::cluster::{Cluster, Large, Step};

const ALL: [usize; 3] = [0, 1, 2];

/// Writes at three members, restarts each, and compares what they hold. `copy_period` is 0 for members that keep nothing
/// on disk.
fn check(writes: &[(usize, Large)], copy_period: Millis) {
    let mut cluster = Cluster::new(ALL.len(), 1, copy_period);
    for member in ALL {
        cluster.at(0, Step::Start(member, FORMAT));
    }
    cluster.run_until(5_000);
    for (member, large) in writes {
        cluster.at(cluster.now, Step::Large(*member, *large));
        cluster.run_until(cluster.now + 5);
    }
    cluster.run_until(cluster.now + 2_000);
    check_at_rest(&cluster, &ALL, 0);
    for member in ALL {
        cluster.at(cluster.now, Step::Crash(member));
        cluster.at(cluster.now + 500, Step::Start(member, FORMAT));
        cluster.run_until(cluster.now + 20_000);
    }
    cluster.run_until(cluster.now + 60_000);
    check_at_rest(&cluster, &ALL, 0);
}

fn large() -> impl Strategy<Value = Large> {
    prop_oneof![
        (1..20u16).prop_map(Large::Batch),
        (0..5u16).prop_map(Large::Beat),
        (0..5u16).prop_map(Large::Override),
        (0..5u16).prop_map(Large::Service),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 8, ..ProptestConfig::default() })]

    #[test]
    fn writes_of_the_largest_size_end_in_equal_members_after_a_restart_of_each(
        writes in prop::collection::vec((0..3usize, large()), 1..12),
        has_disk_snapshots in any::<bool>(),
    ) {
        check(&writes, Millis(if has_disk_snapshots { 5_000 } else { 0 }));
    }
}

#[test]
fn hundreds_of_the_largest_rows_that_change_at_one_moment_reach_every_member() {
    check(&[(0, Large::Batch(300)), (1, Large::Beat(1))], Millis(0));
}
