//! `ServerCheckRequest`: the first request on each connection. Its body is never read.

use std::time::Duration;

use futures_util::future::BoxFuture;
use rollcall_net::client_connection::Transport;
use rollcall_node::NodeError;
use rollcall_runtime::executor::Executor;
use rollcall_wire::document::Document;
use rollcall_wire::grpc::payload::{OK_HEAD, OK_TAIL};
use rollcall_wire::json;

/// Tells the client the id of its connection, and that the server acknowledges a table of abilities.
pub fn answer(transport: &Transport) -> Document {
    let mut body = Vec::with_capacity(160);
    body.extend_from_slice(OK_HEAD);
    body.extend_from_slice(b",\"connectionId\":");
    json::string(&mut body, transport.text_id());
    body.extend_from_slice(b",\"supportAbilityNegotiation\":true");
    body.extend_from_slice(OK_TAIL);
    body.into()
}

/// Returns a refusal, after a pause if the client dials again and again.
pub fn paced(exec: &Executor, transport: &Transport, refusal: NodeError) -> BoxFuture<'static, NodeError> {
    let delay = exec.node().redials.refused(transport.remote().ip(), exec.now());
    Box::pin(async move {
        if let Some(delay) = delay {
            tokio::time::sleep(Duration::from_millis(delay.0)).await;
        }
        refusal
    })
}
