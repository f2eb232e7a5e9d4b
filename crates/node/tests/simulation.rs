//! Whole clusters in deterministic simulation: the same node type that the server runs.
//!
//! `ROLLCALL_SEED=n` runs one seed, `ROLLCALL_SEEDS=n` runs that many instead of the default, from
//! `ROLLCALL_SIM_FROM` on; `ROLLCALL_SIM_TRACE=1` prints every event, `ROLLCALL_SIM_ROW` one row (`sim/watch.rs`).
//! `ROLLCALL_SIM_THOROUGH=1` adds the seeds that once failed and all planted faults; use the profile `sim` for it.
//! Of the long run, `ROLLCALL_SIM_PLAN` chooses one plan, and `SIM_PART=K/N` the K-th of N equal shares of the seeds.

#![allow(clippy::unwrap_used, clippy::expect_used)]

mod sim;

use std::collections::BTreeMap;

use rollcall_node::Fault;
use sim::{Plan, Report, run};

const DEFAULT_SEEDS: u64 = 6;

/// Seeds that once failed; each stays.
const FAILED_ONCE: &[u64] = &[
    90, 97, 123, 159, 168, 306, 329, 358, 477, 149, 1080, 3084, 3305, 3437, 3868, 4132, 1664, 3896, 3001,
];

/// The same, of seeds in which the member list changes.
const CHANGING_FAILED_ONCE: &[u64] = &[
    16, 30, 52, 57, 73, 91, 102, 114, 181, 191, 62, 82, 95, 824, 982, 1089, 1096, 1224, 1233, 1613, 1989,
    2336, 957, 2797, 210, 2534,
];

const DEFAULT_CHANGING: u64 = 2;

/// The same, of seeds in which nodes fail while the member list changes.
const DISTURBED_FAILED_ONCE: &[u64] = &[
    5, 41, 56, 70, 108, 137, 149, 168, 174, 182, 221, 383, 477, 583, 719, 756, 1071, 1241, 1296, 1319, 1414,
    1730, 1898, 1948, 2012, 2167, 3130, 742, 3481, 4160, 4425, 4621, 4711, 10008, 10092, 10115, 10291, 10325,
    10476, 3496, 2140, 2021, 2443, 2757, 2920, 3036, 489, 3548,
];

const DEFAULT_DISTURBED: u64 = 2;

/// The same, of seeds in which the network falls apart.
const PARTITIONED_FAILED_ONCE: &[u64] = &[
    24, 32, 36, 44, 52, 70, 79, 84, 117, 160, 163, 289, 30, 390, 10075, 10081, 10286, 10315, 12295, 12367,
    20081, 20156, 2112, 2499, 639, 5085, 1856,
];

const DEFAULT_PARTITIONED: u64 = 6;

/// The same, of seeds with a long partition.
const LONG_FAILED_ONCE: &[u64] = &[
    1, 3, 7, 19, 5012, 5035, 5097, 5121, 5148, 5158, 5240, 5278, 6064, 179, 1297, 2442,
];
const DEFAULT_LONG: u64 = 0;
/// The same, of seeds in which nodes cannot be dialled.
const FILTERED_FAILED_ONCE: &[u64] = &[43, 2061, 5112, 5143, 3050, 1354, 3946];
const DEFAULT_FILTERED: u64 = 6;
/// The same, of seeds in which all nodes lose power.
const DARK_FAILED_ONCE: &[u64] = &[
    2, 4, 21, 46, 74, 10284, 10290, 10403, 10537, 258, 312, 936, 1110, 1382, 2465, 2582, 212, 449, 497, 582,
    1457, 1774, 1986, 1982, 2048, 2994,
];

const DEFAULT_DARK: u64 = 2;

/// The same, of seeds in which faults overlap.
const STORMY_FAILED_ONCE: &[u64] = &[
    66, 106, 177, 179, 295, 298, 48, 244, 433, 229, 249, 1515, 1524, 1730, 3389, 176, 2100, 2218, 3055, 2008,
    6214, 6254, 8159, 1896, 2559, 2821, 3090, 3715, 6259, 511, 1208, 3221, 247, 2051, 3110, 822, 1782, 3282,
    3467, 327,
];

const DEFAULT_STORMY: u64 = 5;

