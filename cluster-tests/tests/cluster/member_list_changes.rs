//! Member lists change while the nodes run: by edited files, and by an address server.

use std::fs;
use std::io::Write;
use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::{
    Acks, AddressServer, BeatingInstance, ClientOptions, Cluster, Instance, SdkClient, Service, Watch,
    eventually,
};
use tokio::net::TcpListener;
use tokio::time::timeout;

/// Time in which nodes read a changed list and agree.
const AGREED: Duration = Duration::from_secs(25);

/// Instances of both kinds at all of these nodes. They must never be missing.
struct Providers {
    sdk: Vec<SdkClient>,
    _beating: Vec<BeatingInstance>,
    live: Vec<(Service, Vec<String>)>,
}

impl Providers {
    async fn start(cluster: &Cluster, nodes: &[usize]) -> Result<Self> {
        let servers: Vec<_> = nodes.iter().map(|i| cluster.node(*i).grpc_address()).collect();
        let https: Vec<_> = nodes.iter().map(|i| cluster.node(*i).http()).collect();
        let mut live = Vec::new();
        let mut sdk = Vec::new();
        let mut beating = Vec::new();
        for (n, _) in nodes.iter().enumerate() {
            let service = Service::unique("held");
            let client = SdkClient::patient(servers.clone(), n).await;
            client.register(&service, &Instance::at("10.13.0.1", 80)).await?;
            sdk.push(client);
            live.push((service, vec!["10.13.0.1:80".to_owned()]));
            let service = Service::unique("beaten");
            let instance = Instance::at("10.13.0.2", 80);
            let interval = Duration::from_secs(2);
            beating.push(BeatingInstance::start(https.clone(), service.clone(), instance, interval).await?);
            live.push((service, vec!["10.13.0.2:80".to_owned()]));
        }
        for (service, addresses) in &live {
            cluster.eventually_listed(service, addresses).await;
        }
        Ok(Providers {
            sdk,
            _beating: beating,
            live,
        })
    }
}

/// Checks that no living instance was ever missing or unhealthy.
fn unbroken(watch: &Watch, providers: &Providers) -> Result<()> {
    let seen = watch.seen();
    let ends: Vec<_> = providers.sdk.iter().filter_map(SdkClient::last_end).collect();
    ensure!(
        seen.answers > 0 && seen.gaps.is_empty(),
        "ended connections: {ends:?}, gaps: {:?}",
        seen.gaps
    );
    Ok(())
}

/// KF-075: each node reads its changed file while it runs.
#[tokio::test]
async fn a_fourth_node_joins_by_edited_files_and_nothing_flaps() -> Result<()> {
    let mut settings = Cluster::builder(4).member_file().hold_back(3);
    for node in 0..3 {
        settings = settings.members_of(node, &[0, 1, 2]);
    }
    let cluster = settings.start().await;
    let providers = Providers::start(&cluster, &[0, 1, 2]).await?;
    let https = (0..3).map(|i| cluster.node(i).http()).collect();
    let watch = Watch::start(https, providers.live.clone());
    // The node starts before any other lists it. It does not serve without data.
    cluster.node(3).start();
    let whole = cluster.member_text(&[0, 1, 2, 3]);
    // Writes the file in two halves.
    let half = cluster.member_text(&[0, 1]);
    let mut file = fs::File::create(cluster.member_file(0))?;
    file.write_all(half.as_bytes())?;
    file.sync_all()?;
    tokio::time::sleep(Duration::from_secs(2)).await; // A pause between the two halves.
    file.write_all(&whole.as_bytes()[half.len()..])?;
    // Replaces the file by renaming another, with the line ends of another system.
    let other = cluster.member_file(1).with_extension("new");
    fs::write(
        &other,
        format!("\u{feff}# four\r\n\r\n{}", whole.replace('\n', "\r\n")),
    )?;
    fs::rename(&other, cluster.member_file(1))?;
    // Appends to the file, without the port.
    let mut file = fs::OpenOptions::new().append(true).open(cluster.member_file(2))?;
    let host = cluster.node(3).address();
    writeln!(file, "{} # new", host.split(':').next().unwrap_or_default())?;
    cluster.agree_on(&[0, 1, 2, 3], AGREED).await;
    cluster.equal(Duration::from_secs(10)).await;
    for (service, addresses) in &providers.live {
        cluster.node(3).http().list(service).await?.expect(addresses)?;
    }
    unbroken(&watch, &providers)?;
    for i in 0..4 {
        // A node learns the lists of the others from its next probes.
        let http = cluster.node(i).http();
        eventually("the node knows that all lists agree", AGREED, || async {
            ensure!(http.metric("rollcall_member_lists_differ").await? == 0.0);
            Ok(())
        })
        .await;
    }
    Ok(())
}

