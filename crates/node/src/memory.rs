//! Refuses new connections, and later writes, while the process has little memory left (`memory_limit`).
//!
//! Members cannot refuse what other members replicate. So each member tells the others how full it is, and a write is
//! refused while the fullest serving member is full.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use rollcall_core::{Count, Metrics, Millis, Now};
use smol_str::SmolStr;

use crate::call::{Call, Surface, Verb};
use crate::component::Component;
use crate::context::NodeContext;
use crate::error::NodeError;
use crate::turn::Turn;

/// Share of the limit, in percent, above which the node refuses new connections.
const NEWCOMERS_UP_TO: usize = 75;
/// Share of the limit, in percent, above which the node refuses writes and new subscriptions. The rest is for renewals,
/// for what members replicate, and for bytes in flight.
const GROWTH_UP_TO: usize = 85;
/// Share of the limit, in percent, above which the node closes connections that no gRPC client uses.
const STRANGERS_UP_TO: usize = 92;
/// Part of the limit that bytes in flight may take.
const IN_FLIGHT_PART: usize = 8;
/// Largest number of bytes in flight, whatever the limit is.
const IN_FLIGHT_MAX: usize = 256 << 20;

/// The memory of the process against its limit. The server measures the memory several times a second.
pub struct Memory {
    context: Arc<NodeContext>,
    used: AtomicUsize,
    /// Share of its limit that the fullest other serving member uses, in percent.
    fullest_other: AtomicUsize,
    refused: Count,
}

impl Memory {
    pub(crate) fn new(context: &Arc<NodeContext>) -> Self {
        Memory {
            context: context.clone(),
            used: AtomicUsize::new(0),
            fullest_other: AtomicUsize::new(0),
            refused: Count::default(),
        }
    }

    /// Notes how many bytes the process uses now.
    pub fn note_used(&self, n_bytes: usize) {
        self.used.store(n_bytes, Ordering::Relaxed);
    }

    /// Number of bytes that the process uses.
    pub fn used(&self) -> usize {
        self.used.load(Ordering::Relaxed)
    }

    /// Number of bytes that the process may use; 0 for no limit.
    pub fn limit(&self) -> usize {
        self.context.config.memory_limit
    }

    /// Largest number of bytes in flight on all connections together: requests, answers and pushes.
    pub fn in_flight_max(&self) -> usize {
        match self.context.config.memory_limit {
            0 => IN_FLIGHT_MAX,
            limit => (limit / IN_FLIGHT_PART).min(IN_FLIGHT_MAX),
        }
    }

    /// Number of bytes by which the process may grow until all members refuse new data.
    pub fn headroom(&self) -> usize {
        match self.limit() {
            0 => usize::MAX,
            limit => (limit / 100 * GROWTH_UP_TO).saturating_sub(self.used()),
        }
    }

    /// True while the node refuses new connections of clients.
    pub fn is_short(&self) -> bool {
        self.percent() >= NEWCOMERS_UP_TO
    }

    /// True while connections must be closed to keep the process below its limit.
    pub fn is_critical(&self) -> bool {
        self.percent() >= STRANGERS_UP_TO
    }

    /// True while this node, or another serving member, has no memory for more data.
    pub fn is_full(&self) -> bool {
        self.percent().max(self.fullest_other.load(Ordering::Relaxed)) >= GROWTH_UP_TO
    }

    /// The member because of which new data are refused now: this one, or the fullest other one.
    pub fn full_member(&self) -> Option<SmolStr> {
        if self.percent() >= GROWTH_UP_TO {
            return Some(self.context.config.self_address.clone());
        }
        let (member, share) = self.context.engine.fullest_other()?;
        (share >= GROWTH_UP_TO).then_some(member)
    }

    /// Share of the limit in use, in percent; 0 without a limit.
    fn percent(&self) -> usize {
        let used = self.used.load(Ordering::Relaxed);
        (used.saturating_mul(100))
            .checked_div(self.context.config.memory_limit)
            .unwrap_or(0)
    }