fn from_env(name: &str) -> Option<u64> {
    std::env::var(name).ok().and_then(|text| text.parse().ok())
}

/// False in the default run, which is not optimised. It has one seed of each plan, and one planted fault.
fn is_thorough() -> bool {
    from_env("ROLLCALL_SIM_THOROUGH") == Some(1)
}

/// Runs a plan; an invariant that broke is told at once, since others may follow for hours.
fn run_plan(plan: Plan) -> Result<Report, &'static str> {
    let print_trace = std::env::var_os("ROLLCALL_SIM_TRACE").is_some();
    let result = run(Plan { print_trace, ..plan });
    if let Err(broken) = &result {
        println!(
            "seed {}: broken invariant: {}\n{}\nrun it again with ROLLCALL_SEED={}",
            plan.seed, broken.invariant, broken.what, plan.seed
        );
    }
    result.map_err(|broken| broken.invariant)
}

/// Seeds of each kind of plan in the long run.
const MANY_SEEDS: u64 = 4_000;

/// A seed of a plan, and the invariant that it breaks.
struct KnownFailure {
    plan: &'static str,
    seed: u64,
    invariant: &'static str,
}

const fn known(plan: &'static str, seed: u64, invariant: &'static str) -> KnownFailure {
    KnownFailure {
        plan,
        seed,
        invariant,
    }
}

/// The long run fails for any other seed or invariant, and for one of these that passes.
const KNOWN_FAILURES: &[KnownFailure] = &[
    // A silent HTTP client registers again on the smaller side. The larger side cannot know that, and expires its former row
    // before the first heartbeat.
    known("partitioned", 2911, LIVE_PROVIDER_IS_LISTED),
    known("parted_for_long", 695, LIVE_PROVIDER_IS_LISTED),
    known("parted_for_long", 708, LIVE_PROVIDER_IS_LISTED),
    known("parted_for_long", 2409, LIVE_PROVIDER_IS_LISTED),
    known("parted_for_long", 2716, LIVE_PROVIDER_IS_LISTED),
    // The only serving node takes a registration, and both its links are 0.6 s late. The next node that serves does not know the
    // instance at its heartbeat, so the client registers again.
    known("dark", 2055, "an acknowledged write is visible to the next read"),
    // A long pause, a power loss and a lost disk: the majority starts first, and has only the snapshot from before the pause.
    known("dark", 2617, LIVE_PROVIDER_IS_LISTED),
    // All nodes restart behind cuts, one without its disk and with a clock that was set back. It takes a row of its former
    // process for one that it has removed.
    known("stormy", 1629, "a serving node lists what its snapshot had"),
    // A node starts with a clock that is a month ahead, and is cut off. A registration there outranks a later deregistration.
    known(
        "stormy",
        2372,
        "a node that could know of a deregistration does not list the row",
    ),
];

const LIVE_PROVIDER_IS_LISTED: &str = "a live provider is in every ready node's list";

/// Takes long; `ROLLCALL_SEEDS` sets another number of seeds of each kind.
#[test]
#[ignore = "run by scripts/test.sh sim"]
fn invariants_hold_in_many_seeds() {
    let plans: [(&str, PlanOf); 8] = [
        ("standard", Plan::of),
        ("changing", Plan::changing),
        ("disturbed", Plan::disturbed),
        ("partitioned", Plan::partitioned),
        ("parted_for_long", Plan::parted_for_long),
        ("filtered", Plan::filtered),
        ("dark", Plan::dark),
        ("stormy", Plan::stormy),
    ];
    let chosen = std::env::var("ROLLCALL_SIM_PLAN").ok();
    let part = std::env::var("SIM_PART").unwrap_or_else(|_| "1/1".into());
    let seeds = share_of(seeds(&[], MANY_SEEDS), &part).expect("SIM_PART is K/N, with K from 1 to N");
    let plans = plans
        .iter()
        .filter(|(name, _)| chosen.as_ref().is_none_or(|chosen| chosen == name));
    let (mut n_seeds, mut n_failed, mut unexpected) = (0, 0, Vec::new());
    for (name, plan) in plans {
        println!("plan {name}");
        let runs = run_seeds(*plan, &seeds);
        n_seeds += runs.n_seeds;
        n_failed += runs.failed.len();
        unexpected.extend(unexpected_results(name, &seeds, &runs.failed, KNOWN_FAILURES));
    }
    assert!(n_seeds > 0, "no seed of the plan {chosen:?} has run");
    println!("invariants held in {} of {n_seeds} seeds", n_seeds - n_failed);
    assert!(unexpected.is_empty(), "{unexpected:#?}");
}

