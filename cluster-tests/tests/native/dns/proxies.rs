//! nginx and HAProxy follow instances that come and go, and fail no request while the nodes restart one by one. HAProxy
//! is calm with more instances than a response holds.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::daemon::Daemon;
use cluster_tests::speed::deadline;
use cluster_tests::wait::PAUSE;
use cluster_tests::{Cluster, Instance, LinkState, Node, SdkClient, Service, always, eventually};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::programs::{beside, dig, documented, unbound};
use super::with_dns;

/// The instances are at the hosts from this one on.
const FIRST_HOST: u8 = 100;
/// Number of responses in a row by which the test tells which instances a proxy uses.
const WINDOW: usize = 16;
/// Longest time of a request. A resolver may wait for a node that is down before it asks the next one.
const REQUEST: Duration = Duration::from_secs(10);

/// Responds to each request with one byte, the last one of its address.
async fn instance(listener: TcpListener, host: u8) -> Result<()> {
    loop {
        let (mut stream, mut head) = (listener.accept().await?.0, Vec::new());
        while !head.ends_with(b"\r\n\r\n") && stream.read_buf(&mut head).await.is_ok_and(|n| n > 0) {}
        let head = b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 1\r\n\r\n";
        let _ = stream.write_all(&[&head[..], &[host]].concat()).await;
    }
}

/// The host of the instance that has responded.
async fn request(proxy: SocketAddr) -> Result<u8> {
    let (mut stream, mut response) = (TcpStream::connect(proxy).await?, Vec::new());
    stream
        .write_all(b"GET / HTTP/1.1\r\nHost: shop\r\nConnection: close\r\n\r\n")
        .await?;
    timeout(REQUEST, stream.read_to_end(&mut response)).await??;
    ensure!(
        response.starts_with(b"HTTP/1.1 200"),
        "{}",
        response.escape_ascii()
    );
    response.pop().context("no body")
}

/// Sends requests until one fails, and notes which instances have responded.
async fn keep_asking(name: &str, proxy: SocketAddr, hosts: &watch::Sender<Vec<u8>>) -> anyhow::Error {
    loop {
        match request(proxy).await {
            Ok(host) => hosts.send_modify(|hosts| hosts.push(host)),
            Err(error) => return error.context(format!("a request through {name} has failed")),
        }
        sleep(2 * PAUSE).await;
    }
}

/// Waits until each proxy uses these instances and no other.
async fn all_use(proxies: &[watch::Sender<Vec<u8>>], wanted: [u8; 2]) -> Result<()> {
    let is_so = |hosts: &Vec<u8>| {
        hosts
            .last_chunk::<WINDOW>()
            .is_some_and(|last| BTreeSet::from(*last) == wanted.into())
    };
    for hosts in proxies {
        let has_followed = timeout(deadline(3 * SOON), hosts.subscribe().wait_for(is_so))
            .await
            .is_ok();
        ensure!(has_followed, "a proxy uses {:?}, not {wanted:?}", *hosts.borrow());
    }
    Ok(())
}

async fn nginx(cluster: &Cluster, resolver: SocketAddr) -> Result<(Daemon, SocketAddr)> {
    let address = SocketAddr::new(beside(cluster, 80)?, 8080);
    let (listen, resolver) = (address.to_string(), resolver.to_string());
    let server = documented(
        "nginx",
        cluster,
        &[("127.0.0.1:53", &resolver), ("8080", &listen)],
    )?;
    let paths =
        ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|name| format!("{name}_temp_path {name};"));
    let settings = format!(
        "daemon off; master_process off; pid pid; error_log stderr; events {{}} http {{ access_log off; {} {server} }}",
        paths.concat()
    );
    let daemon = Daemon::start("nginx", &["-p", ".", "-e", "stderr", "-c"], &settings, address).await?;
    Ok((daemon, address))
}

async fn haproxy(cluster: &Cluster) -> Result<(Daemon, SocketAddr)> {
    let address = SocketAddr::new(beside(cluster, 81)?, 8080);
    let section = documented("haproxy", cluster, &[(":8080", &address.to_string())])?;
    let settings = format!("global\n maxconn 64\n nbthread 1\n{section}");
    Ok((
        Daemon::start("haproxy", &["-db", "-f"], &settings, address).await?,
        address,
    ))
}

