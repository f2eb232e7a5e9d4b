//! The bytes of the files of the disk snapshot of ephemeral instances.
//!
//! Both files have a head, and records with a length and a checksum each. The parts of a snapshot, and of each block of
//! changes, end with their number. So incomplete data are always detected. A block begins with a record that has its time
//! and the stable hash of each service that it replaces.

use std::fs::File;
use std::io::{self, BufReader, Read, Take, Write};
use std::path::Path;

use rollcall_core::registry::N_BUCKETS;
use rollcall_core::{Millis, ServiceKey};
use rollcall_distro::DiskSnapshotTime;
use rollcall_distro::codec::{self, CodecError};
use rollcall_distro::disk_format::{DiskSnapshotPart, decode_part, encode_part};
use xxhash_rust::xxh3::xxh3_64;

/// First bytes of a snapshot. The last byte is the version of the format.
pub(super) const SNAPSHOT_MAGIC: [u8; 8] = *b"RCCOPY\0\x01";
/// First bytes of a snapshot of the first release, which is only read. The next version of [`SNAPSHOT_MAGIC`] must skip
/// this number.
pub(super) const FIRST_SNAPSHOT_MAGIC: [u8; 8] = *b"RCCOPY\0\x02";
/// Largest file, in bytes.
const MAX_FILE: u64 = 4 << 30;
/// Largest record, in bytes.
const MAX_RECORD: usize = codec::MAX_BODY + 64;
/// Largest number of services that one block replaces.
pub(super) const MAX_REPLACED: usize = (MAX_RECORD - TIME) / 8;
/// Size of a [`DiskSnapshotTime`], in bytes.
const TIME: usize = 16;
pub(super) const BUFFER: usize = 256 << 10;

/// Reason why a snapshot is not used, or could not be written.
#[derive(Debug, thiserror::Error)]
pub(super) enum DiskSnapshotError {
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("it is no copy, or of a form that is not read here")]
    Head,
    #[error("record {0} is damaged")]
    Record(u64),
    #[error("it is cut off")]
    CutOff,
    #[error("bytes follow its end")]
    Trailing,
    #[error("it was written {} s ago, by the wall clock, which is too old", .0 / 1000)]
    Old(u64),
    #[error("it is larger than {MAX_FILE} bytes")]
    TooLarge,
    #[error("a record cannot be encoded: {0}")]
    Encode(#[from] CodecError),
}

pub(super) type Reader = Take<BufReader<File>>;

/// What a block of changes replaces. Each version of that file has its own unit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Unit {
    /// Of version 1, which is only read.
    Bucket,
    Service,
}

impl Unit {
    /// First bytes of the changes.
    pub(super) fn magic(self) -> [u8; 8] {
        match self {
            Unit::Bucket => *b"RCCHNG\0\x01",
            Unit::Service => *b"RCCHNG\0\x02",
        }
    }

    /// The number by which blocks name the unit of a service.
    pub(super) fn of(self, service: &ServiceKey) -> u64 {
        match self {
            Unit::Bucket => service.bucket() as u64,
            Unit::Service => service.stable_hash(),
        }
    }
}

/// Size of the head of a file, in bytes.
pub(super) const HEAD: usize = 32;

/// The head of a file: the first bytes, the time when the snapshot was begun, and a checksum of both.
pub(super) fn head(magic: [u8; 8], begun: DiskSnapshotTime) -> [u8; HEAD] {
    let mut head = [0; HEAD];
    head[..8].copy_from_slice(&magic);
    head[8..24].copy_from_slice(time_bytes(begun).as_flattened());
    let checksum = xxh3_64(&head[..24]);
    head[24..].copy_from_slice(&checksum.to_le_bytes());
    head
}

fn time_bytes(time: DiskSnapshotTime) -> [[u8; 8]; 2] {
    [time.wall, time.hybrid].map(|time| time.0.to_le_bytes())
}

fn time(bytes: &[u8]) -> DiskSnapshotTime {
    let word = |at: usize| {
        let word = bytes.get(at..).and_then(|bytes| bytes.first_chunk());
        Millis(word.map_or(0, |word| u64::from_le_bytes(*word)))
    };
    DiskSnapshotTime {
        wall: word(0),
        hybrid: word(8),
    }
}

/// Opens a file and reads its head, which must begin in one of these ways.
pub(super) fn open(path: &Path, magics: &[[u8; 8]]) -> Result<(Reader, DiskSnapshotTime), DiskSnapshotError> {
    let mut file = BufReader::with_capacity(BUFFER, File::open(path)?).take(MAX_FILE);
    let found: [u8; HEAD] = bytes(&mut file)?;
    let begun = time(&found[8..]);
    match magics.iter().any(|magic| found == head(*magic, begun)) {
        true => Ok((file, begun)),
        false => Err(DiskSnapshotError::Head),
    }
}

