//! Calls of v3 that follow later versions of Nacos than the recorded one.

use anyhow::{Context, Result};
use cluster_tests::{Http, SharedCluster};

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
