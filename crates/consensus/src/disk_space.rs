//! The space on the disk of the store. All calls block.
//!
//! Even a removal is a write, so nothing could be removed from a full disk. The file `reserve` holds space back for that: it is
//! made while the disk fills up, and the next start releases it.

use std::fs;
use std::io::{self, Write};
use std::path::Path;

use rollcall_os::files::{allocated_size, free_space, private_options};

const RESERVE: &str = "reserve";

/// The files of the store on its disk, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct DiskSpace {
    /// The free space and all these files. So no write to the store changes it, but it dips while a file is removed.
    pub(crate) usable: u64,
    /// Size of `state.redb`.
    pub(crate) rows: u64,
    /// Size of `texts.redb`.
    pub(crate) texts: u64,
}

/// `None`: the system does not say.
pub(crate) fn measure(dir: &Path) -> Option<DiskSpace> {
    let files_in = |dir: &Path| -> u64 {
        let files = fs::read_dir(dir).into_iter().flatten().flatten();
        files.map(|file| allocated_size(&file.path())).sum()
    };
    Some(DiskSpace {
        usable: free_space(dir)? + files_in(dir) + files_in(&dir.join("log")),
        rows: allocated_size(&dir.join("state.redb")),
        texts: allocated_size(&dir.join("texts.redb")),
    })
}

/// Makes a reserve of `size` bytes if space is getting short. Returns the free space.
pub(crate) fn free_beside_reserve(dir: &Path, size: u64) -> Option<u64> {
    let path = dir.join(RESERVE);
    // The lower bound leaves a released reserve to the removals.
    let is_short = (size.saturating_mul(2)..size.saturating_mul(8)).contains(&free_space(dir)?);
    if is_short && !path.exists() && fill(&path, size).is_err() {
        release_reserve(dir);
    }
    free_space(dir)
}

fn fill(path: &Path, size: u64) -> io::Result<()> {
    let mut file = private_options().write(true).create_new(true).open(path)?;
    // Some file systems compress.
    let (mut random, mut piece) = (fastrand::Rng::with_seed(0), vec![0; 64 << 10]);
    for _ in 0..size / piece.len() as u64 {
        random.fill(&mut piece);
        file.write_all(&piece)?;
    }
    Ok(())
}

/// Gives the space of the reserve back.
pub(crate) fn release_reserve(dir: &Path) {
    let _ = fs::remove_file(dir.join(RESERVE)); // Mostly there is none.
}
