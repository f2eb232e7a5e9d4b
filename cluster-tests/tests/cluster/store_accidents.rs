//! Accidents with disks, addresses and member lists, on real nodes. In each, production keeps its data and goes on writing,
//! and a message names the cause and the remedy. `Cluster` fails a test in which a process exits.

use std::fs;

use anyhow::{Result, ensure};
use cluster_tests::cluster::ClusterBuilder;
use cluster_tests::command_line::rollcall;
use cluster_tests::{AddressServer, Cluster, Node, eventually};

use crate::readiness::says_why;
use crate::store::{AGREED, settled, store, store_folder};

const PRODUCTION: [usize; 3] = [0, 1, 2];
const READ: &str = "GET /nacos/v1/cs/configs?group=g&dataId=a";
const READ_MISSING: &str = "GET /nacos/v1/cs/configs?group=g&dataId=missing";
const WRITE: &str = "POST /nacos/v1/cs/configs?group=g&dataId=a&content=staging";

/// Three nodes that list each other, and further ones that do not run yet and have a list of their own.
fn with_spare_nodes(n_spare: usize) -> ClusterBuilder {
    let spare = Vec::from_iter(3..3 + n_spare);
    let builder = Cluster::builder(3 + n_spare).member_file();
    let builder = (0..3).fold(builder, |builder, n| builder.members_of(n, &PRODUCTION));
    spare
        .iter()
        .fold(builder, |builder, n| builder.members_of(*n, &spare).hold_back(*n))
}

async fn production(builder: ClusterBuilder) -> Cluster {
    let cluster = builder.start().await;
    settled(&cluster, &PRODUCTION).await;
    cluster.node(0).http().eventually_publish("g", "a", "prod").await;
    cluster
}

/// Writes the member files of `nodes`.
fn list(cluster: &Cluster, nodes: &[usize], members: &[usize]) -> Result<()> {
    let text = cluster.member_text(members);
    Ok(nodes
        .iter()
        .try_for_each(|n| fs::write(cluster.member_file(*n), &text))?)
}

/// Gives `to` the store of `from`, which must not write meanwhile. On loopback, the name of that folder has the address.
fn copy_store(from: &Node, to: &Node) -> Result<()> {
    let source = store_folder(from)?;
    let name = format!("store-{}", to.http_address()).replace(':', "_");
    let data = to.dir().join("data");
    fs::create_dir_all(&data)?;
    let mut copy = std::process::Command::new("cp");
    ensure!(
        copy.arg("-Rp")
            .arg(&source)
            .arg(data.join(name))
            .status()?
            .success()
    );
    Ok(())
}

/// The same as a snapshot of a running machine.
fn clone_machine(from: &Node, to: &Node) -> Result<()> {
    from.freeze();
    let copied = copy_store(from, to);
    from.thaw();
    copied
}

fn wipe(node: &Node) -> Result<()> {
    node.kill();
    Ok(fs::remove_dir_all(node.dir().join("data"))?)
}

/// Waits until a command at this node prints all of these texts.
pub(crate) async fn prints(node: &Node, command: &str, texts: &[&str]) {
    eventually(&format!("{command} prints {texts:?}"), AGREED, || async {
        let printed = rollcall(node, &[command]).await?;
        ensure!(
            texts.iter().all(|text| printed.output.contains(text)),
            "{printed:?}"
        );
        Ok(())
    })
    .await;
}

/// Waits until these nodes take a write, serve the data of production, and know what is missing.
async fn are_unharmed(cluster: &Cluster, nodes: &[usize]) -> Result<()> {
    for n in nodes {
        let http = cluster.node(*n).http();
        http.eventually_publish("g", "b", &n.to_string()).await;
        eventually("it knows what is missing", AGREED, || async {
            http.call(READ_MISSING).await?.with_status(404)
        })
        .await;
        let reply = http.call(READ).await?;
        ensure!(reply.text == "prod", "{reply:?}");
    }
    Ok(())
}

/// Waits until a copy names its original and its folder, and checks that it takes no write.
async fn is_a_copy(copy: &Node, original: &Node) -> Result<()> {
    let cause = format!(
        "{} runs on a copy of the data directory of {}",
        copy.address(),
        original.address()
    );
    let folder = store_folder(copy)?;
    let remedy = format!("{} away", folder.file_name().unwrap_or_default().display());
    prints(copy, "store", &[&cause, &remedy]).await;
    eventually("the log says so", AGREED, || async {
        ensure!(copy.log().contains(&cause));
        Ok(())
    })
    .await;
    copy.http().call(WRITE).await?.with_status(503)?;
    Ok(())
}

