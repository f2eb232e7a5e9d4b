//! The files of the disk snapshot of ephemeral instances. `snapshot_format` has their bytes.
//!
//! | file | contents |
//! |---|---|
//! | `<name>.copy` | all services at one moment |
//! | `<name>.changes` | blocks, each with the services that have changed since the block before |
//!
//! A new `.copy` is written to a third file, which replaces the old snapshot when it is complete on the disk. It replaces
//! the changes too, as soon as these are larger than the snapshot. Of the changes, all blocks before the first incomplete one
//! count. The head of the changes has the time of their snapshot, because an earlier version of the program may have written a
//! newer snapshot without changes.

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use rollcall_core::ServiceKey;
use rollcall_distro::disk_format::DiskSnapshotPart;
use rollcall_distro::{DiskSnapshotPlan, DiskSnapshotTime};
use rollcall_os::files::{private_options, sync_directory_of};

use crate::disk::snapshot_format::{
    BUFFER, DiskSnapshotError, FIRST_SNAPSHOT_MAGIC, HEAD, MAX_REPLACED, Reader, SNAPSHOT_MAGIC, Unit,
    ensure_end, head, open, read_block, read_parts, write_block, write_parts,
};

/// Changes up to this size stay in their file, also beside a smaller snapshot.
const MAX_SMALL: u64 = 1 << 20;

/// The files of one snapshot.
#[derive(Debug)]
pub(super) struct DiskSnapshotFiles {
    snapshot: PathBuf,
    /// What this process has written; `None` before the first snapshot and after an error.
    written: Option<Written>,
}

/// The files as this process has written them.
#[derive(Clone, Copy, Debug)]
struct Written {
    /// The time in the head of the snapshot.
    time: DiskSnapshotTime,
    snapshot_size: u64,
    changes_size: u64,
}

impl DiskSnapshotFiles {
    /// The files of the snapshot with this path.
    pub(super) fn new(snapshot: PathBuf) -> Self {
        DiskSnapshotFiles {
            snapshot,
            written: None,
        }
    }

    fn changes(&self) -> PathBuf {
        self.snapshot.with_extension("changes")
    }

    /// Lets the next write replace both files. Returns true if there are changes that it would replace.
    pub(super) fn start_over(&mut self) -> bool {
        self.written
            .take()
            .is_some_and(|written| written.changes_size > 0)
    }

    /// Brings the files up to date with the contents of `all` services, or with those `of` the changed ones. Returns the
    /// size of all files.
    pub(super) fn write<'a, P: Iterator<Item = DiskSnapshotPart>>(
        &mut self,
        begun: &'a DiskSnapshotPlan,
        all: impl Iterator<Item = DiskSnapshotPart>,
        of: impl FnOnce(&'a [ServiceKey]) -> P,
    ) -> Result<u64, DiskSnapshotError> {
        // Forget the files until they are complete, so that nothing follows an incomplete block.
        let former = self.written.take();
        let former = former.filter(|written| written.changes_size <= written.snapshot_size.max(MAX_SMALL));
        let changed = begun
            .changed
            .as_deref()
            .filter(|changed| changed.len() <= MAX_REPLACED);
        let written = match former.zip(changed) {
            Some((written, changed)) => self.add(written, begun.time, changed, of(changed))?,
            None => {
                let snapshot_size = write_file(&self.snapshot, begun.time, all)?;
                // The old changes do not belong to the new snapshot. If they cannot be removed, readers ignore them.
                let _ = std::fs::remove_file(self.changes());
                Written {
                    time: begun.time,
                    snapshot_size,
                    changes_size: 0,
                }
            }
        };
        self.written = Some(written);
        Ok(written.snapshot_size + written.changes_size)
    }

    /// Adds a block to the changes.
    fn add(
        &self,
        mut written: Written,
        time: DiskSnapshotTime,
        replaced: &[ServiceKey],
        parts: impl Iterator<Item = DiskSnapshotPart>,
    ) -> Result<Written, DiskSnapshotError> {
        let path = self.changes();
        let is_new = written.changes_size == 0;
        let file = match is_new {
            true => create(&path)?,
            false => File::options().append(true).open(&path)?,
        };
        let mut out = BufWriter::with_capacity(BUFFER, file);
        if is_new {
            out.write_all(&head(Unit::Service.magic(), written.time))?;
            written.changes_size = HEAD as u64;
        }
        written.changes_size += write_block(&mut out, time, replaced, parts)?;
        out.into_inner()
            .map_err(io::IntoInnerError::into_error)?
            .sync_data()?;
        if is_new {
            sync_directory_of(&path)?;
        }
        Ok(written)
    }

