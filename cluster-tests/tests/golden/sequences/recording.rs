//! Replays the sequences whose answers by Nacos are recorded. Where a listed difference applies, the file also has ours.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::wait::try_eventually;
use parking_lot::Mutex;

use super::comparison::Played;
use super::differences::DIFFERENCES;
use super::rollcall_nodes::RollcallNodes;
use super::round::Round;

fn path() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("golden/sequences-nacos-2.5.1.jsonl")
}

pub(super) fn save(all: &[Played]) -> Result<()> {
    let lines = all.iter().map(|played| Ok(serde_json::to_string(played)? + "\n"));
    Ok(std::fs::write(path(), lines.collect::<Result<String>>()?)?)
}

fn load() -> Result<Vec<Played>> {
    std::fs::read_to_string(path())?
        .lines()
        .map(|line| Ok(serde_json::from_str(line)?))
        .collect()
}

/// Equal silence proves nothing: each reader must have seen a value. And each entry of the list must be needed.
pub(super) fn check_coverage(all: &[Played]) -> Result<()> {
    let reads = || {
        all.iter()
            .flat_map(|played| &played.seen)
            .flat_map(|seen| &seen.nacos)
    };
    let has_value = |value: &str| !["", "no list"].contains(&value);
    let heard: BTreeSet<_> = reads()
        .filter(|(_, value)| has_value(value))
        .map(|(read, _)| read)
        .collect();
    let silent: BTreeSet<_> = reads()
        .map(|(read, _)| read)
        .filter(|read| !heard.contains(read))
        .collect();
    ensure!(
        silent.is_empty(),
        "these readers have never seen a value at Nacos: {silent:?}"
    );
    let shown: BTreeSet<_> = all.iter().flat_map(Played::listed).map(|it| it.name).collect();
    let unused: Vec<_> = DIFFERENCES
        .iter()
        .filter(|it| !shown.contains(it.name))
        .map(|it| (it.name, it.reason))
        .collect();
    ensure!(
        unused.is_empty(),
        "no sequence shows these listed differences: {unused:#?}"
    );
    Ok(())
}

#[test]
fn the_recording_differs_from_nacos_only_as_listed() -> Result<()> {
    let all = load()?;
    for played in &all {
        for n_steps in 1..=played.seen.len() {
            let so_far = Played {
                seen: played.seen[..n_steps].to_vec(),
                ..played.clone()
            };
            ensure!(
                so_far.unlisted().is_empty(),
                "step {n_steps} of {}: {:?}",
                played.sequence,
                so_far.unlisted()
            );
        }
    }
    check_coverage(&all)
}

#[tokio::test]
async fn recorded_sequences_are_answered_as_by_nacos_or_as_listed() -> Result<()> {
    let (all, rollcall) = (load()?, RollcallNodes::start().await?);
    let sequences: Vec<_> = all.iter().map(|played| played.sequence.clone()).collect();
    let mut round = Round::begin(&rollcall.side, &sequences).await?;
    for at in 0..all.iter().map(|played| played.seen.len()).max().unwrap_or(0) {
        let numbers = Vec::from_iter((0..all.len()).filter(|number| at < all[*number].seen.len()));
        round.write(&numbers, at).await?;
        rollcall.settle().await?;
        let open = Mutex::new(numbers);
        // One attempt reads all sequences, which takes long on a busy machine.
        try_eventually(6 * SOON, || async {
            let numbers = open.lock().clone();
            let (mut differing, mut report) = (Vec::new(), String::new());
            for (number, seen) in round.read(&numbers, at).await? {
                let (recorded, sequence) = (&all[number].seen[at], &sequences[number]);
                for (read, of_nacos) in &recorded.nacos {
                    let wanted = recorded.rollcall.get(read).unwrap_or(of_nacos);
                    if seen.get(read) != Some(wanted) {
                        report += &format!(
                            "\n{read}: want {wanted:?}, got {:?} in {sequence}",
                            seen.get(read)
                        );
                        differing.push(number);
                    }
                }
            }
            differing.dedup();
            *open.lock() = differing;
            ensure!(report.is_empty(), "after step {}:{report}", at + 1);
            Ok(())
        })
        .await?;
    }
    Ok(())
}
