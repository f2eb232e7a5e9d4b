//! Settings of the engine.

use std::sync::Arc;

use rollcall_core::Millis;
use rollcall_core::member_ranking::Mapper;
use smol_str::SmolStr;

use crate::faults::Faults;

/// Default of [`DistroConfig::rows_at_a_time`].
pub const ROWS_AT_A_TIME: usize = 256;

/// Default of [`DistroConfig::log_bytes`].
pub const LOG_BYTES: usize = 64 << 20;

/// Settings of the engine.
#[derive(Clone)]
pub struct DistroConfig {
    /// Name of the cluster; members that give another name are refused.
    pub cluster: String,
    /// This member's advertised address.
    pub address: SmolStr,
    /// Advertised addresses of all members at the start, this one's included.
    pub members: Vec<SmolStr>,
    /// Rule of ownership.
    pub mapper: Arc<dyn Mapper>,
    /// Number of operations kept for members that fall behind.
    pub log_capacity: usize,
    /// Bytes of operations kept for members that fall behind.
    pub log_bytes: usize,
    /// Period of probes.
    pub probe_interval: Millis,
    /// Periods without an answer to anyone after which a member counts as dead.
    pub probe_misses: u32,
    /// The newest format version to speak. Below [`FORMAT`](crate::codec::FORMAT) this member behaves like one of an
    /// earlier version; for tests.
    pub newest_format: u8,
    /// Approximate number of rows to process per tick, so that losing a member with many clients does not block the
    /// node.
    pub rows_at_a_time: usize,
    /// Period of digests.
    pub verify_interval: Millis,
    /// Longest time for which a starting member waits for all data.
    pub gate_limit: Millis,
    /// How long orphans stay when the process of their member is gone.
    pub orphan_gone: Millis,
    /// How long orphans stay when their member cannot be reached, or has left the list.
    pub orphan_unreachable: Millis,
    /// How much longer orphans stay whose client returns slowly.
    pub orphan_slow_extra: Millis,
    /// Time between two disk snapshots; 0 for none.
    pub copy_period: Millis,
    /// Planted faults; for tests.
    pub faults: Faults,
}

impl DistroConfig {
    /// The longest time for which any orphan stays.
    pub(crate) fn longest_grace(&self) -> Millis {
        self.orphan_unreachable + self.orphan_slow_extra
    }
}
