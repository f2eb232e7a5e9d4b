//! Checks of what `record/level_7.py` has put in. The tests of `guarded_data` run them.

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Http, Instance, Node, Service};
use serde_json::{Value, json};

use crate::released::stored_data::expect;

/// The versions of secrets, as their list shows them.
pub(super) fn secret_versions() -> impl Iterator<Item = Value> {
    ["escaped.json", "copied.json"].into_iter().flat_map(|name| {
        ["simple", "text"]
            .map(|class| json!({"name": name, "secret": class, "class": class, "state": "usable"}))
    })
}

/// What both a `data_dir` and a backup have. `application` may read the secrets.
pub(super) async fn has_state(node: &Node, application: &Http) -> Result<()> {
    for name in ["escaped.json", "copied.json"] {
        let path = format!("/nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId={name}");
        expect(application, &path, json!(["hunter3", "a \"b\"\n密"])).await;
    }
    let http = node.operator();
    let lent = Service::new("stock").namespace("dev").group("SHOP");
    http.register(&lent, &Instance::at("10.0.0.9", 80).patient())
        .await?
        .ok()?;
    let sources = json!([{"namespace": "dev", "group": "SHOP"}, {"namespace": "public", "group": null}]);
    let rules = json!([
        {"group": null, "service": null, "sources": sources, "minInstances": 2},
        {"group": "PAY", "service": "seata*", "sources": []},
    ]);
    let owner = json!({"source": "team/shop", "revision": "7", "alias": "dev-name"});
    for (path, wanted) in [
        ("/rollcall/v1/fallbacks?namespace=laptop", json!({"items": rules})),
        (
            "/nacos/v1/ns/instance/list?namespaceId=laptop&serviceName=stock",
            json!({"hosts": [{"ip": "10.0.0.9"}]}),
        ),
        (
            "/rollcall/v1/configurations/baselines?namespace=dev",
            json!({"items": [{"name": "owned", "baseline": {"owner": owner}}]}),
        ),
    ] {
        expect(&http, path, wanted).await;
    }
    let switches = http.get_json("/rollcall/v1/switches").await?;
    let is_on = |it: &Value| it["name"] == "accessLog" && it["value"] == "configurations";
    ensure!(
        switches["items"]
            .as_array()
            .is_some_and(|all| all.iter().any(is_on)),
        "{switches}"
    );
    Ok(())
}

/// What only a `data_dir` has.
pub(super) async fn has_logs(node: &Node) -> Result<()> {
    let downs = json!({"items": [{"cause": "tokenExpired"}]});
    expect(
        &node.operator(),
        "/rollcall/v1/events?ip=10.0.0.4&kind=down",
        downs,
    )
    .await;
    let read = rollcall_with(node, TOKEN_FILE, &["access-log", "--who", "nacos"]).await?;
    ensure!(
        read.code == 0 && read.output.contains("dev:SHOP:config/owned"),
        "{read:?}"
    );
    Ok(())
}
