//! Limits reads of the store. Each read takes a thread and memory, also after its caller has gone.

use std::sync::Arc;

use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_consensus::{Store, StoreError};
use tokio::sync::Semaphore;

/// Largest number of reads of one kind at a time. Further reads wait.
const AT_A_TIME: usize = 2;

/// Runs the reads of one kind.
#[derive(Debug)]
pub(super) struct DiskReads {
    store: Store,
    places: Arc<Semaphore>,
}

impl DiskReads {
    pub(super) fn new(store: &Store) -> Self {
        DiskReads {
            store: store.clone(),
            places: Arc::new(Semaphore::new(AT_A_TIME)),
        }
    }

    /// Waits for a place, and calls [`Store::read`].
    pub(super) async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn ReadRows) -> Result<T, RowsError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let place = self.places.clone().acquire_owned().await; // Never closed.
        self.store.read(move |rows| (read(rows), place).0).await
    }
}
