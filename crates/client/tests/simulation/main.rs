//! The state machine of the client against simulated servers, in virtual time. `ROLLCALL_SEED=n` runs one seed with its trace.

mod cluster;
mod planted;
mod schedule;
mod world;

use std::ops::Range;

use crate::planted::Fault;
use crate::world::World;

fn run(seeds: Range<u64>) {
    let only = std::env::var("ROLLCALL_SEED")
        .ok()
        .and_then(|seed| seed.parse::<u64>().ok());
    for seed in only.map_or(seeds, |seed| seed..seed + 1) {
        if let Err(error) = World::new(seed, None, only.is_some()).run() {
            panic!("seed {seed}: {error}");
        }
    }
}

#[test]
fn servers_and_watches_end_with_what_the_application_wants() {
    run(0..300);
}

#[test]
#[ignore = "run by scripts/test.sh sim"]
fn servers_and_watches_end_with_what_the_application_wants_for_ten_thousand_seeds() {
    run(300..10_300);
}

#[test]
fn the_same_seed_gives_the_same_run() {
    let counters = |seed| World::new(seed, None, false).run().unwrap();
    assert_eq!(counters(7), counters(7));
    assert_ne!(counters(7), counters(9));
}

#[test]
fn each_planted_fault_is_caught_by_its_check() {
    for (fault, finding) in [
        (Fault::NoRedoOfRegistrations, "the servers hold"),
        (Fault::NoDeregistration, "the servers hold"),
        (Fault::IgnoresUnknownInstance, "the servers hold"),
        (Fault::NoPeriodicCheck, "is stale"),
        (Fault::NoRedoOfListeners, "is stale"),
        (Fault::IgnoresStamps, "went back"),
        (Fault::KeepsFormerConnections, "connections are open"),
        (Fault::NoUnsubscription, "subscriptions"),
        (Fault::NoEmptyProtection, "an empty list"),
    ] {
        let is_caught = |seed| {
            World::new(seed, Some(fault), false)
                .run()
                .is_err_and(|error| error.to_string().contains(finding))
        };
        assert!((0..1000).any(is_caught), "{fault:?} goes unnoticed");
    }
}
