//! What a client tells about itself, and the settings that change its decisions.

use std::time::Duration;

/// The protocol between client and server.
///
/// | | gRPC | HTTP |
/// | --- | --- | --- |
/// | an instance lives | with the connection | by heartbeats every 5 s, or as the server says. After the first, they are light heartbeats without the instance's data. The code 20404 leads to a new registration |
/// | changes of lists | pushed | pushed over UDP, with acknowledgement and gzip |
/// | checks for missed pushes | after 1 s, then 6 s, doubling to 60 s or six times the server's `cacheMillis`. After finding a missed push, the interval returns to 6 s | after 1 s, then every `cacheMillis` (10 s), or 6 s if the server names none |
/// | changes of configurations | pushed, with the same checks | long polling |
///
/// Failed checks back off to 60 s. The client trusts a UDP push only if it comes from the server's address and TLS is off. Any other
/// datagram with a watched service only prompts a poll. Servers send datagrams only to clients that they know, so the `User-Agent`
/// begins with `Nacos-Java-Client`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Transport {
    /// One gRPC connection, at the server's main port plus 1000. For Rollcall, and for Nacos from 2.0.
    #[default]
    Grpc,
    /// HTTP with heartbeats, polling, UDP pushes and long polling. Also for Nacos 1.x.
    Http,
}

/// What a watch does when the server sends an empty list in place of one with instances.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum EmptyProtection {
    /// Shows each empty list at once.
    Off,
    /// Keeps the former list for this time if the server may have restarted, so that providers can register again.
    /// That is the case for the first list of a new gRPC connection, and for each list that a poll over HTTP finds.
    /// A pushed removal of the last instance is shown at once. The default, with 30 s.
    AfterReconnect(Duration),
    /// Keeps the last list with instances for ever.
    Always,
}

impl Default for EmptyProtection {
    fn default() -> Self {
        EmptyProtection::AfterReconnect(Duration::from_secs(30))
    }
}

/// Where a list or a configuration comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Origin {
    /// A server has sent it. It is up to date while the client is connected.
    Server,
    /// A copy from memory or from the snapshot folder, because no server has responded.
    Snapshot,
    /// A file in the failover folder.
    Failover,
}

/// The state of the connection.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConnectionState {
    /// The client looks for a server, and has not tried all of them yet.
    #[default]
    Connecting,
    /// The client works with a server.
    Connected {
        /// The server, as `host:port` with its main port.
        server: String,
    },
    /// No server has responded. The client serves its copies and goes on trying.
    Offline {
        /// The last failure.
        reason: String,
    },
    /// The client is shut down.
    Closed,
}

/// Counts of events since the client was built, and two gauges.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Counters {
    /// Connections that were set up. Each after the first is a reconnect.
    pub connects: u64,
    /// Attempts to connect, or to look up the servers, that have failed.
    pub failed_connects: u64,
    /// Requests of a server to move to another one.
    pub redirects: u64,
    /// Requests sent, including heartbeats, checks and retries.
    pub requests: u64,
    /// Requests that have failed or timed out.
    pub failed_requests: u64,
    /// Pushes received.
    pub pushes: u64,
    /// Changes of lists that a periodic check or poll has found before any push.
    pub missed_pushes: u64,
    /// Requests to listen to configurations that a server has refused once more. Changes then come up to a minute late.
    pub refused_listens: u64,
    /// Heartbeats for which the server did not know the instance, so that it was registered again.
    pub lost_instances: u64,
    /// Empty lists that [`EmptyProtection`] has held back.
    pub held_empty_lists: u64,
    /// Values that were served from a copy because no server has responded.
    pub snapshot_reads: u64,
    /// Files in the snapshot or failover folder that could not be read or written.
    pub file_errors: u64,
    /// Gauge: requests that await their response.
    pub requests_in_flight: u64,
    /// Gauge: calls of the application that await their result.
    pub pending_calls: u64,
}

/// The state of a client at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Status {
    /// The state of the connection.
    pub connection: ConnectionState,
    /// The counters.
    pub counters: Counters,
}
