//! What `why`, `instances`, `status`, `who-can` and the changes of instances say about borrowed instances.

use anyhow::{Result, ensure};
use cluster_tests::speed::SOON;
use cluster_tests::{Cluster, Instance, Service, eventually};
use serde_json::{Value, json};

use super::fall_back;
use crate::api::Api;
use crate::cli::shell::Shell;

/// Gives `orders` two instances in `dev`, from which `mine` borrows. Returns a shell in `mine`.
async fn lend_orders(cluster: &Cluster) -> Result<Shell> {
    cluster.all_vote().await;
    let node = cluster.node(0);
    let api = Api::of(node);
    for id in ["dev", "mine"] {
        api.post(&format!("namespace?namespace={id}"), json!({})).await?;
    }
    for port in [1, 2] {
        let instance = Instance::at("127.0.0.1", port).patient();
        node.operator().register(&orders("dev"), &instance).await?.ok()?;
    }
    fall_back(&api, "mine", "dev").await?;
    Ok(Shell::new()?
        .with("ROLLCALL_NODE", &node.address())
        .with("ROLLCALL_NAMESPACE", "mine"))
}

fn orders(namespace: &str) -> Service {
    Service::new("orders").namespace(namespace)
}

/// Waits until the problems have exactly these services and details.
async fn problems_are(api: &Api, wanted: Value) {
    eventually("the problems", 3 * SOON, || async {
        let overview = api.get("overview?namespace=mine").await?;
        let problems = overview["problems"].as_array().into_iter().flatten();
        let of_services = problems.filter(|it| it["subject"].is_object());
        let found: Value = of_services
            .map(|it| json!([it["subject"]["name"], it["detail"]]))
            .collect();
        ensure!(found == wanted, "{found}");
        Ok(())
    })
    .await;
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_reader_of_the_borrowing_namespace_sees_what_a_name_without_a_service_borrows() -> Result<()> {
    let cluster = Cluster::builder(1).with_login().start().await;
    let node = cluster.node(0);
    let shell = lend_orders(&cluster).await?;
    let token = node.operator().add_user("ann", &[("mine:*:*", "r")]).await?;
    let shell = shell.with("ROLLCALL_TOKEN", &token);
    let sentences = [
        "clients can call 2 borrowed instances.",
        "rule mine/*/* sends calls to dev while",
        "Borrowed from dev/DEFAULT_GROUP: 127.0.0.1:1, 127.0.0.1:2.",
    ];
    shell.shows("rollcall why orders", &sentences).await?;
    assert!(!shell.ok("rollcall why orders").await?.contains("What to do"));
    shell
        .shows(
            "rollcall instances orders",
            &["orders 127.0.0.1:2 dev/DEFAULT_GROUP mine/*/*"],
        )
        .await?;
    let printed = shell.run("rollcall instances orders --json").await?;
    assert!(
        printed.output == "[]\n" && printed.error.contains("2 borrowed"),
        "{printed:?}"
    );
    shell
        .fails(
            "rollcall instances orders --cluster west",
            0,
            "found no instances",
        )
        .await?;
    shell
        .fails("rollcall instances typo", 1, "there is no service typo")
        .await?;

    let path = "instances/borrowed?name=orders&limit=1";
    let all = Api::anonymous(node).with_token(&token).all(path).await?;
    assert_eq!(
        all.iter().map(|it| it["port"].clone()).collect::<Value>(),
        json!([1, 2])
    );
    let token = node
        .operator()
        .add_user("bob", &[("mine:*:naming/cart", "r")])
        .await?;
    let stranger = Api::anonymous(node).with_token(&token);
    assert_eq!(stranger.get(path).await?["total"], 0);
    assert_eq!(stranger.get("why?name=orders").await?["services"], json!([]));

    let token = node.operator().add_user("eve", &[("dev:*:*", "r")]).await?;
    let at_source = shell
        .with("ROLLCALL_TOKEN", &token)
        .ok("rollcall why orders -n dev")
        .await?;
    assert!(
        at_source.contains("1 fallback rule not shown") && !at_source.contains("mine"),
        "{at_source}"
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_subscriber_with_borrowed_instances_does_not_wait_but_a_lost_service_is_a_problem() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let api = Api::of(node);
    let shell = lend_orders(&cluster).await?;
    let client = node.client().await?;
    let instance = Instance::at("127.0.0.1", 3);
    client
        .register(&Service::new("providers:a.A::").namespace("dev"), &instance)
        .await?;
    client.register(&orders("mine"), &instance).await?;
    client.deregister(&orders("mine"), &instance).await?;
    for name in ["orders", "providers:a.A::", "providers:a.A", "typo"] {
        client
            .subscribe(&Service::new(name).namespace("mine"), "")
            .await?;
    }
    problems_are(&api, json!([["typo", null]])).await;
    assert!(!shell.ok("rollcall why orders").await?.contains("Waiting"));
    shell
        .shows(
            "rollcall why typo",
            &["Waiting for it", "No source has an instance to add"],
        )
        .await?;
    client.subscribe(&orders("mine"), "west").await?;
    shell
        .shows(
            "rollcall why orders",
            &["in cluster \"west\"", "are only in DEFAULT"],
        )
        .await?;

    drop(shell.register("orders 127.0.0.1:4").await?);
    problems_are(&api, json!([["typo", null], ["orders", "lost"]])).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn operators_hear_where_calls_go_and_who_else_gets_a_service() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let api = Api::of(cluster.node(0));
    let shell = lend_orders(&cluster).await?;
    for port in [3, 4] {
        let instance = Instance::at("127.0.0.1", port).patient();
        cluster
            .node(0)
            .http()
            .register(&orders("mine"), &instance)
            .await?
            .ok()?;
    }
    shell.ok("rollcall disable orders 127.0.0.1:4").await?;
    shell.ok("rollcall weight orders 127.0.0.1:3 2").await?;
    shell
        .fails(
            "rollcall disable orders 127.0.0.1:3 --dry-run",
            0,
            "sends calls to dev",
        )
        .await?;
    for (verb, weight) in [("disable", ""), ("quarantine", ""), ("weight", "0")] {
        let line = format!("rollcall {verb} orders 127.0.0.1:3 {weight}");
        shell
            .fails(&line, 0, "Callers now get 2 instances from dev/DEFAULT_GROUP")
            .await?;
        shell.ok("rollcall enable orders 127.0.0.1:3").await?;
    }
    shell
        .shows(
            "rollcall instances orders",
            &["127.0.0.1:4 disabled", "127.0.0.1:1 dev/"],
        )
        .await?;

    let who_reads = "rollcall who-can read dev:DEFAULT_GROUP:naming/orders";
    shell.fails(who_reads, 0, "mine/*/*").await?;
    shell.ok(&who_reads.replace("read", "write")).await?;
    api.put("fallback?namespace=mine&service=ord*", json!({"sources": []}))
        .await?;
    shell
        .shows("rollcall why orders", &["mine/*/ord* lets it borrow nothing"])
        .await?;
    shell.ok(who_reads).await?;
    let sources = json!({"sources": [{"namespace": "dev", "group": "DEFAULT_GROUP"}]});
    api.put("fallback?namespace=dev", sources).await?;
    shell.fails(who_reads, 0, "dev/*/*").await
}

/// Waits until the notes about production are of exactly these kinds.
async fn notes_are(api: &Api, wanted: &[&str]) {
    eventually("the notes", 3 * SOON, || async {
        let overview = api.get("overview").await?;
        let notes = overview["notes"].as_array().into_iter().flatten();
        let kinds = notes.filter_map(|it| it["kind"].as_str()?.strip_prefix("production"));
        ensure!(Vec::from_iter(kinds) == wanted, "{}", overview["notes"]);
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn a_failover_of_production_shows_at_both_ends() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let api = Api::of(cluster.node(0));
    let shell = lend_orders(&cluster).await?;
    let client = cluster.node(0).client().await?;
    client.subscribe(&orders("mine"), "").await?;
    notes_are(&api, &[]).await;
    for (id, note) in [("dev", "Linked"), ("mine", "Borrows")] {
        api.put(
            &format!("namespace?namespace={id}"),
            json!({"name": id, "production": true}),
        )
        .await?;
        notes_are(&api, &[note]).await;
    }
    let note = "note: orders in the production namespace mine borrows instances from dev/DEFAULT_GROUP";
    shell.shows("rollcall status -n dev", &[note]).await?;
    let lent = "lent now by the fallback rule mine/*/*";
    shell.shows("rollcall why orders -n dev", &[lent]).await?;
    shell.fails("rollcall subscribers orders -n dev", 0, lent).await?;
    shell
        .fails(
            "rollcall subscribers -n dev",
            0,
            "source of the fallback rule mine/*/*",
        )
        .await?;
    shell.ok("rollcall disable orders 127.0.0.1:1 -n dev").await?;
    shell
        .fails("rollcall quarantine orders 127.0.0.1:2 -n dev --dry-run", 0, lent)
        .await?;

    client
        .register(&orders("mine"), &Instance::at("127.0.0.1", 3))
        .await?;
    notes_are(&api, &[]).await;
    shell
        .fails(
            "rollcall disable orders 127.0.0.1:2 -n dev",
            0,
            "stands by for the fallback rule mine/*/*",
        )
        .await?;
    shell
        .run("rollcall fallbacks set -n dev -g GATEWAY --to dev/DEFAULT_GROUP")
        .await?;
    shell
        .shows(
            "rollcall why orders -n dev -g GATEWAY",
            &["rule dev/GATEWAY/* sends calls"],
        )
        .await
}