/// UR-49
#[cfg(feature = "extended")]
#[tokio::test]
async fn copies_with_a_list_of_their_own_do_not_reach_production() -> Result<()> {
    for (n_copies, is_renamed) in [(1, false), (3, false), (3, true)] {
        let renamed = (3..6).filter(|_| is_renamed);
        let builder = renamed.fold(with_spare_nodes(n_copies), |builder, n| {
            builder.node_flag(n, "--cluster-name", "staging")
        });
        let cluster = production(builder).await;
        for n in 0..n_copies {
            clone_machine(cluster.node(n), cluster.node(3 + n))?;
            cluster.node(3 + n).start();
        }
        for n in 0..n_copies {
            is_a_copy(cluster.node(3 + n), cluster.node(n)).await?;
        }
        if n_copies == 1 {
            rollcall(cluster.node(3), &["status"])
                .await?
                .refused("runs on a copy")?;
        }
        are_unharmed(&cluster, &PRODUCTION).await?;
        prints(cluster.node(0), "store", &["all is well"]).await;
    }
    Ok(())
}

/// GF-8, and the clone as a fourth node of UR-51.
#[cfg(feature = "extended")]
#[tokio::test]
async fn a_copy_in_the_member_list_gets_no_vote_until_its_folder_is_moved_away() -> Result<()> {
    let cluster = production(with_spare_nodes(1)).await;
    let all = [0, 1, 2, 3];
    wipe(cluster.node(2))?;
    list(&cluster, &all, &all)?;
    for copy in [cluster.node(2), cluster.node(3)] {
        clone_machine(cluster.node(1), copy)?;
        copy.start();
        is_a_copy(copy, cluster.node(1)).await?;
        says_why(copy, "clonedDirectory").await;
        let cause = format!(
            "{} has the same id as {}",
            copy.address(),
            cluster.node(1).address()
        );
        prints(cluster.node(0), "store", &[&cause, "move its folder"]).await;
        prints(cluster.node(0), "status", &[&cause]).await;
    }
    settled_voters(&cluster, 0, 3).await;
    are_unharmed(&cluster, &[0, 1]).await?;
    for copy in [cluster.node(2), cluster.node(3)] {
        copy.kill();
        fs::rename(store_folder(copy)?, copy.dir().join("away"))?;
        copy.start();
    }
    settled(&cluster, &all).await;
    are_unharmed(&cluster, &all).await
}

/// Waits until a node knows this number of voters.
async fn settled_voters(cluster: &Cluster, node: usize, n_voters: usize) {
    eventually("the store has so many voters", AGREED, || async {
        let state = store(cluster.node(node)).await?;
        let members = state["members"].as_array().into_iter().flatten();
        ensure!(
            members.filter(|member| member["votes"] == true).count() == n_voters,
            "{state}"
        );
        Ok(())
    })
    .await;
}

/// UR-50
#[cfg(feature = "extended")]
#[tokio::test]
async fn another_cluster_on_the_address_of_a_member_gets_a_store_of_its_own() -> Result<()> {
    for (name, cause) in [
        ("staging", "belongs to the cluster \"staging\""),
        ("production", "If another cluster has got the address"),
    ] {
        let files = tempfile::tempdir()?;
        let [first, second] =
            ["first.toml", "second.toml"].map(|file| files.path().join(file).display().to_string());
        for file in [&first, &second] {
            fs::write(file, "cluster_name = \"production\"")?;
        }
        let builder = (0..5).fold(with_spare_nodes(2), |builder, n| {
            builder.node_flag(n, "--config", if n < 2 { &first } else { &second })
        });
        let cluster = production(builder).await;
        wipe(cluster.node(2))?;
        fs::write(&second, format!("cluster_name = {name:?}"))?;
        list(&cluster, &[2, 3, 4], &[2, 3, 4])?;
        cluster.node(2).start();
        eventually("production has called", AGREED, || async {
            ensure!(store(cluster.node(2)).await?["rejectedMessages"].as_u64() > Some(5));
            Ok(())
        })
        .await;
        // With the name of production, it could be a wiped member with a wrong list. So it only joins what the others create.
        let is_namesake = name == "production";
        if is_namesake {
            prints(cluster.node(2), "store", &["another cluster_name"]).await;
            cluster.node(2).kill();
        }
        cluster.node(3).start();
        cluster.node(4).start();
        if is_namesake {
            settled(&cluster, &[3, 4]).await;
            cluster.node(2).start();
        }
        settled(&cluster, &[2, 3, 4]).await;
        let staging = cluster.node(2).http();
        eventually("staging is empty", AGREED, || async {
            staging.call(READ).await?.with_status(404)
        })
        .await;
        staging.eventually_publish("g", "a", "staging").await;
        prints(cluster.node(0), "store", &[cause, "it off the member lists"]).await;
        are_unharmed(&cluster, &[0, 1]).await?;
        list(&cluster, &[0, 1], &[0, 1])?;
        settled(&cluster, &[0, 1]).await;

        list(&cluster, &[3], &[0, 2, 3, 4])?;
        prints(
            cluster.node(3),
            "store",
            &[&format!("{} belongs to", cluster.node(0).address())],
        )
        .await;
        prints(cluster.node(0), "store", &["all is well"]).await;
        are_unharmed(&cluster, &[0, 1]).await?;
    }
    Ok(())
}

