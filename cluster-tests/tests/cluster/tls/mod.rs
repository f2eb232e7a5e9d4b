//! TLS with real nodes: for clients, for the commands of `rollcall`, and between members. `docs/operate/tls.md` says what is
//! promised. The official clients are in `tests/clients/`.

mod by_default;
mod caller;
mod commands;
mod members;
mod ports;
#[cfg(feature = "all")]
mod previous_release;

use anyhow::ensure;
use cluster_tests::cluster::SOON;
use cluster_tests::{Http, eventually};

/// Waits until this node finds the same data at all members.
async fn members_agree(http: &Http) {
    eventually("the members agree", SOON, || async {
        let found = http.get_json("/rollcall/agreement").await?;
        ensure!(found["agree"] == true, "{found}");
        Ok(())
    })
    .await;
}
