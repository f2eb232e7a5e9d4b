//! Paths of Nacos and older paths whose responses need the answers of other members.

mod previous_release;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Client, Cluster, Service, eventually};
use serde_json::{Value, json};

const MD5: &str = "0cc175b9c0f1b6a831c399e269772661";

/// Gives each of two nodes a subscriber, two listeners and an entry of the audit log, and reads all of them at both nodes.
async fn each_node_has_the_answers_of_both(cluster: &Cluster) -> Result<()> {
    let service = Service::unique("asked");
    let name = &service.name;
    let mut clients = Vec::new();
    for (node, ip) in cluster.nodes().iter().zip(["10.0.0.1", "10.0.0.2"]) {
        for (ip, data_id) in [(ip, "common"), ("10.0.0.9", ip)] {
            let client = Client::connect_as(node.grpc_address(), ip).await?;
            let contexts = [json!({"group": "g", "dataId": data_id, "md5": MD5})];
            client.listen(&contexts).await?;
            client.subscribe(&service, "").await?;
            clients.push(client);
        }
        let hide = format!("POST /rollcall/quarantine?serviceName={name}&ip={ip}&port=80");
        node.http().call(&hide).await?.ok()?;
    }
    let addresses = Vec::from_iter(cluster.nodes().iter().map(|node| node.address()));
    for node in cluster.nodes() {
        let http = node.http();
        for (path, listeners) in [
            (
                "configs/listener?dataId=common&group=g",
                json!({"10.0.0.1": MD5, "10.0.0.2": MD5}),
            ),
            (
                "listener?ip=10.0.0.9",
                json!({"10.0.0.1+g": MD5, "10.0.0.2+g": MD5}),
            ),
        ] {
            let found = http.get_json(&format!("/nacos/v1/cs/{path}")).await?;
            assert_eq!(found["lisentersGroupkeyStatus"], listeners, "{path}");
        }

        // The two clients at one address look alike, and are merged.
        let path = format!("/nacos/v1/ns/service/subscribers?serviceName={name}");
        let found = http.get_json(&path).await?;
        assert_eq!(
            sorted(&found["subscribers"], "ip")?,
            ["10.0.0.1", "10.0.0.2", "10.0.0.9"]
        );

        let found = http.get_json(&format!("/rollcall/audit?contains={name}")).await?;
        assert_eq!(sorted(&found["entries"], "node")?, addresses);
        assert_eq!(found["missing"], json!([]));

        eventually("the members are compared", SOON, || async {
            let found = http.get_json("/rollcall/agreement").await?;
            ensure!(
                found["agree"] == true && found["storesNotCompared"] == json!([]),
                "{found}"
            );
            Ok(())
        })
        .await;
    }
    Ok(())
}

/// One field of each item of a list.
fn sorted<'a>(list: &'a Value, field: &str) -> Result<Vec<&'a str>> {
    let items = list.as_array().context("no list")?.iter();
    let mut texts = Vec::from_iter(items.filter_map(|item| item[field].as_str()));
    texts.sort_unstable();
    Ok(texts)
}

#[tokio::test]
async fn responses_have_the_answers_of_all_members_and_the_audit_log_names_a_dead_one() -> Result<()> {
    let cluster = Cluster::start(2).await;
    cluster.all_vote().await;
    each_node_has_the_answers_of_both(&cluster).await?;
    cluster.node(1).kill();
    let found = cluster.node(0).http().get_json("/rollcall/audit").await?;
    assert_eq!(found["missing"], json!([cluster.node(1).address()]));
    Ok(())
}
