//! The names under which release 0.4.0 exported items of this crate, so that programs written against it still compile.

use crate::disk::snapshot::DiskSnapshot;
use crate::executor::Executor;

#[doc(hidden)]
impl Executor {
    pub fn set_copy(&self, snapshot: DiskSnapshot) {
        self.set_disk_snapshot(snapshot);
    }

    pub fn copy(&self) -> Option<&DiskSnapshot> {
        self.disk_snapshot()
    }
}
