//! The comparison of the store's replicas, as nodes report it.

use anyhow::ensure;

use crate::cluster::{Cluster, SOON};
use crate::wait::eventually;

/// Waits until each node has compared its replica with all others, and found them equal. A node that has restarted since the
/// last write has compared all writes.
///
/// # Panics
/// The condition is not true in time.
pub async fn found_equal(cluster: &Cluster) {
    eventually("all replicas are compared and equal", 30 * SOON, || async {
        for node in cluster.nodes() {
            let store = node.operator().get_json("/rollcall/store").await?;
            let members = store["members"].as_array().into_iter().flatten();
            let n_equal = members.filter(|member| member["equal"] == true).count();
            ensure!(n_equal + 1 == cluster.nodes().len(), "{store}");
        }
        Ok(())
    })
    .await;
}
