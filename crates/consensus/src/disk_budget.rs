//! Says whether the data still fit on a disk, with all that it takes to send them to another member. Pure.
//!
//! The peak comes at a member that receives a snapshot. Its disk then has its own files, the snapshot, and a second copy of the
//! present contents, because these replace the old ones in one transaction. The leader needs the first two.
//!
//! Invariant: no write is refused for the sake of data that may be dropped. So a refusal counts only the *essential* data, and the
//! history and the texts of closed proposals get what these leave. Both are computed from the sizes of contents, because files shrink
//! only at a compaction.

use std::time::Duration;

use tokio::time::Instant;

use crate::disk_space::DiskSpace;

/// Space for the log, in bytes. On a small disk it is compacted sooner, and gets a quarter.
const LOG_ROOM: u64 = 80 << 20;
/// Space that only small writes may use, so that uploads do not block a change of a configuration. At most an eighth of the disk.
const HEADROOM: u64 = 32 << 20;
/// Space in the file of rows for contents on their way to their own file. At most a sixteenth of the disk.
const PASSAGE: u64 = 16 << 20;
/// Space that a byte of the history needs: twice for its pages, and once in a snapshot.
const HISTORY_FACTOR: u64 = 3;
/// The same for the text of a proposal, which is among the rows, and gets a second copy with them.
const PROPOSAL_FACTOR: u64 = 4;
/// Largest write that may use the headroom, in bytes.
pub(crate) const SMALL_WRITE: usize = 64 << 10;
/// Time for which a disk may seem smaller than it is. A removed file has left its directory before its blocks are free, and a
/// compaction removes a snapshot and most of the log at once.
const DIP: Duration = Duration::from_secs(2);

/// The sizes of the contents of configurations, prompts and skills, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ContentSizes {
    pub(crate) history: u64,
    pub(crate) present: u64,
    /// What the present ones take in a file of redb, whose pages have powers of two.
    pub(crate) present_pages: u64,
}

impl ContentSizes {
    pub(crate) fn add_present(&mut self, size: u64) {
        const KEY_AND_HEADER: u64 = 32;
        self.present += size;
        self.present_pages += (size + KEY_AND_HEADER).next_power_of_two();
    }
}

/// The sizes of all rows but the contents, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RowSizes {
    pub(crate) essential: u64,
    /// The rows of the history, which [`ContentSizes::history`] counts too.
    pub(crate) history: u64,
    pub(crate) closed_texts: u64,
    /// The part of [`ContentSizes::history`] that webhooks await, and that is therefore essential.
    pub(crate) awaited: u64,
}

/// How much may stay of the data that can be dropped, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Allowance {
    /// Of the texts of closed proposals.
    pub closed_texts: u64,
    /// Of the history.
    pub history: u64,
}

/// The data of this node, and its disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DiskBudget {
    pub(crate) disk: DiskSpace,
    pub(crate) contents: ContentSizes,
    pub(crate) rows: RowSizes,
}

impl DiskBudget {
    /// The most that files of this size can hold, whose rows then need not be counted.
    pub(crate) fn at_most(disk: DiskSpace) -> DiskBudget {
        let files = disk.rows + disk.texts;
        let contents = ContentSizes {
            history: 0,
            present: files,
            present_pages: files * 2,
        };
        DiskBudget {
            disk,
            contents,
            rows: RowSizes {
                essential: disk.rows,
                ..RowSizes::default()
            },
        }
    }

    /// True when all data fit on a disk with `usable` bytes, in their present files.
    pub(crate) fn fits(&self, usable: u64) -> bool {
        self.peak(usable) + headroom(usable) <= usable
    }

    /// The bytes that such a disk lacks for a further small write, whatever is dropped.
    pub(crate) fn lacking_for_small(&self, usable: u64) -> u64 {
        self.essential(usable).saturating_sub(usable)
    }