/// UR-51
#[cfg(feature = "extended")]
#[tokio::test]
async fn three_copies_of_a_prepared_node_refuse_writes_until_one_is_left() -> Result<()> {
    let prepared = Cluster::start(1).await;
    prepared.node(0).http().eventually_publish("g", "a", "prod").await;
    prepared.node(0).kill();
    let cluster = (0..3)
        .fold(Cluster::builder(3), ClusterBuilder::hold_back)
        .launch();
    for node in cluster.nodes() {
        copy_store(prepared.node(0), node)?;
        node.start();
    }
    cluster.ready().await;
    let cause = "run on copies of one data directory";
    for node in cluster.nodes() {
        prints(node, "store", &[cause, "move its folder"]).await;
        prints(node, "status", &[cause]).await;
        node.http().call(WRITE).await?.refused(503, cause)?;
    }
    for node in &cluster.nodes()[1..] {
        let file = node.dir().join("backup").display().to_string();
        let printed = rollcall(node, &["backup", &file]).await?;
        ensure!(printed.code == 0, "{printed:?}");
        wipe(node)?;
        node.start();
    }
    settled(&cluster, &PRODUCTION).await;
    are_unharmed(&cluster, &PRODUCTION).await
}

/// UR-52
#[cfg(feature = "extended")]
#[tokio::test]
async fn all_disks_may_be_wiped_if_each_node_is_ready_before_the_next() -> Result<()> {
    let cluster = production(with_spare_nodes(0)).await;
    for node in cluster.nodes() {
        wipe(node)?;
        node.start();
        node.ready().await;
        let state = store(node).await?;
        ensure!(
            state["role"] != "learner" && state["role"] != "waiting",
            "{state}"
        );
    }
    are_unharmed(&cluster, &PRODUCTION).await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_node_whose_data_are_deleted_while_it_runs_refuses_writes_and_gives_a_backup() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    node.http().eventually_publish("g", "a", "prod").await;
    fs::remove_dir_all(store_folder(node)?)?;
    let cause = "was deleted or moved while this node runs";
    prints(node, "status", &[cause]).await;
    prints(node, "store", &[cause, "leader: none"]).await;
    node.http().call(WRITE).await?.refused(503, cause)?;
    let saved = rollcall(node, &["backup", "saved"]).await?;
    ensure!(saved.code == 0, "{saved:?}");
    node.restart();
    settled(&cluster, &[0]).await;
    let restored = rollcall(node, &["restore", "--merge", "saved"]).await?;
    ensure!(restored.code == 0, "{restored:?}");
    are_unharmed(&cluster, &[0]).await
}

