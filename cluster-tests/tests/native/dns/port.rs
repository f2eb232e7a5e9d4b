//! The port of a node, as dig sees it: settings, rights, start and end, and the names that operators are shown.

use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::{Instance, Node, Service, binary, eventually};
use serde_json::{Value, json};

use super::programs::{beside, dig};
use super::{dns_address, with_dns};
use crate::api::{Api, OPEN};
use crate::cli::shell::Shell;

async fn command(node: &Node, arguments: &str) -> Result<String> {
    let arguments: Vec<_> = arguments.split(' ').collect();
    Ok(rollcall(node, &arguments).await?.ok()?.trim_end().to_owned())
}

#[tokio::test]
async fn the_names_that_operators_are_shown_resolve_at_once_over_udp_and_tcp() -> Result<()> {
    let cluster = with_dns(1).flag("--dns-zone", "svc.test").start().await;
    let (node, client) = (cluster.node(0), cluster.node(0).client().await?);
    let long = "x".repeat(200);
    for (number, name) in ["orders", "a.b:1", "订-1", &long].into_iter().enumerate() {
        let ip = format!("10.0.0.{number}");
        client
            .register(&Service::new(name), &Instance::at(&ip, 80))
            .await?;
        let name = command(node, &format!("dns name {name}")).await?;
        for option in ["+notcp", "+tcp"] {
            dig(dns_address(node), &format!("{name} {option}"))
                .await?
                .expect("NOERROR", &[&ip])?;
        }
    }
    let hashed = "orders-h07817f3144947b97f304.svc.test";
    assert_eq!(command(node, "dns name orders --hashed").await?, hashed);
    let of_cluster = command(node, "dns name orders --cluster DEFAULT").await?;
    assert_eq!(of_cluster, "default.cluster.of.orders.svc.test");
    dig(dns_address(node), &of_cluster)
        .await?
        .expect("NOERROR", &["10.0.0.0"])?;
    let names = json!({"name": "orders.svc.test", "hashedName": hashed});
    assert_eq!(Api::of(node).get("service?name=orders").await?["dns"], names);
    rollcall(node, &["dns", "name", "other"])
        .await?
        .refused("there is no service")?;

    command(node, "quarantine orders 10.0.0.0 --reason test").await?;
    dig(dns_address(node), hashed).await?.expect("NOERROR", &[])?;
    for (labels, count) in [
        (r#"transport="tcp",result="noerror""#, 4.0),
        (r#"transport="udp",result="nodata""#, 1.0),
    ] {
        let series = format!("rollcall_dns_responses_total{{{labels}}}");
        assert_eq!(node.http().metric(&series).await?, count, "{series}");
    }
    Ok(())
}

#[tokio::test]
async fn the_command_warns_of_instances_without_an_address_and_of_clusters_with_one_label() -> Result<()> {
    let cluster = with_dns(1).start().await;
    let (node, client) = (cluster.node(0), cluster.node(0).client().await?);
    let instances = [
        ("db.example.test", "a_1"),
        ("2001:db8:0:0:0:0:0:3%eth0", "a-1"),
        ("10.0.0.1", "-b"),
    ];
    let instances = instances.map(|(host, cluster)| Instance::at(host, 80).cluster(cluster));
    client.batch(&Service::new("db"), &instances).await?;
    dig(dns_address(node), "db.nacos AAAA")
        .await?
        .expect("NOERROR", &["2001:db8::3"])?;
    let name = rollcall(node, &["dns", "name", "db", "--cluster=-b"])
        .await?
        .output;
    let name = name.trim_end();
    assert_eq!(name, "b.cluster.of.db.nacos");
    dig(dns_address(node), name)
        .await?
        .expect("NOERROR", &["10.0.0.1"])?;
    let warnings = rollcall(node, &["dns", "name", "db", "--cluster", "a_1"])
        .await?
        .error;
    for part in [
        "no A or AAAA record for 1 instance ",
        "may stand for the cluster a-1",
    ] {
        ensure!(warnings.contains(part), "{warnings}");
    }
    Ok(())
}

#[tokio::test]
async fn an_error_has_edns() -> Result<()> {
    let cluster = with_dns(1).start().await;
    for (option, status) in [("+opcode=notify", "NOTIMP"), ("+header-only", "FORMERR")] {
        let dug = dig(dns_address(cluster.node(0)), &format!("nacos SOA {option}")).await?;
        ensure!(
            dug.status == status && dug.output.contains("EDNS: version: 0"),
            "{}",
            dug.output
        );
    }
    Ok(())
}

#[tokio::test]
async fn the_script_for_a_first_start_gives_each_node_its_own_port() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (program, calls) = (dir.path().join("program"), dir.path().join("calls"));
    binary::while_nothing_starts(|| {
        // Stands for a node that never becomes ready, and ends when all three have started.
        let text = "#!/bin/sh\n[ $1 = --port ] || exit 1\necho \"$*\" >>calls\n\
                    until [ $(wc -l <calls) -ge 3 ]; do sleep 0.1; done\nexit 1\n";
        std::fs::write(&program, text.replace("calls", &format!("'{}'", calls.display())))
    })?;
    std::fs::set_permissions(&program, PermissionsExt::from_mode(0o755))?;
    for flags in [
        &["--dns-port", "8600", "--auth", "on"][..],
        &["--auth", "on", "--dns-port=8600"],
    ] {
        let mut script =
            binary::command_of(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/run-cluster.sh"));
        script
            .arg("--")
            .args(flags)
            .env("ROLLCALL_BIN", &program)
            .env("TMPDIR", dir.path());
        binary::output(script).await?;
        let started = std::fs::read_to_string(&calls)?;
        for port in [8600, 8610, 8620] {
            ensure!(
                started.contains(&format!("8868 --auth on --dns-port {port}\n")),
                "{started}"
            );
        }
        std::fs::remove_file(&calls)?;
    }
    Ok(())
}

#[tokio::test]
async fn without_a_port_there_are_no_names_and_no_metrics() -> Result<()> {
    let cluster = OPEN.get().await;
    let (node, service) = (cluster.node(0), Service::unique("nameless"));
    let client = node.client().await?;
    client.register(&service, &Instance::at("10.0.0.1", 80)).await?;
    rollcall(node, &["dns", "name", &service.name])
        .await?
        .refused("--dns-port")?;
    ensure!(node.http().metric("rollcall_dns_responses_total").await.is_err());
    Ok(())
}

#[tokio::test]
async fn a_free_port_is_printed_and_a_taken_one_stops_the_start() -> Result<()> {
    let shell = Shell::new()?;
    let node = shell.start("rollcall --port 0 --dns-port 0 --data-dir none 2>/dev/null")?;
    node.prints("\n").await?;
    let port = serde_json::from_str::<Value>(&node.output())?["dnsPort"].as_u64();
    let address = SocketAddr::from(([127, 0, 0, 1], port.context("no port")?.try_into()?));
    for option in ["+notcp", "+tcp"] {
        dig(address, &format!("nacos NS {option}"))
            .await?
            .expect("NOERROR", &["127.0.0.1.ip.nacos."])?;
    }
    let second = format!("rollcall --port 0 --dns-port {} --data-dir none", address.port());
    shell.fails(&second, 1, "the DNS port (dns_port)").await
}

#[tokio::test]
async fn a_source_outside_the_networks_gets_nothing() -> Result<()> {
    let cluster = with_dns(1).flag("--dns-networks", "127.0.0.1").start().await;
    let (node, outside) = (cluster.node(0), beside(&cluster, 99)?);
    for option in ["+notcp", "+tcp"] {
        let from =
            async |source: &str| dig(dns_address(node), &format!("other.nacos {option} -b {source}")).await;
        from("127.0.0.1").await?.expect("NXDOMAIN", &[])?;
        ensure!(from(&format!("{outside} +timeout=1")).await.is_err());
    }
    eventually("both in the metric", SOON, || async {
        ensure!(
            node.http()
                .metric(r#"rollcall_dns_dropped_total{reason="network"}"#)
                .await?
                >= 2.0
        );
        Ok(())
    })
    .await;
    Ok(())
}

#[tokio::test]
async fn with_logins_queries_read_what_their_roles_may_read() -> Result<()> {
    let cluster = with_dns(1).with_login().flag("--dns-roles", "dns").start().await;
    let (node, operator) = (cluster.node(0), cluster.node(0).operator());
    for (namespace, name) in [("dev", "orders"), ("dev", "secret"), ("prod", "orders")] {
        let service = Service::new(name).namespace(namespace);
        operator
            .register(&service, &Instance::at("10.0.0.1", 80).patient())
            .await?
            .ok()?;
    }
    let statuses = async || {
        let mut found = Vec::new();
        for name in [
            "orders.default-group.dev",
            "dev",
            "secret.default-group.dev",
            "orders.default-group.prod",
            "prod",
        ] {
            found.push(dig(dns_address(node), &format!("{name}.nacos")).await?.status);
        }
        anyhow::Ok(found)
    };
    assert_eq!(statuses().await?, ["NXDOMAIN"; 5]);
    let right = "/rollcall/rights?role=dns&resource=dev:*:naming/orders&action=r";
    operator.call(&format!("POST {right}")).await?.ok()?;
    assert_eq!(
        statuses().await?,
        ["NOERROR", "NOERROR", "NXDOMAIN", "NXDOMAIN", "NXDOMAIN"]
    );
    operator.call(&format!("DELETE {right}")).await?.ok()?;
    assert_eq!(statuses().await?, ["NXDOMAIN"; 5]);
    Ok(())
}

#[tokio::test]
async fn a_node_that_starts_lets_datagrams_wait_and_then_fails_until_it_has_all_services() -> Result<()> {
    // The frozen member must not count as dead.
    let cluster = with_dns(2).flag("--probe-misses", "60").start().await;
    let (starting, other) = (cluster.node(0), cluster.node(1));
    let (orders, instance) = (Service::new("orders"), Instance::at("10.0.0.1", 80).patient());
    other.http().register(&orders, &instance).await?.ok()?;
    starting.terminate();
    ensure!(starting.wait_exit(SOON).await.success());
    other.freeze();
    let began = Instant::now();
    starting.start();
    let ask = async |option: &str| dig(dns_address(starting), &format!("orders.nacos {option}")).await;
    let over_tcp = eventually("a response", SOON, || ask("+tcp")).await;
    let (over_udp, waited) = (ask("+timeout=15").await, began.elapsed());
    other.thaw();
    over_tcp.expect("SERVFAIL", &[])?;
    over_udp?.expect("SERVFAIL", &[])?;
    ensure!(waited >= Duration::from_secs(3), "{waited:?}");
    let later = eventually("another response", 3 * SOON, || async {
        let dug = ask("+notcp").await?;
        ensure!(dug.status != "SERVFAIL");
        Ok(dug)
    });
    later.await.expect("NOERROR", &["10.0.0.1"])
}