/// KF-075, for a node that is removed.
#[cfg(feature = "full")]
#[tokio::test]
async fn a_node_that_all_files_drop_sends_its_clients_on_and_may_come_back() -> Result<()> {
    let cluster = Cluster::builder(3).member_file().start().await;
    let providers = Providers::start(&cluster, &[0, 1, 2]).await?;
    let watch = Watch::start(
        vec![cluster.node(0).http(), cluster.node(1).http()],
        providers.live.clone(),
    );
    let (left, http) = (cluster.node(2).grpc_address(), cluster.node(2).http());
    fs::write(cluster.member_file(0), cluster.member_text(&[0, 1]))?;
    // The node takes part as long as one file lists it.
    eventually("the first node has the new list", AGREED, || async {
        ensure!(cluster.node(0).http().state().await?.members.len() == 2);
        Ok(())
    })
    .await;
    ensure!(http.is_ready().await?);
    fs::write(cluster.member_file(1), cluster.member_text(&[0, 1]))?;
    cluster.agree_on(&[0, 1], AGREED).await;
    eventually("the third node knows that it is removed", AGREED, || async {
        let own = http
            .state()
            .await?
            .members
            .into_iter()
            .find(|m| m.address == cluster.node(2).address());
        ensure!(own.as_ref().is_some_and(|m| m.state == "ISOLATION"), "{own:?}");
        http.unready_for("unlisted").await?;
        Ok(())
    })
    .await;
    for client in &providers.sdk {
        eventually("the client is at another node", AGREED, || async {
            ensure!(client.server().is_some_and(|server| server != left));
            Ok(())
        })
        .await;
    }
    eventually(
        "the others report a node that is not a member",
        AGREED,
        || async {
            ensure!(cluster.node(0).http().metric("rollcall_strangers").await? == 1.0);
            Ok(())
        },
    )
    .await;
    // The node answers reads and refuses writes.
    let (service, addresses) = &providers.live[0];
    http.list(service).await?.expect(addresses)?;
    let refused = http
        .register(&Service::unique("refused"), &Instance::at("10.13.0.3", 80))
        .await?;
    refused.refused(503, "ISOLATION")?;
    fs::write(cluster.member_file(0), cluster.member_text(&[0, 1, 2]))?;
    fs::write(cluster.member_file(1), cluster.member_text(&[0, 1, 2]))?;
    cluster.agree_on(&[0, 1, 2], AGREED).await;
    cluster.equal(Duration::from_secs(10)).await;
    unbroken(&watch, &providers)
}

