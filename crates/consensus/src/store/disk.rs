//! What the store says about its disks.

use futures_util::future::BoxFuture;

use super::Store;
use crate::disk_budget::Allowance;
use crate::disk_guard;

impl Store {
    /// The bytes that the disk of this node lacks for further data and a snapshot of them. 0 if the system does not say.
    pub fn lacking_disk_bytes(&self) -> u64 {
        self.running()
            .map_or(0, |running| disk_guard::own_lacking(&running.node))
    }

    /// Waits for the next measurement that finds more history or texts of closed proposals than most disks have room for.
    #[inline(never)]
    pub fn next_allowance(&self) -> BoxFuture<'_, Allowance> {
        Box::pin(async move {
            if let Some(running) = self.0.running.wait().await {
                let mut allowance = running.node.allowance.subscribe();
                while allowance.changed().await.is_ok() {
                    if let Some(allowance) = *allowance.borrow_and_update() {
                        return allowance;
                    }
                }
            }
            std::future::pending().await
        })
    }

    /// Size of the records of the log that wait for the disk, in bytes.
    pub fn unsynced_log_bytes(&self) -> u64 {
        self.running()
            .map_or(0, |running| running.node.log.queued_bytes())
    }
}
