//! Finds out whether a command has been sent to a Nacos server, which lacks the paths that commands use.

use std::time::Duration;

use reqwest::{Method, StatusCode};
use rollcall_outbound::http_client::HttpClient;

use super::node_url::NodeUrl;
use super::target::Target;

/// Longest time for one response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// Each release of Rollcall has one of these, and Nacos has none.
const OWN_PATHS: [&str; 2] = ["/rollcall/store", "/rollcall/v1/session"];
/// Nacos before 3.0 has the first, and from 3.0 on the second at its main port, and the third at its console.
const STATE_PATHS: [&str; 3] = [
    "/v1/console/server/state",
    "/v3/admin/core/state",
    "/v3/console/server/state",
];

/// What to say if this node of a command is a Nacos server. Sends no credentials.
pub(crate) async fn explanation(target: &Target, node: &NodeUrl) -> Option<String> {
    let client = HttpClient::new(&target.tls, RESPONSE_TIMEOUT).ok()?;
    let get = async |context: &str, path: &str| {
        let url = format!("{}{context}{path}", node.origin());
        client.send(client.request(Method::GET, &url)).await.ok()
    };
    let mut nacos = None;
    for context in [&node.path, "/nacos", ""] {
        for path in OWN_PATHS {
            get(context, path)
                .await
                .filter(|own| own.status() == StatusCode::NOT_FOUND)?;
        }
        for path in STATE_PATHS {
            let state = get(context, path).await?.text().await.ok()?;
            if state.contains(r#""startup_mode""#) || state.contains(r#""standalone_mode""#) {
                nacos.get_or_insert(format!("{}{context}", node.origin()));
            }
        }
    }
    nacos.map(|url| {
        format!(
            "{} is a Nacos server, not a node of Rollcall. To bring its configurations over, send this to a node: \
             `rollcall config import --from {url}`",
            node.address
        )
    })
}