    /// The same for any write.
    pub(crate) fn lacking(&self, usable: u64) -> u64 {
        (self.essential(usable) + headroom(usable)).saturating_sub(usable)
    }

    /// The bytes that the disk of this node lacks. What it keeps depends on the `usable` bytes of a majority.
    pub(crate) fn own_lacking(&self, usable: u64) -> u64 {
        let own = self.disk.usable;
        let kept = self.droppable().min(self.room(usable).unwrap_or(u64::MAX));
        let needed = (self.essential(own) + kept).min(self.peak(own));
        self.lacking(own).max(needed.saturating_sub(own))
    }

    /// What may stay, if that is less than there is. `None` also if no write would pass without any of it.
    pub(crate) fn allowance(&self, usable: u64) -> Option<Allowance> {
        let room = self.room(usable)?;
        (!self.fits(usable) && self.droppable() > room).then(|| Allowance {
            closed_texts: room.saturating_sub(self.droppable_history()) / PROPOSAL_FACTOR,
            history: self.rows.awaited + room / HISTORY_FACTOR,
        })
    }

    /// The space that the essential data leave. Half of the headroom is included if no more is left, so that an undo stays possible.
    fn room(&self, usable: u64) -> Option<u64> {
        let spare = usable.checked_sub(self.essential(usable))?;
        Some(
            spare
                .saturating_sub(headroom(usable))
                .max(spare.min(headroom(usable) / 2)),
        )
    }

    fn droppable(&self) -> u64 {
        self.droppable_history() + self.rows.closed_texts * PROPOSAL_FACTOR
    }

    fn droppable_history(&self) -> u64 {
        self.contents.history.saturating_sub(self.rows.awaited) * HISTORY_FACTOR
    }

    /// The peak if all else is dropped, and the files are compacted.
    fn essential(&self, usable: u64) -> u64 {
        let DiskBudget { disk, contents, rows } = self;
        let pages = contents.present_pages + rows.awaited * 2;
        let files = (disk.rows + disk.texts).min(pages + rows.essential * 2 + PASSAGE.min(usable / 16));
        let snapshot = disk.rows.min(rows.essential * 2) + rows.awaited + contents.present;
        files + snapshot + contents.present_pages + log_room(usable)
    }

    /// True when the files should shrink: space is short, or the file of texts wastes more than is left. In a burst of writes,
    /// the file of rows would take the rest sooner than a shortage can be mended.
    pub(crate) fn wants_smaller_files(&self, usable: u64) -> bool {
        let most_used = self.contents.history * 2 + self.contents.present_pages;
        let unused = self.disk.texts.saturating_sub(most_used);
        !self.fits(usable.saturating_sub(unused))
    }

    fn peak(&self, usable: u64) -> u64 {
        let DiskBudget { disk, contents, rows } = self;
        // These rows get a second copy too. In a burst of writes their file is far larger, because contents pass through it.
        let other_rows = disk
            .rows
            .min((rows.essential + rows.history + rows.closed_texts) * 2);
        let snapshot = other_rows + contents.history + contents.present;
        disk.rows + disk.texts + snapshot + contents.present_pages + log_room(usable)
    }
}

fn log_room(usable: u64) -> u64 {
    LOG_ROOM.min(usable / 4)
}

fn headroom(usable: u64) -> u64 {
    HEADROOM.min(usable / 8)
}

/// The most usable space that was measured in the present period of [`DIP`], and in the one before.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RecentSpace {
    began: Option<Instant>,
    present: u64,
    previous: u64,
}

impl RecentSpace {
    /// Notes a measurement, and returns the space that counts: more at once, and less when it has lasted.
    pub(crate) fn note(&mut self, usable: u64, now: Instant) -> u64 {
        if self.began.is_none_or(|began| now - began >= DIP) {
            self.began = Some(now);
            self.previous = std::mem::take(&mut self.present);
        }
        self.present = self.present.max(usable);
        self.present.max(self.previous)
    }
}

