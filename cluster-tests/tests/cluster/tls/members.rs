//! TLS between members, and the change of the cluster secret.

use anyhow::{Result, ensure};
use cluster_tests::authority::Authority;
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, Instance, Node, Service, eventually, unique};
use tokio::net::TcpListener;

use crate::tls::caller::{Caller, acceptor};
use crate::tls::members_agree;

const OLD: &str = "the old secret of the cluster";
const NEW: &str = "the new secret of the cluster";

/// Nodes that are not started yet, and that read their settings from a file.
pub(super) fn held_back(n_nodes: usize) -> Cluster {
    let builder = Cluster::builder(n_nodes)
        .flag("--config", "settings.toml")
        .flag("--drain-time", "0s");
    (0..n_nodes)
        .fold(builder, |builder, i| builder.hold_back(i))
        .launch()
}

pub(super) fn start(node: &Node, settings: &str) -> Result<()> {
    std::fs::create_dir_all(node.dir())?;
    std::fs::write(node.dir().join("settings.toml"), settings)?;
    node.start();
    Ok(())
}

fn with_secret(secret: &str, mode: &str) -> String {
    format!("cluster_secret = {secret:?}\npeer_tls = {mode:?}\n")
}

fn with_certificate(of: &Authority, node: &Node, trusted: &str) -> Result<String> {
    let own = of.issue(&unique("member"), &[node.peer_address().ip()])?;
    Ok(format!(
        "peer_certificate = {:?}\npeer_key = {:?}\npeer_authority = {trusted:?}\n",
        own.certificate, own.key
    ))
}

pub(super) async fn logs(node: &Node, text: &str) {
    eventually(text, SOON, || async {
        ensure!(node.log().contains(text), "it is not in the log");
        Ok(())
    })
    .await;
}

/// Checks probes, links, forwarded writes, the store and questions, from each running node.
pub(super) async fn works_together(cluster: &Cluster) -> Result<()> {
    cluster.ready().await;
    let instance = Instance::at("10.0.0.1", 1);
    for http in cluster.running().map(Node::http) {
        let service = eventually("a write is forwarded", SOON, || async {
            let (before, service) = (forwards(cluster).await?, Service::new(unique("forwarded")));
            http.register(&service, &instance).await?.ok()?;
            ensure!(forwards(cluster).await? > before);
            Ok(service)
        })
        .await;
        cluster.eventually_listed(&service, &["10.0.0.1:1"]).await;
        http.eventually_publish("tls", &unique("text"), "a").await;
        members_agree(&http).await;
    }
    Ok(())
}

async fn forwards(cluster: &Cluster) -> Result<f64> {
    let mut sum = 0.0;
    for node in cluster.running() {
        sum += node
            .http()
            .metric("rollcall_peer_forwards_received_total")
            .await?;
    }
    Ok(sum)
}

