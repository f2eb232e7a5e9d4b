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
            rotate(dir, name, &|from, to| fs::rename(from, to))?;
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

/// Shifts the files below the first free number; without one, the oldest file is replaced. A failed rename leaves a free
/// number behind, so the next attempt goes on from there and deletes nothing.
fn rotate(dir: &Path, name: &str, rename: &dyn Fn(&Path, &Path) -> io::Result<()>) -> io::Result<()> {
    let mut last = 1;
    while last < N_FILES - 1 && path(dir, name, last).try_exists()? {
        last += 1;
    }
    for age in (1..=last).rev() {
        unless_missing(rename(&path(dir, name, age - 1), &path(dir, name, age)))?;
    }
    Ok(())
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whichever_rename_fails_repeated_rotations_delete_no_more_than_one_does() {
        for n_files in 1..=N_FILES {
            let n_kept = n_files.min(N_FILES - 1);
            for locked in 0..n_kept {
                let folder = tempfile::tempdir().unwrap();
                let file = |age| path(folder.path(), "log", age);
                for age in 0..n_files {
                    fs::write(file(age), age.to_string()).unwrap();
                }
                let failing = |from: &Path, to: &Path| -> io::Result<()> {
                    if from == file(locked) {
                        return Err(io::ErrorKind::PermissionDenied.into());
                    }
                    fs::rename(from, to)
                };
                for _ in 0..N_FILES {
                    rotate(folder.path(), "log", &failing).unwrap_err();
                }
                rotate(folder.path(), "log", &|from, to| fs::rename(from, to)).unwrap();
                for age in 0..n_kept {
                    let found = fs::read_to_string(file(age + 1)).ok();
                    assert_eq!(found, Some(age.to_string()), "{locked} of {n_files} is locked");
                }
            }
        }
    }
}
