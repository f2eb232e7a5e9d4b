//! A disk that can hang or be full. When the disk hangs, every sync of the process waits. When the disk is full, every
//! sync fails, or every write. This needs no root: the process loads a small library (`faulty_disk.c`) before the C library, and the
//! small library handles the calls.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::Result;

use crate::model::unique;
use crate::preload;

/// The disk of one node.
#[derive(Debug)]
pub struct FaultyDisk {
    library: PathBuf,
    /// While this file exists the disk hangs.
    hangs_while: PathBuf,
    /// While this file exists the disk is full.
    full_while: PathBuf,
    /// While this file exists the disk is slow.
    slow_while: PathBuf,
    /// While this file exists writes fail.
    no_room_while: PathBuf,
    /// While this file exists the disk needs room to overwrite data.
    copies_while: PathBuf,
    /// While this file exists directories cannot be synced.
    shared_while: PathBuf,
}

impl FaultyDisk {
    /// Prepares a working disk. Its files are in `dir`.
    ///
    /// # Errors
    /// There is no C compiler, or the directory cannot be written.
    pub fn prepare(dir: &Path) -> Result<Self> {
        Ok(FaultyDisk {
            library: preload::build("faulty_disk.c", dir)?,
            hangs_while: dir.join(unique("disk-hangs")),
            full_while: dir.join(unique("disk-full")),
            slow_while: dir.join(unique("disk-slow")),
            no_room_while: dir.join(unique("disk-no-room")),
            copies_while: dir.join(unique("disk-copies")),
            shared_while: dir.join(unique("disk-shared")),
        })
    }

    /// Lets every sync wait from now on.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn hang(&self) -> Result<()> {
        self.hang_for("")
    }

    /// The same for files with this word in their paths.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn hang_for(&self, word: &str) -> Result<()> {
        Ok(std::fs::write(&self.hangs_while, word)?)
    }

    /// Ends the hang.
    ///
    /// # Errors
    /// The disk did not hang.
    pub fn go_on(&self) -> Result<()> {
        Ok(std::fs::remove_file(&self.hangs_while)?)
    }

    /// Makes the disk full from now on.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn fill(&self) -> Result<()> {
        self.fill_for("")
    }

    /// Makes the disk full for files with this word in their paths. Other files still have room in their last blocks.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn fill_for(&self, word: &str) -> Result<()> {
        Ok(std::fs::write(&self.full_while, word)?)
    }

    /// Frees the disk again.
    ///
    /// # Errors
    /// The disk was not full.
    pub fn empty(&self) -> Result<()> {
        Ok(std::fs::remove_file(&self.full_while)?)
    }

    /// Lets writes to files with this word in their paths fail for lack of room, until [`FaultyDisk::make_room`].
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn leave_no_room_for(&self, word: &str) -> Result<()> {
        // An empty file would mean all files, also the log of the process.
        let unfinished = self.no_room_while.with_extension("new");
        std::fs::write(&unfinished, word)?;
        Ok(std::fs::rename(unfinished, &self.no_room_while)?)
    }

    /// Lets the disk need room even to replace the first block of a file, as Btrfs and ZFS do.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn copy_on_write(&self) -> Result<()> {
        Ok(std::fs::write(&self.copies_while, "")?)
    }

    /// Lets the sync of a directory fail with `EINVAL`, as some shared folders of Windows hosts do.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn refuse_directory_syncs(&self) -> Result<()> {
        Ok(std::fs::write(&self.shared_while, "")?)
    }

    /// Lets writes succeed again.
    ///
    /// # Errors
    /// They did not fail.
    pub fn make_room(&self) -> Result<()> {
        Ok(std::fs::remove_file(&self.no_room_while)?)
    }

    /// Lets every sync take 10 ms longer from now on.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn slow_down(&self) -> Result<()> {
        self.delay_syncs(Duration::from_millis(10))
    }

    /// Lets every sync take so much longer from now on.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn delay_syncs(&self, delay: Duration) -> Result<()> {
        Ok(std::fs::write(
            &self.slow_while,
            vec![0; delay.as_millis().try_into()?],
        )?)
    }

    pub(crate) fn put_under(&self, command: &mut Command) {
        preload::add(command, &self.library)
            .env("DISK_HANGS_WHILE", &self.hangs_while)
            .env("DISK_FULL_WHILE", &self.full_while)
            .env("DISK_SLOW_WHILE", &self.slow_while)
            .env("DISK_NO_ROOM_WHILE", &self.no_room_while)
            .env("DISK_SHARED_WHILE", &self.shared_while)
            .env("DISK_COPIES_WHILE", &self.copies_while);
    }
}
