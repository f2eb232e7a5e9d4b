//! Rights filter every list and count, also the parts from other members.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Client, Instance, Service, eventually, unique};
use reqwest::Method;
use serde_json::json;

use super::tools::{check_list, lines, of_application, patch};
use crate::api::{Api, with_logins};

/// Sends a request about a service with a token.
async fn send(
    client: &Client,
    token: &str,
    kind: &str,
    service: &Service,
    more: serde_json::Value,
) -> Result<()> {
    let mut body = cluster_tests::client::merged(service.to_json(), more);
    body["headers"] = json!({"accessToken": token});
    client.send(kind, &body).await?.accepted()?;
    Ok(())
}

#[tokio::test]
async fn a_user_sees_and_changes_only_what_the_rights_cover() -> Result<()> {
    let (cluster, namespace) = (with_logins().await, unique("team"));
    let (operator, user) = (cluster.node(0).operator(), unique("developer"));
    let resource = |name| format!("{namespace}:*:naming/{name}");
    let provider = operator
        .add_user(&unique("provider"), &[(&resource("*"), "rw")])
        .await?;
    let token = operator
        .add_user(&user, &[(&resource("open*"), "r"), (&resource("open-own"), "w")])
        .await?;
    let mut clients = Vec::new();
    for (name, called) in [
        ("open-own", "secret"),
        ("open-other", "open-own"),
        ("secret", "secret-too"),
    ] {
        let client = cluster
            .node(1)
            .client_with(of_application(&format!("{name}-app")))
            .await?;
        let (service, called) = (
            Service::new(name).namespace(&namespace),
            Service::new(called).namespace(&namespace),
        );
        let instance = Instance::at("10.28.14.1", 80).meta("of", name).to_json();
        let registration = json!({"type": "registerInstance", "instance": instance});
        eventually("the rights", SOON, || {
            send(
                &client,
                &provider,
                "InstanceRequest",
                &service,
                registration.clone(),
            )
        })
        .await;
        let subscription = json!({"subscribe": true, "clusters": ""});
        send(
            &client,
            &provider,
            "SubscribeServiceRequest",
            &called,
            subscription,
        )
        .await?;
        clients.push(client);
    }
    let (admin, host) = (Api::of(cluster.node(2)), "instances?ip=10.28.14.1");
    eventually("all instances", SOON, || {
        check_list(&admin, host, &["/port"], &["80"; 3])
    })
    .await;
    patch(&admin, host, json!({"action": "weight", "weight": 2})).await?;

    let api = Api::anonymous(cluster.node(2)).with_token(&token);
    let both = ["open-other false", "open-own true"];
    for list in ["services", "instances", "overrides"] {
        let path = format!("{list}?limit=1");
        eventually("the list", SOON, || {
            check_list(&api, &path, &["/name", "/may/write"], &both)
        })
        .await;
    }
    check_list(&api, "subscribers?limit=1", &["/service/name"], &["open-own"]).await?;
    for path in [
        "services",
        "subscribers",
        "clients",
        "graph",
        "overview",
        "search?q=e",
        "search?q=10.28.14.1",
    ] {
        let found = api.get(path).await?;
        let text = found.to_string();
        ensure!(
            !text.contains("secret") && (path == "overview" || text.contains("open-")),
            "{path}: {text}"
        );
    }
    let overview = api.get("overview").await?;
    let counts = [
        "/services",
        "/instances/total",
        "/overrides",
        "/clients",
        "/subscriptions",
        "/nodes",
    ];
    ensure!(
        lines(&json!([overview["counts"]]), &counts) == ["2 2 2 2 1 -"] && overview["series"].is_null(),
        "{overview}"
    );

    // One service without the right stops the whole call.
    let [disable, quarantine] = ["disable", "quarantine"].map(|action| json!({"action": action}));
    api.refused(Method::PATCH, host, Some(disable.clone()), 403, "forbidden")
        .await?;
    let own = format!("{host}&name=open-own");
    api.refused(Method::PATCH, &own, Some(quarantine.clone()), 403, "forbidden")
        .await?;
    api.refused(
        Method::PATCH,
        &format!("{host}&name=secret"),
        Some(disable.clone()),
        404,
        "notFound",
    )
    .await?;
    patch(&api, &own, disable).await?;
    let disabled = format!("overrides?namespace={namespace}&kind=disabled");
    check_list(
        &admin,
        &disabled,
        &["/name", "/by"],
        &[&format!("open-own {user}")],
    )
    .await?;
    patch(&admin, &own, quarantine).await?;
    api.refused(
        Method::PATCH,
        &own,
        Some(json!({"action": "enable"})),
        403,
        "forbidden",
    )
    .await?;
    let end = format!(
        "overrides?namespace={namespace}&name=open-own&ip=10.28.14.1&port=80&cluster=DEFAULT&kind=quarantine"
    );
    api.refused(Method::DELETE, &end, None, 403, "forbidden").await?;
    admin.delete(&end).await?;
    Ok(())
}
