//! Calls of v3 that follow later versions of Nacos than the recorded one.

use anyhow::{Context, Result};
use cluster_tests::{Cluster, Http, Reply, SharedCluster};
use reqwest::Method;
use serde_json::{Value, json};

static CLUSTER: SharedCluster = SharedCluster::while_used(1);

/// Makes a call below `/nacos/v3` that must succeed.
async fn call(http: &Http, method: &str, path: &str) -> Result<()> {
    http.call(&format!("{method} /nacos/v3/{path}"))
        .await?
        .with_status(200)
        .map(drop)
}

/// Checks the ports in the lists for clients, administrators and consoles.
async fn expect_ports(http: &Http, query: &str, expected: &[u64]) -> Result<()> {
    for (api, pointer) in [
        ("client", "/data"),
        ("admin", "/data"),
        ("console", "/data/pageItems"),
    ] {
        let list = http
            .get_json(&format!("/nacos/v3/{api}/ns/instance/list?{query}"))
            .await?;
        let hosts = list
            .pointer(pointer)
            .and_then(|hosts| hosts.as_array())
            .context("no list")?;
        let mut ports: Vec<u64> = hosts.iter().filter_map(|host| host["port"].as_u64()).collect();
        ports.sort_unstable();
        assert_eq!(ports, expected, "{api} {query}");
    }
    Ok(())
}

#[tokio::test]
async fn a_list_without_a_cluster_has_all_clusters() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let http = cluster.node(0).http();
    let east = "admin/ns/instance?serviceName=ferry&ip=127.0.0.1&port=1&clusterName=east";
    let default = "admin/ns/instance?serviceName=ferry&ip=127.0.0.1&port=2";
    call(&http, "POST", east).await?;
    expect_ports(&http, "serviceName=ferry", &[1]).await?;
    call(&http, "POST", default).await?;
    expect_ports(&http, "serviceName=ferry", &[1, 2]).await?;
    expect_ports(&http, "serviceName=ferry&clusterName=", &[1, 2]).await?;
    expect_ports(&http, "serviceName=ferry&clusterName=DEFAULT", &[2]).await?;
    http.call("GET /nacos/v3/admin/ns/instance/list?serviceName=ferry&clusterName=west")
        .await?
        .refused(404, "cluster west")?;
    call(&http, "DELETE", east).await?;
    call(&http, "DELETE", default).await?;
    expect_ports(&http, "serviceName=ferry", &[]).await
}

/// Publishes `live` in `public`, and `trial` in a new namespace. Both have its name as their data id. Returns the id of the latter.
async fn publish_pair(http: &Http, name: &str) -> Result<String> {
    http.eventually_publish("G", name, "live").await;
    call(
        http,
        "POST",
        &format!("admin/core/namespace?namespaceId={name}&namespaceName={name}"),
    )
    .await?;
    let path = format!("admin/cs/config?namespaceId={name}&groupName=G&dataId={name}");
    call(http, "POST", &format!("{path}&content=trial")).await?;
    let detail = http.get_json(&format!("/nacos/v3/{path}")).await?;
    Ok(detail["data"]["id"].as_str().context("no id")?.to_owned())
}

async fn read(http: &Http, namespace: &str, data_id: &str) -> Result<Reply> {
    http.call(&format!(
        "GET /nacos/v1/cs/configs?tenant={namespace}&group=G&dataId={data_id}"
    ))
    .await
}

async fn clone(http: &Http, api: &str, query: &str, chosen: &Value) -> Result<Reply> {
    let path = format!("/nacos/v3/{api}/cs/config/clone?policy=OVERWRITE&{query}");
    http.send(http.request(Method::POST, &path).json(chosen)).await
}