/// What a node has last found out about the disks.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DiskMeasurement {
    /// `None` before the first measurement, and if the system does not tell the free space.
    pub(crate) budget: Option<DiskBudget>,
    pub(crate) recent: RecentSpace,
    /// [`of_majority`] for all voters.
    pub(crate) usable_at_majority: u64,
    /// The last count of the contents, after the number of entries that were applied then.
    pub(crate) contents: Option<(u64, ContentSizes)>,
    /// The same for the other rows.
    pub(crate) rows: Option<(u64, RowSizes)>,
}

/// The space that most of these disks have. So one full disk of three stops no write. One that has not said counts as having room.
pub(crate) fn of_majority(disks: impl Iterator<Item = Option<u64>>) -> u64 {
    const AMPLE: u64 = u64::MAX / 2;
    let mut usable = Vec::from_iter(disks.map(|usable| usable.unwrap_or(AMPLE)));
    usable.sort_unstable();
    let median = usable.get(usable.len().saturating_sub(1) / 2);
    median.copied().unwrap_or(AMPLE)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn with_skills(n_skills: u64) -> DiskBudget {
        let mut contents = ContentSizes::default();
        (0..n_skills).for_each(|_| contents.add_present(5_500_000));
        let disk = DiskSpace {
            usable: 0,
            rows: MIB,
            texts: n_skills * 8 * MIB,
        };
        DiskBudget {
            contents,
            ..DiskBudget::at_most(disk)
        }
    }

    /// A history of 20 MiB, and 1 MiB of other rows, in files of so many mebibytes.
    fn with_files(rows: u64, texts: u64) -> DiskBudget {
        let disk = DiskSpace {
            usable: 0,
            rows: rows * MIB,
            texts: texts * MIB,
        };
        let contents = ContentSizes {
            history: 20 * MIB,
            ..ContentSizes::default()
        };
        DiskBudget {
            disk,
            contents,
            rows: RowSizes {
                essential: MIB,
                ..RowSizes::default()
            },
        }
    }

    #[test]
    fn pages_that_a_burst_has_left_are_in_no_snapshot() {
        assert!(with_files(57, 100).fits(300 * MIB));
        let mut full_of_rows = with_files(57, 100);
        full_of_rows.rows.essential = 40 * MIB;
        assert!(full_of_rows.peak(300 * MIB) > 300 * MIB);
    }

    #[test]
    fn files_shrink_before_space_is_short_if_they_waste_more_than_is_left() {
        let wasteful = with_files(3, 130);
        assert!(wasteful.fits(300 * MIB));
        assert!(wasteful.wants_smaller_files(300 * MIB));
        assert!(!wasteful.wants_smaller_files(900 * MIB));
        assert!(!with_files(3, 40).wants_smaller_files(130 * MIB));
        assert!(with_files(3, 40).wants_smaller_files(100 * MIB));
    }

    #[test]
    fn uploads_end_before_a_snapshot_would_not_fit_and_small_writes_later() {
        let usable = 900 * MIB;
        assert_eq!(with_skills(25).lacking(usable), 0);
        let first_refused = (0..).map(with_skills).find(|it| it.lacking(usable) > 0).unwrap();
        assert_eq!(first_refused.lacking_for_small(usable), 0);
        assert!(with_skills(60).lacking_for_small(usable) > 0);
    }

    #[test]
    fn an_empty_store_fits_on_a_tiny_disk() {
        assert_eq!(with_skills(0).lacking(8 * MIB), 0);
    }

    #[test]
    fn a_dip_of_the_usable_space_never_counts_and_a_lasting_loss_does() {
        let (start, step) = (Instant::now(), DIP / 4);
        for first in 1..10 {
            let (mut dipping, mut losing) = (RecentSpace::default(), RecentSpace::default());
            for n in 0..20 {
                let (now, is_dip) = (start + step * n, (first..first + 4).contains(&n));
                assert_eq!(dipping.note(if is_dip { 531 } else { 764 }, now), 764);
                let counted = losing.note(if n < first { 764 } else { 531 }, now);
                assert!(n < first + 8 || counted == 531, "{first} {n}");
            }
            assert_eq!(losing.note(900, start + step * 20), 900);
        }
    }

    #[test]
    fn a_minority_of_the_disks_decides_nothing() {
        let of = |disks: &[u64]| of_majority(disks.iter().map(|usable| Some(*usable)));
        assert_eq!([of(&[9, 1, 8]), of(&[1, 9, 2]), of(&[9, 1])], [8, 2, 1]);
    }

    #[test]
    fn a_voter_that_does_not_answer_counts_as_having_room() {
        assert_eq!(of_majority([Some(1), None, Some(9)].into_iter()), 9);
        let alone = of_majority([Some(1), None, None].into_iter());
        assert_eq!(with_history(457).allowance(alone), None);
    }

    /// So many mebibytes of history, in a file that is a tenth larger.
    fn with_history(history: u64) -> DiskBudget {
        let mut budget = with_files(20, history * 11 / 10);
        budget.contents.history = history * MIB;
        budget
    }

    /// DE-14
    #[test]
    fn the_history_refuses_no_write_and_is_cut_once_although_its_file_stays() {
        let (mut budget, usable) = (with_history(457), 1_024 * MIB);
        assert_eq!(with_history(400).allowance(usable), None);
        assert_eq!(budget.lacking(usable), 0);
        let allowed = budget.allowance(usable).unwrap().history;
        assert_eq!(allowed / MIB, 297);
        (budget.contents.history, budget.disk.texts) = (allowed, 900 * MIB);
        assert_eq!((budget.allowance(usable), budget.lacking(usable)), (None, 0));
        assert!(budget.wants_smaller_files(usable));
    }

    /// SF-9
    #[test]
    fn the_texts_of_closed_proposals_go_before_any_history() {
        let (mut budget, usable) = (with_history(20), 200 * MIB);
        (budget.rows.closed_texts, budget.disk.rows) = (64 * MIB, 70 * MIB);
        assert_eq!(budget.lacking(usable), 0);
        let allowance = budget.allowance(usable).unwrap();
        assert!(
            allowance.closed_texts / MIB == 12 && allowance.history > 20 * MIB,
            "{allowance:?}"
        );
        budget.contents.history = 50 * MIB;
        let allowance = budget.allowance(usable).unwrap();
        assert!(
            allowance.closed_texts == 0 && allowance.history < 50 * MIB,
            "{allowance:?}"
        );
    }

    #[test]
    fn nothing_is_dropped_if_no_write_would_pass_and_some_history_stays_while_small_ones_do() {
        let usable = 900 * MIB;
        let beside_history = |n_skills| {
            let mut budget = with_skills(n_skills);
            budget.contents.history = 100 * MIB;
            budget.disk.texts += 100 * MIB;
            budget
        };
        for budget in (30..50).map(beside_history) {
            let passes = budget.lacking_for_small(usable) == 0;
            assert_eq!(budget.allowance(usable).is_some(), passes, "{budget:?}");
        }
        let without_uploads = (0..)
            .map(beside_history)
            .find(|it| it.lacking(usable) > 0)
            .unwrap();
        assert!(without_uploads.allowance(usable).unwrap().history > 3 * MIB);
    }

    #[test]
    fn history_that_webhooks_await_is_essential() {
        let (mut budget, usable) = (with_history(457), 1_024 * MIB);
        budget.rows.awaited = 457 * MIB;
        assert!(budget.lacking_for_small(usable) > 0);
        assert_eq!(budget.allowance(usable), None);
    }

    #[test]
    fn only_a_disk_that_is_smaller_than_most_lacks_room_for_the_history() {
        let mut budget = with_history(457);
        budget.disk.usable = 1_020 * MIB;
        assert_eq!(budget.own_lacking(1_024 * MIB), 0);
        assert!(budget.own_lacking(5_000 * MIB) > 0);
    }
}
