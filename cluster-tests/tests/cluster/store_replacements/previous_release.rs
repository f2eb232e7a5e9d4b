//! Seats beside members of the previous release, which need a vote to be ready.

use cluster_tests::{binary, earlier_release};

use super::*;

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn four_nodes_with_three_seats_roll_back_and_forward() -> Result<()> {
    let (previous, server) = (earlier_release::program()?, AddressServer::start().await?);
    let builder = Cluster::builder(4)
        .address_server(&server)
        .flag("--expected-members", "3");
    let cluster = builder.flag("--address-server-interval", "500ms").start().await;
    prints(cluster.node(0), "status", &["has no vote"]).await;
    for program in [&previous, binary::rollcall()] {
        for node in cluster.nodes() {
            node.replace_program(program, AGREED).await;
            node.ready().await;
            node.http().eventually_publish("g", "a", &node.address()).await;
        }
        // The previous release needs the fourth vote, and an upgrade takes none away.
        cluster.all_vote().await;
    }
    Ok(())
}
