//! What clients hold of a configuration. The node asks them.

use std::time::Duration;

use rollcall_app::secrets::serving::check_may_ask_clients;
use rollcall_runtime::outgoing::Outgoing;
use serde_json::Map;
use tokio::time::Instant;

use super::{key, required};
use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    AT_ADDRESS: waits at_address -> Data, "Asks the clients at an IP address what they hold of a configuration",
        required "ip dataId v1:group v3:groupName", optional "v1:tenant namespaceId";
}

/// Longest wait for the answers of clients.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// Largest number of clients that one request asks.
const CLIENTS: usize = 100;

/// GET: what the clients at an IP address hold of a configuration, in memory and on disk. Asks those that listen at this
/// node, and leaves out those that do not answer.
///
/// # Errors
/// 400 for a wrong parameter; 403 where clients may hold secrets.
async fn at_address(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    check_may_ask_clients(app.application())?;
    let (exec, ip, key) = (app.exec(), required(params, "ip")?, key(params)?);
    let clients = exec.node().configurations.clients_at(ip, &key, CLIENTS);
    let mut questions = Vec::with_capacity(clients.len());
    for client in clients {
        let connection = client.connection;
        questions.push(exec.questions().begin(connection, client.request_id));
        exec.send(
            connection,
            Outgoing::ConfigurationMetrics(Box::new((client, key.clone()))),
        );
    }
    let (until, mut held) = (Instant::now() + RESPONSE_TIMEOUT, Map::new());
    for question in questions {
        held.extend(question.answer(until).await.into_iter().flatten());
    }
    Ok(Reply::value(params.api(), &held))
}