/// Starts two nodes with the first settings, and restarts one after the other with each of the further ones.
async fn change_node_by_node(steps: [String; 4]) -> Result<Cluster> {
    let cluster = held_back(2);
    cluster
        .nodes()
        .iter()
        .try_for_each(|node| start(node, &steps[0]))?;
    works_together(&cluster).await?;
    for settings in &steps[1..] {
        for node in cluster.nodes() {
            node.terminate();
            node.wait_exit(SOON).await;
            start(node, settings)?;
            works_together(&cluster).await?;
        }
    }
    for node in cluster.nodes() {
        ensure!(
            !node.log().contains("cluster secret is wrong") && !node.log().contains("(peer_tls)"),
            "{}",
            node.log_tail()
        );
    }
    Ok(cluster)
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_running_cluster_moves_to_tls_node_by_node() -> Result<()> {
    let steps = ["off", "accepted", "used", "required"].map(|mode| with_secret(OLD, mode));
    for node in change_node_by_node(steps).await?.nodes() {
        ensure!(
            node.http()
                .metric("rollcall_tls_clear_text_connections_total")
                .await?
                == 0.0
        );
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_running_cluster_changes_its_secret_node_by_node() -> Result<()> {
    let step =
        |(first, second)| with_secret(first, "required") + &format!("second_cluster_secret = {second:?}");
    change_node_by_node([(OLD, ""), (OLD, NEW), (NEW, OLD), (NEW, "")].map(step)).await?;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn de_9_a_running_cluster_gets_its_first_secret_node_by_node() -> Result<()> {
    let steps = [("", ""), ("", NEW), (NEW, "no-secret"), (NEW, "")];
    let step = |(first, second)| format!("cluster_secret = {first:?}\nsecond_cluster_secret = {second:?}");
    super::by_default::has_no_clear_text(&change_node_by_node(steps.map(step)).await?).await;
    Ok(())
}

#[tokio::test]
async fn members_prove_themselves_by_certificates_of_their_authority_only() -> Result<()> {
    let (own, foreign, cluster) = (Authority::new()?, Authority::new()?, held_back(3));
    for node in cluster.nodes() {
        start(node, &with_certificate(&own, node, &own.file())?)?;
    }
    works_together(&cluster).await?;

    let both = std::fs::read_to_string(own.file())? + &std::fs::read_to_string(foreign.file())?;
    std::fs::write(foreign.file(), both)?;
    let stranger = cluster.node(2);
    stranger.kill();
    start(stranger, &with_certificate(&foreign, stranger, &foreign.file())?)?;
    logs(stranger, "TLS failed (peer_tls): received fatal alert").await;
    logs(cluster.node(0), "TLS failed (peer_tls): invalid peer certificate").await;
    ensure!(!stranger.http().is_ready().await?);

    // The members take a further authority without a restart.
    std::fs::copy(foreign.file(), own.file())?;
    cluster.ready().await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_node_that_does_not_fit_says_why_and_serves_no_empty_lists() -> Result<()> {
    let case = async |mode, misfit: String, reason| {
        let cluster = held_back(2);
        start(cluster.node(0), &(with_secret(OLD, mode) + "gate_limit = '0s'"))?;
        cluster.ready().await;
        start(cluster.node(1), &(misfit + "gate_limit = '2s'"))?;
        logs(cluster.node(1), reason).await;
        logs(cluster.node(1), "still not ready after gate_limit").await;
        cluster.node(1).http().unready_for("settingsDiffer").await
    };
    tokio::try_join!(
        case("required", with_secret(OLD, "off"), "takes only TLS (peer_tls)"),
        case(
            "required",
            with_secret(NEW, "required"),
            "the proof of the cluster secret is wrong"
        ),
        case("off", with_secret(OLD, "required"), "TLS failed (peer_tls)"),
    )?;
    Ok(())
}

#[tokio::test]
async fn somebody_in_the_middle_cannot_pass_on_the_proof_of_the_secret() -> Result<()> {
    let (authority, cluster) = (Authority::new()?, held_back(2));
    let (dialer, far) = (cluster.node(0), cluster.node(1));
    // The attacker even has the key of the certificate.
    let stolen = authority.issue("member", &[far.peer_address().ip()])?;
    let onwards = Caller::new(&authority, None)?.tunnel(far.peer_address()).await?;
    let (middle, acceptor) = (TcpListener::bind("127.0.0.1:0").await?, acceptor(&stolen)?);
    let route = format!("peer_addresses = ['{}={}']", far.address(), middle.local_addr()?);
    tokio::spawn(async move {
        while let Ok((near, _)) = middle.accept().await {
            if let (Ok(mut near), Ok(mut far)) = (
                acceptor.accept(near).await,
                tokio::net::TcpStream::connect(onwards).await,
            ) {
                tokio::spawn(async move { tokio::io::copy_bidirectional(&mut near, &mut far).await });
            }
        }
    });
    let files = format!(
        "peer_certificate = {:?}\npeer_key = {:?}",
        stolen.certificate, stolen.key
    );
    start(far, &(with_secret(OLD, "required") + &files))?;
    start(dialer, &(with_secret(OLD, "required") + &route))?;
    logs(
        dialer,
        "TLS failed (peer_tls): the proof of the cluster secret is wrong",
    )
    .await;
    eventually("the failure is counted", SOON, || async {
        ensure!(far.http().metric("rollcall_tls_handshakes_failed_total").await? > 0.0);
        Ok(())
    })
    .await;
    Ok(())
}
