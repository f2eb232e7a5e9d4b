//! Plays the same sequences at Nacos and at Rollcall, and compares all reads after each step.

use std::time::{Duration, Instant};

use anyhow::Result;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use super::differences::{Difference, excuses};
use super::rollcall_nodes::RollcallNodes;
use super::round::Round;
use super::side::{Observation, Side};
use super::steps::Sequence;

/// Nacos shows a change half a second after its write, and gives no sign when it has shown all.
const NACOS_DELAY: Duration = Duration::from_secs(1);
/// After this time, each server may remove an empty service, or an override without its instance.
const CLEANING: Duration = Duration::from_mins(1);
/// Reads after which a difference counts. A busy Nacos needs several seconds.
const MAX_READS: usize = 8;
/// Reads after which a listed difference counts.
const READS_OF_LISTED: usize = 3;

/// What both sides have shown after one step.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Compared {
    pub(super) nacos: Observation,
    /// Only the reads in which Rollcall differs.
    #[serde(default, skip_serializing_if = "Observation::is_empty")]
    pub(super) rollcall: Observation,
}

impl Compared {
    fn of(nacos: Observation, mut rollcall: Observation) -> Self {
        rollcall.retain(|read, ours| nacos.get(read) != Some(ours));
        Compared { nacos, rollcall }
    }

    /// The reads that differ, although none of the `listed` differences concerns them.
    fn unlisted(&self, listed: &[&Difference]) -> Vec<&str> {
        let reads = self.rollcall.keys().map(String::as_str);
        reads
            .filter(|read| !listed.iter().any(|difference| difference.concerns(read)))
            .collect()
    }
}

/// A sequence, as far as it was played: up to its end, or to a difference.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Played {
    pub(super) sequence: Sequence,
    pub(super) seen: Vec<Compared>,
}

impl Played {
    /// The reads that differ after the last step without being listed.
    pub(super) fn unlisted(&self) -> Vec<&str> {
        let last = self.seen.iter().zip(excuses(&self.sequence)).next_back();
        last.map(|(seen, listed)| seen.unlisted(&listed))
            .unwrap_or_default()
    }

    /// The listed differences that it has shown.
    pub(super) fn listed(&self) -> Vec<&'static Difference> {
        let steps = self.seen.iter().zip(excuses(&self.sequence));
        let shown = steps.flat_map(|(seen, listed)| {
            listed
                .into_iter()
                .filter(|it| seen.rollcall.keys().any(|read| it.concerns(read)))
        });
        shown.collect()
    }

    fn goes_on(&self) -> bool {
        let n_steps = self.seen.len();
        let listed = excuses(&self.sequence);
        let has_ended = listed
            .iter()
            .take(n_steps)
            .flatten()
            .any(|difference| difference.ends_sequence());
        n_steps < self.sequence.steps.len() && !has_ended && self.unlisted().is_empty()
    }
}

/// Both sides.
pub(super) struct Comparison<'a> {
    pub(super) nacos: &'a Side,
    pub(super) rollcall: &'a RollcallNodes,
}

impl Comparison<'_> {
    /// On a busy machine a round may outlast [`CLEANING`]. Then its differences may be those of time, and are played again.
    pub(super) async fn play(&self, sequences: &[Sequence]) -> Result<Vec<Played>> {
        let began = Instant::now();
        let mut all = self.play_round(sequences).await?;
        let doubtful: Vec<_> = all
            .iter_mut()
            .filter(|played| !played.unlisted().is_empty())
            .collect();
        if began.elapsed() > CLEANING && !doubtful.is_empty() {
            let sequences: Vec<_> = doubtful.iter().map(|played| played.sequence.clone()).collect();
            for (played, again) in doubtful.into_iter().zip(self.play_round(&sequences).await?) {
                *played = again;
            }
        }
        Ok(all)
    }

    async fn play_round(&self, sequences: &[Sequence]) -> Result<Vec<Played>> {
        let mut theirs = Round::begin(self.nacos, sequences).await?;
        let mut ours = Round::begin(&self.rollcall.side, sequences).await?;
        let unplayed = |sequence: &Sequence| Played {
            sequence: sequence.clone(),
            seen: Vec::new(),
        };
        let mut all: Vec<_> = sequences.iter().map(unplayed).collect();
        for at in 0..usize::MAX {
            let mut open = Vec::from_iter((0..all.len()).filter(|number| all[*number].goes_on()));
            if open.is_empty() {
                break;
            }
            theirs.write(&open, at).await?;
            let delay = sleep(NACOS_DELAY);
            ours.write(&open, at).await?;
            self.rollcall.settle().await?;
            delay.await;
            for n_reads in 1..=MAX_READS {
                let (of_nacos, of_rollcall) = tokio::try_join!(theirs.read(&open, at), ours.read(&open, at))?;
                open.clear();
                for ((number, nacos), rollcall) in of_nacos.into_iter().zip(of_rollcall.into_values()) {
                    let (played, seen) = (&mut all[number], Compared::of(nacos, rollcall));
                    let is_equal = seen.rollcall.is_empty();
                    played.seen.truncate(at);
                    played.seen.push(seen);
                    if !is_equal && (n_reads < READS_OF_LISTED || !played.unlisted().is_empty()) {
                        open.push(number);
                    }
                }
                if open.is_empty() {
                    break;
                }
                sleep(NACOS_DELAY).await;
            }
        }
        tokio::try_join!(theirs.end(), ours.end())?;
        Ok(all)
    }
}
