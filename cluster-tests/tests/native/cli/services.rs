//! The everyday questions about services, each in one command.

use anyhow::{Result, ensure};
use cluster_tests::{ClientOptions, Cluster, Instance, Service};
use rustix::process::Signal;

use super::shell::Shell;
use crate::api::OPEN;

#[cfg(feature = "full")]
#[tokio::test]
async fn all_instances_of_one_machine_are_found_hidden_and_shown_again() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, id) = Shell::in_own_namespace(cluster.node(0)).await?;
    let _jobs = tokio::try_join!(
        shell.register("orders 10.28.3.1:80"),
        shell.register("orders 10.28.3.2:80"),
        shell.register("G@@stock 10.28.3.1:81 -n ${ROLLCALL_NAMESPACE}-b"),
    )?;
    shell
        .shows("rollcall services", &["orders healthy 2/2 0"])
        .await?;
    shell
        .shows(
            "rollcall instances --ip 10.28.3.1",
            &[&format!("{id} orders"), &format!("{id}-b G@@stock")],
        )
        .await?;
    shell
        .shows(
            "rollcall clients --ip 127.0.0.0/8 -n $ROLLCALL_NAMESPACE",
            &["orders", "rollcall-client"],
        )
        .await?;
    shell
        .shows(
            "rollcall disable 10.28.3.1 --dry-run",
            &["would touch 2 instances"],
        )
        .await?;
    ensure!(shell.json("rollcall instances --state disabled").await?[0].is_null());

    let (http, orders) = (cluster.node(0).http(), Service::new("orders").namespace(&id));
    for (command, done) in [("disable", "disabled"), ("quarantine", "quarantined")] {
        let said = shell
            .ok(&format!("rollcall {command} 10.28.3.1 --for 1h --reason kernel"))
            .await?;
        ensure!(said.starts_with(&format!("{done} 2 instances until ")), "{said}");
        http.list(&orders).await?.expect(&["10.28.3.2:80"])?;
        shell
            .shows("rollcall instances orders", &[&format!("10.28.3.1:80 {done}")])
            .await?;
        shell
            .shows("rollcall overrides 10.28.3.1", &["G@@stock", "kernel"])
            .await?;
        let remedy = format!("`rollcall enable -n {id} orders 10.28.3.1:80`");
        shell
            .shows(
                "rollcall why orders",
                &["can call 1 of 2", "The reason: \"kernel\"", &remedy],
            )
            .await?;
        shell
            .shows("rollcall enable --ip 10.28.3.1", &["enabled 2 instances"])
            .await?;
    }
    for (weight, listed) in [("0.5", 0.5), ("reset", 1.0)] {
        ensure!(
            shell
                .json(&format!("rollcall weight orders 10.28.3.1:80 {weight}"))
                .await?["touched"]
                == 1
        );
        ensure!(http.list(&orders).await?.at("10.28.3.1:80")?.weight == listed);
    }
    for (line, code, reason) in [
        (
            "disable ordres 10.28.3.1",
            1,
            "there is no instance of ordres at 10.28.3.1",
        ),
        ("quarantine 10.28.3.1:82", 1, "nothing has changed"),
        ("enable stock 10.28.3.1", 1, &format!("Try -n {id}-b G@@stock")),
        ("instances stock", 1, "there is no service stock"),
        ("why 10.28.3.9", 1, "there is no instance at 10.28.3.9"),
        ("services -n nope", 1, "there is no namespace nope"),
        ("instances -n nope", 1, "there is no namespace nope"),
        ("subscribers -n nope", 1, "there is no namespace nope"),
        ("clients -n nope", 1, "there is no namespace nope"),
        ("overrides -n nope", 1, "there is no namespace nope"),
        ("events -n nope", 1, "there is no namespace nope"),
        ("status -n nope", 1, "there is no namespace nope"),
        ("config search x -n nope", 1, "there is no namespace nope"),
        ("weight 10.28.3.1 heavy", 64, "is no weight"),
        ("disable", 64, "needs an address"),
        ("events --since yesterday", 64, "how long ago"),
    ] {
        shell.fails(&format!("rollcall {line}"), code, reason).await?;
    }
    Ok(())
}

