//! No write returns what its caller may not read. The writes come from the OpenAPI document of the node, so a new one fails
//! here until it has a case.

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use cluster_tests::Cluster;
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::Api;

/// Every value that the writer must not see has this part.
const SECRET: &str = "classified";

/// Fills the namespace `public`. Returns the version of the configuration `c`.
async fn plant(admin: &Api) -> Result<Value> {
    let metadata = json!({"password": SECRET});
    admin
        .post(
            "service?name=s",
            json!({"persistent": true, "metadata": metadata}),
        )
        .await?;
    admin
        .put("guard", json!({"keepFor": "10s", "reason": SECRET}))
        .await?;
    for (port, cluster) in [(1, "DEFAULT"), (2, SECRET)] {
        admin
            .put(
                &format!("service/check?name=s&cluster={cluster}"),
                json!({"kind": "none"}),
            )
            .await?;
        admin
            .post(
                "instance?name=s",
                json!({"ip": "127.0.0.1", "port": port, "cluster": cluster}),
            )
            .await?;
    }
    let change = json!({"action": "metadata", "metadata": metadata, "reason": SECRET});
    admin
        .call(Method::PATCH, "instances?name=s&ip=127.0.0.1", Some(change))
        .await?
        .json()?;
    let content = json!({"content": SECRET, "description": SECRET, "baseVersion": "0"});
    admin.put("configuration?name=guessed", content.clone()).await?;
    Ok(admin.put("configuration?name=c", content).await?["version"].clone())
}