/// Two members that are removed together still list each other. They must not go on as a separate cluster with a part
/// of the instances.
/// The official Python client ignores requests to move.
#[cfg(feature = "full")]
#[tokio::test]
async fn a_node_that_is_dropped_closes_the_connection_of_a_client_that_stays() -> Result<()> {
    let cluster = Cluster::builder(2).member_file().start().await;
    let options = ClientOptions::default().acks(Acks::DetectionOnly);
    let client = cluster.node(1).client_with(options).await?;
    fs::write(cluster.member_file(0), cluster.member_text(&[0]))?;
    client.stream_end(AGREED).await?;
    let ended = r#"rollcall_connections_ended_total{reason="unlisted"}"#;
    ensure!(cluster.node(1).http().metric(ended).await? == 1.0);
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn members_that_are_dropped_together_do_not_go_on_by_themselves() -> Result<()> {
    let cluster = Cluster::builder(5).member_file().start().await;
    let providers = Providers::start(&cluster, &[0, 3, 4]).await?;
    let watch = Watch::start(vec![cluster.node(0).http()], providers.live.clone());
    for node in 0..3 {
        fs::write(cluster.member_file(node), cluster.member_text(&[0, 1, 2]))?;
    }
    cluster.agree_on(&[0, 1, 2], AGREED).await;
    for node in [3, 4] {
        let http = cluster.node(node).http();
        eventually("a removed node knows that it is removed", AGREED, || async {
            http.unready_for("unlisted").await?;
            Ok(())
        })
        .await;
        let refused = http
            .register(&Service::unique("refused"), &Instance::at("10.13.0.3", 80))
            .await?;
        refused.refused(503, "ISOLATION")?;
    }
    let kept: Vec<_> = (0..3).map(|node| cluster.node(node).grpc_address()).collect();
    for client in &providers.sdk {
        eventually("the client is at a remaining node", AGREED, || async {
            ensure!(client.server().is_some_and(|server| kept.contains(&server)));
            Ok(())
        })
        .await;
    }
    unbroken(&watch, &providers)
}

/// KF-081: the others connect to a member that is down until it is removed from the list, and then no more.
#[cfg(feature = "full")]
#[tokio::test]
async fn a_member_that_is_down_is_left_alone_once_it_is_out() -> Result<()> {
    let cluster = Cluster::builder(3).member_file().start().await;
    let (down, http) = (cluster.node(2), cluster.node(0).http());
    down.kill();
    // A listener at the address of the dead member accepts and closes connections, and so notices each attempt.
    let stand_in = TcpListener::bind(down.peer_address()).await?;
    let attempt = async |within| timeout(within, stand_in.accept()).await.is_ok();
    let write = async |n_writes: u16| {
        for port in 1..=n_writes {
            let instance = Instance::at("10.13.0.4", port).patient();
            http.register(&Service::unique("steady"), &instance).await?.ok()?;
        }
        anyhow::Ok(())
    };
    write(100).await?;
    ensure!(attempt(AGREED).await, "no node connects to a member in the list");
    for node in [0, 1] {
        fs::write(cluster.member_file(node), cluster.member_text(&[0, 1]))?;
    }
    cluster.agree_on(&[0, 1], AGREED).await;
    // Waits for attempts that had already begun.
    eventually("attempts end", AGREED, || async {
        ensure!(!attempt(Duration::from_secs(1)).await, "one more");
        Ok(())
    })
    .await;
    write(100).await?;
    ensure!(
        !attempt(Duration::from_secs(5)).await,
        "a node still connects to a removed member"
    );
    cluster.equal(Duration::from_secs(10)).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_file_that_will_not_do_changes_nothing_and_is_named_with_its_line() -> Result<()> {
    let cluster = Cluster::builder(2).member_file().start().await;
    let http = cluster.node(0).http();
    let good = fs::read_to_string(cluster.member_file(0))?;
    let others = cluster.member_text(&[1]);
    for (text, said) in [
        (
            format!("{good}nonsense:port\n"),
            "line 5: \"nonsense:port\" is no address",
        ),
        (others, "is not in the member list"),
        (String::new(), "lists no member"),
    ] {
        fs::write(cluster.member_file(0), text)?;
        eventually("the log describes the problem", AGREED, || async {
            ensure!(cluster.node(0).log().contains(said), "{said:?} is not logged");
            Ok(())
        })
        .await;
        ensure!(http.metric("rollcall_member_list_stale").await? == 1.0);
        ensure!(http.state().await?.members.len() == 2 && http.is_ready().await?);
    }
    fs::remove_file(cluster.member_file(0))?;
    eventually("the missing file is reported", AGREED, || async {
        ensure!(cluster.node(0).log().contains("cannot read the file"));
        Ok(())
    })
    .await;
    fs::write(cluster.member_file(0), good)?;
    eventually("the file is good again", AGREED, || async {
        ensure!(http.metric("rollcall_member_list_stale").await? == 0.0);
        Ok(())
    })
    .await;
    ensure!(http.metric("rollcall_member_list_changes_total").await? == 0.0);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_address_server_drives_a_cluster() -> Result<()> {
    let server = AddressServer::start().await?;
    let cluster = Cluster::builder(3)
        .address_server(&server)
        .flag("--expected-members", "3")
        .flag("--address-server-interval", "500ms")
        .hold_back(2)
        .start()
        .await;
    cluster.agree_on(&[0, 1], AGREED).await;
    server.tell(&cluster.member_text(&[0, 1, 2]));
    cluster.node(2).start();
    cluster.agree_on(&[0, 1, 2], AGREED).await;
    let stale = |is_stale: f64| {
        let cluster = &cluster;
        async move {
            for node in cluster.nodes() {
                let http = node.http();
                eventually("all nodes see the state of the server", AGREED, || async {
                    ensure!(http.metric("rollcall_member_list_stale").await? == is_stale);
                    Ok(())
                })
                .await;
            }
        }
    };
    for answer in ["127.0.0.1:9\n", "<html>not found</html>", ""] {
        server.tell(answer);
        stale(1.0).await;
        cluster.agree_on(&[0, 1, 2], AGREED).await;
        server.tell(&cluster.member_text(&[0, 1, 2]));
        stale(0.0).await;
    }
    server.fail();
    stale(1.0).await;
    cluster.agree_on(&[0, 1, 2], AGREED).await;
    let log = cluster.node(0).log();
    ensure!(
        log.matches("500 Internal Server Error").count() == 1,
        "a lasting failure is logged once"
    );
    server.tell(&cluster.member_text(&[0, 1]));
    cluster.agree_on(&[0, 1], AGREED).await;
    Ok(())
}
