//! The members, their settings, their store, and the moving of clients over the native API.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::users::ADMIN_PASSWORD;
use cluster_tests::{Cluster, Instance, Node, SdkClient, Service, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::{Api, OPEN, with_logins};

#[tokio::test]
async fn any_node_shows_the_settings_the_log_and_the_store_of_any_other() -> Result<()> {
    let cluster = with_logins().await;
    let (api, other) = (Api::of(cluster.node(0)), cluster.node(2).address());
    let get = async |path: &str| {
        eventually(path, SOON, || async {
            api.get(&format!("{path}?node={other}")).await
        })
        .await
    };
    let settings = get("node/settings").await;
    let setting = |key: &str| {
        settings["settings"]
            .as_array()?
            .iter()
            .find(|setting| setting["key"] == key)
    };
    let (auth, password) = (
        setting("auth").context("no auth")?,
        setting("admin_password").context("no password")?,
    );
    assert_eq!(
        [&settings["node"], &auth["value"], &auth["source"]],
        [&other, "on", "flag --auth"]
    );
    assert!(password["secret"] == true && password["source"].is_string());
    assert!(!settings.to_string().contains(ADMIN_PASSWORD));

    let change = json!({"level": "error", "module": "rollcall_console"});
    api.put(&format!("node/log?node={other}"), change).await?;
    assert!(
        get("node/log").await["filter"]
            .to_string()
            .contains("rollcall_console=error")
    );
    assert!(
        !api.get("node/log")
            .await?
            .to_string()
            .contains("rollcall_console")
    );

    let store = get("store").await;
    assert_eq!(
        (&store["node"], store["members"].as_array().map(Vec::len)),
        (&json!(other), Some(3))
    );
    let living = format!(
        "store/member?id={}",
        store["members"][0]["id"].as_str().context("no id")?
    );
    api.refused(Method::DELETE, &living, None, 409, "conflict")
        .await?;
    let error = api
        .refused(Method::GET, "store?node=127.0.0.1:1", None, 404, "notFound")
        .await?;
    assert!(error["message"].to_string().contains(&other), "{error}");
    Ok(())
}

#[tokio::test]
async fn a_switch_is_checked_and_reaches_all_nodes() -> Result<()> {
    let cluster = OPEN.get().await;
    let (api, path) = (Api::of(cluster.node(0)), "switch?name=sendBeatOnly");
    let set = api.put(path, json!({"value": "on"})).await?;
    assert_eq!(
        set,
        json!({"name": "sendBeatOnly", "value": "true", "default": "false", "hasEffect": false, "etag": set["etag"].as_str()})
    );
    eventually("the switch at another node", SOON, || async {
        ensure!(Api::of(cluster.node(1)).all("switches").await?.contains(&set));
        Ok(())
    })
    .await;
    let wrong = Some(json!({"value": "maybe"}));
    assert_eq!(
        api.refused(Method::PUT, path, wrong.clone(), 400, "invalid")
            .await?["field"],
        "value"
    );
    api.refused(Method::PUT, "switch?name=pushEnable", wrong, 404, "notFound")
        .await
        .map(drop)
}

/// Waits until the list of nodes passes `check`.
async fn nodes_show(api: &Api, what: &str, check: impl Fn(&Value) -> bool) {
    eventually(what, 3 * SOON, || async {
        let page = api.get("nodes").await?;
        ensure!(check(&page), "{page}");
        Ok(())
    })
    .await;
}

async fn arrives(client: &SdkClient, at: &Node) {
    eventually("the client at its new node", 3 * SOON, || async {
        ensure!(
            client.server() == Some(at.grpc_address()),
            "{:?}",
            client.server()
        );
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn a_drained_node_has_no_clients_until_it_is_the_last_one() -> Result<()> {
    let cluster = Cluster::start(2).await;
    let (first, second) = (cluster.node(0), cluster.node(1));
    let (api, drain) = (Api::of(second), format!("node/drain?node={}", first.address()));
    let client = SdkClient::start(vec![first.grpc_address(), second.grpc_address()], 0).await;
    let service = Service::unique("drained");
    client.register(&service, &Instance::at("10.0.0.1", 80)).await?;
    nodes_show(&api, "the client, and all reports", |page| {
        let nodes = page["items"].as_array().map_or(&[][..], Vec::as_slice);
        nodes.iter().filter(|node| node["leader"] == true).count() == 1
            && nodes.iter().all(|node| node["report"]["instances"] == 1)
            && (&nodes[0]["connections"], &nodes[1]["asked"]) == (&json!(1), &json!(true))
    })
    .await;

    assert_eq!(
        api.put(&drain, json!({})).await?,
        json!({"clients": 1, "missing": []})
    );
    arrives(&client, second).await;
    cluster.eventually_listed(&service, &["10.0.0.1:80"]).await;
    assert!(first.client().await.is_err());
    assert_eq!(first.http().metric("rollcall_drained").await?, 1.0);
    // PR-12
    for (node, query, status) in [
        (first, "", 200),
        (first, "?failIfDrained=true", 503),
        (second, "?failIfDrained=true", 200),
    ] {
        let check = format!("GET /nacos/v2/console/health/readiness{query}");
        node.http().call(&check).await?.with_status(status)?;
    }
    api.refused(Method::PUT, "node/drain", None, 409, "conflict")
        .await?;
    let wish = json!({"keep": 1, "to": first.address()});
    api.refused(Method::POST, "node/move", Some(wish), 409, "conflict")
        .await?;
    eventually("agreement", SOON, || async {
        let agreement = api.get("agreement").await?;
        ensure!(agreement["verdict"] == "agree", "{agreement}");
        Ok(())
    })
    .await;

    second.kill();
    arrives(&client, first).await;
    let (api, missing) = (
        Api::of(first),
        json!([{"node": second.address(), "reason": "silent"}]),
    );
    nodes_show(&api, "the dead member", |page| {
        page["missing"] == missing && page["items"][0]["drained"] == true
    })
    .await;
    for path in ["agreement", "repairs", "audit"] {
        assert_eq!(api.get(path).await?["missing"], missing, "{path}");
    }
    api.delete(&drain).await?;
    assert_eq!(api.get("nodes").await?["items"][0]["drained"], false);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn clients_of_any_node_move_on_request() -> Result<()> {
    let cluster = Cluster::start(2).await;
    let (first, second) = (cluster.node(0), cluster.node(1));
    let mut clients = Vec::new();
    for _ in 0..12 {
        clients.push(first.client().await?);
    }
    let (api, path) = (Api::of(second), format!("node/move?node={}", first.address()));
    let moved = api
        .post(
            &path,
            json!({"connection": clients[0].id(), "to": second.address()}),
        )
        .await?;
    assert_eq!(moved["clients"], 1);
    assert_eq!(clients[0].next_push(SOON).await?.kind, "ConnectResetRequest");
    assert_eq!(api.post(&path, json!({"keep": 9})).await?["clients"], 3);
    assert_eq!(
        api.post("nodes/even-out", json!({})).await?,
        json!({"clients": 1, "missing": []})
    );
    for (wish, field) in [
        (json!({"connection": "none"}), "connection"),
        (json!({"keep": 1, "to": "127.0.0.1:1"}), "to"),
    ] {
        assert_eq!(
            api.refused(Method::POST, &path, Some(wish), 404, "notFound")
                .await?["field"],
            field
        );
    }
    Ok(())
}

/// CO-30
#[tokio::test]
async fn a_drain_names_a_client_that_knows_no_other_node_and_that_keeps_its_connection() -> Result<()> {
    let cluster = Cluster::start(2).await;
    let (first, second) = (cluster.node(0), cluster.node(1));
    let shell = crate::cli::shell::Shell::new()?.with("ROLLCALL_NODE", &first.address());
    let _staying = shell.register("orders 10.0.0.7:8080").await?;
    let moving = SdkClient::start(vec![first.grpc_address(), second.grpc_address()], 0).await;
    moving
        .register(&Service::new("stock"), &Instance::at("10.0.0.8", 80))
        .await?;
    let printed = shell.run("rollcall drain --wait 0s").await?;
    ensure!(printed.code == 0, "{printed:?}");
    arrives(&moving, second).await;
    // It has tried to move, and more often than it would within the overlap of two connections.
    eventually("attempts to move", SOON * 3, || async {
        ensure!(first.http().metric("rollcall_resets_acked_total").await? >= 3.0);
        Ok(())
    })
    .await;
    let printed = shell.run("rollcall drain --wait 1s").await?;
    ensure!(
        printed.code == 1 && printed.error.contains(" stays") && printed.error.contains("0 clients moved"),
        "{printed:?}"
    );
    cluster
        .eventually_listed(&Service::new("orders"), &["10.0.0.7:8080"])
        .await;
    Ok(())
}
