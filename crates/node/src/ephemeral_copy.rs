//! The copy of ephemeral instances on disk, for a start of the whole cluster after a loss of power. The server writes
//! and reads the file.

use std::sync::Arc;

use rollcall_core::{Now, ServiceKey};
use rollcall_distro::disk_format::DiskSnapshotPart;
use rollcall_distro::{DiskSnapshotPlan, DiskSnapshotTime};

use crate::base::Base;
use crate::turn::Turn;

/// Makes the contents of the copy on disk, and takes them back.
pub struct Copies {
    base: Arc<Base>,
}

impl Copies {
    pub(crate) fn new(base: &Arc<Base>) -> Self {
        Copies { base: base.clone() }
    }

    /// Begins a copy, for `Effect::WriteCopy` or at the end of the process. Returns the time for the file, and the
    /// services that have changed since the last copy. `None` while this node does not hold everything: then the file
    /// must stay as it is.
    pub fn begin(&self, now: Now) -> Option<DiskSnapshotPlan> {
        self.base.engine.begin_disk_snapshot(now)
    }

    /// The contents of a whole copy. The iterator makes a few at a time, so that memory never holds all. Any thread may
    /// call this. If a row changes meanwhile, the copy has the row from before or after the change.
    pub fn all_parts(&self) -> impl Iterator<Item = DiskSnapshotPart> {
        self.base.engine.disk_snapshot_parts()
    }

    /// Like [`Copies::all_parts`], for some services.
    pub fn parts_of(&self, services: &[ServiceKey]) -> impl Iterator<Item = DiskSnapshotPart> {
        self.base.engine.disk_snapshot_parts_of(services)
    }

    /// Notes whether the server has written the copy for `Effect::WriteCopy`.
    pub fn end(&self, is_written: bool) {
        self.base.engine.end_disk_snapshot(is_written);
    }

    /// Begins to read a copy for `Effect::ReadCopy`. `begun` is the time stored in the file. Returns false when the
    /// copy is too old.
    pub fn open(&self, begun: DiskSnapshotTime, now: Now) -> bool {
        self.base.engine.open_disk_snapshot(begun, now)
    }

    /// Takes a part of the copy.
    pub fn take(&self, part: DiskSnapshotPart, turn: &mut Turn<'_>) {
        self.base.engine.load_disk_snapshot_part(part, turn);
    }

    /// Notes that [`Copies::take`] has got all parts, or that there is no usable copy.
    pub fn taken(&self, turn: &mut Turn<'_>) {
        self.base.engine.disk_snapshot_loaded(false, turn);
    }

    /// Notes that there is no copy because this node runs for the first time. So it does not wait for copies of members
    /// that are still to come, if most members say the same.
    pub fn has_never_run(&self, turn: &mut Turn<'_>) {
        self.base.engine.disk_snapshot_loaded(true, turn);
    }
}
