//! The files of the log: `log/<number>.log`. A new file begins when the last one is large, and the oldest files go when
//! no record in them is needed.

use std::fs::{File, OpenOptions};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rollcall_os::files::{FileId, PositionalIo, private_options, sync_directory_of};
use tracing::warn;

use super::record::ReplayError;
use crate::damage::OpenError;
use crate::frames::{self, End};

/// Size at which a new file begins, in bytes.
const FILE_SIZE: u64 = 16 << 20;

/// One file of the log.
#[derive(Clone, Debug)]
pub(crate) struct LogFile {
    pub(crate) number: u64,
    pub(crate) path: Arc<Path>,
    pub(crate) file: Arc<File>,
    /// Length of all good frames.
    pub(crate) length: u64,
}

/// All files of the log, the oldest first.
#[derive(Debug)]
pub(crate) struct Files {
    dir: PathBuf,
    files: Vec<LogFile>,
}

/// Place of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) file: u64,
    pub(crate) offset: u64,
}

impl Files {
    /// Opens the files in `dir`, and calls `visit` with the place and the body of each frame. Changes no file.
    pub(crate) fn open(
        dir: &Path,
        mut visit: impl FnMut(Place, &[u8]) -> Result<(), ReplayError>,
    ) -> Result<Files, OpenError> {
        std::fs::create_dir_all(dir).map_err(|error| OpenError::io(dir, error))?;
        let mut numbers = numbers(dir).map_err(|error| OpenError::io(dir, error))?;
        numbers.sort_unstable();
        // All files share one buffer, because new memory costs more than the reading.
        let (mut files, mut bytes) = (Vec::new(), Vec::new());
        for (at, number) in numbers.iter().enumerate() {
            let path = path(dir, *number);
            if at > 0 && numbers.get(at - 1) != Some(&(number - 1)) {
                return Err(OpenError::damaged(&path, "the file before it is missing"));
            }
            let is_last = at + 1 == numbers.len();
            files.push(read_file(&path, *number, is_last, &mut bytes, &mut visit)?);
        }
        let dir = dir.to_owned();
        Ok(Files { dir, files })
    }

    /// The path of the newest file, or of the one that would be the first.
    pub(crate) fn last_path(&self) -> PathBuf {
        path(&self.dir, self.files.last().map_or(1, |last| last.number))
    }

    /// Cuts off a torn last frame. Syncs the rest, because a process may have ended between a write and its sync.
    pub(crate) fn repair(&self) -> io::Result<()> {
        let Some(last) = self.files.last() else {
            return Ok(());
        };
        let n_bytes = last.file.metadata()?.len().saturating_sub(last.length);
        if n_bytes > 0 {
            warn!(file = %self.last_path().display(), offset = last.length, n_bytes, "a crash has cut off the last record, which nobody has confirmed; it is removed");
            last.file.set_len(last.length)?;
        }
        last.file.sync_all()
    }

    /// Begins a new file with a frame for `head`.
    pub(crate) fn begin_file(&mut self, head: &[u8]) -> io::Result<()> {
        let number = self.files.last().map_or(1, |last| last.number + 1);
        // The name shows up only with the first frame, so a crash leaves no empty file.
        let unfinished = self.dir.join("unfinished");
        let _ = std::fs::remove_file(&unfinished);
        let mut options = private_options();
        let file = options.read(true).write(true).create_new(true);
        let file = file.open(&unfinished)?;
        let frame = frames::frame(head, 0);
        file.write_all_at(&frame, 0)?;
        file.sync_all()?;
        let path = path(&self.dir, number);
        std::fs::rename(&unfinished, &path)?;
        sync_directory_of(&path)?;
        self.files.push(LogFile {
            number,
            path: path.into(),
            file: Arc::new(file),
            length: frame.len() as u64,
        });
        Ok(())
    }

    /// Appends a frame and waits until the disk has it. After an error the same call may be repeated.
    #[inline(never)] // The test of instruction counts finds this function by its name.
    pub(crate) fn append(&mut self, body: &[u8]) -> io::Result<Place> {
        let last = self.files.last_mut();
        let last = last.ok_or_else(|| io::Error::other("the log has no file"))?;
        let frame = frames::frame(body, last.length);
        // Writes at the end of the good frames, so a repeated call replaces what a failed one has left.
        last.file.write_all_at(&frame, last.length)?;
        last.file.sync_data()?;
        let place = Place {
            file: last.number,
            offset: last.length,
        };
        last.length += frame.len() as u64;
        Ok(place)
    }

