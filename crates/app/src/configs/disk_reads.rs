//! Limits reads of the store. Each read takes a thread and memory, also after its caller has gone.

use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_consensus::{Store, StoreError};
use rollcall_platform::work_limit::WorkLimit;

/// Largest number of reads of one kind at a time. Further reads wait.
const AT_A_TIME: u32 = 2;

/// Runs the reads of one kind.
#[derive(Debug)]
pub(crate) struct DiskReads {
    store: Store,
    places: WorkLimit,
}

impl DiskReads {
    pub(crate) fn new(store: &Store) -> Self {
        DiskReads {
            store: store.clone(),
            places: WorkLimit::new(AT_A_TIME),
        }
    }

    pub(crate) fn places(&self) -> &WorkLimit {
        &self.places
    }

    /// Waits for a place, and calls [`Store::read`].
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn ReadRows) -> Result<T, RowsError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let place = self.places.take().await;
        self.store.read(move |rows| (read(rows), place).0).await
    }
}
