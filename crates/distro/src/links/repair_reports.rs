//! What digests have found and repaired: counts, and the newest repairs for operators.

use std::collections::VecDeque;

use rollcall_core::sync::Mutex;
use rollcall_core::{Count, MemberId, Metrics, Millis, Now};

/// Number of repairs that are remembered.
const MAX_REPAIRS: usize = 256;

/// Rows of one service, namespace or switch that differed from another member's and were repaired.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Repair {
    /// Wall time, in milliseconds since the Unix epoch.
    pub at: Millis,
    /// The member that has told how the rows should be.
    pub from: MemberId,
    /// What the rows are about.
    pub subject: String,
    /// Rows brought in or replaced.
    pub n_taken: u64,
    /// Rows removed because the member does not have them.
    pub n_removed: u64,
}

/// The newest repairs in order, and counts.
#[derive(Debug, Default)]
pub(crate) struct Repairs {
    newest: Mutex<VecDeque<Repair>>,
    /// Digests that agreed with what is held here.
    pub(super) agreed: Count,
    /// Digests that differed from what is held here.
    pub(super) differed: Count,
    /// Rows that a repair has brought or removed.
    pub(super) rows: Count,
    /// Rows of members out of reach that others have brought.
    pub(super) relayed: Count,
}

impl Repairs {
    /// Notes one row. Rows of one subject that are repaired one after the other are one entry.
    pub(crate) fn note(&self, from: MemberId, subject: String, is_removal: bool, now: Now) {
        let mut repairs = self.newest.lock();
        let is_same = repairs
            .back()
            .is_some_and(|last| last.from == from && last.subject == subject && last.at == now.wall);
        if !is_same {
            if repairs.len() == MAX_REPAIRS {
                repairs.pop_front();
            }
            repairs.push_back(Repair {
                at: now.wall,
                from,
                subject,
                n_taken: 0,
                n_removed: 0,
            });
        }
        if let Some(last) = repairs.back_mut() {
            let count = match is_removal {
                true => &mut last.n_removed,
                false => &mut last.n_taken,
            };
            *count += 1;
        }
    }

    pub(crate) fn all(&self) -> Vec<Repair> {
        self.newest.lock().iter().cloned().collect()
    }

    pub(crate) fn metrics(&self, out: &mut Metrics) {
        out.counter(
            "rollcall_digests_agreed",
            "Comparisons with a member that found the same data",
            &self.agreed,
        );
        out.counter(
            "rollcall_digests_differed",
            "Comparisons with a member that found different data",
            &self.differed,
        );
        out.counter(
            "rollcall_rows_repaired",
            "Instances added or removed by repair after a comparison",
            &self.rows,
        );
        out.counter(
            "rollcall_rows_relayed",
            "Instances of unreachable members that came through other members",
            &self.relayed,
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(wall: u64) -> Now {
        Now::at(Millis(0), Millis(wall))
    }

    #[test]
    fn rows_of_one_subject_are_one_entry_and_the_oldest_entries_go() {
        let repairs = Repairs::default();
        let from = MemberId(1);
        repairs.note(from, "a".into(), false, at(1));
        repairs.note(from, "a".into(), true, at(1));
        repairs.note(from, "a".into(), true, at(1));
        let all = repairs.all();
        assert_eq!(all.len(), 1);
        assert_eq!((all[0].n_taken, all[0].n_removed), (1, 2));

        for n in 0..300 {
            repairs.note(from, format!("s{n}"), false, at(2));
        }
        let all = repairs.all();
        assert_eq!(all.len(), MAX_REPAIRS);
        assert_eq!(all.last().map(|repair| repair.subject.as_str()), Some("s299"));
    }
}
