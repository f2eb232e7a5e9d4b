//! All rows in one file, for members that are too far behind for the log.
//!
//! ```text
//! [magic][length u32][what openraft wants to know]
//! [length of key u32][length of value u32][key][value] ...      every row
//! [u32::MAX][checksum of everything before u64]
//! ```
//!
//! Files are written and read in small pieces, never as a whole.
//!
//! A marker has another magic and no rows. It says that the state on disk has all entries up to its position. Releases up to
//! 0.4.0 take it for damage, and write a snapshot at their start.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::ops::ControlFlow;
use std::path::Path;

use rollcall_os::files::{PositionalIo, private_options};
use xxhash_rust::xxh3::Xxh3;

use super::disk_rows::{self, Moment};
use crate::raft_types::SnapshotMeta;
use crate::tables::RowsError;

const MAGIC: &[u8; 8] = b"RCSNAP01";
const MARKER: &[u8; 8] = b"RCMARK01";
const END: u32 = u32::MAX;
/// Longest key or value, in bytes. A longer one is damage.
const LONGEST: u32 = 64 << 20;

/// A reader or writer that computes the checksum of all bytes.
struct Summed<T> {
    inner: T,
    sum: Xxh3,
}

impl<T> Summed<T> {
    fn new(inner: T) -> Self {
        let sum = Xxh3::new();
        Summed { inner, sum }
    }
}

impl<T: Write> Summed<T> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.sum.update(bytes);
        self.inner.write_all(bytes)
    }

    fn write_length(&mut self, length: usize) -> io::Result<()> {
        let length = u32::try_from(length).map_err(io::Error::other)?;
        self.write(&length.to_le_bytes())
    }
}

impl<T: Read> Summed<T> {
    fn read<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        self.inner.read_exact(&mut bytes)?;
        self.sum.update(&bytes);
        Ok(bytes)
    }

    fn read_long(&mut self, length: u32) -> io::Result<Vec<u8>> {
        if length > LONGEST {
            return Err(damaged("a length is wrong"));
        }
        let mut bytes = vec![0; length as usize];
        self.inner.read_exact(&mut bytes)?;
        self.sum.update(&bytes);
        Ok(bytes)
    }
}

/// Creates a file that only this user can read.
pub(super) fn create(path: &Path) -> io::Result<File> {
    private_options()
        .read(true)
        .write(true)
        .create(true)
        .truncate(true)
        .open(path)
}

/// The bytes that a row takes in a snapshot.
pub(crate) fn snapshot_row_size(key: &[u8], value: &[u8]) -> u64 {
    (2 * size_of::<u32>() + key.len() + value.len()) as u64
}

fn write_row(out: &mut Summed<BufWriter<File>>, key: &[u8], value: &[u8]) -> io::Result<()> {
    out.write_length(key.len())?;
    out.write_length(value.len())?;
    out.write(key)?;
    out.write(value)
}

fn begin(path: &Path, magic: &[u8], meta: &SnapshotMeta) -> Result<Summed<BufWriter<File>>, RowsError> {
    let mut out = Summed::new(BufWriter::new(create(path)?));
    let head = postcard::to_vec(meta)?;
    out.write(magic)?;
    out.write_length(head.len())?;
    out.write(&head)?;
    Ok(out)
}

/// Writes a marker to `path`.
pub(super) fn write_marker(path: &Path, meta: &SnapshotMeta) -> Result<(), RowsError> {
    let mut out = begin(path, MARKER, meta)?.inner;
    out.flush()?;
    Ok(out.get_ref().sync_all()?)
}

/// Turns a snapshot into a marker in place, which also works on a full disk.
pub(super) fn drop_rows(path: &Path) -> io::Result<()> {
    let file = private_options().read(true).write(true).open(path)?;
    let head = SnapshotRows::read(file.try_clone()?)?
        .file
        .inner
        .stream_position()?;
    if file.metadata()?.len() > head {
        file.set_len(head)?;
        file.write_all_at(MARKER, 0)?;
    }
    Ok(())
}

/// True for a file without rows. Moves its cursor.
pub(super) fn is_marker(mut file: &File) -> bool {
    let mut magic = [0; 8];
    file.rewind().and_then(|()| file.read_exact(&mut magic)).is_ok() && magic == *MARKER
}

/// Writes all rows of `view` to `path`.
pub(super) fn write(path: &Path, meta: &SnapshotMeta, view: &Moment) -> Result<(), RowsError> {
    let mut out = begin(path, MAGIC, meta)?;
    let mut written = Ok(());
    disk_rows::all_rows(view, &mut |key, value| {
        written = write_row(&mut out, key, value);
        if written.is_ok() {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    })?;
    written?;
    out.write(&END.to_le_bytes())?;
    let sum = out.sum.digest();
    out.inner.write_all(&sum.to_le_bytes())?;
    let file = out.inner.into_inner().map_err(io::IntoInnerError::into_error)?;
    file.sync_all()?;
    Ok(())
}

/// Reads all of a file, and compares its checksum. Returns its head.
pub(super) fn check(file: &File) -> io::Result<SnapshotMeta> {
    let mut rows = SnapshotRows::read(file.try_clone()?)?;
    while rows.next()?.is_some() {}
    Ok(rows.meta)
}

/// The rows in a file.
pub(super) struct SnapshotRows {
    file: Summed<BufReader<File>>,
    has_ended: bool,
    /// What openraft wants to know.
    pub(super) meta: SnapshotMeta,
}

impl SnapshotRows {
    /// Begins to read a file.
    pub(super) fn read(mut file: File) -> io::Result<SnapshotRows> {
        file.seek(SeekFrom::Start(0))?;
        let mut file = Summed::new(BufReader::new(file));
        if ![*MAGIC, *MARKER].contains(&file.read()?) {
            return Err(damaged("this is no snapshot of this version"));
        }
        let length = u32::from_le_bytes(file.read()?);
        let head = file.read_long(length)?;
        let meta = postcard::from_bytes(&head).map_err(|_| damaged("the head is wrong"))?;
        Ok(SnapshotRows {
            file,
            has_ended: false,
            meta,
        })
    }

    /// The next row. After the last one, checks the checksum of the file.
    pub(super) fn next(&mut self) -> io::Result<Option<(Vec<u8>, Vec<u8>)>> {
        if self.has_ended {
            return Ok(None);
        }
        let key = u32::from_le_bytes(self.file.read()?);
        if key == END {
            let sum = self.file.sum.digest();
            self.has_ended = u64::from_le_bytes(self.file.read()?) == sum;
            return match self.has_ended {
                true => Ok(None),
                false => Err(damaged("the checksum is wrong")),
            };
        }
        let value = u32::from_le_bytes(self.file.read()?);
        Ok(Some((self.file.read_long(key)?, self.file.read_long(value)?)))
    }
}

fn damaged(what: &str) -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        format!("the snapshot is damaged: {what}"),
    )
}
