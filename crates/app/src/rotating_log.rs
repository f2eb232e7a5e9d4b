//! A log in a few files of bounded size. `NAME.jsonl` is the newest file, `NAME.1.jsonl` the one before, and so on.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use rollcall_os::files::{PositionalIo, make_private_directory, private_options};

/// Number of files of a log.
const N_FILES: u64 = 8;

/// The writer of one log.
pub(crate) struct RotatingLog {
    name: &'static str,
    /// The newest file with its length. It is opened anew after each sync, so another program may move it away.
    unsynced: Option<(File, u64)>,
}

impl RotatingLog {
    pub(crate) fn new(name: &'static str) -> Self {
        RotatingLog { name, unsynced: None }
    }

    /// Appends whole lines to one file. All files together stay within `size` bytes.
    pub(crate) fn append(&mut self, dir: &Path, size: u64, lines: &[u8]) -> io::Result<()> {
        let name = self.name;
        let (mut file, mut length) = self.unsynced.take().map_or_else(|| open(dir, name), Ok)?;
        if length > 0 && length + lines.len() as u64 > size / N_FILES {
            file.sync_data()?;
            for age in (1..N_FILES).rev() {
                unless_missing(fs::rename(path(dir, name, age - 1), path(dir, name, age)))?;
            }
            (file, length) = open(dir, name)?;
        }
        file.write_all(lines)?;
        self.unsynced = Some((file, length + lines.len() as u64));
        Ok(())
    }

    pub(crate) fn sync(&mut self) -> io::Result<()> {
        self.unsynced.take().map_or(Ok(()), |(file, _)| file.sync_data())
    }
}

/// The files of a log. All are opened at once, because a rotation renames them.
pub(crate) fn newest_first(dir: &Path, name: &str) -> io::Result<Vec<File>> {
    let files = (0..N_FILES).map(|age| unless_missing(File::open(path(dir, name, age))));
    files.filter_map(Result::transpose).collect()
}

fn path(dir: &Path, name: &str, age: u64) -> PathBuf {
    match age {
        0 => dir.join(format!("{name}.jsonl")),
        _ => dir.join(format!("{name}.{age}.jsonl")),
    }
}

fn open(dir: &Path, name: &str) -> io::Result<(File, u64)> {
    make_private_directory(dir)?;
    let mut file = private_options()
        .read(true)
        .append(true)
        .create(true)
        .open(path(dir, name, 0))?;
    let length = file.metadata()?.len();
    let mut last = *b"\n";
    file.read_at(&mut last, length.saturating_sub(1))?;
    if last != *b"\n" {
        file.write_all(b"\n")?; // A crash or a full disk has cut off the last line.
    }
    Ok((file, length))
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
