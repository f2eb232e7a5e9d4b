//! The three nodes of Rollcall, without health checks.

use anyhow::{Result, ensure};
use cluster_tests::Cluster;
use cluster_tests::cluster::SOON;
use cluster_tests::model::unique;
use cluster_tests::wait::try_eventually;

use super::side::Side;

pub(super) struct RollcallNodes {
    cluster: Cluster,
    pub(super) side: Side,
}

impl RollcallNodes {
    pub(super) async fn start() -> Result<Self> {
        // No call is repeated, so no node may refuse one as overloaded.
        let cluster = Cluster::builder(3).flag("--busy-after", "0s").start().await;
        cluster.all_vote().await;
        let side = Side::rollcall(&cluster);
        side.set_checks(false).await?;
        let nodes = RollcallNodes { cluster, side };
        nodes.settle().await?;
        Ok(nodes)
    }

    /// Waits until each node has all writes so far, so that the next may go to any. The store applies writes in their order, so
    /// a node that serves a new configuration has those before it.
    pub(super) async fn settle(&self) -> Result<()> {
        let mark = unique("mark");
        self.cluster
            .node(0)
            .http()
            .eventually_publish("marks", "last", &mark)
            .await;
        for node in self.cluster.nodes() {
            let http = node.http();
            try_eventually(SOON, || async {
                let reply = http
                    .call("GET /nacos/v1/cs/configs?group=marks&dataId=last")
                    .await?;
                ensure!(reply.text == mark, "{reply:?}");
                Ok(())
            })
            .await?;
        }
        self.cluster.equal(SOON).await;
        self.cluster.check()
    }
}
