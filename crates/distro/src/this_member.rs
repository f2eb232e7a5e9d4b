//! What the parts of the engine share: the settings, rows, log and life of this member.

use std::sync::Arc;

use rollcall_core::{Millis, Now, Registry};

use crate::config::DistroConfig;
use crate::epoch::{Identity, Process};
use crate::faults::Fault;
use crate::lifecycle::Lifecycle;
use crate::replication_log::Log;

/// This member. Each part of the engine takes from it what it uses.
pub(crate) struct ThisMember {
    pub(crate) config: Arc<DistroConfig>,
    pub(crate) registry: Arc<Registry>,
    pub(crate) log: Arc<Log>,
    pub(crate) identity: Arc<Identity>,
    pub(crate) lifecycle: Arc<Lifecycle>,
}

impl ThisMember {
    /// A process that starts now, with the random number `boot`.
    pub(crate) fn new(config: DistroConfig, registry: Arc<Registry>, boot: u64, now: Now) -> Self {
        let is_alone = config.members.iter().all(|address| *address == config.address);
        let has_nothing_to_load = is_alone && config.copy_period == Millis(0);
        let is_complete = has_nothing_to_load || config.faults.has(Fault::NoGate);
        let epoch = match config.faults.has(Fault::ReusedEpoch) {
            true => 1,
            false => now.wall.0.max(1),
        };
        let log_capacity = if is_alone { 0 } else { config.log_capacity };
        let events = registry.events();
        events.set_serving(is_complete, registry.clock().event_time(now));
        for address in config.members.iter().chain([&config.address]) {
            events.note_member(address);
        }
        ThisMember {
            log: Arc::new(Log::new(registry.me(), log_capacity, config.log_bytes)),
            identity: Arc::new(Identity::new(Process { epoch, boot })),
            lifecycle: Arc::new(Lifecycle::new(is_alone, is_complete, now.mono)),
            config: Arc::new(config),
            registry,
        }
    }
}
