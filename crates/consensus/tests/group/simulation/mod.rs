//! Whole stores, with the Raft library and real files, under random faults in virtual time. `invariants.rs` says what must
//! stay true, and planted faults show that the checks notice.
//!
//! `ROLLCALL_SEED=n` runs one seed, `ROLLCALL_SEEDS=n` that many.
//! A seed decides faults, delays and what clients do. Files are written on threads, so two runs
//! of a seed may differ in the order of events within one millisecond, and in all that follows from it.

mod accidents;
mod clients;
mod invariants;
mod planted;
mod replacements;
mod restored_disks;
mod world;

use std::ops::Range;

use self::accidents::{ACCIDENTS, Accident};
use self::world::{FAULTS, World};

/// The seeds that the environment asks for, or else `default`.
pub(crate) fn seeds(default: Range<u64>) -> Range<u64> {
    let number = |name: &str| std::env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    match number("ROLLCALL_SEED") {
        Some(seed) => seed..seed + 1,
        None => number("ROLLCALL_SEEDS").map_or(default, |n_seeds| 1..n_seeds + 1),
    }
}

/// Runs `test` on a new cluster. Even seeds have five nodes, the others three.
fn with_world(seed: u64, test: impl AsyncFnOnce(World)) {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().start_paused(true).build().unwrap();
    runtime
        .block_on(async { test(World::start(if seed.is_multiple_of(2) { 5 } else { 3 }, seed).await).await });
}

/// Lets a cluster go through `events`, and checks it.
fn simulate(seed: u64, events: impl AsyncFnOnce(&mut World)) {
    with_world(seed, async |mut world| {
        events(&mut world).await;
        let counts = world
            .finish()
            .await
            .unwrap_or_else(|broken| panic!("seed {seed}: {broken:#?}"));
        println!("seed {seed}: {counts:?}");
        assert!(counts.acknowledged > 50, "seed {seed} has tested too little");
    });
}

/// Runs each kind of fault once, in a random order.
fn run(seed: u64) {
    let mut faults = FAULTS;
    fastrand::Rng::with_seed(seed).shuffle(&mut faults);
    println!("seed {seed}: {faults:?}");
    simulate(seed, async |world| {
        for fault in faults {
            world.suffer(fault).await;
        }
    });
}

/// Runs two accidents. Consecutive seeds begin with each kind in turn.
fn run_accidents(seed: u64) {
    let second = fastrand::Rng::with_seed(seed).usize(..);
    let accidents = [seed as usize, second].map(|number| ACCIDENTS[number % ACCIDENTS.len()]);
    println!("seed {seed}: {accidents:?}");
    simulate(seed, async |world| {
        for accident in accidents {
            world.have_accident(accident).await;
        }
    });
}

#[test]
fn the_invariants_hold_under_all_kinds_of_accidents() {
    seeds(0..ACCIDENTS.len() as u64).for_each(run_accidents);
}

/// Runs one accident with three nodes, which have the least to spare.
fn run_accident(accident: Accident) {
    for seed in seeds(0..2).map(|seed| seed * 2 + 1) {
        simulate(seed, async |world| world.have_accident(accident).await);
    }
}

#[test]
fn the_quorum_stays_when_each_machine_stops_before_its_successor_starts() {
    run_accident(Accident::ReplacedOldFirst);
}

#[test]
fn the_quorum_stays_when_each_machine_stops_after_its_successor_is_ready() {
    run_accident(Accident::ReplacedNewFirst);
}

#[test]
fn a_voter_keeps_its_vote_while_its_successor_loads() {
    run_accident(Accident::SlowSuccessor);
}

#[test]
fn a_wrong_name_server_takes_no_vote() {
    run_accident(Accident::WrongNameServer);
}

#[test]
#[ignore = "run by scripts/test.sh sim"]
fn the_invariants_hold_for_a_thousand_seeds_of_accidents() {
    (0..1_000).for_each(run_accidents);
}

#[test]
fn the_invariants_hold_under_all_kinds_of_faults() {
    seeds(1..3).for_each(run);
}

#[test]
#[ignore = "run by scripts/test.sh sim"]
fn the_invariants_hold_for_a_hundred_seeds() {
    (1..=100).for_each(run);
}

fn run_restore(seed: u64) {
    print!("seed {seed}: ");
    with_world(seed, World::restore_disks);
}

#[test]
fn restored_disks_never_diverge_silently() {
    seeds(1..3).for_each(run_restore);
}

#[test]
#[ignore = "run by scripts/test.sh sim"]
fn a_thousand_seeds_of_restored_disks_never_diverge_silently() {
    (0..1_000).for_each(run_restore);
}

/// In some runs of this seed, a restored candidate hears of a later term of its own, and then gets a quorum for the earlier one.
#[test]
#[ignore = "run by scripts/test.sh sim"]
fn a_restored_candidate_gives_up_an_election_before_its_own_later_term() {
    [423; 100].into_iter().for_each(run_restore);
}