#[tokio::test]
async fn nginx_and_haproxy_follow_instances_and_fail_no_request_while_the_nodes_restart() -> Result<()> {
    let cluster = with_dns(3).flag("--drain-time", "500ms").start().await;
    let mut instances = JoinSet::new();
    for host in FIRST_HOST..FIRST_HOST + 5 {
        instances.spawn(instance(
            TcpListener::bind((beside(&cluster, host)?, 9000)).await?,
            host,
        ));
    }
    let provider = SdkClient::start(cluster.nodes().iter().map(Node::grpc_address).collect(), 0).await;
    let register = async |hosts: [u8; 2]| {
        let at = |host| Ok(Instance::at(&beside(&cluster, host)?.to_string(), 9000));
        let (service, list) = (
            Service::new("orders"),
            hosts.into_iter().map(at).collect::<Result<Vec<_>>>()?,
        );
        provider.batch(&service, &list).await?;
        cluster
            .eventually_listed(&service, &list.iter().map(Instance::address).collect::<Vec<_>>())
            .await;
        anyhow::Ok(hosts)
    };
    let first = register([FIRST_HOST, FIRST_HOST + 1]).await?;
    let (_unbound, resolver) = unbound(&cluster).await?;
    let ((nginx, at_nginx), (haproxy, at_haproxy)) =
        (nginx(&cluster, resolver).await?, haproxy(&cluster).await?);
    // HAProxy listens before it has its first answer.
    eventually("a server in HAProxy", SOON, || request(at_haproxy)).await;

    let hosts = [watch::Sender::default(), watch::Sender::default()];
    let restart = async {
        all_use(&hosts, first).await?;
        for (node, host) in cluster.nodes().iter().zip(FIRST_HOST + 1..) {
            node.terminate();
            ensure!(node.wait_exit(SOON).await.success());
            all_use(&hosts, register([host, host + 1]).await?).await?;
            node.start();
            node.ready().await;
        }
        all_use(&hosts, register(first).await?).await
    };
    let outcome = tokio::select! {
        outcome = restart => outcome,
        error = keep_asking("nginx", at_nginx, &hosts[0]) => Err(error),
        error = keep_asking("HAProxy", at_haproxy, &hosts[1]) => Err(error),
    };
    outcome.with_context(|| format!("nginx:\n{}\nHAProxy:\n{}", nginx.log(), haproxy.log()))
}

/// The addresses of the servers that HAProxy uses, by their slots.
async fn servers_up(stats: SocketAddr) -> Result<BTreeSet<String>> {
    let (mut stream, mut table) = (TcpStream::connect(stats).await?, String::new());
    stream.write_all(b"show servers state orders\n").await?;
    timeout(REQUEST, stream.read_to_string(&mut table)).await??;
    let up = |line: &str| match line.split(' ').collect::<Vec<_>>()[..] {
        [_, "orders", _, slot, address, "2", ..] if address != "-" => Some(format!("{slot} {address}")),
        _ => None,
    };
    Ok(table.lines().filter_map(up).collect())
}

/// HAProxy asks each second. `HAPROXY_CALM_SECONDS` makes the test longer.
#[tokio::test]
async fn haproxy_keeps_its_servers_when_answers_are_cut() -> Result<()> {
    let calm = std::env::var("HAPROXY_CALM_SECONDS").map_or(Ok(4), |seconds| seconds.parse())?;
    let cluster = with_dns(3).flag("--dns-udp-size", "8192").start().await;
    let (service, client) = (Service::new("orders"), cluster.node(0).client().await?);
    let at = |n: u16| {
        Ok(Instance::at(
            &beside(&cluster, FIRST_HOST + (n / 2) as u8)?.to_string(),
            9000 + n % 2,
        ))
    };
    let list = (0..300).map(at).collect::<Result<Vec<_>>>()?;
    client.batch(&service, &list).await?;
    cluster
        .eventually_listed(&service, &Vec::from_iter(list.iter().map(Instance::address)))
        .await;
    let (ip, slots) = (beside(&cluster, 81)?, ("orders 50", "orders 320"));
    let section = documented("haproxy", &cluster, &[(":8080", &format!("{ip}:8080")), slots])?;
    let stats = SocketAddr::new(ip, 8081);
    let settings = format!("global\n maxconn 64\n nbthread 1\n stats socket {stats}\n{section}");
    let haproxy = Daemon::start("haproxy", &["-db", "-f"], &settings, stats).await?;
    let first = eventually("the servers of an answer", 3 * SOON, || async {
        let up = servers_up(stats).await?;
        ensure!(up.len() >= 170, "{} servers", up.len());
        Ok(up)
    })
    .await;
    always("the same servers", Duration::from_secs(calm), || async {
        sleep(10 * PAUSE).await;
        let up = servers_up(stats).await?;
        ensure!(
            first.is_subset(&up) && up.len() < list.len(),
            "{} servers",
            up.len()
        );
        Ok(())
    })
    .await;
    ensure!(!haproxy.log().contains("DOWN"), "{}", haproxy.log());
    Ok(())
}

#[tokio::test]
async fn haproxy_avoids_a_node_that_is_cut_off_until_it_is_the_last_one() -> Result<()> {
    let cluster = with_dns(3).proxied().start().await;
    let address = SocketAddr::new(beside(&cluster, 82)?, 8600);
    let (listen, port) = (
        address.to_string(),
        format!("port {}", cluster.node(0).http_address().port()),
    );
    let settings = documented(
        "cfg",
        &cluster,
        &[("127.0.0.1:8600", &listen), ("port 8848", &port)],
    )?;
    let settings = format!("global\n maxconn 64\n nbthread 1\n{settings}");
    let _haproxy = Daemon::start("haproxy", &["-db", "-f"], &settings, address).await?;
    let all_answers_are = async |ip: &str| {
        eventually(ip, 6 * SOON, || async {
            for _ in 0..6 {
                dig(address, "orders.nacos +tcp")
                    .await?
                    .expect("NOERROR", &[ip])?;
            }
            Ok(())
        })
        .await;
    };
    let (provider, orders) = (cluster.node(1).client().await?, Service::new("orders"));
    provider.register(&orders, &Instance::at("10.1.0.1", 80)).await?;
    cluster.eventually_listed(&orders, &["10.1.0.1:80"]).await;
    cluster.links().set_around(0, LinkState::Paused);
    provider.register(&orders, &Instance::at("10.1.0.2", 80)).await?;
    all_answers_are("10.1.0.2").await;
    cluster.nodes()[1..].iter().for_each(Node::kill);
    all_answers_are("10.1.0.1").await;
    Ok(())
}
