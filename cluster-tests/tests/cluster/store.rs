//! The replicated store of real nodes: who belongs to it, who leads, and what operators see.
//!
//! `crates/consensus/tests/processes` kills processes while they write.

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, Node, binary, eventually};
use reqwest::Method;
use serde_json::Value;

/// Time for changes of the members. Nodes read a changed list after some seconds.
pub(crate) const AGREED: Duration = Duration::from_mins(1);

pub(crate) async fn store(node: &Node) -> Result<Value> {
    node.http().get_json("/rollcall/store").await
}

/// Waits until these nodes agree on a leader among them and on these voters. Returns the number of the leader.
pub(crate) async fn settled(cluster: &Cluster, nodes: &[usize]) -> usize {
    let addresses: Vec<String> = nodes.iter().map(|i| cluster.node(*i).address()).collect();
    eventually("the store has a leader and these members", AGREED, || async {
        let mut leaders = Vec::new();
        for i in nodes {
            let state = store(cluster.node(*i)).await?;
            let members = state["members"].as_array().context("no members")?;
            let voters = members.iter().filter(|member| member["votes"] == true);
            let mut voters: Vec<&str> = voters.filter_map(|member| member["address"].as_str()).collect();
            voters.sort_unstable();
            ensure!(voters == addresses && members.len() == nodes.len(), "{state}");
            leaders.push(state["leader"].as_str().map(String::from));
        }
        ensure!(
            leaders
                .iter()
                .all(|leader| leader.is_some() && *leader == leaders[0]),
            "{leaders:?}"
        );
        let leader = nodes
            .iter()
            .find(|i| Some(cluster.node(**i).address()) == leaders[0]);
        leader.copied().context("the leader is no member")
    })
    .await
}

/// Waits until `rollcall status` fails at each node, and prints this text.
#[cfg(feature = "full")]
pub(crate) async fn status_fails_with(cluster: &Cluster, text: &str) {
    eventually(text, Duration::from_secs(30), || async {
        for node in cluster.nodes() {
            let printed = cluster_tests::command_line::rollcall(node, &["status", "--exit-code"]).await?;
            ensure!(printed.code == 1 && printed.output.contains(text), "{printed:?}");
        }
        Ok(())
    })
    .await;
}

/// Runs `rollcall store` with the settings of a node. Returns exit code and output.
async fn command(node: &Node, arguments: &[&str]) -> Result<(i32, String)> {
    let mut command = binary::command();
    let (host, port) = (
        node.http_address().ip().to_string(),
        node.http_address().port().to_string(),
    );
    command
        .arg("store")
        .args(arguments)
        .args(["--bind", &host, "--port", &port]);
    let output = binary::output(command).await?;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    Ok((output.status.code().context("ended by a signal")?, text))
}

#[tokio::test]
async fn all_is_not_well_from_the_moment_when_a_member_is_gone() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let leader = settled(&cluster, &[0, 1, 2]).await;
    let (asked, gone) = (cluster.node((leader + 1) % 3), cluster.node((leader + 2) % 3));
    eventually("all is well", AGREED, || async {
        let (_, text) = command(asked, &[]).await?;
        ensure!(text.contains("all is well"), "{text}");
        Ok(())
    })
    .await;
    gone.kill();
    let (_, text) = command(asked, &[]).await?;
    ensure!(!text.contains("all is well"), "{text}");
    Ok(())
}

