//! Decides when each file is replayed.
//!
//! Files take turns, and only their waits overlap. So a node has a core when its timers are due.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use anyhow::{Result, anyhow};
use cluster_tests::wall_clock::WallClock;

use crate::case::Case;
use crate::compare::Comparison;
use crate::files;
use crate::known_differences::KnownDifferences;
use crate::node_clock::NodeClock;
use crate::replay::replay;

/// The cases of a file with our answers, or why the file could not be finished.
type Replayed = Result<Vec<(Case, Comparison)>>;

/// Replays these files, the longest first. Each begins when the one before it ends or first waits.
///
/// # Errors
/// The recordings cannot be read.
pub(crate) fn replay_all(
    names: impl Iterator<Item = &'static str>,
    differences: &KnownDifferences,
) -> Result<BTreeMap<&'static str, Replayed>> {
    let loaded = names.map(|file| Ok((file, files::load(file)?)));
    let mut recordings: Vec<_> = loaded.collect::<Result<_>>()?;
    recordings.sort_by_key(|(_, cases)| Reverse(cases.iter().map(Case::waiting_time).sum::<Duration>()));

    let first_clock = WallClock::prepare()?;
    let mut threads = Vec::new();
    for (file, mut cases) in recordings {
        for case in &mut cases {
            case.may_differ = differences.covers(&(file.to_owned(), case.name.clone()));
        }
        let clock = NodeClock(first_clock.prepare_another()?);
        let (waits, turn_end) = mpsc::channel();
        // Starting and killing a node block the thread, so files share none.
        let thread = thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()?;
            runtime.block_on(replay(file, cases, clock, || {
                // Nobody listens after the first wait.
                let _ = waits.send(());
            }))
        });
        // An error means that the file has ended.
        let _ = turn_end.recv();
        threads.push((file, thread));
    }
    let ended = threads.into_iter().map(|(file, thread)| {
        let replayed = thread
            .join()
            .unwrap_or_else(|_| Err(anyhow!("the replay panicked")));
        (file, replayed)
    });
    Ok(ended.collect())
}