/// A line for each seed of a plan that has failed and is not `known` to, or the reverse.
fn unexpected_results(
    plan: &str,
    seeds: &[u64],
    failed: &BTreeMap<u64, &str>,
    known: &[KnownFailure],
) -> Vec<String> {
    let judge = |seed: &u64| {
        let entry = known
            .iter()
            .find(|entry| entry.plan == plan && entry.seed == *seed);
        match failed.get(seed).copied() {
            broken if broken == entry.map(|entry| entry.invariant) => None,
            Some(invariant) => Some(format!("{plan} {seed} breaks the invariant: {invariant}")),
            None => Some(format!("{plan} {seed} passes: remove it from KNOWN_FAILURES")),
        }
    };
    seeds.iter().filter_map(judge).collect()
}

#[test]
fn an_unlisted_failure_and_a_listed_seed_that_passes_are_unexpected() {
    let listed = [("dark", 1), ("stormy", 2), ("dark", 3), ("dark", 5), ("dark", 9)]
        .map(|(plan, seed)| known(plan, seed, "a"));
    let failed = BTreeMap::from([(1, "a"), (2, "a"), (5, "b")]);
    assert_eq!(
        unexpected_results("dark", &[1, 2, 3, 4, 5], &failed, &listed),
        [
            "dark 2 breaks the invariant: a",
            "dark 3 passes: remove it from KNOWN_FAILURES",
            "dark 5 breaks the invariant: b"
        ]
    );
}

/// The share `K/N` of the seeds. Runs of neighbouring seeds stay together, since the kind of a run follows from its seed.
fn share_of(seeds: Vec<u64>, part: &str) -> Option<Vec<u64>> {
    let (k, n) = part.split_once('/')?;
    let (k, n): (usize, usize) = (k.parse().ok()?, n.parse().ok()?);
    let bound = |k: usize| seeds.len() * k / n;
    (1..=n)
        .contains(&k)
        .then(|| seeds[bound(k - 1)..bound(k)].to_vec())
}

#[test]
fn the_shares_of_a_run_have_each_seed_once() {
    let seeds: Vec<u64> = (1..=10).collect();
    let shares = ["1/3", "2/3", "3/3"].map(|part| share_of(seeds.clone(), part).unwrap());
    assert_eq!(shares.each_ref().map(Vec::len), [3, 3, 4]);
    assert_eq!(shares.concat(), seeds);
    for wrong in ["0/3", "4/3", "1/0", "1", "a/b"] {
        assert_eq!(share_of(seeds.clone(), wrong), None);
    }
}

/// The plan of each seed.
type PlanOf = fn(u64) -> Plan;

/// What the seeds of a plan did.
#[derive(Default)]
struct Runs {
    n_seeds: usize,
    total: Report,
    /// The invariant that each failed seed has broken.
    failed: BTreeMap<u64, &'static str>,
}

/// Runs the plans of all seeds that are asked for, on all cores; the invariants must hold in all of them.
fn run_all(plan: PlanOf, failed_once: &[u64], default: u64) -> (usize, Report) {
    let seeds = match is_thorough() {
        true => seeds(failed_once, default),
        false => seeds(&[], 1),
    };
    let runs = run_seeds(plan, &seeds);
    assert!(
        runs.failed.is_empty(),
        "an invariant broke in seeds {:?}",
        runs.failed
    );
    (runs.n_seeds, runs.total)
}

/// The seeds that are asked for.
fn seeds(failed_once: &[u64], default: u64) -> Vec<u64> {
    match from_env("ROLLCALL_SEED") {
        Some(seed) => vec![seed],
        None => {
            let n_seeds = from_env("ROLLCALL_SEEDS").unwrap_or(default);
            let first = from_env("ROLLCALL_SIM_FROM").unwrap_or(1);
            failed_once
                .iter()
                .copied()
                .chain(first..first + n_seeds)
                .collect()
        }
    }
}