#[tokio::test]
async fn a_clone_writes_only_to_a_target_that_it_names() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let http = cluster.node(0).http();
    let chosen = json!([{"cfgId": publish_pair(&http, "dev").await?}]);
    for (api, query) in [
        ("admin", ""),
        ("admin", "targetNamespaceId="),
        ("console", "namespace=dev"),
    ] {
        clone(&http, api, query, &chosen)
            .await?
            .refused(400, "\"code\":10000,")?;
    }
    let v1 = http.request(Method::POST, "/nacos/v1/cs/configs?clone=true&policy=OVERWRITE");
    http.send(v1.json(&chosen))
        .await?
        .refused(400, "targetNamespaceId")?;
    for (api, query, in_public) in [
        ("admin", "namespaceId=dev&targetNamespaceId=", "live"),
        ("admin", "namespaceId=public&targetNamespaceId=dev", "live"),
        ("console", "namespaceId=dev", "live"),
        ("console", "namespaceId=dev&targetNamespaceId=", "trial"),
    ] {
        assert_eq!(clone(&http, api, query, &chosen).await?.json()?["code"], 0);
        assert_eq!(
            read(&http, "public", "dev").await?.text,
            in_public,
            "{api} {query}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_clone_of_nothing_is_refused_by_its_code() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let http = cluster.node(0).http();
    for (chosen, code) in [
        (json!([]), 100_006),
        (json!([{"configId": 987_654_321}]), 100_005),
    ] {
        let refusal = clone(&http, "admin", "namespaceId=public", &chosen)
            .await?
            .with_status(200)?
            .json()?;
        assert_eq!(refusal["code"], code);
        assert_eq!(refusal["data"]["succCount"], 0);
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_clone_needs_the_permission_for_the_target_that_it_writes_to() -> Result<()> {
    let cluster = Cluster::builder(1).with_login().start().await;
    let operator = cluster.node(0).operator();
    let chosen = json!([{"cfgId": publish_pair(&operator, "dev").await?}]);
    let query = "namespaceId=dev&targetNamespaceId=";
    for (user, writable, status) in [("tester", "dev:*:*", 403), ("releaser", "public:*:*", 200)] {
        let token = operator
            .add_user(user, &[("dev:G:*", "r"), (writable, "rw")])
            .await?;
        let http = cluster.node(0).http().with_token(&token);
        clone(&http, "console", query, &chosen)
            .await?
            .with_status(status)?;
    }
    Ok(())
}

#[tokio::test]
async fn ids_outside_the_named_namespace_are_skipped() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let http = cluster.node(0).http();
    let id = publish_pair(&http, "stage").await?;
    for (namespace, is_found) in [("public", false), ("stage", true)] {
        let ids = format!("namespaceId={namespace}&ids={id}");
        let export = http.request(Method::GET, &format!("/nacos/v3/admin/cs/config/export?{ids}"));
        let zip = export.send().await?.error_for_status()?.bytes().await?;
        assert_eq!(String::from_utf8_lossy(&zip).contains("G/stage"), is_found);

        let query = format!("namespaceId=public&sourceNamespaceId={namespace}");
        clone(&http, "admin", &query, &json!([{"configId": id}]))
            .await?
            .with_status(200)?;
        assert_eq!(read(&http, "public", "stage").await?.text == "trial", is_found);

        call(&http, "DELETE", &format!("admin/cs/config/batch?{ids}")).await?;
        assert_eq!(read(&http, "stage", "stage").await?.status == 404, is_found);
    }
    Ok(())
}

#[tokio::test]
async fn calls_for_missing_features_say_what_to_use() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let http = cluster.node(0).http();
    for method in ["GET", "POST", "DELETE"] {
        for (path, text) in [
            ("cs/config/gray", "by tag, or a rollout"),
            ("ai/agents/list", "/ai/a2a"),
            ("ai/agentspecs/list", "agent specs"),
        ] {
            http.call(&format!("{method} /nacos/v3/admin/{path}"))
                .await?
                .refused(501, text)?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_console_removes_a_persistent_instance() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let http = cluster.node(0).http();
    http.eventually_publish("G", "store", "takes writes").await;
    let instance = "ns/instance?serviceName=database&ip=127.0.0.1&port=1&ephemeral=false";
    call(&http, "POST", &format!("admin/{instance}")).await?;
    expect_ports(&http, "serviceName=database", &[1]).await?;
    call(&http, "DELETE", &format!("console/{instance}")).await?;
    expect_ports(&http, "serviceName=database", &[]).await
}