    /// Size of all files, in bytes.
    pub(crate) fn size(&self) -> u64 {
        self.files.iter().map(|file| file.length).sum()
    }

    /// All files, the oldest first.
    pub(crate) fn all(&self) -> &[LogFile] {
        &self.files
    }

    /// The first path that no longer leads to its open file.
    pub(crate) fn lost_file(&self) -> Option<PathBuf> {
        let is_lost = |log: &&LogFile| {
            log.file
                .metadata()
                .is_ok_and(|open| FileId::of(&open).is_gone_from(&log.path))
        };
        self.files.iter().find(is_lost).map(|log| log.path.to_path_buf())
    }

    /// Removes all files before `number`.
    pub(crate) fn remove_before(&mut self, number: u64) {
        while let Some(first) = self.files.first()
            && first.number < number
            && self.files.len() > 1
        {
            let path = path(&self.dir, first.number);
            if let Err(error) = std::fs::remove_file(&path) {
                warn!(file = %path.display(), %error, "cannot remove an old file of the log");
                return;
            }
            self.files.remove(0);
        }
    }
}

impl LogFile {
    /// True when the next frame belongs into a new file.
    pub(crate) fn is_full(&self) -> bool {
        self.length >= FILE_SIZE
    }

    /// Reads the body of the frame at `offset`. An error names the file.
    pub(crate) fn read(&self, offset: u64) -> io::Result<Vec<u8>> {
        self.read_frame(offset).map_err(|error| {
            let text = format!("{} cannot be read at byte {offset}: {error}", self.path.display());
            io::Error::new(error.kind(), text)
        })
    }

    fn read_frame(&self, offset: u64) -> io::Result<Vec<u8>> {
        let mut length = [0; 4];
        self.file.read_exact_at(&mut length, offset)?;
        let length = frames::size(u32::from_le_bytes(length) as usize);
        if offset + length as u64 > self.file.metadata()?.len() {
            return Err(bad_frame());
        }
        let mut bytes = vec![0; length];
        self.file.read_exact_at(&mut bytes, offset)?;
        let body = frames::read(&bytes, offset).map(|(body, _)| body.to_vec());
        body.ok_or_else(bad_frame)
    }
}

fn bad_frame() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the record is damaged")
}

fn path(dir: &Path, number: u64) -> PathBuf {
    dir.join(format!("{number:016x}.log"))
}

fn numbers(dir: &Path) -> io::Result<Vec<u64>> {
    let mut numbers = Vec::new();
    for entry in std::fs::read_dir(dir)? {
        let name = entry?.file_name();
        let number = name.to_str().and_then(|name| name.strip_suffix(".log"));
        numbers.extend(number.and_then(|digits| u64::from_str_radix(digits, 16).ok()));
    }
    Ok(numbers)
}

fn read_file(
    path: &Path,
    number: u64,
    is_last: bool,
    bytes: &mut Vec<u8>,
    visit: &mut impl FnMut(Place, &[u8]) -> Result<(), ReplayError>,
) -> Result<LogFile, OpenError> {
    let file = OpenOptions::new().read(true).write(true).open(path);
    let file = file.map_err(|error| OpenError::io(path, error))?;
    bytes.clear();
    let read = (&file).read_to_end(bytes);
    read.map_err(|error| OpenError::io(path, error))?;
    let mut offset = 0;
    while let Some((body, length)) = frames::read(bytes.get(offset..).unwrap_or_default(), offset as u64) {
        let place = Place {
            file: number,
            offset: offset as u64,
        };
        visit(place, body).map_err(|what| OpenError::damaged(path, format!("{what} at byte {offset}")))?;
        offset += length;
    }
    let rest = bytes.get(offset..).unwrap_or_default();
    match frames::end(rest, offset as u64) {
        End::Clean if offset > 0 => {}
        End::Torn if is_last && offset > 0 => {}
        _ => {
            return Err(OpenError::damaged(
                path,
                format!("the record at byte {offset} is wrong"),
            ));
        }
    }
    Ok(LogFile {
        number,
        path: path.into(),
        file: Arc::new(file),
        length: offset as u64,
    })
}
