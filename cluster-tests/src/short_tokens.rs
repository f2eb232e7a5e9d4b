//! A cluster whose tokens end while clients work.

use anyhow::{Context, Result, ensure};

use crate::cluster::{Cluster, SOON};
use crate::http::Http;
use crate::node::READY_WITHIN;
use crate::wait::try_eventually;

/// The user of the clients. Has the password of [`crate::users::password_of`].
pub const USER: &str = "orders";

/// Starts two nodes whose tokens live for `seconds`. Lets [`USER`] read and write in one namespace.
///
/// # Errors
/// The user cannot be created, or does not reach each node.
pub async fn start(seconds: u64, namespace: &str) -> Result<Cluster> {
    let builder = Cluster::builder(2).with_login();
    let cluster = builder.flag("--token-life", &format!("{seconds}s")).start().await;
    let operator = cluster.node(0).operator();
    // Waits until the store takes writes.
    try_eventually(READY_WITHIN, || operator.token_of("nacos")).await?;
    operator
        .add_user(USER, &[(&format!("{namespace}:*:*"), "rw")])
        .await?;
    let other = cluster.node(1).http();
    let read = format!("GET /nacos/v1/ns/instance/list?namespaceId={namespace}&serviceName=any");
    try_eventually(SOON, || async {
        let user = other.with_token(&other.token_of(USER).await?);
        user.call(&read).await?.with_status(200)
    })
    .await?;
    Ok(cluster)
}

/// A token that ends no earlier than those that clients have got before it.
#[derive(Debug)]
pub struct Probe(Http);

/// The call of a probe. No client makes it.
const PROBED: &str = "/rollcall/users";

impl Probe {
    /// Gets a token of the administrator.
    ///
    /// # Errors
    /// The login is refused.
    pub async fn log_in(cluster: &Cluster) -> Result<Self> {
        let http = cluster.node(1).http();
        Ok(Probe(http.with_token(&http.token_of("nacos").await?)))
    }

    /// Says whether the node refuses the token.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn has_ended(&self) -> Result<bool> {
        let reply = self.0.call(&format!("GET {PROBED}")).await?;
        Ok(matches!(reply.status, 401 | 403))
    }
}

/// Checks in the audit log that only a [`Probe`] has shown a token after its end. This covers the calls that clients make
/// in the background, such as beats.
///
/// # Errors
/// A client has shown such a token, or no probe has.
pub async fn none_came_late(cluster: &Cluster) -> Result<()> {
    let operator = cluster.node(0).operator();
    try_eventually(SOON, || async {
        let audit = operator.get_json("/rollcall/audit?contains=expired").await?;
        let entries = audit["entries"].as_array().context("no entries")?;
        ensure!(!entries.is_empty(), "the refusal of the probe is missing");
        for entry in entries {
            ensure!(
                entry.to_string().contains(PROBED),
                "a client was refused: {entry}"
            );
        }
        Ok(())
    })
    .await
}
