//! Deregistrations that a member passes on, because the log that has them may not reach the peer: its writer is dead or out of
//! the peer's reach, or the peer has fallen out of it. No digest covers tombstones, nor the orphans that they end.

use std::collections::BTreeMap;

use rollcall_core::registry::{N_BUCKETS, RowOp};
use rollcall_core::{MemberId, Millis, Registry};

/// What a link has taken within this time before it broke may not have arrived. A link that stalls is given up sooner.
const IN_FLIGHT_WINDOW: Millis = Millis::secs(15);

/// The deregistrations that are passed on over one link.
#[derive(Debug, Default)]
pub(crate) struct PassedOn {
    /// By the member that took them.
    rounds: BTreeMap<MemberId, Round>,
    /// When the link last took some.
    last_sent: Option<Millis>,
}

/// One walk through all buckets.
#[derive(Clone, Copy, Debug, Default)]
struct Round {
    /// What has come before this time was in an earlier round.
    since: Millis,
    /// When the first bucket was read; `None` before that.
    began: Option<Millis>,
    next_bucket: usize,
    /// Another round follows this one.
    is_repeated: bool,
}

impl PassedOn {
    /// Has the deregistrations of `writer` sent that this link has not had yet.
    pub(crate) fn add(&mut self, writer: MemberId) {
        let round = self.rounds.entry(writer).or_default();
        round.is_repeated = round.began.is_some();
    }

    /// What the next link must pass on. Nothing acknowledges these frames, so all rounds begin again if one may be lost.
    pub(super) fn for_next_link(&self, now: Millis) -> Self {
        let may_be_lost = self.has_work()
            || self
                .last_sent
                .is_some_and(|sent| now.since(sent) <= IN_FLIGHT_WINDOW);
        let writers = self.rounds.keys().filter(|_| may_be_lost);
        PassedOn {
            rounds: writers.map(|writer| (*writer, Round::default())).collect(),
            last_sent: None,
        }
    }

    pub(super) fn has_work(&self) -> bool {
        self.rounds
            .values()
            .any(|round| round.next_bucket < N_BUCKETS || round.is_repeated)
    }

    /// The next bucket that has any, with its deregistrations.
    pub(super) fn next(&mut self, registry: &Registry, now: Millis) -> Option<(u16, Vec<RowOp>)> {
        for (writer, round) in &mut self.rounds {
            while round.next_bucket < N_BUCKETS || round.is_repeated {
                if round.next_bucket == N_BUCKETS {
                    // A call that began a moment before the last round may have written after it.
                    *round = Round {
                        since: round.began.unwrap_or_default() - Millis::secs(1),
                        ..Round::default()
                    };
                }
                round.began.get_or_insert(now);
                let bucket = round.next_bucket;
                round.next_bucket += 1;
                let rows = registry.bucket_deregistrations(bucket, *writer, round.since);
                if !rows.is_empty() {
                    self.last_sent = Some(now);
                    return Some((bucket as u16, rows));
                }
            }
        }
        None
    }
}
