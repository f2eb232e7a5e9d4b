//! A folder keeps its namespace.

use anyhow::Result;
use cluster_tests::Cluster;
use serde_json::json;

use super::{applies, get, start, warns, write};

#[cfg(feature = "extended")]
#[tokio::test]
async fn neither_a_stray_client_nor_a_new_display_name_moves_a_folder() -> Result<()> {
    let (_cluster, shell, api) = start(Cluster::builder(1)).await?;
    api.post("namespace?namespace=7f3a", json!({"name": "stage"}))
        .await?;
    let stray = "curl -sSf --noproxy '*' $ROLLCALL_NODE/nacos/v1/ns/instance -d 'namespaceId=stage&serviceName=s&ip=127.0.0.1&port=1'";
    shell.ok(stray).await?;
    let reaches = async |arguments: &str, content: &str| {
        write(&shell, "conf/stage/G/a", content)?;
        warns(&shell, arguments, "stage stands for the namespace 7f3a").await?;
        assert_eq!(get(&api, "a&namespace=7f3a").await?["content"], content);
        anyhow::Ok(())
    };
    reaches("apply conf", "1").await?;
    api.put("namespace?namespace=7f3a", json!({"name": "former"}))
        .await?;
    reaches("apply conf", "2").await?;
    api.post("namespace?namespace=9b", json!({"name": "stage"}))
        .await?;
    reaches("apply conf/stage -n stage --source shop", "3").await?;
    shell
        .ok("printf hot | rollcall config put -n 7f3a -g G a -")
        .await?;
    warns(&shell, "export --dir conf stage/G/a", "7f3a").await?;
    assert_eq!(shell.ok("cat conf/*/G/a").await?, "hot");

    api.post("namespace?namespace=stage", json!({"name": "third"}))
        .await?;
    shell
        .fails("rollcall config apply conf", 1, "ids: 7f3a, stage")
        .await?;
    shell
        .ok("rollcall config apply conf -n 7f3a --forget '*'")
        .await?;
    let report = applies(&shell, "", 0, json!({"a": "created"})).await?;
    assert_eq!(report["items"][0]["namespace"], "stage");
    Ok(())
}