#[tokio::test]
async fn no_write_returns_what_its_caller_may_not_read() -> Result<()> {
    let cluster = Cluster::builder(1).with_login().start().await;
    cluster.all_vote().await;
    let (node, admin) = (cluster.node(0), Api::of(cluster.node(0)));
    let first = plant(&admin).await?;
    let rights = [("public:*:*", "w"), ("public:*:config/guess", "r")];
    let token = node.operator().add_user("writer", &rights).await?;
    let writer = Api::anonymous(node).with_token(&token);

    let mut tried = BTreeSet::new();
    let mut write = async |call: &str, body: Value, status: u16| {
        let (method, path) = call.split_once(' ').context("no method")?;
        let body = Some(body).filter(|body| !body.is_null());
        let reply = writer.call(method.parse()?, path, body).await?;
        assert!(
            reply.status == status && !reply.text.contains(SECRET),
            "{call}: {reply:?}"
        );
        tried.insert(call.split('?').next().unwrap_or_default().to_owned());
        anyhow::Ok(serde_json::from_str::<Value>(&reply.text).unwrap_or_default())
    };

    write("POST lists?namespace=public", json!({"digests": []}), 403).await?;

    let may = json!({"read": false, "write": true, "operate": false});
    for (call, name, body) in [
        ("POST service", "new", json!({})),
        ("PATCH service", "s", json!({})),
        ("PUT service/check", "s", json!({"kind": "none"})),
        ("POST instance", "s", json!({"ip": "127.0.0.1", "port": 1})),
    ] {
        let named = json!({"namespace": "public", "group": "DEFAULT_GROUP", "name": name, "may": may});
        assert_eq!(write(&format!("{call}?name={name}"), body, 200).await?, named);
    }
    let batch = "/nacos/v1/ns/instance/metadata/batch?serviceName=s&metadata=a%3Db";
    let http = node.http().with_token(&token);
    assert_eq!(
        http.send(http.request(Method::PUT, batch)).await?.json()?,
        json!({"updated": []})
    );
    assert_eq!(admin.all("instances?name=s&metadata=a%3Db").await?.len(), 2);
    let at = "name=s&ip=127.0.0.1&port=1";
    write("PATCH instances?ip=127.0.0.1", json!({"action": "disable"}), 404).await?;
    write(&format!("DELETE overrides?{at}&kind=metadata"), Value::Null, 204).await?;
    write(&format!("DELETE instance?{at}"), Value::Null, 204).await?;
    write("DELETE service?name=s", Value::Null, 409).await?;
    write("DELETE overview/problem?name=s", Value::Null, 404).await?;
    write("DELETE ai/resource?name=s", Value::Null, 404).await?;
    write("POST ai/prompt?name=s", json!({"template": "t"}), 200).await?;
    write(
        "PUT ai/artifact/label?name=s&label=l",
        json!({"version": "0.0.1"}),
        204,
    )
    .await?;
    write("DELETE ai/artifact/label?name=s&label=l", Value::Null, 204).await?;
    write("DELETE ai/artifact?name=s", Value::Null, 204).await?;
    for method in ["POST", "DELETE"] {
        let call = format!("{method} group-role?provider=oidc&group=g&role=r");
        write(&call, Value::Null, 403).await?;
    }

    let content = |base: &Value| json!({"content": "x", "baseVersion": base});
    write("PUT configuration?name=c", content(&json!("0")), 409).await?;
    let base = &write("PUT configuration?name=c", content(&first), 200).await?["version"];
    let restore = json!({"version": first, "baseVersion": base});
    let base = &write("POST configuration/restore?name=c", restore, 200).await?["version"];
    let gray = &write("PUT configuration/gray?name=c&tag=t", content(&json!("0")), 200).await?["version"];
    write(
        "DELETE configuration/gray?name=c&tag=t&baseVersion=0",
        Value::Null,
        409,
    )
    .await?;
    let promote = json!({"baseVersion": base, "grayVersion": gray});
    write("POST configuration/gray/promote?name=c&tag=t", promote, 200).await?;
    write("DELETE configuration?name=c&baseVersion=0", Value::Null, 409).await?;
    let undone = write("POST configuration/undo?name=c", Value::Null, 200).await?;
    assert_eq!(undone, json!({"effect": null}));
    write("POST rollout?name=c", content(base), 403).await?;
    write("PUT rollout?name=c", json!({"id": "1", "action": "abort"}), 403).await?;
    let set = json!({"items": [{"name": "c", "content": "x", "baseVersion": base}]});
    write("POST changes", set, 403).await?;
    let id = first.as_str().context("no version")?;
    write(&format!("POST change/undo?id={id}"), json!({}), 404).await?;
    let saved = admin.get(&format!("changes/export?id={id}")).await?;
    write("POST changes/take-over", json!({"file": saved.to_string()}), 403).await?;
    write("POST configurations/import", Value::Null, 400).await?;
    write("POST configurations/unpack", Value::Null, 400).await?;
    let baselines = json!({"items": [{"group": "DEFAULT_GROUP", "name": "c", "baseline": {}}]});
    write("PUT configurations/baselines", baselines, 204).await?;

    write("DELETE secret?name=c&secret=s&version=1", Value::Null, 403).await?;

    let proposal = admin
        .post("proposal?name=p", json!({"content": SECRET, "baseVersion": "0"}))
        .await?;
    let at = format!("name=p&id={}", proposal["id"].as_str().context("no id")?);
    write(
        &format!("POST proposal/approve?{at}"),
        json!({"digest": proposal["digest"]}),
        403,
    )
    .await?;
    write(&format!("POST proposal/reject?{at}"), json!({}), 403).await?;
    write(&format!("DELETE proposal?{at}"), Value::Null, 403).await?;

    // A right guess looks like a wrong one.
    let guess = json!({"content": SECRET, "description": SECRET, "baseVersion": "0"});
    write("PUT configuration?name=guess", guess, 200).await?;
    let copy = |from, to| json!({"items": [{"from": {"name": from}, "name": to}]});
    let clone = "configurations/clone?dryRun=true";
    write(&format!("POST {clone}"), copy("guessed", "guess"), 403).await?;
    let report = write(&format!("POST {clone}"), copy("guess", "guessed"), 200).await?;
    assert_eq!(report["items"][0]["outcome"], "skipped");
    assert_eq!(
        admin.post(clone, copy("guess", "guessed")).await?["items"][0]["outcome"],
        "unchanged"
    );

    // All other writes need a role, and each role includes reading. Sessions are about the caller alone.
    let document = admin.get("openapi.json").await?;
    for (path, operations) in document["paths"].as_object().context("no paths")? {
        let path = path.trim_start_matches("/rollcall/v1/");
        for (method, operation) in operations.as_object().context("no operations")? {
            let method = method.to_ascii_uppercase();
            if method == "GET" || path.starts_with("session") || tried.contains(&format!("{method} {path}")) {
                continue;
            }
            let parameters = operation["parameters"].as_array().into_iter().flatten();
            let required = parameters.filter(|parameter| parameter["required"] == true);
            let query: String = required
                .filter_map(|it| Some(format!("{}=w&", it["name"].as_str()?)))
                .collect();
            let reply = writer
                .call(method.parse()?, &format!("{path}?{query}"), None)
                .await?;
            assert_eq!(reply.status, 403, "{method} {path} needs a case: {reply:?}");
        }
    }
    Ok(())
}