#[tokio::test]
async fn another_member_leads_when_the_leader_is_killed_or_leaves() -> Result<()> {
    let cluster = Cluster::start(3).await;
    for is_killed in [true, false] {
        let leader = settled(&cluster, &[0, 1, 2]).await;
        let others: Vec<usize> = (0..3).filter(|i| *i != leader).collect();
        let former = cluster.node(leader).address();
        match is_killed {
            true => cluster.node(leader).kill(),
            false => cluster.node(leader).terminate(),
        }
        eventually("another member leads", Duration::from_secs(10), || async {
            let state = store(cluster.node(others[0])).await?;
            let leader = state["leader"].as_str().context("no leader")?;
            ensure!(leader != former, "{leader} leads still");
            Ok(())
        })
        .await;
        if !is_killed {
            let status = cluster.node(leader).wait_exit(Duration::from_secs(30)).await;
            ensure!(status.success(), "{status}");
        }
        eventually("the command names the missing member", AGREED, || async {
            let (code, text) = command(cluster.node(others[0]), &[]).await?;
            let problem = format!("problem: {former} does not answer");
            ensure!(code == 0 && text.contains(&problem), "{code}: {text}");
            Ok(())
        })
        .await;
        cluster.node(leader).start();
        cluster.ready().await;
    }
    settled(&cluster, &[0, 1, 2]).await;
    let metric = cluster
        .node(0)
        .http()
        .metric("rollcall_replicated_has_leader")
        .await?;
    ensure!(metric == 1.0);
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_node_that_is_left_alone_knows_no_leader_and_says_that_its_data_may_be_old() -> Result<()> {
    let cluster = Cluster::builder(3).flag("--gate-limit", "5s").start().await;
    settled(&cluster, &[0, 1, 2]).await;
    let alone = cluster.node(0);
    let shows = async |has_leader: f64, may_be_old: f64| {
        eventually("the metrics show it", AGREED, || async {
            let http = alone.http();
            let found = (
                http.metric("rollcall_replicated_has_leader").await?,
                http.metric("rollcall_persistent_may_be_old").await?,
            );
            ensure!(found == (has_leader, may_be_old), "{found:?}");
            Ok(())
        })
        .await;
    };
    shows(1.0, 0.0).await;
    cluster.node(1).kill();
    cluster.node(2).kill();
    shows(0.0, 0.0).await;
    let (_, text) = command(alone, &[]).await?;
    ensure!(
        text.starts_with("leader: none ") && text.contains("problem: this node hears no leader"),
        "{text}"
    );
    alone.restart();
    alone.ready().await;
    shows(0.0, 1.0).await;
    cluster.node(1).start();
    shows(1.0, 0.0).await;
    Ok(())
}

#[tokio::test]
async fn a_store_grows_from_one_node_to_three_and_back_by_member_files() -> Result<()> {
    let settings = Cluster::builder(3).member_file().hold_back(1).hold_back(2);
    let cluster = settings.members_of(0, &[0]).start().await;
    settled(&cluster, &[0]).await;
    let id = store(cluster.node(0)).await?["id"].clone();
    fs::write(cluster.member_file(0), cluster.member_text(&[0, 1, 2]))?;
    cluster.node(1).start();
    cluster.node(2).start();
    settled(&cluster, &[0, 1, 2]).await;
    fs::write(cluster.member_file(0), cluster.member_text(&[0]))?;
    fs::write(cluster.member_file(1), cluster.member_text(&[0, 1]))?;
    fs::write(cluster.member_file(2), cluster.member_text(&[0, 2]))?;
    settled(&cluster, &[0]).await;
    ensure!(store(cluster.node(0)).await?["id"] == id);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_operator_removes_a_member_that_is_gone_for_ever() -> Result<()> {
    let cluster = Cluster::start(3).await;
    // The leader is refused with other words, so another member goes.
    let leader = settled(&cluster, &[0, 1, 2]).await;
    let (stays, goes) = if leader == 2 { (2, 1) } else { (1, 2) };
    let gone = store(cluster.node(goes)).await?["id"]
        .as_str()
        .context("no id")?
        .to_owned();
    let (code, text) = command(cluster.node(0), &["remove", &gone]).await?;
    ensure!(
        code == 1 && text.contains("take it off the list first"),
        "{code}: {text}"
    );
    cluster.node(goes).kill();
    eventually("the member is removed", AGREED, || async {
        let (code, text) = command(cluster.node(0), &["remove", &gone]).await?;
        ensure!(code == 0, "{code}: {text}");
        Ok(())
    })
    .await;
    settled(&cluster, &[0, stays]).await;
    let reply = cluster.node(0).http();
    let reply = reply
        .query(
            Method::DELETE,
            "/rollcall/store",
            &vec![("id".into(), "x".into())],
        )
        .await?;
    reply.refused(400, "Param 'id' is illegal")
}

/// The file of operator settings.
pub(crate) fn operator_file(node: &Node) -> PathBuf {
    let name = format!("data/operator-{}.redb", node.http_address());
    node.dir().join(name.replace(':', "_"))
}

/// The folder with the files of the store.
pub(crate) fn store_folder(node: &Node) -> Result<PathBuf> {
    let entries = fs::read_dir(node.dir().join("data"))?;
    let mut folders = entries.flatten().map(|entry| entry.path());
    folders
        .find(|path| path.join("log").is_dir())
        .context("no folder")
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_node_whose_store_dies_ends_with_the_cause_and_never_serves_old_data() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let leader = settled(&cluster, &[0, 1, 2]).await;
    let [first, absent, third] = [0, 1, 2].map(|n| cluster.node((leader + n) % 3));
    first.http().eventually_publish("g", "a", "old").await;
    absent.kill();
    // More than the log keeps in memory.
    for n in 0..12 {
        let text = format!("{n:x}").repeat(1_000_000);
        first.http().eventually_publish("g", "big", &text).await;
    }
    // On a busy machine the lead may have moved.
    let leads = async |node| Ok::<_, anyhow::Error>(store(node).await?["role"] == "leader");
    let (damaged, well) = eventually("one of them leads", AGREED, || async {
        ensure!(leads(first).await? || leads(third).await?);
        Ok(if leads(first).await? {
            (first, third)
        } else {
            (third, first)
        })
    })
    .await;
    let folder = store_folder(damaged)?;
    let name = "log/0000000000000001.log";
    let file = fs::File::options()
        .read(true)
        .write(true)
        .open(folder.join(name))?;
    let mut byte = [0];
    file.read_exact_at(&mut byte, 2_000_000)?;
    file.write_all_at(&[byte[0] ^ 1], 2_000_000)?;
    absent.start();

    let status = damaged.wait_exit(AGREED).await;
    let log = damaged.log();
    let last = log.lines().rfind(|line| line.starts_with("rollcall: "));
    let last = last.context("no reason")?;
    ensure!(
        status.code() == Some(1) && last.contains(name) && last.contains("move the directory"),
        "{status}: {last}"
    );
    ensure!(log.contains("the store stops on this node"), "{log}");
    well.http().eventually_publish("g", "a", "new").await;

    fs::remove_dir_all(folder)?;
    damaged.start();
    damaged.ready().await;
    for node in cluster.nodes() {
        eventually("the node has the new text", AGREED, || async {
            let reply = node
                .http()
                .call("GET /nacos/v1/cs/configs?group=g&dataId=a")
                .await?;
            ensure!(reply.text == "new", "{reply:?}");
            Ok(())
        })
        .await;
    }
    Ok(())
}

#[tokio::test]
async fn a_damaged_log_stops_the_start_and_the_error_says_what_to_do() -> Result<()> {
    let cluster = Cluster::start(1).await;
    settled(&cluster, &[0]).await;
    let node = cluster.node(0);
    node.kill();
    let file = store_folder(node)?.join("log/0000000000000001.log");
    let mut bytes = fs::read(&file)?;
    bytes[20] ^= 1;
    fs::write(&file, &bytes)?;
    node.start();
    let status = node.wait_exit(Duration::from_secs(30)).await;
    let name = file
        .file_name()
        .context("no name")?
        .to_string_lossy()
        .into_owned();
    let log = node.log();
    ensure!(
        !status.success() && log.contains(&name) && log.contains("move the directory"),
        "{status}: {log}"
    );
    bytes[20] ^= 1;
    fs::write(&file, &bytes)?;
    node.start();
    settled(&cluster, &[0]).await;
    Ok(())
}

/// Runs three single nodes, as a package starts them. Those in `used` get a text. Then restarts each as a member of a cluster.
async fn single_nodes_become_a_cluster(used: &[usize]) -> Result<Cluster> {
    let alone = (0..3).fold(Cluster::builder(3).member_file(), |builder, n| {
        builder.members_of(n, &[n])
    });
    let cluster = alone.launch();
    for (n, node) in cluster.nodes().iter().enumerate() {
        settled(&cluster, &[n]).await;
        if used.contains(&n) {
            node.http().eventually_publish("g", &format!("of-{n}"), "1").await;
        }
        node.kill();
    }
    for (n, node) in cluster.nodes().iter().enumerate() {
        fs::write(cluster.member_file(n), cluster.member_text(&[0, 1, 2]))?;
        node.start();
        eventually("the store is open", AGREED, || async {
            ensure!(store(node).await?["id"] != "");
            Ok(())
        })
        .await;
    }
    Ok(cluster)
}

const READ_OF_0: &str = "GET /nacos/v1/cs/configs?group=g&dataId=of-0";

#[cfg(feature = "full")]
#[tokio::test]
async fn nodes_that_ran_alone_share_one_store_and_lose_nothing() -> Result<()> {
    for (used, status) in [(&[][..], 404), (&[0], 200)] {
        let cluster = single_nodes_become_a_cluster(used).await?;
        settled(&cluster, &[0, 1, 2]).await;
        eventually("the last node knows the texts", AGREED, || async {
            cluster.node(2).http().call(READ_OF_0).await?.with_status(status)
        })
        .await;
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn with_two_stores_in_a_cluster_nobody_hears_that_a_text_is_missing() -> Result<()> {
    let cluster = single_nodes_become_a_cluster(&[0, 1]).await?;
    eventually("the node reports the other store", AGREED, || async {
        ensure!(cluster.node(1).log().contains("a member has another store"));
        cluster.node(0).http().call(READ_OF_0).await?.with_status(200)?;
        cluster
            .node(1)
            .http()
            .call(READ_OF_0)
            .await?
            .refused(503, "has another store")
    })
    .await;
    for node in cluster.nodes() {
        eventually("status reports the other store", AGREED, || async {
            let status = cluster_tests::command_line::rollcall(node, &["status", "--exit-code"]).await?;
            ensure!(
                status.code == 1 && status.output.contains("belongs to another group"),
                "{status:?}"
            );
            Ok(())
        })
        .await;
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn status_names_slow_disks() -> Result<()> {
    let cluster = Cluster::builder(3).disk(0).disk(1).disk(2).start().await;
    cluster.all_vote().await;
    let delay = |millis| {
        cluster
            .nodes()
            .iter()
            .try_for_each(|node| node.disk().delay_syncs(Duration::from_millis(millis)))
    };
    let http = cluster.node(0).http();
    let publishing = tokio::spawn(async move {
        loop {
            let _ = http.send(http.publication("g", "a", "slow")).await;
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    });
    delay(550)?;
    for node in cluster.nodes() {
        status_fails_with(&cluster, &format!("{} has a slow disk", node.address())).await;
    }
    delay(0)?;
    eventually("the store recovers with the disks", AGREED, || async {
        let (_, text) = command(cluster.node(0), &[]).await?;
        ensure!(text.contains("all is well"), "{text}");
        Ok(())
    })
    .await;
    publishing.abort();
    Ok(())
}