/// UR-58
#[cfg(feature = "extended")]
#[tokio::test]
async fn one_node_grows_to_three_and_five_without_a_pause_and_shrinks_to_another_one() -> Result<()> {
    let builder = Cluster::builder(5)
        .member_file()
        .members_of(0, &[0])
        .flag("--gate-limit", "10m");
    let cluster = (1..5).fold(builder, ClusterBuilder::hold_back).start().await;
    let all = [0, 1, 2, 3, 4];
    cluster.node(0).http().eventually_publish("g", "a", "prod").await;
    list(&cluster, &[0], &PRODUCTION)?;
    cluster.node(0).restart();
    cluster.node(0).ready().await;
    for members in [&all[..3], &all] {
        list(&cluster, members, members)?;
        members
            .iter()
            .rev()
            .take(2)
            .for_each(|n| cluster.node(*n).start());
        settled(&cluster, members).await;
        are_unharmed(&cluster, members).await?;
    }
    list(&cluster, &all, &[4])?;
    settled(&cluster, &[4]).await;
    cluster.nodes()[..4].iter().for_each(Node::kill);
    are_unharmed(&cluster, &[4]).await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn all_addresses_may_change_or_be_swapped_and_a_dead_node_may_get_a_new_one() -> Result<()> {
    let cluster = production(with_spare_nodes(3)).await;
    for moves in [[(0, 3), (1, 4), (2, 5)], [(3, 0), (4, 3), (0, 4)]] {
        cluster.nodes().iter().for_each(Node::kill);
        for (from, to) in moves {
            copy_store(cluster.node(from), cluster.node(to))?;
            wipe(cluster.node(from))?;
        }
        cluster.nodes()[3..].iter().for_each(Node::start);
        settled(&cluster, &[3, 4, 5]).await;
        are_unharmed(&cluster, &[3, 4, 5]).await?;
    }
    cluster.node(5).kill();
    list(&cluster, &[2, 3, 4], &[2, 3, 4])?;
    cluster.node(2).start();
    settled(&cluster, &[2, 3, 4]).await;
    are_unharmed(&cluster, &[2, 3, 4]).await
}

/// GF-1. An address server may know only the nodes that run, as a DNS name does.
#[cfg(feature = "extended")]
#[tokio::test]
async fn an_empty_node_that_finds_only_itself_waits_and_joins_the_old_store() -> Result<()> {
    let server = AddressServer::start().await?;
    let builder = Cluster::builder(3)
        .address_server(&server)
        .flag("--address-server-interval", "200ms");
    let cluster = production(builder.flag("--expected-members", "3")).await;
    cluster.nodes().iter().for_each(Node::kill);
    wipe(cluster.node(0))?;
    server.tell(&cluster.member_text(&[0]));
    cluster.node(0).start();
    prints(cluster.node(0), "store", &["expected_members: 1 of 3 are here"]).await;
    says_why(cluster.node(0), "awaitsMemberList").await;
    cluster.node(0).http().call(READ).await?.with_status(503)?;
    server.tell(&cluster.member_text(&PRODUCTION));
    cluster.nodes()[1..].iter().for_each(Node::start);
    settled(&cluster, &PRODUCTION).await;
    are_unharmed(&cluster, &PRODUCTION).await
}

/// GF-2
#[cfg(feature = "extended")]
#[tokio::test]
async fn one_truncated_member_file_expels_nobody() -> Result<()> {
    let cluster = production(with_spare_nodes(0)).await;
    let leader = settled(&cluster, &PRODUCTION).await;
    let wrong = (leader + 1) % 3;
    let third = (leader + 2) % 3;
    list(&cluster, &[wrong], &[wrong])?;
    let address = |n: usize| cluster.node(n).address();
    let cause = format!("the member list of {} lacks {}", address(wrong), address(leader));
    for node in cluster.nodes() {
        prints(
            node,
            "store",
            &[&cause, &format!("waits for the list of {}", address(third))],
        )
        .await;
    }
    settled(&cluster, &PRODUCTION).await;
    wipe(cluster.node(wrong))?;
    are_unharmed(&cluster, &[leader, third]).await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn without_a_quorum_an_empty_node_waits_only_while_a_ready_member_has_the_store() -> Result<()> {
    let cluster = production(with_spare_nodes(0).flag("--gate-limit", "4s")).await;
    let leader = settled(&cluster, &PRODUCTION).await;
    let [stopped, survivor, empty] = [0, 1, 2].map(|n| cluster.node((leader + n) % 3));
    are_unharmed(&cluster, &PRODUCTION).await?;
    wipe(empty)?;
    stopped.kill();
    empty.start();
    says_why(empty, "emptyStore").await;
    let http = empty.http();
    let beyond_the_limit = std::time::Duration::from_secs(5);
    cluster_tests::always("it waits", beyond_the_limit, || http.unready_for("emptyStore")).await;
    ensure!(empty.client().await.is_err());
    ensure!(survivor.http().call(READ).await?.text == "prod");

    // Service discovery goes on without the survivor, and does not stop when that returns.
    survivor.kill();
    empty.ready().await;
    survivor.start();
    cluster.ready().await;
    ensure!(http.is_ready().await?);

    empty.restart();
    says_why(empty, "emptyStore").await;
    stopped.start();
    empty.ready().await;
    are_unharmed(&cluster, &PRODUCTION).await
}
