//! Gives the space of removed rows back to the file system. redb uses their pages again, but a snapshot is a file of its own.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;

use rollcall_os::files::free_space;

use super::Database;
use crate::state::redb_file::RedbFile;
use crate::tables::RowsError;

impl Database {
    fn files(&self) -> impl Iterator<Item = &RedbFile> {
        self.texts.file().into_iter().chain([&self.file])
    }

    /// Shrinks the files that crowd the disk. Call this before anybody reads, and before entries are applied that need the space.
    pub(in crate::state) fn shrink(&self) -> Result<(), RowsError> {
        for file in self.files() {
            if file.crowds_the_disk(self.batch / 8) {
                while self.move_texts()? {}
                file.shrink()?;
            }
        }
        Ok(())
    }

    /// Shrinks the files for which that is worth a pause of reads and writes. False when it must be tried again later.
    pub(in crate::state) fn reclaim(&self) -> Result<bool, RowsError> {
        let free = || free_space(self.file.path()).unwrap_or_default();
        // An error of a full disk would close the files.
        if free() < self.batch / 8 {
            return Ok(false);
        }
        while self.move_texts()? {}
        let (_moving, mut is_done) = (self.moving.lock(), true);
        for file in self.files() {
            let is_state = file.path() == self.file.path();
            let count = || file.pages(|open| if is_state { self.restore(open) } else { Ok(()) });
            let pages = count()?;
            // Pages move to the front before the file is cut, some more than once, and redb writes one more to find the end. Each
            // that lands in a hole takes further space. The file of texts doubles only when it is full, so its first half has none.
            let in_holes = match is_state {
                true => pages.used * 3,
                false => (pages.used + self.batch * 4).saturating_sub(pages.length / 2),
            };
            if pages.reclaimable < self.batch / 2 || free() / 4 * 3 < in_holes.min(pages.holes) {
                continue;
            }
            // If the disk fills up all the same, this much is left for removals.
            let held_back = hold_back(&file.path().with_extension("spared"), self.batch.min(free() / 4))?;
            let has_shrunk = file.shrink()?;
            drop(held_back);
            match has_shrunk {
                true => file.note_unshrinkable(count()?.reclaimable),
                false => is_done = false,
            }
        }
        Ok(is_done)
    }
}

/// Takes `size` bytes of the disk until the result is dropped.
fn hold_back(path: &Path, size: u64) -> io::Result<File> {
    let mut file = File::create(path)?;
    fs::remove_file(path)?;
    io::copy(&mut io::repeat(1).take(size), &mut file)?;
    Ok(file)
}
