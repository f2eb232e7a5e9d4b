//! Logs and counts the connections that this node ends, on all ports.

use std::sync::Arc;

use rollcall_core::{Count, Millis};
use rollcall_net::client_connection::Transport;
use rollcall_net::log_pause::LogPause;
use rollcall_node::{CloseReason, Value};
use rollcall_platform::metrics::Sources;
use tracing::{debug, warn};

const TEXT: &str = "the node ends a connection";

/// The connections that this node has ended, by reason.
#[derive(Default)]
pub(crate) struct EndedConnections([(Count, LogPause); CloseReason::ALL.len()]);

impl EndedConnections {
    /// Creates the counters, and adds them to `sources`.
    pub(crate) fn start(sources: &Sources) -> Arc<Self> {
        let ended = Arc::new(EndedConnections::default());
        let counted = ended.clone();
        sources.add(move |_, out| {
            let counts = CloseReason::ALL.iter().zip(&counted.0);
            out.labelled(
                "rollcall_connections_ended",
                "Connections in use that this node has ended, on all ports, by reason",
                "reason",
                counts.map(|(reason, (count, _))| (reason.name().into(), Value::Counter(count.get()))),
            );
        });
        ended
    }

    /// Notes the end of a connection. Each one of a gRPC client gets a warning, because instances may go with it.
    pub(crate) fn note(&self, transport: &Transport, reason: CloseReason, has_client: bool, now: Millis) {
        let (count, pause) = &self.0[reason as usize];
        count.add();
        let (connection, port, reason) = (transport.text_id(), transport.local().port(), reason.name());
        match has_client || pause.is_over(now) {
            true => warn!(%connection, port, reason, has_client, "{TEXT}"),
            false => debug!(%connection, port, reason, has_client, "{TEXT}"),
        }
    }
}