    /// Reads and checks the files, part by part. Of each service, takes only the newest contents. Returns the time of
    /// the last complete write, and the number of parts.
    pub(super) fn read(
        &self,
        mut take: impl FnMut(DiskSnapshotPart),
    ) -> Result<(DiskSnapshotTime, u64), DiskSnapshotError> {
        let (mut snapshot, snapshot_time) = open(&self.snapshot, &[SNAPSHOT_MAGIC, FIRST_SNAPSHOT_MAGIC])?;
        // The number of the newest block of each unit that has one. The snapshot has the number 0.
        let (mut newest, mut n_blocks, mut time) = (HashMap::new(), 0, snapshot_time);
        let mut changes = self.open_changes(snapshot_time);
        while let Some((file, unit)) = &mut changes
            && let Ok((begun, replaced)) = read_block(file, *unit, |_| {})
        {
            (n_blocks, time) = (n_blocks + 1, begun);
            newest.extend(replaced.into_iter().map(|number| (number, n_blocks)));
        }
        let (unit, mut n_parts) = (changes.map(|(_, unit)| unit), 0);
        let mut take_from = |block: u64, mut part: DiskSnapshotPart| {
            let is_newest =
                |unit: Unit, service: &ServiceKey| *newest.get(&unit.of(service)).unwrap_or(&0) == block;
            if unit.is_none_or(|unit| part.retain(|service| is_newest(unit, service))) {
                n_parts += 1;
                take(part);
            }
        };
        read_parts(&mut snapshot, |part| take_from(0, part))?;
        ensure_end(&mut snapshot)?;
        if let Some((mut file, unit)) = self.open_changes(snapshot_time) {
            for block in 1..=n_blocks {
                read_block(&mut file, unit, |part| take_from(block, part))?;
            }
        }
        Ok((time, n_parts))
    }

    /// The blocks of the changes, if there are any for the snapshot with this time.
    fn open_changes(&self, snapshot: DiskSnapshotTime) -> Option<(Reader, Unit)> {
        [Unit::Service, Unit::Bucket].into_iter().find_map(|unit| {
            let (changes, time) = open(&self.changes(), &[unit.magic()]).ok()?;
            (time == snapshot).then_some((changes, unit))
        })
    }
}

/// Writes a snapshot with all services, and returns its size.
pub(super) fn write_file(
    path: &Path,
    begun: DiskSnapshotTime,
    parts: impl Iterator<Item = DiskSnapshotPart>,
) -> Result<u64, DiskSnapshotError> {
    let unfinished = path.with_extension("new");
    let mut out = BufWriter::with_capacity(BUFFER, create(&unfinished)?);
    out.write_all(&head(SNAPSHOT_MAGIC, begun))?;
    let size = HEAD as u64 + write_parts(&mut out, parts)?;
    let file = out.into_inner().map_err(io::IntoInnerError::into_error)?;
    file.sync_all()?;
    std::fs::rename(&unfinished, path)?;
    sync_directory_of(path)?;
    Ok(size)
}

/// Creates a file that only the user of the node can read, or empties an existing one.
fn create(path: &Path) -> io::Result<File> {
    private_options()
        .write(true)
        .create(true)
        .truncate(true)
        .open(path)
}

#[cfg(test)]
mod tests {
    use std::iter::{empty, once};
    use std::sync::Arc;

    use rollcall_core::registry::{RowOp, VersionedValue};
    use rollcall_core::{Instance, MemberId, Millis, Stamp};
    use rollcall_distro::message::Op;

    use super::*;

    /// Size of a block without services: a record with its time, and the end of its parts.
    const EMPTY_BLOCK: usize = 12 + 16 + 12;

    fn service(n: usize) -> ServiceKey {
        ServiceKey::new("public", "g", &format!("s{n}"))
    }

    /// A part with one instance of a service.
    fn part(n: usize, port: u16) -> DiskSnapshotPart {
        let instance = Arc::new(Instance::at("10.0.0.7", port));
        let row = RowOp::Versioned {
            service: service(n),
            row: instance.row_key(),
            stamp: Stamp {
                time: 5,
                member: MemberId(7),
            },
            value: VersionedValue::Beat(instance),
        };
        DiskSnapshotPart::Beats {
            rows: vec![Op::from(&row)],
        }
    }

    fn begun(wall: u64, changed: &[usize]) -> DiskSnapshotPlan {
        let time = DiskSnapshotTime {
            wall: Millis(wall),
            hybrid: Millis(wall + 1),
        };
        let changed = Some(changed.iter().copied().map(service).collect());
        DiskSnapshotPlan { time, changed }
    }

    fn all(wall: u64) -> DiskSnapshotPlan {
        DiskSnapshotPlan {
            changed: None,
            ..begun(wall, &[])
        }
    }

    fn read(files: &DiskSnapshotFiles) -> Result<(u64, Vec<DiskSnapshotPart>), DiskSnapshotError> {
        let mut parts = Vec::new();
        let (time, n_parts) = files.read(|part| parts.push(part))?;
        assert_eq!(n_parts, parts.len() as u64);
        Ok((time.wall.0, parts))
    }

    /// Files in a new directory, with a snapshot of the time 5 and changes of the times 6 and 7.
    fn written() -> (tempfile::TempDir, DiskSnapshotFiles) {
        let dir = tempfile::tempdir().unwrap();
        let mut files = DiskSnapshotFiles::new(dir.path().join("a.copy"));
        let two = [part(1, 80), part(2, 80)].into_iter();
        files.write(&all(5), two, |_| empty()).unwrap();
        let changed = |services: &[ServiceKey]| {
            assert_eq!(services, [service(1)]);
            once(part(1, 81))
        };
        files.write(&begun(6, &[1]), empty(), changed).unwrap();
        files.write(&begun(7, &[]), empty(), |_| empty()).unwrap();
        (dir, files)
    }

