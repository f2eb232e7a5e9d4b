//! Protects the copies that clients have on their disks: they may be newer than this node's, or the last ones.
//!
//! | files | contents |
//! |---|---|
//! | [`listeners`], `unconfirmed.rs` | whether a listener with another MD5 hears of a change, now or later |
//! | `missing.rs`, `marks.rs` | the names that an import or a new store still lacks |

pub mod listeners;
mod marks;
pub(crate) mod missing;
mod unconfirmed;

use std::sync::Arc;

use rollcall_configs::table::Table;
use rollcall_consensus::Store;
use rollcall_settings::features::ConfigurationSettings;

use self::marks::Marks;
use self::unconfirmed::Unconfirmed;
use super::disk_reads::DiskReads;
use super::upstream::UpstreamSlot;

/// What this node knows about the copies of clients.
#[derive(Debug)]
pub struct ClientCopies {
    store: Store,
    settings: Arc<ConfigurationSettings>,
    table: Arc<Table>,
    rows: Arc<DiskReads>,
    upstream: UpstreamSlot,
    marks: Marks,
    unconfirmed: Unconfirmed,
}

impl ClientCopies {
    pub(super) fn new(
        store: &Store,
        settings: &Arc<ConfigurationSettings>,
        table: &Arc<Table>,
        rows: &Arc<DiskReads>,
        upstream: &UpstreamSlot,
    ) -> Self {
        ClientCopies {
            store: store.clone(),
            settings: settings.clone(),
            table: table.clone(),
            rows: rows.clone(),
            upstream: upstream.clone(),
            marks: Marks::default(),
            unconfirmed: Unconfirmed::default(),
        }
    }
}
