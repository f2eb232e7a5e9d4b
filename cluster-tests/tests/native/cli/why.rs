//! `why` and `status` say what clients really get, and what has really happened.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::model::unique;
use cluster_tests::{Cluster, Instance, Node, Service, eventually};
use reqwest::Method;
use serde_json::json;

use super::shell::Shell;
use crate::api::{Api, OPEN, with_logins};

/// A shell that asks this node with this token.
fn shell_of(node: &Node, token: &str) -> Result<Shell> {
    Ok(Shell::new()?
        .with("ROLLCALL_NODE", &node.address())
        .with("ROLLCALL_TOKEN", token))
}

/// The cluster, a user with this right on a new service, and the user's token.
async fn user_with(right: &str) -> Result<(&'static Cluster, Service, String, String)> {
    let (cluster, service, user) = (with_logins().await, Service::unique("orders"), unique("ann"));
    let resource = format!("public:DEFAULT_GROUP:naming/{}", service.name);
    let token = cluster
        .node(0)
        .operator()
        .add_user(&user, &[(&resource, right)])
        .await?;
    Ok((cluster, service, user, token))
}

fn operator_shell(node: &Node) -> Result<Shell> {
    shell_of(
        node,
        std::fs::read_to_string(node.dir().join(cluster_tests::users::TOKEN_FILE))?.trim(),
    )
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_replacement_and_the_removal_by_an_operator_are_no_shutdown() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, id) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (client, service) = (
        cluster.node(1).client().await?,
        Service::new("orders").namespace(&id),
    );
    for port in [8001, 8002] {
        client
            .register(&service, &Instance::at("10.29.1.1", port))
            .await?;
    }
    let told = ["Its client has replaced it by 10.29.1.1:8002", "in one batch"];
    shell.shows("rollcall why orders", &told).await?;

    let http = cluster.node(0).http();
    http.register(&service, &Instance::at("10.29.1.2", 80).patient())
        .await?
        .ok()?;
    let stored = format!(
        "POST /nacos/v1/ns/instance?namespaceId={id}&serviceName=db&ip=127.0.0.1&port=1&ephemeral=false"
    );
    for cluster in ["A", "B"] {
        http.call(&format!("{stored}&clusterName={cluster}"))
            .await?
            .ok()?;
    }
    shell
        .shows(
            "rollcall why db",
            &["in cluster A is gone", "replaced it by 127.0.0.1:1 (B)"],
        )
        .await?;
    for (name, address) in [("orders", "10.29.1.2:80"), ("db", "127.0.0.1:1")] {
        shell.ok(&format!("rollcall deregister {name} {address}")).await?;
        let why = format!("rollcall why {name}");
        shell
            .shows(&why, &["It was removed from 127.", "with a command of operators"])
            .await?;
        ensure!(!shell.ok(&why).await?.contains("shuts down"));
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn the_weight_0_is_of_no_use_and_a_reached_threshold_is_named() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, id) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (client, service) = (
        cluster.node(1).client().await?,
        Service::new("orders").namespace(&id),
    );
    let (mut instance, status) = (Instance::at("10.29.2.1", 80), format!("rollcall status -n {id}"));
    client.register(&service, &instance).await?;
    client.register(&service, &instance.clone().weight(0.0)).await?;
    shell
        .shows(
            "rollcall why orders",
            &["clients have no instance to call since "],
        )
        .await?;
    shell
        .shows(&status, &["each healthy instance of orders has the weight 0"])
        .await?;
    shell.shows("rollcall services --state down", &["orders"]).await?;
    shell.shows("rollcall events orders", &["serviceEmpty"]).await?;

    instance.healthy = false;
    client.register(&service, &instance).await?;
    let (path, change) = (
        format!("service?namespace={id}&name=orders"),
        json!({"protectThreshold": 0.5}),
    );
    Api::of(cluster.node(1))
        .call(Method::PATCH, &path, Some(change))
        .await?
        .json()?;
    ensure!(client.query(&service).await?.hosts[0].healthy);
    let told = [
        "clients call 1 of 1",
        "protection threshold 0.5 is reached",
        "Clients call it all the same",
    ];
    shell.shows("rollcall why orders", &told).await?;
    shell
        .shows(&status, &["lets clients call the unhealthy ones"])
        .await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_refused_registration_is_named_to_those_who_may_read_the_service_until_one_succeeds() -> Result<()>
{
    let (cluster, service, user, token) = user_with("r").await?;
    let (node, why) = (cluster.node(0), format!("rollcall why {}", service.name));
    let (over_http, over_grpc) = (
        Instance::at("10.29.3.1", 80).patient(),
        Instance::at("10.29.3.2", 80),
    );
    node.http()
        .with_token(&token)
        .register(&service, &over_http)
        .await?
        .with_status(403)?;
    ensure!(node.client().await?.register(&service, &over_grpc).await.is_err());
    let told = [
        "each registration was refused",
        &format!(
            "Node {} has refused a registration of 10.29.3.1:80 by user {user} from 127.",
            node.address()
        ),
        ": no right.",
        "a registration of 10.29.3.2:80 from 127.",
        ": no or wrong credentials.",
        "needs the permission w on public:DEFAULT_GROUP:naming/orders",
    ];
    let operator = operator_shell(cluster.node(2))?;
    operator.shows(&why, &told).await?;
    operator.shows("rollcall why 10.29.3.1", &told[..3]).await?;
    let reader = shell_of(cluster.node(2), &token)?;
    reader
        .shows(&why, &["a registration of 10.29.3.1:80 from 127."])
        .await?;
    let stranger = shell_of(node, &user_with("r").await?.3)?;
    stranger
        .fails("rollcall why 10.29.3.1", 1, "there is no instance")
        .await?;

    // The times of refusals and events have a resolution of a millisecond.
    eventually("only the other refusal", SOON, || async {
        node.operator().deregister(&service, &over_http).await?.ok()?;
        node.operator().register(&service, &over_http).await?.ok()?;
        let refusals = operator.json(&why).await?["refusals"].take();
        ensure!(
            refusals[0]["ip"] == "10.29.3.2" && refusals[1].is_null(),
            "{refusals}"
        );
        Ok(())
    })
    .await;
    ensure!(
        node.operator()
            .metric("rollcall_registrations_refused_total")
            .await?
            >= 2.0
    );
    Ok(())
}