    #[test]
    fn only_changed_services_are_written_and_the_newest_contents_are_read() {
        let (dir, mut files) = written();
        assert_eq!(read(&files).unwrap(), (7, vec![part(2, 80), part(1, 81)]));
        let size = files.write(&begun(8, &[2]), empty(), |_| empty()).unwrap();
        assert_eq!(read(&files).unwrap(), (8, vec![part(1, 81)]));
        let on_disk = std::fs::read_dir(dir.path()).unwrap().flatten();
        let sizes: Vec<u64> = on_disk.map(|file| file.metadata().unwrap().len()).collect();
        assert_eq!((sizes.len(), sizes.iter().sum()), (2, size));
    }

    /// The snapshot has one part for all three services, of which the first two share a bucket. Its changes replace the first.
    #[test]
    fn the_changes_of_each_version_are_read() {
        let neighbour = (2..)
            .find(|n| service(*n).bucket() == service(1).bucket())
            .unwrap();
        assert_ne!(service(1).bucket(), service(2).bucket());
        let joined = |services: &[usize]| {
            let rows = services.iter().flat_map(|n| match part(*n, 80) {
                DiskSnapshotPart::Beats { rows } | DiskSnapshotPart::Connections { rows, .. } => rows,
            });
            DiskSnapshotPart::Beats { rows: rows.collect() }
        };
        let dir = tempfile::tempdir().unwrap();
        let files = DiskSnapshotFiles::new(dir.path().join("a.copy"));
        write_file(&files.snapshot, all(5).time, once(joined(&[1, neighbour, 2]))).unwrap();
        for (changes, left) in [
            (include_bytes!("samples/changes.1").as_slice(), joined(&[2])),
            (include_bytes!("samples/changes.2"), joined(&[neighbour, 2])),
        ] {
            std::fs::write(files.changes(), changes).unwrap();
            assert_eq!(read(&files).unwrap(), (7, vec![left, part(1, 81)]));
        }
    }

    #[test]
    fn a_new_process_and_many_changes_replace_both_files() {
        let (dir, files) = written();
        let mut files = DiskSnapshotFiles::new(files.snapshot);
        let many = || (0..20_000).map(|port| part(1, port));
        files.write(&begun(8, &[1]), many().take(1), |_| empty()).unwrap();
        assert_eq!(read(&files).unwrap(), (8, vec![part(1, 0)]));
        assert!(!dir.path().join("a.changes").exists());
        files.write(&begun(9, &[1]), empty(), |_| many()).unwrap();
        assert!(dir.path().join("a.changes").exists());
        files
            .write(&begun(10, &[1]), many().take(2), |_| empty())
            .unwrap();
        assert!(
            !dir.path().join("a.changes").exists(),
            "the changes were larger than the copy"
        );
        assert_eq!(read(&files).unwrap(), (10, many().take(2).collect()));
    }

    #[test]
    fn any_damage_of_a_snapshot_is_found() {
        let (_dir, files) = written();
        let whole = std::fs::read(&files.snapshot).unwrap();
        for length in 0..whole.len() {
            std::fs::write(&files.snapshot, &whole[..length]).unwrap();
            assert!(read(&files).is_err(), "cut off after {length} bytes");
        }
        for at in 0..whole.len() {
            let mut bytes = whole.clone();
            bytes[at] ^= 1;
            std::fs::write(&files.snapshot, &bytes).unwrap();
            assert!(read(&files).is_err(), "a bit of byte {at} is wrong");
        }
        std::fs::write(&files.snapshot, [whole.as_slice(), b"x"].concat()).unwrap();
        std::assert_matches!(read(&files), Err(DiskSnapshotError::Trailing));
    }

    #[test]
    fn changes_count_up_to_the_first_damage_and_only_with_their_snapshot() {
        let (_dir, files) = written();
        let (first, second) = (
            (5, vec![part(1, 80), part(2, 80)]),
            (6, vec![part(2, 80), part(1, 81)]),
        );
        let whole = std::fs::read(files.changes()).unwrap();
        let last = whole.len() - EMPTY_BLOCK;
        for length in 0..whole.len() {
            std::fs::write(files.changes(), &whole[..length]).unwrap();
            let expected = if length < last { &first } else { &second };
            assert_eq!(&read(&files).unwrap(), expected, "cut off after {length} bytes");
        }
        for at in 0..whole.len() {
            let mut bytes = whole.clone();
            bytes[at] ^= 1;
            std::fs::write(files.changes(), &bytes).unwrap();
            let expected = if at < last { &first } else { &second };
            assert_eq!(&read(&files).unwrap(), expected, "a bit of byte {at} is wrong");
        }
        std::fs::write(files.changes(), &whole).unwrap();
        write_file(&files.snapshot, all(9).time, once(part(3, 80))).unwrap();
        assert_eq!(read(&files).unwrap(), (9, vec![part(3, 80)]));
    }
}