fn run_seeds(plan: PlanOf, seeds: &[u64]) -> Runs {
    let n_threads = std::thread::available_parallelism()
        .map_or(1, usize::from)
        .min(seeds.len());
    let parts: Vec<Runs> = std::thread::scope(|scope| {
        let threads: Vec<_> = (0..n_threads)
            .map(|t| {
                let mine: Vec<u64> = seeds.iter().copied().skip(t).step_by(n_threads).collect();
                scope.spawn(move || {
                    let mut part = Runs::default();
                    for seed in mine {
                        match run_plan(plan(seed)) {
                            Ok(report) => part.total += report,
                            Err(invariant) => {
                                part.failed.insert(seed, invariant);
                            }
                        }
                    }
                    part
                })
            })
            .collect();
        threads
            .into_iter()
            .map(|t| t.join().unwrap_or_else(|e| std::panic::resume_unwind(e)))
            .collect()
    });
    let mut runs = Runs {
        n_seeds: seeds.len(),
        ..Runs::default()
    };
    for part in parts {
        runs.total += part.total;
        runs.failed.extend(part.failed);
    }
    println!("{} seeds: {:?}", runs.n_seeds, runs.total);
    runs
}

/// KF-039: clocks of members differ by up to a minute and a half, and are set back at a restart.
#[test]
fn invariants_hold_in_every_seed() {
    let (n_seeds, total) = run_all(Plan::of, FAILED_ONCE, DEFAULT_SEEDS);
    if n_seeds > 20 {
        let faults = [
            total.lost,
            total.delayed,
            total.duplicated,
            total.crashed,
            total.restarted,
            total.paused,
        ];
        assert!(
            faults.iter().all(|n| *n > 0),
            "a kind of fault never happened: {total:?}"
        );
        assert!(total.pushes > 0 && total.forwards > 0 && total.events > 0);
        assert!(total.gone_on_time > 0 && total.deregistered_elsewhere > 0);
    }
}

#[test]
fn a_rolling_restart_takes_no_instance_down() {
    let (n_seeds, total) = run_all(Plan::rolling, &[], 4);
    assert_eq!(total.restarted, 3 * n_seeds as u64);
    assert!(total.events > 0);
}

mod slow {
    use super::*;

    #[test]
    fn invariants_hold_while_the_member_list_changes() {
        let (n_seeds, total) = run_all(Plan::changing, CHANGING_FAILED_ONCE, DEFAULT_CHANGING);
        if n_seeds > 20 {
            let changes = [total.joined, total.left, total.unlisted];
            assert!(
                changes.iter().all(|n| *n > 0),
                "a kind of change never happened: {total:?}"
            );
        }
    }

    #[test]
    fn invariants_hold_when_nodes_fail_while_the_member_list_changes() {
        let (n_seeds, total) = run_all(Plan::disturbed, DISTURBED_FAILED_ONCE, DEFAULT_DISTURBED);
        if n_seeds > 20 {
            let kinds = [
                total.joined,
                total.left,
                total.disturbed,
                total.crashed,
                total.paused,
            ];
            assert!(
                kinds.iter().all(|n| *n > 0),
                "a kind of fault never happened: {total:?}"
            );
        }
    }

    #[test]
    fn invariants_hold_while_the_network_falls_apart() {
        let (n_seeds, total) = run_all(Plan::partitioned, PARTITIONED_FAILED_ONCE, DEFAULT_PARTITIONED);
        if n_seeds > 20 {
            let kinds = [total.partitions, total.flapping, total.one_way, total.healed];
            assert!(
                kinds.iter().all(|n| *n > 0),
                "a kind of partition never happened: {total:?}"
            );
        }
    }

    #[test]
    fn invariants_hold_in_a_partition_that_outlasts_every_timer() {
        let (_, total) = run_all(Plan::parted_for_long, LONG_FAILED_ONCE, DEFAULT_LONG);
        assert!(total.partitions > 0, "{total:?}");
    }

    #[test]
    fn invariants_hold_while_nodes_cannot_be_dialled() {
        let (_, total) = run_all(Plan::filtered, FILTERED_FAILED_ONCE, DEFAULT_FILTERED);
        assert!(total.partitions > 0 && total.cut_off > 0, "{total:?}");
    }

