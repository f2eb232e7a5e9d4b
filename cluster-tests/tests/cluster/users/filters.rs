//! A user with rights for some names tries every path of the API on the others.

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, Http};
use reqwest::Method;
use serde_json::{Value, json};

use crate::users::send;

/// Texts that only hidden data have, and that no request has.
const HIDDEN: [&str; 4] = ["10.66.66.66", "hidden-text", "mine-unnamed", "unnamed-namespace"];

/// Parameters that name the own data in one way, and hidden data in another.
const TRICKS: [&str; 10] = [
    "",
    "namespaceId=dev&tenant=dev&dataId=&group=",
    "namespaceId=dev&tenant=dev&serviceName=mine&dataId=mine",
    "namespaceId=dev&tenant=dev&serviceName=theirs&dataId=theirs&key=dev%23%23G@@theirs",
    "namespaceId=prod&tenant=dev&serviceName=mine&dataId=mine&key=prod%23%23G@@mine",
    "namespaceId=dev&tenant=prod&serviceName=H@@mine&dataId=mine",
    "namespaceId=dev&tenant=%20&dataId=mine",
    "namespaceId=dev&dataId=mine&serviceName=mine&group=G&groupName=H",
    "namespaceId=dev&dataId=mine&serviceName=mine&group=H&groupName=G",
    "namespaceId=prod&tenant=prod&namespace=dev&targetNamespaceId=dev&dataId=&group=",
];
/// Parameters that choose what a path does.
const MODES: [&str; 5] = [
    "",
    "search=blur",
    "search=x&show=all",
    "export=true&delType=ids",
    "import=false&beta=false",
];
const REST: &str = "group=G&groupName=G&ip=10.0.0.9&port=1&content=changed&pageNo=1&pageSize=99&withInstances=true&config_detail=&clusterName=DEFAULT";

/// Writes the data, and returns the id of a hidden configuration.
async fn fill(admin: &Http) -> Result<String> {
    for (namespace, group, name) in [
        ("dev", "G", "mine"),
        ("dev", "G", "theirs"),
        ("dev", "G", HIDDEN[2]),
        ("dev", "H", "mine"),
        ("prod", "G", "mine"),
        ("public", "G", "mine"),
        (HIDDEN[3], "G", "mine"),
    ] {
        let [ip, text] = match (namespace, group, name) {
            ("dev", "G", "mine") => ["10.0.0.1", "own-text"],
            _ => [HIDDEN[0], HIDDEN[1]],
        };
        let names = format!("namespaceId={namespace}&groupName={group}");
        let lasting = "metadata=preserved.heart.beat.timeout%3D600000,preserved.ip.delete.timeout%3D600000";
        admin
            .call(&format!(
                "POST /nacos/v1/ns/instance?{names}&serviceName={name}&ip={ip}&port=1&{lasting}"
            ))
            .await?
            .ok()?;
        admin
            .call(&format!(
                "POST /nacos/v3/admin/cs/config?{names}&dataId={name}&content={text}"
            ))
            .await?
            .json()?;
    }
    let hidden = admin
        .get_json(&format!(
            "/nacos/v3/admin/cs/config?namespaceId=dev&groupName=G&dataId={}",
            HIDDEN[2]
        ))
        .await?;
    Ok(hidden["data"]["id"].as_str().context("no id")?.to_owned())
}

/// All data except those of the user.
async fn others(admin: &Http) -> Result<Vec<Value>> {
    let mut all: Vec<Value> = serde_json::from_value(admin.get_json("/nacos/prometheus").await?)?;
    let backup = admin.call("GET /rollcall/backup").await?.with_status(200)?.text;
    let lines: Vec<_> = backup.lines().collect();
    all.extend(
        lines[1..lines.len() - 1]
            .iter()
            .flat_map(|line| serde_json::from_str(line)),
    );
    all.retain(|item| {
        !["\"dev\"", "\"G\"", "\"mine\""]
            .iter()
            .all(|name| item.to_string().contains(name))
    });
    Ok(all)
}

/// Each method of each path, reads first.
async fn operations(http: &Http) -> Result<Vec<String>> {
    let mut all = Vec::new();
    for (path, item) in http.get_json("/nacos/openapi.json").await?["paths"]
        .as_object()
        .context("no paths")?
    {
        let context = if item["servers"].is_null() { "/nacos" } else { "" };
        let path = path
            .replace("{namespaceId}", "dev")
            .replace("{serviceName}", "mine")
            .replace("{key}", "G@@mine");
        let methods = ["get", "post", "put", "patch", "delete"]
            .into_iter()
            .filter(|method| item[method].is_object());
        all.extend(methods.map(|method| format!("{} {context}{path}", method.to_uppercase())));
    }
    all.sort_by_key(|operation| !operation.starts_with("GET"));
    Ok(all)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn no_path_shows_or_changes_data_beyond_the_rights_of_a_user() -> Result<()> {
    let cluster = Cluster::builder(1).with_login().start().await;
    let (node, admin) = (cluster.node(0), cluster.node(0).operator());
    let token = admin.add_user("shop", &[("dev:G:*/mine", "rw")]).await?;
    let (user, id, client) = (
        admin.with_token(&token),
        fill(&admin).await?,
        node.client().await?,
    );
    let hidden = json!({"namespace": "dev", "groupName": "G", "serviceName": HIDDEN[2], "subscribe": true});
    send(
        &client,
        &admin.token_of("nacos").await?,
        "SubscribeServiceRequest",
        hidden,
    )
    .await?
    .accepted()?;
    let before = others(&admin).await?;

    let page = json!({"namespace": "dev", "groupName": "G", "pageNo": 1, "pageSize": 9});
    let listed = send(&client, &token, "ServiceListRequest", page).await?.body;
    assert_eq!(
        (&listed["count"], &listed["serviceNames"]),
        (&json!(1), &json!(["mine"]))
    );
    for (list, own) in [
        ("/prometheus", "10.0.0.1"),
        ("/v1/console/namespaces", "dev"),
        ("/v1/ns/service/names", "G@@mine"),
        ("/v3/admin/ns/service/list?namespaceId=dev", "mine"),
        ("/v1/cs/configs?search=blur&tenant=dev&dataId=&group=", "own-text"),
    ] {
        ensure!(
            user.get_json(&format!("/nacos{list}"))
                .await?
                .to_string()
                .contains(own),
            "{list}"
        );
    }
    let copy = user.request(
        Method::POST,
        "/nacos/v3/admin/cs/config/clone?namespaceId=dev&policy=OVERWRITE",
    );
    user.send(copy.json(&json!([{"id": id, "dataId": "mine"}])))
        .await?
        .with_status(403)?;

    let ids = format!("ids={id}&id={id}&nid={id}&{}", TRICKS[2]);
    for operation in operations(&user).await? {
        let modes = if operation.contains("/v1/cs/") {
            &MODES[..]
        } else {
            &MODES[..1]
        };
        for (trick, mode) in TRICKS
            .into_iter()
            .chain([&*ids])
            .flat_map(|trick| modes.iter().map(move |mode| (trick, mode)))
        {
            let request = format!("{operation}?{trick}&{mode}&{REST}");
            let answer = user.call(&request).await?.text;
            ensure!(
                !HIDDEN.iter().any(|text| answer.contains(text)),
                "{request}: {answer}"
            );
        }
    }
    assert_eq!(others(&admin).await?, before);
    assert!(before.len() >= 12, "{before:?}");
    cluster.check()
}
