//! Users, rights, tokens and the audit log, with real nodes.
//!
//! | file | what it tests |
//! |---|---|
//! | `first_start.rs` | the first administrator, `auth = warn`, and operators while clients need no login |
//! | `filters.rs` | that no path shows or changes what a user has no right for |
//! | `route_classes.rs` | which routes `auth_admin_api` and `auth_console_api` close |
//! | `rebinding.rs` | that a web page reads nothing after DNS rebinding |
//! | `pushes.rs` | that pushes of every kind end with the right |
//! | `revocation.rs` | revocations and starts while members are away |
//! | `commands.rs` | the command line, machine tokens, keys, backups, the audit log, and where secrets may stand |
//! | `restores.rs` | which tokens and connections survive a restore |
//! | `lockouts.rs` | what `status` says about applications that stay refused |
//! | `slips.rs` | warnings, password files, users of LDAP, and text of clients on terminals |
//! | `temporary_refusals.rs` | logins at a node that starts, and after many wrong passwords |
//! | `known_attacks.rs` | attacks that have worked against other servers |

mod commands;
mod filters;
mod first_start;
mod keys;
mod known_attacks;
#[cfg(feature = "full")]
mod lockouts;
mod pushes;
mod rebinding;
mod restores;
mod revocation;
mod route_classes;
mod slips;
mod temporary_refusals;

use anyhow::Result;
use cluster_tests::client::merged;
use cluster_tests::cluster::SOON;
use cluster_tests::{Answer, Client, Http, eventually};
use serde_json::{Value, json};

/// Reads the service `orders` of the namespace `dev`.
const READ: &str = "GET /nacos/v1/ns/instance/list?namespaceId=dev&serviceName=orders";
/// Registers an instance of that service.
const WRITE: &str = "POST /nacos/v1/ns/instance?namespaceId=dev&serviceName=orders&ip=10.0.0.1&port=1";
/// A key for the setting `token_keys`.
const TOKEN_KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

/// The body of a gRPC request that does the same as [`WRITE`].
fn registration() -> Value {
    json!({
        "namespace": "dev", "groupName": "DEFAULT_GROUP", "serviceName": "orders", "type": "registerInstance",
        "instance": {"ip": "10.0.0.1", "port": 1},
    })
}

/// Sends a gRPC request with a token.
async fn send(client: &Client, token: &str, kind: &str, body: Value) -> Result<Answer> {
    client
        .send(kind, &merged(body, json!({"headers": {"accessToken": token}})))
        .await
}

/// Waits until a request gets this status.
async fn gets(http: &Http, request: &str, status: u16) {
    eventually(request, 3 * SOON, || async {
        http.call(request).await?.with_status(status)
    })
    .await;
}
