//! Deregistrations that a member passes on, because the log that has them may not reach the peer: its writer is dead or out of
//! the peer's reach, or the peer has fallen out of it. No digest covers tombstones, nor the orphans that they end.

use std::collections::BTreeMap;

use rollcall_core::registry::{N_BUCKETS, RowOp};
use rollcall_core::{MemberId, Millis, Registry};

/// The deregistrations that are passed on over one link, by the member that took them.
#[derive(Debug, Default)]
pub(crate) struct PassedOn(BTreeMap<MemberId, Round>);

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
        let round = self.0.entry(writer).or_default();
        round.is_repeated = round.began.is_some();
    }

    pub(super) fn has_work(&self) -> bool {
        self.0
            .values()
            .any(|round| round.next_bucket < N_BUCKETS || round.is_repeated)
    }

    /// The next bucket that has any, with its deregistrations.
    pub(super) fn next(&mut self, registry: &Registry, now: Millis) -> Option<(u16, Vec<RowOp>)> {
        for (writer, round) in &mut self.0 {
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
                    return Some((bucket as u16, rows));
                }
            }
        }
        None
    }
}