/// Writes a block that replaces these services, and returns its size.
pub(super) fn write_block(
    out: &mut impl Write,
    time: DiskSnapshotTime,
    services: &[ServiceKey],
    parts: impl Iterator<Item = DiskSnapshotPart>,
) -> Result<u64, DiskSnapshotError> {
    let hashes = services
        .iter()
        .map(|service| Unit::Service.of(service).to_le_bytes());
    let first: Vec<u8> = time_bytes(time).into_iter().chain(hashes).flatten().collect();
    Ok(write_record(out, &first)? + write_parts(out, parts)?)
}

/// Reads a block. Returns its time, and the numbers of the units that it replaces.
pub(super) fn read_block(
    file: &mut Reader,
    unit: Unit,
    take: impl FnMut(DiskSnapshotPart),
) -> Result<(DiskSnapshotTime, Vec<u64>), DiskSnapshotError> {
    let begin = match unit {
        Unit::Bucket => read_buckets(file)?,
        Unit::Service => {
            let record = read_record(file, 0)?.ok_or(DiskSnapshotError::Head)?;
            let (hashes, _) = record.get(TIME..).ok_or(DiskSnapshotError::Head)?.as_chunks();
            (
                time(&record),
                hashes.iter().copied().map(u64::from_le_bytes).collect(),
            )
        }
    };
    read_parts(file, take)?;
    Ok(begin)
}

/// Reads the begin of a block of version 1: its time, one bit for each bucket, and a checksum of both.
fn read_buckets(file: &mut Reader) -> Result<(DiskSnapshotTime, Vec<u64>), DiskSnapshotError> {
    let found: [u8; TIME + N_BUCKETS / 8] = bytes(file)?;
    if u64::from_le_bytes(bytes(file)?) != xxh3_64(&found) {
        return Err(DiskSnapshotError::Head);
    }
    let buckets = (0..N_BUCKETS).filter(|bucket| found[TIME + bucket / 8] >> (bucket % 8) & 1 == 1);
    Ok((time(&found), buckets.map(|bucket| bucket as u64).collect()))
}

/// Writes parts and their end. Returns their size.
pub(super) fn write_parts(
    out: &mut impl Write,
    parts: impl Iterator<Item = DiskSnapshotPart>,
) -> Result<u64, DiskSnapshotError> {
    let (mut size, mut n_parts) = (0, 0u64);
    for part in parts {
        size += write_record(out, &encode_part(&part)?)?;
        if size > MAX_FILE / 4 {
            return Err(DiskSnapshotError::TooLarge);
        }
        n_parts += 1;
    }
    // The length 0 marks the end, because no record has this length.
    out.write_all(&0u32.to_le_bytes())?;
    out.write_all(&n_parts.to_le_bytes())?;
    Ok(size + 12)
}

/// Reads parts up to their end.
pub(super) fn read_parts(
    file: &mut Reader,
    mut take: impl FnMut(DiskSnapshotPart),
) -> Result<(), DiskSnapshotError> {
    let mut n_parts = 0;
    while let Some(record) = read_record(file, n_parts)? {
        take(decode_part(&record).map_err(|_| DiskSnapshotError::Record(n_parts))?);
        n_parts += 1;
    }
    Ok(())
}

/// Returns the number of bytes that it has written.
fn write_record(out: &mut impl Write, record: &[u8]) -> Result<u64, DiskSnapshotError> {
    let length = u32::try_from(record.len()).map_err(|_| DiskSnapshotError::TooLarge)?;
    out.write_all(&length.to_le_bytes())?;
    out.write_all(&xxh3_64(record).to_le_bytes())?;
    out.write_all(record)?;
    Ok(u64::from(length) + 12)
}

/// Reads the record with this number; `None` at the end of the parts.
fn read_record(file: &mut Reader, number: u64) -> Result<Option<Vec<u8>>, DiskSnapshotError> {
    let length = u32::from_le_bytes(bytes(file)?) as usize;
    let checksum = u64::from_le_bytes(bytes(file)?);
    if length == 0 {
        return (checksum == number)
            .then_some(None)
            .ok_or(DiskSnapshotError::CutOff);
    }
    if length > MAX_RECORD {
        return Err(DiskSnapshotError::Record(number));
    }
    let mut record = Vec::new();
    file.by_ref().take(length as u64).read_to_end(&mut record)?;
    if record.len() < length {
        return Err(DiskSnapshotError::CutOff);
    }
    match xxh3_64(&record) == checksum {
        true => Ok(Some(record)),
        false => Err(DiskSnapshotError::Record(number)),
    }
}

pub(super) fn ensure_end(file: &mut Reader) -> Result<(), DiskSnapshotError> {
    match file.read(&mut [0])? {
        0 => Ok(()),
        _ => Err(DiskSnapshotError::Trailing),
    }
}

/// The next bytes of a file.
fn bytes<const N: usize>(file: &mut impl Read) -> Result<[u8; N], DiskSnapshotError> {
    let mut bytes = [0; N];
    match file.read_exact(&mut bytes) {
        Ok(()) => Ok(bytes),
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Err(DiskSnapshotError::CutOff),
        Err(error) => Err(error.into()),
    }
}