#[tokio::test]
async fn another_node_tells_who_subscribes_and_why_an_instance_has_gone() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, id) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (subscriber, there) = (cluster.node(1).client().await?, cluster.node(2).address());
    subscriber
        .subscribe(&Service::new("orders").namespace(&id), "")
        .await?;
    let watch = shell.start("rollcall watch orders --kind down --json")?;
    watch.prints("watching").await?;
    let register = async |address| shell.register(&format!("orders {address} --node {there}")).await;
    let (killed, stopped) = tokio::try_join!(register("10.28.4.1:80"), register("10.28.4.2:80"))?;
    shell
        .shows(
            "rollcall subscribers orders",
            &["cluster-tests current", &cluster.node(1).address()],
        )
        .await?;
    killed.signal(Signal::KILL)?;
    stopped.signal(Signal::TERM)?;
    let closed = format!("The connection of its client to node {there} was closed");
    shell
        .shows(
            "rollcall why 10.28.4.1",
            &["is gone since", &closed, "What to do: "],
        )
        .await?;
    shell
        .shows(
            "rollcall why orders",
            &["no instance to call", &closed, "It was deregistered"],
        )
        .await?;
    shell
        .shows(
            "rollcall events orders --since 1h",
            &["10.28.4.1:80 down connectionClosed", "serviceEmpty"],
        )
        .await?;
    shell
        .shows(
            &format!("rollcall status -n {id}"),
            &["3 of 3 nodes up", "orders has no healthy instance"],
        )
        .await?;
    watch.prints(r#""cause":"connectionClosed""#).await?;
    ensure!(!watch.output().contains(r#""kind":"up""#));
    ensure!(
        shell
            .json("rollcall events orders --limit 1")
            .await?
            .as_array()
            .map(Vec::len)
            == Some(1)
    );
    ensure!(shell.json("rollcall events orders --until 1h").await?[0].is_null());
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_service_that_nobody_has_registered_is_told_from_one_that_is_down() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, id) = Shell::in_own_namespace(cluster.node(0)).await?;
    let mut options = ClientOptions::default();
    options.setup["labels"]["AppName"] = "checkout".into();
    let client = cluster.node(1).client_with(options).await?;
    let (service, instance) = (
        |name| Service::new(name).namespace(&id),
        Instance::at("10.28.7.1", 80),
    );
    let mut sick = instance.clone();
    sick.healthy = false;
    client.subscribe(&service("invoicing"), "").await?;
    client
        .register(&service("invoicing").group("SHOP"), &instance)
        .await?;
    client.register(&service("sick"), &sick).await?;
    let problems = [
        "invoicing is not registered, but has 1 subscriber.",
        "sick has no healthy instance, for ",
    ];
    shell
        .shows(&format!("rollcall status -n {id}"), &problems)
        .await?;
    let registered = format!("Registered are: invoicing in group SHOP of namespace {id}.");
    let told = [
        "invoicing (namespace",
        "nobody has registered it",
        "1 subscriber (checkout at ",
        &registered,
    ];
    shell.shows("rollcall why invoicing", &told).await?;
    shell
        .shows("rollcall why sick", &["no instance to call since "])
        .await?;
    shell
        .fails(
            "rollcall why Invoicng",
            1,
            &format!("Try -n {id} SHOP@@invoicing"),
        )
        .await?;

    client.register(&service("invoicing"), &instance).await?;
    client.deregister(&service("invoicing"), &instance).await?;
    let told = [
        "no instance to call since ",
        "Waiting for it: 1 subscriber",
        "It was deregistered",
    ];
    shell.shows("rollcall why invoicing", &told).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn register_and_watch_outlast_their_node_and_lists_name_it() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let nodes: Vec<_> = cluster.nodes().iter().map(|node| node.address()).collect();
    let shell = Shell::new()?.with("ROLLCALL_NODE", &nodes.join(","));
    let (watch, _job) = (
        shell.start("rollcall watch")?,
        shell.register("orders 10.28.5.1:80").await?,
    );
    watch.prints(&format!("at node {}", nodes[0])).await?;
    shell.fails("rollcall drain", 64, "name the member").await?;
    shell
        .fails("rollcall drain typo:1", 1, &format!("These are: {}", nodes[0]))
        .await?;
    for node in &nodes[1..] {
        shell.ok(&format!("rollcall drain {node}")).await?;
    }
    // The client may still be on its way from the node that was drained first.
    shell
        .shows(
            "rollcall clients --json",
            &[&format!("\"node\": \"{}\"", nodes[0])],
        )
        .await?;
    shell.ok(&format!("rollcall drain {} --undo", nodes[1])).await?;

    cluster.node(0).kill();
    watch.prints("events may be missing").await?;
    shell
        .shows(
            "rollcall clients --json; true",
            &[&format!("\"node\": \"{}\"", nodes[1])],
        )
        .await?;
    shell.ok("rollcall disable orders 10.28.5.1").await?;
    watch.prints("orders  10.28.5.1:80  changed (operator)").await?;
    shell
        .fails(
            "rollcall clients",
            2,
            &format!("{} does not answer, so its part is missing", nodes[0]),
        )
        .await?;
    shell
        .shows("rollcall members", &[&format!("{} down", nodes[0]), "up,drained"])
        .await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_list_longer_than_a_page_is_whole() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, id) = Shell::in_own_namespace(cluster.node(2)).await?;
    let client = cluster.node(2).client().await?;
    let instances: Vec<_> = (1..=1001).map(|port| Instance::at("10.28.6.1", port)).collect();
    client
        .batch(&Service::new("big").namespace(&id), &instances)
        .await?;
    ensure!(shell.ok("rollcall instances big").await?.lines().count() == 1002);
    ensure!(
        shell
            .ok("rollcall instances big --limit 3")
            .await?
            .lines()
            .count()
            == 4
    );
    // The output is larger than a pipe, so its reader is gone before the end.
    ensure!(shell.ok("rollcall instances big --json | head -1").await? == "[\n");
    shell
        .fails(
            "rollcall instances big >/dev/full",
            1,
            "cannot write standard output",
        )
        .await
}
