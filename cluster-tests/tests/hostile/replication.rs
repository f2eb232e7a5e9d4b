//! Data that one member accepts and another cannot take. Every accepted write must be replicated, and must not hinder
//! the start of a member.

use std::sync::LazyLock;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, Instance, Service, attack};
use futures_util::future::try_join_all;

use crate::MIB;
use crate::writing::{CHANGE, CREATE, Writer};

/// Whatever was accepted before, a member that restarts must become ready and have the same data.
async fn a_member_restarts(cluster: &Cluster) {
    cluster.node(2).restart();
    cluster.ready().await;
    cluster.equal(2 * SOON).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_instances_of_nine_megabytes_stop_no_restart() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let writer = Writer::at(cluster.node(0)).await?;
    let blanks = format!(
        "{{\"preserved.ip.delete.timeout\":\"3600000\",\"k\":\"{}\"}}",
        " ".repeat(9_000_000)
    );
    attack(cluster.node(0), 160 * MIB, async || {
        for way in CREATE {
            let service = Service::unique("nine");
            for port in ["1", "2"] {
                // Any answer is good. What counts is the restart.
                writer
                    .write_fields(*way, &service, &[("port", port)], &blanks)
                    .await?;
            }
        }
        Ok(())
    })
    .await?;
    a_member_restarts(&cluster).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn settings_of_nine_megabytes_stop_no_restart() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let writer = Writer::at(cluster.node(0)).await?;
    let blanks = format!("{{\"k\":\"{}\"}}", " ".repeat(9_000_000));
    let patient =
        "{\"preserved.heart.beat.timeout\":\"3600000\",\"preserved.ip.delete.timeout\":\"3600000\"}";
    attack(cluster.node(0), 160 * MIB, async || {
        for way in CHANGE {
            let service = Service::unique("nine");
            for port in ["1", "2"] {
                writer
                    .write_fields(CREATE[0], &service, &[("port", port)], patient)
                    .await?;
                writer
                    .write_fields(*way, &service, &[("port", port)], &blanks)
                    .await?;
            }
        }
        Ok(())
    })
    .await?;
    a_member_restarts(&cluster).await;
    Ok(())
}

/// Metadata of one instance in the tests with large instances. Close to the limit of a whole instance.
const LARGE: usize = 60_000;

/// Instances with metadata of [`LARGE`] characters. No two have the same, and the text cannot be compressed much.
fn large_instances(n_instances: u16) -> Vec<Instance> {
    // A build for tests needs minutes to draw each character of each text.
    static NOISE: LazyLock<String> =
        LazyLock::new(|| (0..16 * LARGE).map(|_| fastrand::alphanumeric()).collect());
    let text = || {
        format!(
            "{:016x}{}",
            fastrand::u64(..),
            &NOISE[fastrand::usize(..15 * LARGE)..][16..LARGE]
        )
    };
    let ports = 1..=n_instances;
    ports
        .map(|port| Instance::at("10.30.4.1", port).meta("k", &text()))
        .collect()
}

/// Starts three nodes that take large instances.
async fn for_large_instances() -> Cluster {
    let limit = (LARGE + 100).to_string();
    Cluster::builder(3).flag("--metadata-limit", &limit).start().await
}

/// Hundreds of large instances change while a member stands still for a moment. Then small changes of others must pass
/// too.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn hundreds_of_large_instances_that_change_at_once_hold_up_no_small_one() -> Result<()> {
    let cluster = for_large_instances().await;
    let providers = try_join_all((0..5).map(|_| cluster.node(0).client())).await?;
    let small = Service::unique("small");
    attack(cluster.node(0), 256 * MIB, async || {
        cluster.node(2).freeze();
        let storm = providers.iter().enumerate().map(async |(n, provider)| {
            let service = Service::new(format!("large-{n}"));
            provider.batch(&service, &large_instances(130)).await
        });
        let stormed = try_join_all(storm).await;
        cluster.node(2).thaw();
        stormed?;
        providers[0]
            .register(&small, &Instance::at("10.30.4.2", 80))
            .await?;
        cluster.eventually_listed(&small, &["10.30.4.2:80"]).await;
        Ok(())
    })
    .await?;
    cluster.equal(2 * SOON).await;
    a_member_restarts(&cluster).await;
    let instances = cluster.node(2).http().state().await?.instances;
    ensure!(instances > 650, "{instances} instances after the restart");
    Ok(())
}

/// Changes wait in the log for a member that is behind. Large ones must not fill the memory there.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn large_changes_for_a_member_that_stands_still_take_a_bounded_log() -> Result<()> {
    let cluster = for_large_instances().await;
    let provider = cluster.node(0).client().await?;
    let attacked = attack(cluster.node(0), 256 * MIB, async || {
        cluster.node(2).freeze();
        for change in 0..60 {
            let service = Service::new(format!("lag-{}", change % 4));
            provider.batch(&service, &large_instances(100)).await?;
        }
        Ok(())
    });
    let attacked = attacked.await;
    cluster.node(2).thaw();
    attacked?;
    cluster.equal(3 * SOON).await;
    Ok(())
}
