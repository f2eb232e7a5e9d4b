//! The names under which release 0.4.0 exported items of this crate, so that programs written against it still compile.

use rollcall_core::{Now, ServiceKey};

use crate::disk_format::CopyPart;
use crate::engine::Engine;
use crate::turn::Turn;

pub use crate::lifecycle::ServingSource as Basis;
pub use crate::start::disk_snapshot_loader::DISK_SNAPSHOT_MAX_AGE as COPY_LIFE;
pub use crate::start::disk_snapshot_writer::{DiskSnapshotPlan as CopyBegun, DiskSnapshotTime as CopyTime};

#[doc(hidden)]
impl Engine {
    pub fn basis(&self) -> Basis {
        self.serving_source()
    }

    pub fn begin_copy(&self, now: Now) -> Option<CopyBegun> {
        self.begin_disk_snapshot(now)
    }

    pub fn copy_all(&self) -> impl Iterator<Item = CopyPart> {
        self.disk_snapshot_parts()
    }

    pub fn copy_services(&self, services: &[ServiceKey]) -> impl Iterator<Item = CopyPart> {
        self.disk_snapshot_parts_of(services)
    }

    pub fn end_copy(&self, is_written: bool) {
        self.end_disk_snapshot(is_written);
    }

    pub fn open_copy(&self, begun: CopyTime, now: Now) -> bool {
        self.open_disk_snapshot(begun, now)
    }

    pub fn take_copy(&self, part: CopyPart, turn: &mut Turn<'_>) {
        self.load_disk_snapshot_part(part, turn);
    }

    pub fn copy_taken(&self, is_new: bool, turn: &mut Turn<'_>) {
        self.disk_snapshot_loaded(is_new, turn);
    }
}
