//! A fork from before the upgrade.

use cluster_tests::binary;
use cluster_tests::earlier_release::EarlierRelease;

use super::*;

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn a_fork_that_0_4_has_left_is_found_and_recovered() -> Result<()> {
    let cluster = (0..3)
        .fold(Cluster::builder(3), |builder, n| builder.hold_back(n))
        .launch();
    for node in cluster.nodes() {
        node.expect_divergence();
        node.use_program(&EarlierRelease::V0_4.program()?);
        node.start();
    }
    cluster.ready().await;
    let nodes @ [forked, others @ ..] = a_day_after_the_snapshots(&cluster, 10).await?;
    restore(forked)?;
    // The others must not hold an election first.
    forked.start();
    eventually("it resumes its term", AGREED, || async {
        let store = crate::store::store(forked).await?;
        ensure!(store["applied"].as_u64() > Some(0), "{store}");
        Ok(())
    })
    .await;
    others.into_iter().for_each(Node::start);
    for n in 0..16 {
        forked
            .http()
            .eventually_publish("g", &format!("b-{n}"), "new")
            .await;
    }
    serve(&[forked], "a", "night").await;
    serve(&others, "a", "day").await;

    for node in nodes {
        node.replace_program(binary::rollcall(), AGREED).await;
        cluster.ready().await;
    }
    for other in others {
        let (forked, other) = (forked.address(), other.address());
        let text = format!(
            "{forked} has other data than {other} in these parts of the store: configurations, history"
        );
        status_fails_with(&cluster, &text).await;
    }
    recover(&cluster, forked).await?;
    serve(&nodes, "day-9", "day").await;
    serve(&nodes, "b-0", "new").await;
    Ok(())
}
