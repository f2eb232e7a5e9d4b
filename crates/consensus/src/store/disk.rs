//! What the store says about its disks.

use super::Store;
use crate::disk_guard;

impl Store {
    /// The bytes that the disk of this node lacks for further data and a snapshot of them. 0 if the system does not say.
    pub fn lacking_disk_bytes(&self) -> u64 {
        self.running()
            .map_or(0, |running| disk_guard::own_lacking(&running.node))
    }

    /// Size of the records of the log that wait for the disk, in bytes.
    pub fn unsynced_log_bytes(&self) -> u64 {
        self.running()
            .map_or(0, |running| running.node.log.queued_bytes())
    }
}
