//! Says whether the data still fit on a disk, with all that it takes to send them to another member. Pure.
//!
//! The peak comes at a member that receives a snapshot. Its disk then has its own files, the snapshot, and a second copy of the
//! present contents, because these replace the old ones in one transaction. The leader needs the first two.

use std::time::Duration;

use tokio::time::Instant;

use crate::disk_space::DiskSpace;

/// Space for the log, in bytes. On a small disk it is compacted sooner, and gets a quarter.
const LOG_ROOM: u64 = 80 << 20;
/// Space that only small writes may use, so that uploads do not block a change of a configuration. At most an eighth of the disk.
const HEADROOM: u64 = 32 << 20;
/// Largest write that may use it, in bytes.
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

/// The data of this node, and its disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DiskBudget {
    pub(crate) disk: DiskSpace,
    pub(crate) contents: ContentSizes,
    /// Size of all rows but the contents, in bytes.
    pub(crate) other_rows: u64,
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
            other_rows: disk.rows,
        }
    }

    /// The bytes that a disk with `usable` bytes lacks for a further small write.
    pub(crate) fn lacking_for_small(&self, usable: u64) -> u64 {
        self.peak(usable).saturating_sub(usable)
    }

    /// The same for any write.
    pub(crate) fn lacking(&self, usable: u64) -> u64 {
        (self.peak(usable) + HEADROOM.min(usable / 8)).saturating_sub(usable)
    }

    /// True when the files should shrink: space is short, or the file of texts wastes more than is left. In a burst of writes,
    /// the file of rows would take the rest sooner than a shortage can be mended.
    pub(crate) fn wants_smaller_files(&self, usable: u64) -> bool {
        let most_used = self.contents.history * 2 + self.contents.present_pages;
        let unused = self.disk.texts.saturating_sub(most_used);
        self.lacking(usable.saturating_sub(unused)) > 0
    }

    fn peak(&self, usable: u64) -> u64 {
        let DiskBudget { disk, contents, .. } = self;
        // These rows get a second copy too. In a burst of writes their file is far larger, because contents pass through it.
        let other_rows = disk.rows.min(self.other_rows * 2);
        let snapshot = other_rows + contents.history + contents.present;
        disk.rows + disk.texts + snapshot + contents.present_pages + LOG_ROOM.min(usable / 4)
    }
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
    /// [`of_majority`] for this node and the voters that answer.
    pub(crate) usable_at_majority: u64,
    /// The last count of the contents, after the number of entries that were applied then.
    pub(crate) contents: Option<(u64, ContentSizes)>,
    /// The same for [`DiskBudget::other_rows`].
    pub(crate) other_rows: Option<(u64, u64)>,
}

/// The space that most of these disks have. So one full disk of three stops no write.
pub(crate) fn of_majority(mut usable: Vec<u64>) -> Option<u64> {
    usable.sort_unstable();
    usable.get(usable.len().checked_sub(1)? / 2).copied()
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
            other_rows: MIB,
        }
    }

    #[test]
    fn pages_that_a_burst_has_left_are_in_no_snapshot() {
        assert_eq!(with_files(57, 100).lacking(300 * MIB), 0);
        let mut full_of_rows = with_files(57, 100);
        full_of_rows.other_rows = 40 * MIB;
        assert!(full_of_rows.lacking_for_small(300 * MIB) > 0);
    }

    #[test]
    fn files_shrink_before_space_is_short_if_they_waste_more_than_is_left() {
        let wasteful = with_files(3, 130);
        assert_eq!(wasteful.lacking(300 * MIB), 0);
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
        assert_eq!(of_majority(vec![9, 1, 8]), Some(8));
        assert_eq!(of_majority(vec![1, 9, 2]), Some(2));
        assert_eq!(of_majority(vec![9, 1]), Some(1));
        assert_eq!(of_majority(Vec::new()), None);
    }
}
