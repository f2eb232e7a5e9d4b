//! Whole stores, with the Raft library and real files, under random faults in virtual time. `invariants.rs` says what must
//! stay true, and planted faults show that the checks notice.
//!
//! `STORE_SEED=n` runs one seed. A seed decides faults, delays and what clients do. Files are written on threads, so two runs
//! of a seed may differ in the order of events within one millisecond, and in all that follows from it.

mod clients;
mod invariants;
mod planted;
mod world;

use self::world::{FAULTS, World};

/// Runs each kind of fault once, in a random order. Even seeds have five nodes, the others three.
fn run(seed: u64) {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let mut world = World::start(if seed.is_multiple_of(2) { 5 } else { 3 }, seed).await;
        let mut faults = FAULTS;
        fastrand::Rng::with_seed(seed).shuffle(&mut faults);
        println!("seed {seed}: {faults:?}");
        for fault in faults {
            world.suffer(fault).await;
        }
        let counts = world
            .finish()
            .await
            .unwrap_or_else(|broken| panic!("seed {seed}: {broken:#?}"));
        println!("seed {seed}: {counts:?}");
        assert!(counts.acknowledged > 50, "seed {seed} has tested too little");
    });
}

#[test]
fn the_invariants_hold_under_all_kinds_of_faults() {
    match std::env::var("STORE_SEED") {
        Ok(seed) => run(seed.parse().unwrap()),
        Err(_) => (1..=2).for_each(run),
    }
}

#[test]
#[ignore = "run by scripts/test.sh sim"]
fn the_invariants_hold_for_a_hundred_seeds() {
    (1..=100).for_each(run);
}
