//! Members that find each other through dnsmasq, whose records are late. Each test runs in a network of its own.

use std::net::IpAddr;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::daemon::{Daemon, unpacked};
use cluster_tests::ports::{HTTP, Place};
use cluster_tests::{Node, always, isolation, speed};
use tempfile::TempDir;

/// Set for the test process inside the namespaces.
const INSIDE: &str = "CLUSTER_TESTS_IN_NAMESPACE";

/// Starts the present test again inside the network, and runs `test` there with a directory for the nodes.
pub(crate) async fn isolated(test: impl AsyncFnOnce(&TempDir) -> Result<()>) -> Result<()> {
    if std::env::var_os(INSIDE).is_some() {
        return test(&tempfile::tempdir()?).await;
    }
    unpacked().await?;
    // Clusters name their folders after the pid, which is 1 in each of these tests.
    let temporary = tempfile::tempdir()?;
    let status = isolation::rerun()?
        .env(INSIDE, "1")
        .env("TMPDIR", temporary.path())
        .status()
        .await?;
    ensure!(status.success(), "{status}");
    Ok(())
}

/// Says that the pods are on these machines. Each has a name of its own, and `all.test` has both addresses of each.
async fn name_server(machines: [u8; 3]) -> Result<Daemon> {
    let mut records = String::new();
    for (pod, n) in machines.iter().enumerate() {
        records += &format!(
            "host-record=pod-{pod}.test,10.77.0.{n}\nhost-record=all.test,10.77.0.{n},2001:db8::{n}\n"
        );
    }
    serve_records(&records).await
}

/// Starts the name server of the network with these settings of dnsmasq.
pub(crate) async fn serve_records(records: &str) -> Result<Daemon> {
    let settings =
        format!("no-resolv\nno-hosts\nlocal=/#/\nbind-interfaces\nlisten-address=10.77.0.53\n{records}");
    Daemon::start(
        "dnsmasq",
        &["--no-daemon", "-C"],
        &settings,
        "10.77.0.53:53".parse()?,
    )
    .await
}

/// Starts a pod with its volume on a machine.
fn start(dir: &TempDir, pod: usize, machine: u8, flags: &str) -> Node {
    let ip = IpAddr::from([10, 77, 0, machine]);
    let place = Place {
        host: ip.to_string(),
        ip,
        port: HTTP,
        namespace: Some(format!("machine-{}", machine - 1)),
    };
    let flags = format!(
        "--bind 0.0.0.0 --auth off --config ../secret.toml --expected-members 3 --busy-after 0s {flags}"
    );
    let secret = std::fs::write(
        dir.path().join("secret.toml"),
        "cluster_secret = 'the-secret-of-the-members-of-this-test'",
    );
    assert!(secret.is_ok(), "{secret:?}");
    let node = Node::new(
        place,
        flags.split(' ').map(String::from).collect(),
        dir.path().join(pod.to_string()),
    );
    node.start();
    node
}

async fn all_write(nodes: &[Node], text: &str) {
    for node in nodes {
        node.http().eventually_publish("g", &node.address(), text).await;
    }
}

async fn keep_running(nodes: &[Node], seconds: u64) {
    always(
        "the nodes outlast the old records",
        Duration::from_secs(seconds),
        || async { nodes.iter().try_for_each(Node::check) },
    )
    .await;
}

#[tokio::test]
#[ignore = "run by scripts/test.sh deploy"]
async fn writes_work_soon_after_names_have_led_to_the_wrong_members() -> Result<()> {
    isolated(async |dir| {
        let start_on = |machines: [u8; 3]| {
            [0, 1, 2].map(|pod| {
                start(
                    dir,
                    pod,
                    machines[pod],
                    &format!("--advertise pod-{pod}.test --members pod-0.test,pod-1.test,pod-2.test"),
                )
            })
        };
        let mut dns = name_server([1, 2, 3]).await?;
        all_write(&start_on([1, 2, 3]), "first").await;
        for machines in [[2, 3, 1], [4, 2, 1]] {
            let nodes = start_on(machines);
            keep_running(&nodes, 5).await;
            drop(dns);
            dns = name_server(machines).await?;
            let corrected = Instant::now();
            for round in 0..5 {
                all_write(&nodes, &format!("{machines:?} {round}")).await;
            }
            println!(
                "on {machines:?}, all nodes write {:?} after the correction",
                corrected.elapsed()
            );
            speed::ensure_within("writes work", corrected.elapsed(), Duration::from_secs(10))?;
        }
        Ok(())
    })
    .await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh deploy"]
async fn a_node_waits_for_its_own_record_and_uses_one_address_family() -> Result<()> {
    isolated(async |dir| {
        let flags = "--member-dns all.test";
        let dns = name_server([1, 2, 3]).await?;
        let mut nodes = [1, 2, 3].map(|machine| start(dir, machine.into(), machine, flags));
        all_write(&nodes, "first").await;
        nodes[2].kill();
        nodes[2] = start(dir, 3, 4, flags);
        keep_running(&nodes, 15).await;
        drop(dns);
        let _dns = name_server([1, 2, 4]).await?;
        let corrected = Instant::now();
        all_write(&nodes[..2], "second").await;
        speed::ensure_within("writes work", corrected.elapsed(), Duration::from_secs(10))?;
        nodes[2].ready().await;
        all_write(&nodes[2..], "second").await;
        println!(
            "the moved node writes {:?} after the correction",
            corrected.elapsed()
        );
        Ok(())
    })
    .await
}