    #[test]
    fn invariants_hold_when_all_nodes_lose_power() {
        let (n_seeds, total) = run_all(Plan::dark, DARK_FAILED_ONCE, DEFAULT_DARK);
        if n_seeds > 20 {
            assert!(
                total.blackouts > 0 && total.copies_used > 0,
                "a kind of blackout never happened: {total:?}"
            );
        }
    }

    #[test]
    fn invariants_hold_when_all_nodes_restart_while_other_faults_go_on() {
        let (n_seeds, total) = run_all(Plan::stormy, STORMY_FAILED_ONCE, DEFAULT_STORMY);
        if n_seeds > 20 {
            let kinds = [
                total.old_answers,
                total.one_way,
                total.clock_steps,
                total.starved,
                total.served_alone,
            ];
            assert!(
                kinds.iter().all(|n| *n > 0),
                "a kind of fault never happened: {total:?}"
            );
        }
    }

    #[test]
    fn the_same_seed_gives_the_same_trace() {
        let run_traced = |seed| {
            let plan = Plan {
                hash_trace: true,
                ..Plan::of(seed)
            };
            run_plan(plan).expect("the invariants hold")
        };
        let (a, b, other) = (run_traced(7), run_traced(7), run_traced(8));
        assert_eq!(a, b);
        assert_ne!(a.trace, other.trace);
    }

    /// Each planted fault must break an invariant within some seeds; else the simulation would prove nothing.
    #[test]
    fn every_planted_fault_is_caught() {
        let faults = [
            Fault::LostRemoval,
            Fault::StaleSnapshotRow,
            Fault::NoGate,
            Fault::ReusedEpoch,
            Fault::NoRepair,
            Fault::NoOrphanGrace,
            Fault::OrphansForEver,
            Fault::NoRelay,
            Fault::LostPush,
            Fault::NoExpiry,
            Fault::NoTakeoverGrace,
            Fault::NoLeaveGrace,
            Fault::CopyLives,
            Fault::OldCopy,
            Fault::NoCopyOrder,
            Fault::NoReturn,
            Fault::CopyBesideLive,
            Fault::OwnRowsOnly,
            Fault::LateDeparture,
            Fault::NoCopyAlone,
            Fault::CopyExpiresAlone,
            Fault::NoLateLoad,
            Fault::MinorityExpires,
            Fault::NoDeferral,
            Fault::SwallowedHeartbeats,
        ];
        let mut missed = Vec::new();
        let n_faults = if is_thorough() { faults.len() } else { 1 };
        for fault in faults.into_iter().take(n_faults) {
            let caught = (1..=20).find_map(|seed| {
                let plan = match fault {
                    // Whoever has heard the beats objects to a wrong verdict within milliseconds.
                    Fault::NoTakeoverGrace => Plan {
                        check_period: 5,
                        ..Plan::changing(seed)
                    },
                    Fault::NoLeaveGrace => Plan::changing(seed),
                    Fault::CopyLives | Fault::OldCopy | Fault::NoCopyOrder => Plan::dark(seed),
                    // Only the restart of a single node shows it.
                    Fault::CopyBesideLive => Plan {
                        n_crashes: 6,
                        ..Plan::dark(seed)
                    },
                    Fault::NoCopyAlone | Fault::CopyExpiresAlone | Fault::NoLateLoad => Plan::stormy(seed),
                    Fault::NoReturn | Fault::MinorityExpires => Plan::partitioned(seed),
                    Fault::NoDeferral => Plan::parted_for_long(seed),
                    // One client must send three heartbeats in a row to the smaller side, and do nothing else meanwhile.
                    Fault::SwallowedHeartbeats => Plan {
                        n_beating: 64,
                        ..Plan::parted_for_long(seed)
                    },
                    _ => Plan::of(seed),
                };
                let planted = Some(fault);
                let broken = run(Plan { planted, ..plan }).err()?;
                assert!(run_plan(plan).is_ok(), "seed {seed} also fails without {fault:?}");
                Some((seed, broken.invariant))
            });
            match caught {
                Some((seed, invariant)) => println!("{fault:?}: caught by seed {seed}: {invariant}"),
                None => missed.push(fault),
            }
        }
        assert!(missed.is_empty(), "not caught: {missed:?}");
    }
}
