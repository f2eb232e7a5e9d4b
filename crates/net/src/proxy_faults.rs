//! Remembers recent signs of a misconfigured proxy, for `rollcall status` and the alert.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use rollcall_core::{Count, Millis};
use rollcall_platform::metrics::Sources;
use tracing::warn;

use crate::client_connection::Transport;
use crate::log_pause::LogPause;

/// Time for which a fault is reported.
const FAULT_TTL: Millis = Millis::secs(5 * 60);
/// Number of faults that count as repeated. No more are kept of one address, so that it cannot hide others.
const REPEATED: usize = 3;
/// Largest number of faults of one kind that are kept.
const CAPACITY: usize = 128;

/// The faults of all ports for clients.
#[derive(Debug, Default)]
pub struct ProxyFaults {
    /// Connections that were refused because of their PROXY header.
    pub headers: RecentFaults,
    /// gRPC connections that were shared or split.
    pub grpc: RecentFaults,
    n_grpc: Count,
    grpc_pause: LogPause,
}

/// A sign that a proxy balances gRPC calls in place of connections.
///
/// A call without a set-up is none: the gRPC libraries of SDKs reconnect by themselves, and send such calls after each restart.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum GrpcFault {
    /// A second client has set itself up on a connection.
    #[error("several clients share one connection")]
    Shared,
    /// A stream has ended whose connection never had a call. Each SDK checks the server just before or after its set-up.
    #[error("the calls of a client do not use the connection of its stream")]
    Split,
}

impl ProxyFaults {
    /// Begins without a fault, and adds the metrics.
    pub fn start(sources: &Sources) -> Arc<Self> {
        let faults = Arc::new(Self::default());
        let measured = faults.clone();
        sources.add(move |now, out| {
            out.counter(
                "rollcall_grpc_proxy_faults",
                "Streams whose gRPC connection a proxy seems to have shared or split",
                &measured.n_grpc,
            );
            let is_failing = |faults: &RecentFaults| faults.summary(now.mono).is_some_and(|it| it.is_problem);
            out.flag(
                "rollcall_proxy_failing",
                "1 while a trusted proxy or several addresses keep breaking the PROXY protocol or gRPC connections",
                is_failing(&measured.headers) || is_failing(&measured.grpc),
            );
        });
        faults
    }

    /// Counts, logs and remembers a fault of a gRPC connection.
    #[cold]
    pub fn note_grpc(&self, transport: &Transport, reason: GrpcFault, now: Millis) {
        let remote = transport.remote();
        self.n_grpc.add();
        self.grpc
            .note(remote.ip(), transport.is_from_proxy(), reason.to_string(), now);
        if self.grpc_pause.is_over(now) {
            warn!(%remote, %reason, "a proxy seems to balance gRPC calls; it must pass this port on as TCP. Without a proxy, upgrade the SDK");
        }
    }
}

#[derive(Debug)]
struct Fault {
    from: IpAddr,
    is_trusted: bool,
    reason: String,
    time: Millis,
}

/// The latest faults of one kind, the newest last.
#[derive(Debug, Default)]
pub struct RecentFaults(Mutex<VecDeque<Fault>>);

/// What the faults of the last five minutes amount to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FaultSummary {
    /// True for repeated faults of a trusted proxy or of several addresses. One stranger cannot cause that.
    pub is_problem: bool,
    /// The address and the reason of the latest fault, preferring those of trusted proxies.
    pub message: String,
}

impl RecentFaults {
    pub(crate) fn note(&self, from: IpAddr, is_trusted: bool, reason: String, time: Millis) {
        let mut all = self.0.lock();
        let of_address = all
            .iter()
            .enumerate()
            .rev()
            .filter(|(_, fault)| fault.from == from);
        if let Some(oldest) = of_address.map(|(at, _)| at).nth(REPEATED - 1) {
            all.remove(oldest);
        } else if all.len() == CAPACITY {
            all.pop_front();
        }
        all.push_back(Fault {
            from,
            is_trusted,
            reason,
            time,
        });
    }

    /// `None` without a recent fault. `now` is monotonic.
    pub fn summary(&self, now: Millis) -> Option<FaultSummary> {
        let all = self.0.lock();
        let recent = || all.iter().filter(|fault| now.since(fault.time) < FAULT_TTL);
        let named = recent().max_by_key(|fault| fault.is_trusted)?;
        let has_several = recent().any(|fault| fault.from != named.from);
        let others = if has_several { ", among others" } else { "" };
        Some(FaultSummary {
            is_problem: recent().count() >= REPEATED && (named.is_trusted || has_several),
            message: format!("{}{others}: {}", named.from, named.reason),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRUSTED: u8 = 5;

    fn from(hosts: impl IntoIterator<Item = u8>) -> RecentFaults {
        let faults = RecentFaults::default();
        for host in hosts {
            faults.note([10, 0, 0, host].into(), host == TRUSTED, "why".into(), Millis(0));
        }
        faults
    }

    #[test]
    fn only_repeated_faults_of_a_trusted_proxy_or_several_addresses_are_a_problem() {
        let is_problem = |hosts: &[u8]| from(hosts.to_vec()).summary(Millis(1)).unwrap().is_problem;
        assert!(!is_problem(&[1; 50]) && !is_problem(&[TRUSTED; 2]) && !is_problem(&[1, 2]));
        assert!(is_problem(&[TRUSTED; 3]) && is_problem(&[1, 2, 3]));
    }

    #[test]
    fn faults_are_bounded_and_expire_and_one_address_hides_no_other() {
        assert_eq!(from(0..=255).0.lock().len(), CAPACITY);
        let faults = from([TRUSTED].into_iter().chain([1; 2 * CAPACITY]));
        assert_eq!(
            faults.summary(Millis(1)).unwrap().message,
            "10.0.0.5, among others: why"
        );
        assert_eq!(faults.summary(FAULT_TTL), None);
    }
}
