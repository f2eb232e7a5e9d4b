//! Random sequences of ordinary calls, which Rollcall must answer as a real Nacos does. `golden/README.md` says how to run them.
//!
//! | module | what it does |
//! |---|---|
//! | [`steps`], [`generator`] | a sequence, and that of a seed |
//! | [`differences`], [`service_state`] | the deliberate differences, and at which step a sequence meets one |
//! | [`side`], [`rollcall_nodes`], [`round`] | the servers, and many sequences in step at one of them |
//! | [`discovery`], [`configurations`] | the requests of each step and each reader |
//! | [`comparison`], [`shrinking`] | find differences from a running Nacos, and their fewest steps |
//! | [`recording`] | replays what Nacos has answered |

mod comparison;
mod configurations;
mod differences;
mod discovery;
mod generator;
mod recording;
mod rollcall_nodes;
mod round;
mod service_state;
mod shrinking;
mod side;
mod steps;

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};

use comparison::{Comparison, Played};
use differences::DIFFERENCES;
use generator::sequence_of;
use rollcall_nodes::RollcallNodes;
use side::Side;

/// Sequences that run in step.
const ROUND: usize = 250;
const DEFAULT_SEEDS: u64 = 1_000;
/// Fewer may give some reader no value.
const COVERING_SEEDS: u64 = 200;
/// Differences of each kind that are shrunk, and kinds.
const N_SHRUNK: (usize, usize) = (2, 8);

fn number_in(variable: &str) -> Result<Option<u64>> {
    let number = std::env::var(variable).ok().map(|text| text.parse());
    number
        .transpose()
        .with_context(|| format!("{variable} is no number"))
}

#[tokio::test]
#[ignore = "run by scripts/test.sh comparison"]
async fn random_sequences_differ_from_nacos_only_as_listed() -> Result<()> {
    let (nacos, rollcall) = (Side::nacos().await?, RollcallNodes::start().await?);
    let had_checks = nacos.set_checks(false).await?;
    let result = compare(&Comparison {
        nacos: &nacos,
        rollcall: &rollcall,
    })
    .await;
    nacos.set_checks(had_checks).await?;
    result
}

async fn compare(comparison: &Comparison<'_>) -> Result<()> {
    let first = number_in("ROLLCALL_SEED")?;
    let n_seeds = number_in("ROLLCALL_SEEDS")?.unwrap_or(if first.is_some() { 1 } else { DEFAULT_SEEDS });
    let first = first.unwrap_or_else(|| fastrand::u64(..1 << 32));
    println!("seeds {first} to {}", first + n_seeds - 1);
    let examples = DIFFERENCES.iter().map(|difference| difference.example());
    let sequences: Vec<_> = examples
        .chain((first..first + n_seeds).map(|seed| Ok(sequence_of(seed))))
        .collect::<Result<_>>()?;
    let mut all = Vec::new();
    for round in sequences.chunks(ROUND) {
        let played = comparison.play(round).await?;
        played
            .iter()
            .filter(|it| !it.unlisted().is_empty())
            .for_each(|it| report(it, "differs"));
        all.extend(played);
        let n_unlisted = all.iter().filter(|played| !played.unlisted().is_empty()).count();
        println!(
            "{} of {} sequences played, {n_unlisted} with a difference that is not listed",
            all.len(),
            sequences.len()
        );
    }
    println!(
        "{} steps compared",
        all.iter().map(|played| played.seen.len()).sum::<usize>()
    );
    let mut kinds: BTreeMap<String, Vec<Played>> = BTreeMap::new();
    for played in all.iter().filter(|played| !played.unlisted().is_empty()) {
        let call = played.sequence.steps[played.seen.len() - 1].call;
        kinds
            .entry(format!("{} after {call:?}", played.unlisted().join(", ")))
            .or_default()
            .push(played.clone());
    }
    for (kind, found) in &kinds {
        let seeds: Vec<_> = found.iter().take(5).map(|played| played.sequence.seed).collect();
        println!("{} differ in {kind}, as the seeds {seeds:?}", found.len());
    }
    let chosen = kinds
        .values()
        .take(N_SHRUNK.1)
        .flat_map(|found| found.iter().take(N_SHRUNK.0));
    let chosen: Vec<_> = chosen.cloned().collect();
    for (found, shrunk) in chosen.iter().zip(shrinking::shrink(comparison, &chosen).await?) {
        report(
            shrunk.as_ref().unwrap_or(found),
            if shrunk.is_some() {
                "shrinks to"
            } else {
                "did not differ again"
            },
        );
    }
    ensure!(
        kinds.is_empty(),
        "Rollcall differs from Nacos. ROLLCALL_SEED=n repeats a seed"
    );
    if n_seeds >= COVERING_SEEDS {
        recording::check_coverage(&all)?;
    }
    match std::env::var_os("ROLLCALL_RECORD") {
        Some(_) => recording::save(&all),
        None => Ok(()),
    }
}

fn report(played: &Played, how: &str) {
    println!("\nseed {} {how}: {}", played.sequence.seed, played.sequence);
    for (seen, read) in played
        .seen
        .last()
        .into_iter()
        .flat_map(|seen| played.unlisted().into_iter().map(move |read| (seen, read)))
    {
        println!(
            "  step {}, {read}: Nacos {:?}, Rollcall {:?}",
            played.seen.len(),
            seen.nacos[read],
            seen.rollcall[read]
        );
    }
}
