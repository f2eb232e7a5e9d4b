//! Brings many configurations in or out.
//!
//! | files | contents |
//! |---|---|
//! | [`import`], [`import_zip`], [`export`] | publishes a batch or a zip file; writes a zip file |
//! | [`clone`] | copies configurations to another namespace or name |
//! | [`reports`], [`unpack`] | native API: the same with an outcome for each configuration; the contents in a zip file |

pub mod clone;
pub mod export;
pub mod import;
pub mod import_zip;
pub mod reports;
pub mod unpack;

use std::net::IpAddr;

use rollcall_consensus::Store;
use rollcall_platform::address_queues::AddressQueues;
use rollcall_platform::work_limit::{WorkLimit, WorkPermit};

/// Largest number of exports at a time. Further ones wait.
const EXPORTS: u32 = 8;

/// The places for imports and exports.
#[derive(Debug)]
pub struct Transfers {
    store: Store,
    pub(super) imports: WorkLimit,
    pub(crate) exports: WorkLimit,
    /// The reader decides how long an export takes, so one caller must not get all places.
    exporters: AddressQueues,
}

impl Transfers {
    pub(super) fn new(store: &Store) -> Self {
        Transfers {
            store: store.clone(),
            imports: WorkLimit::new(1),
            exports: WorkLimit::new(EXPORTS),
            exporters: AddressQueues::new(),
        }
    }

    /// Waits until no other import or copy runs. Each has all its texts in memory.
    pub async fn may_transfer(&self) -> WorkPermit {
        self.imports.take().await
    }

    /// Waits for a place to export configurations. Keep the place until the export ends.
    pub async fn may_export(&self, caller: IpAddr) -> impl Send + use<> {
        self.exports.take_after(self.exporters.wait(caller)).await
    }
}
