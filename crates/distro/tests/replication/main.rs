//! Clusters of engines that replicate to each other: whatever breaks, all members hold the same rows afterwards.
//!
//! `ROLLCALL_SEEDS=n` tries that many seeds and prints a hash of what happened in each; two builds that do the same
//! print the same. `ROLLCALL_SEED=n` tries only one seed and prints all that happens.

#![allow(clippy::expect_used)]

mod cluster;
#[path = "../common/mod.rs"]
mod common;
mod slow;
#[cfg(feature = "next-format")]
mod versions;

use rollcall_core::Millis;
use rollcall_distro::codec::FORMAT;

use cluster::{Cluster, Step};

/// Virtual time in which things break.
const BUSY: u64 = 100_000;
/// Virtual time after that, longer than any orphan stays.
const QUIET: u64 = 90_000;

fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

/// Writes at random members, at random times.
fn add_writes(cluster: &mut Cluster, n: u64) {
    for _ in 0..150 {
        let at = 1_000 + cluster.random(BUSY);
        let (member, port) = (cluster.random(n) as usize, cluster.random(20) as u16);
        let step = match cluster.random(6) {
            0 | 1 => Step::Publish(member, port),
            2 => Step::Close(member),
            3 => Step::Register(member, port),
            4 => Step::Deregister(member, port),
            _ => Step::Switch(member, port),
        };
        cluster.at(at, step);
    }
}

/// One fault after the other.
fn add_faults(cluster: &mut Cluster, n: u64) {
    let all: Vec<usize> = (0..n as usize).collect();
    let mut at = 8_000;
    while at < BUSY {
        let member = cluster.random(n) as usize;
        let time = 200 + cluster.random(20_000);
        match cluster.random(7) {
            0 | 1 => {
                cluster.at(at, Step::Crash(member));
                cluster.at(at + time, Step::Start(member, FORMAT));
            }
            2 => cluster.at(at, Step::Pause(member, time / 3)),
            3 => {
                cluster.at(at, Step::Cut(member, (member + 1) % n as usize));
                cluster.at(at + time, Step::Heal);
            }
            4 => {
                // A member is taken from all lists, one after the other, and put back.
                let without: Vec<_> = all.iter().copied().filter(|other| *other != member).collect();
                for other in &without {
                    let delay = cluster.random(2_000);
                    cluster.at(at + delay, Step::List(*other, without.clone()));
                    let delay = cluster.random(2_000);
                    cluster.at(at + time + 2_000 + delay, Step::List(*other, all.clone()));
                }
            }
            5 => {
                cluster.at(at, Step::Leave(member));
                cluster.at(at + 1_500, Step::Crash(member));
                cluster.at(at + 1_500 + time, Step::Start(member, FORMAT));
            }
            _ => {
                for member in &all {
                    cluster.at(at, Step::Crash(*member));
                    let delay = cluster.random(3_000);
                    cluster.at(at + time + delay, Step::Start(*member, FORMAT));
                }
            }
        }
        at += time + 5_000 + cluster.random(10_000);
    }
}

/// Runs one seed and returns its trace.
fn run(seed: u64) -> u64 {
    let n = 2 + seed % 3;
    let mut cluster = Cluster::new(n as usize, seed, Millis(5_000 * (seed / 3 % 2)));
    cluster.is_printing = number("ROLLCALL_SEED").is_some();
    for member in 0..n as usize {
        let at = cluster.random(500);
        cluster.at(at, Step::Start(member, FORMAT));
    }
    add_writes(&mut cluster, n);
    add_faults(&mut cluster, n);
    cluster.run_until(BUSY + 30_000);
    let all: Vec<usize> = (0..n as usize).collect();
    cluster.at(cluster.now, Step::Heal);
    for member in &all {
        cluster.at(cluster.now, Step::Start(*member, FORMAT));
        cluster.at(cluster.now, Step::List(*member, all.clone()));
    }
    cluster.run_until(cluster.now + QUIET);
    check_at_rest(&cluster, &all, seed);
    cluster.trace()
}

fn check_at_rest(cluster: &Cluster, all: &[usize], seed: u64) {
    for member in all {
        let engine = cluster.engine(*member).expect("a process");
        assert!(engine.is_ready(), "seed {seed}: member {member} serves");
        assert_eq!(
            cluster.held(*member),
            cluster.held(0),
            "seed {seed}, member {member}"
        );
        let n_orphans = cluster.registry(*member).n_orphans();
        assert_eq!(n_orphans, 0, "seed {seed}: orphans at member {member}");
    }
}

#[test]
fn whatever_breaks_all_members_hold_the_same_rows_afterwards() {
    let seeds = match number("ROLLCALL_SEED") {
        Some(seed) => seed..seed + 1,
        None => 0..number("ROLLCALL_SEEDS").unwrap_or(10),
    };
    for seed in seeds {
        println!("seed {seed}, trace {:016x}", run(seed));
    }
}