#[tokio::test]
async fn a_registration_above_a_limit_is_named() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, id) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (node, service) = (cluster.node(1), Service::new("orders").namespace(&id));
    let large = |port| Instance::at("10.29.4.1", port).meta("key", &"x".repeat(2_000));
    ensure!(node.client().await?.batch(&service, &[large(1)]).await.is_err());
    ensure!(node.http().register(&service, &large(2)).await?.ok().is_err());
    let told = [
        "refused a registration of 10.29.4.1:1",
        "of 10.29.4.1:2",
        "1024",
        "mend that reason",
    ];
    shell.shows("rollcall why orders", &told).await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn refused_heartbeats_have_not_stopped() -> Result<()> {
    let (cluster, service, _, token) = user_with("r").await?;
    let (node, instance) = (
        cluster.node(0),
        Instance::at("10.29.5.1", 80).beat_times(100, 300, 3_600_000),
    );
    let shell = operator_shell(cluster.node(2))?;
    let beat = format!(
        "PUT /nacos/v1/ns/instance/beat?serviceName={}&ip=10.29.5.1&port=80",
        service.name
    );
    let refused_beat = async || node.http().with_token(&token).call(&beat).await?.with_status(403);
    refused_beat().await?;
    node.operator().register(&service, &instance).await?.ok()?;
    eventually("the cause", SOON, || async {
        refused_beat().await?;
        let told = shell.ok(&format!("rollcall why {}", service.name)).await?;
        let wanted = [
            "is unhealthy",
            "Its heartbeats were refused: no right.",
            "has refused a heartbeat of 10.29.5.1:80",
        ];
        ensure!(wanted.iter().all(|text| told.contains(text)), "{told}");
        Ok(())
    })
    .await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn the_account_whose_end_has_removed_an_instance_is_named() -> Result<()> {
    for (command, fate) in [("lock", "locked"), ("remove", "removed")] {
        let (cluster, service, user, token) = user_with("rw").await?;
        let (client, shell) = (cluster.node(0).client().await?, operator_shell(cluster.node(2))?);
        let instance = Instance::at("10.29.6.1", 80).to_json();
        let request =
            json!({"type": "registerInstance", "instance": instance, "headers": {"accessToken": token}});
        client.send_on("InstanceRequest", &service, request).await?;
        let why = format!("rollcall why {}", service.name);
        shell.shows(&why, &["is up"]).await?;
        shell.ok(&format!("rollcall users {command} {user} 2>&1")).await?;
        shell
            .shows(&why, &[&format!("logged in as user {user}, which was {fate}")])
            .await?;
    }
    Ok(())
}

#[tokio::test]
async fn subscribers_that_look_in_another_cluster_or_namespace_are_told_where_the_instances_are() -> Result<()>
{
    let cluster = OPEN.get().await;
    let (shell, id) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (client, service) = (
        cluster.node(1).client().await?,
        Service::unique("orders").namespace(&id),
    );
    let (instance, why) = (
        Instance::at("10.29.7.1", 80),
        format!("rollcall why {}", service.name),
    );
    client.register(&service, &instance).await?;
    let served = cluster.node(1).client().await?;
    served.subscribe(&service, "DEFAULT").await?;
    ensure!(client.subscribe(&service, "default").await?.hosts.is_empty());
    let told = [
        "some subscribers have no instance to call",
        "1 subscriber (",
        "in cluster \"default\")",
        "only in DEFAULT.",
    ];
    shell.shows(&why, &told).await?;

    let other = unique("moved");
    client.deregister(&service, &instance).await?;
    client
        .register(&service.clone().namespace(&other), &instance)
        .await?;
    let place = format!(
        "Registered are: {} in group DEFAULT_GROUP of namespace {other}",
        service.name
    );
    shell.shows(&why, &["It was deregistered", &place]).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn commands_find_an_address_of_ipv6_in_any_spelling() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, id) = Shell::in_own_namespace(cluster.node(0)).await?;
    let service = Service::new("orders").namespace(&id);
    for (registered, asked) in [
        ("2001:db8:0:0:0:0:29:1", "2001:db8::29:1"),
        ("[2001:db8::29:2]", "2001:DB8:0::29:2"),
        ("2001:db8:0:0:0:0:29:3%eth0", "2001:db8::29:3"),
        ("2001:db8::29:4", "2001:db8:0:0:0:0:29:4%eth0"),
    ] {
        let instance = Instance::at(registered, 8080).patient();
        cluster.node(0).http().register(&service, &instance).await?.ok()?;
        let shown = format!("[{}]:8080", registered.trim_matches(['[', ']']));
        shell
            .shows(&format!("rollcall instances {asked}"), &[&shown])
            .await?;
        shell
            .ok(&format!("rollcall deregister orders [{asked}]:8080"))
            .await?;
        shell
            .shows(
                &format!("rollcall why {asked}"),
                &[&format!("\n{shown} of orders"), "is gone"],
            )
            .await?;
        shell
            .shows(&format!("rollcall events {asked}"), &[&format!(" {shown} down")])
            .await?;
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_crashed_service_stays_a_problem_through_restarts_until_it_is_dismissed() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--drain-time", "200ms").start().await;
    let (node, instance) = (cluster.node(0), Instance::at("10.29.8.1", 80));
    let (shell, client) = (
        Shell::new()?.with("ROLLCALL_NODE", &node.address()),
        node.client().await?,
    );
    let restart = async || {
        node.terminate();
        node.wait_exit(3 * SOON).await;
        node.start();
        node.ready().await;
    };
    let problems = async |wanted: &[&str]| {
        eventually("the problems", 3 * SOON, || async {
            let found = shell.json("rollcall status").await?["problems"].take();
            let lost = found
                .as_array()
                .into_iter()
                .flatten()
                .filter(|problem| problem["detail"] == "lost");
            let mut names: Vec<_> = lost
                .filter_map(|problem| problem["subject"]["name"].as_str())
                .collect();
            names.sort_unstable();
            ensure!(names == wanted, "{found}");
            Ok(())
        })
        .await
    };
    for name in ["billing", "kept", "back", "retired"] {
        client.register(&Service::new(name), &instance).await?;
    }
    client.deregister(&Service::new("retired"), &instance).await?;
    let settings = Some(json!({"metadata": {"owner": "sales"}}));
    Api::of(node)
        .call(Method::PATCH, "service?name=kept", settings)
        .await?
        .json()?;
    drop(client);
    problems(&["back", "billing", "kept"]).await;
    let client = node.client().await?;
    client.register(&Service::new("back"), &instance).await?;
    client.deregister(&Service::new("back"), &instance).await?;
    problems(&["billing", "kept"]).await;

    restart().await;
    problems(&["billing", "kept"]).await;
    let told = [
        "billing has no healthy instance, for ",
        "`rollcall dismiss -n public billing`",
    ];
    shell.shows("rollcall status", &told).await?;
    shell
        .shows(
            "rollcall services --state empty",
            &["billing empty", "kept empty"],
        )
        .await?;
    ensure!(
        Api::of(node)
            .all("services?state=empty&sort=-name")
            .await?
            .iter()
            .any(|one| one["name"] == "billing")
    );
    shell
        .fails("rollcall dismiss retired", 1, "no problem to dismiss")
        .await?;
    shell
        .ok("rollcall dismiss billing && rollcall dismiss kept")
        .await?;
    problems(&[]).await;
    restart().await;
    problems(&[]).await;
    ensure!(Api::of(node).get("service?name=kept").await?["metadata"]["owner"] == "sales");
    Ok(())
}
