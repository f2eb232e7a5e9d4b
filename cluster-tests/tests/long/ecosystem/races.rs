//! Dubbo reads a list, builds its invokers, and only then adds a listener. Before 2.4, `nacos-client` never tells that listener
//! of a push that came in between.

use std::time::Instant;

use anyhow::{Context, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, eventually};

use crate::ecosystem::app::Site;
use crate::ecosystem::steps::JVM_STARTS;

const N_REFERENCES: &str = "80";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn dubbo_references_get_the_providers_that_register_while_they_are_created() {
    let cluster = Cluster::start(3).await;
    let site = Site::beside(&cluster, "dubbo-3.2").await.unwrap();
    let args = [
        cluster.node(0).address(),
        site.ip(101).to_string(),
        N_REFERENCES.into(),
    ];
    let began = Instant::now();
    let consumer = site
        .start("consumer", &[], "ecosystem.dubbo32.References", &args)
        .unwrap();
    let n_complete = || async {
        let calls = consumer.record().since(began);
        let last = calls.via("complete").last().context("no count")?;
        last.outcome.clone().map_err(anyhow::Error::msg)
    };
    eventually("all references exist", JVM_STARTS, n_complete).await;
    eventually("each reference has both providers", SOON, || async {
        let count = n_complete().await?;
        ensure!(count == N_REFERENCES, "only {count} of {N_REFERENCES}");
        Ok(())
    })
    .await;
}