    /// Refuses calls that need more memory for long. Renewals, reads, removals and calls of operators always pass. So
    /// do logins, which keep nothing.
    ///
    /// # Errors
    /// [`NodeError::Full`].
    pub(crate) fn check(&self, call: &Call<'_>) -> Result<(), NodeError> {
        match call.verb {
            Verb::Connect if call.surface != Surface::Process => self.refuse_if(self.is_short()),
            Verb::Subscribe | Verb::Write | Verb::Propose => self.check_growth(),
            Verb::Connect | Verb::Renew | Verb::Read | Verb::Unsubscribe | Verb::Remove | Verb::Operate => {
                Ok(())
            }
        }
    }

    /// Refuses new data while this node or another serving member is full.
    ///
    /// # Errors
    /// [`NodeError::Full`].
    pub fn check_growth(&self) -> Result<(), NodeError> {
        self.refuse_if(self.is_full())
    }

    fn refuse_if(&self, is_refused: bool) -> Result<(), NodeError> {
        if !is_refused {
            return Ok(());
        }
        self.refused.add();
        Err(NodeError::Full)
    }
}

impl Component for Memory {
    fn tick(&self, _: &mut Turn<'_>) -> Option<Millis> {
        self.context.engine.note_memory(self.percent());
        let fullest = self.context.engine.fullest_other();
        self.fullest_other
            .store(fullest.map_or(0, |(_, share)| share), Ordering::Relaxed);
        None
    }

    fn metrics(&self, out: &mut Metrics, _: Now) {
        out.gauge(
            "rollcall_memory_bytes",
            "Memory of the process that is in use (resident)",
            self.used.load(Ordering::Relaxed),
        );
        out.gauge(
            "rollcall_memory_limit_bytes",
            "Memory that the process may use (memory_limit), 0 for no limit",
            self.context.config.memory_limit,
        );
        out.counter(
            "rollcall_memory_refused",
            "Connections and requests refused because memory was short here or at another member",
            &self.refused,
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::call::CallChannel;
    use crate::config::NodeConfig;

    const VERBS: [Verb; 7] = [
        Verb::Connect,
        Verb::Renew,
        Verb::Read,
        Verb::Subscribe,
        Verb::Write,
        Verb::Remove,
        Verb::Operate,
    ];

    fn memory(limit: usize) -> Memory {
        let address = "10.0.0.1:8848";
        let mut config = NodeConfig::new(address, &[address], 1);
        config.memory_limit = limit;
        Memory::new(&NodeContext::new(config, 1, Now::at(Millis(1_000), Millis(0))))
    }

    fn refused(memory: &Memory, surface: Surface<'_>) -> Vec<&'static str> {
        let is_refused = |verb: &Verb| {
            let call = Call {
                surface,
                ..Call::without_subject(CallChannel::Request, *verb)
            };
            memory.check(&call).is_err()
        };
        VERBS.into_iter().filter(is_refused).map(Verb::name).collect()
    }

    #[test]
    fn newcomers_are_refused_first_then_what_adds_data_and_nothing_else() {
        let nothing: &[&str] = &[];
        let growth: &[&str] = &["connect", "subscribe", "write"];
        for (used, other, expected) in [
            (0, 0, nothing),
            (749, 0, nothing),
            (750, 0, &["connect"]),
            (849, 84, &["connect"]),
            (850, 0, growth),
            (5_000, 0, growth),
            (0, 85, &["subscribe", "write"]),
        ] {
            let memory = memory(1_000);
            memory.note_used(used);
            memory.fullest_other.store(other, Ordering::Relaxed);
            assert_eq!(refused(&memory, Surface::Clients), expected, "{used} {other}");
            let of_process: Vec<_> = expected
                .iter()
                .filter(|verb| **verb != "connect")
                .copied()
                .collect();
            assert_eq!(refused(&memory, Surface::Process), of_process, "{used} {other}");
        }
    }

    #[test]
    fn without_a_limit_nothing_is_refused() {
        let memory = memory(0);
        memory.note_used(usize::MAX);
        assert!(refused(&memory, Surface::Clients).is_empty());
        assert_eq!(memory.in_flight_max(), IN_FLIGHT_MAX);
        assert_eq!(memory.headroom(), usize::MAX);
    }
}
