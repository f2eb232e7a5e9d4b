//! The files of the audit log. `changes.jsonl` is the newest file of its kind, `changes.1.jsonl` the one before, and so on.

use std::collections::VecDeque;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};

use rollcall_domain::audit_entry::Entry;
use rollcall_os::files::{PositionalIo, make_private_directory, private_options};
use rollcall_settings::features::AuditPlace;

/// Number of files of each kind.
const N_FILES: u64 = 8;

/// A kind of entries. Each kind has half of the space.
#[derive(Clone, Copy)]
pub(super) enum Kind {
    Changes,
    /// Logins and refusals.
    Access,
}

fn path(dir: &Path, kind: Kind, age: u64) -> PathBuf {
    let name = ["changes", "access"][kind as usize];
    match age {
        0 => dir.join(format!("{name}.jsonl")),
        _ => dir.join(format!("{name}.{age}.jsonl")),
    }
}

/// The files that have entries since the last sync, with their lengths. They are opened anew after each sync, so another
/// program may move them away.
#[derive(Default)]
pub(super) struct Files([Option<(File, u64)>; 2]);

impl Files {
    pub(super) fn write(&mut self, place: &AuditPlace, kind: Kind, line: &str) -> io::Result<()> {
        let line = format!("{line}\n");
        let AuditPlace::Directory(dir, size) = place else {
            return io::stdout().write_all(line.as_bytes());
        };
        let (mut file, mut length) = self.0[kind as usize].take().map_or_else(|| open(dir, kind), Ok)?;
        if length > 0 && length + line.len() as u64 > size / 2 / N_FILES {
            file.sync_data()?;
            for age in (1..N_FILES).rev() {
                unless_missing(fs::rename(path(dir, kind, age - 1), path(dir, kind, age)))?;
            }
            (file, length) = open(dir, kind)?;
        }
        file.write_all(line.as_bytes())?;
        self.0[kind as usize] = Some((file, length + line.len() as u64));
        Ok(())
    }

    pub(super) fn sync(&mut self) -> io::Result<()> {
        self.0
            .iter_mut()
            .filter_map(Option::take)
            .try_for_each(|(file, _)| file.sync_data())
    }
}

fn open(dir: &Path, kind: Kind) -> io::Result<(File, u64)> {
    make_private_directory(dir)?;
    let mut file = private_options()
        .read(true)
        .append(true)
        .create(true)
        .open(path(dir, kind, 0))?;
    let (length, mut last) = (file.metadata()?.len(), *b"\n");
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

/// The files of a kind. All are opened at once, because a rotation renames them.
pub(super) fn newest_first(dir: &Path, kind: Kind) -> io::Result<Vec<File>> {
    let files = (0..N_FILES).map(|age| unless_missing(File::open(path(dir, kind, age))));
    files.filter_map(Result::transpose).collect()
}

/// The newest `limit` entries of each kind that contain `text`. Within a kind, the oldest comes first.
pub(super) fn read(dir: &Path, text: &str, limit: usize) -> io::Result<Vec<Entry>> {
    let mut entries = Vec::new();
    for kind in [Kind::Changes, Kind::Access] {
        let mut found = VecDeque::new();
        for file in newest_first(dir, kind)? {
            if found.len() < limit {
                let mut older = last_lines(file, text, limit - found.len())?;
                older.append(&mut found);
                found = older;
            }
        }
        entries.extend(
            found
                .iter()
                .filter_map(|line| serde_json::from_slice::<Entry>(line).ok()),
        );
    }
    Ok(entries)
}

fn last_lines(file: File, text: &str, limit: usize) -> io::Result<VecDeque<Vec<u8>>> {
    let mut found = VecDeque::new();
    for line in BufReader::new(file).split(b'\n') {
        let line = line?;
        if memchr::memmem::find(&line, text.as_bytes()).is_some() {
            found.push_back(line);
        }
        if found.len() > limit {
            found.pop_front();
        }
    }
    Ok(found)
}
