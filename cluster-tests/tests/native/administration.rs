//! Namespaces, users, roles, tokens, the audit log and backups over the native API.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::{Cluster, Service, eventually, unique};
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::{Api, OPEN, with_logins};

/// The item of a list whose field `key` is `value`; null if there is none.
async fn item(api: &Api, path: &str, key: &str, value: &str) -> Result<Value> {
    let all = api.all(&format!("{path}?limit=3")).await?;
    Ok(all
        .into_iter()
        .find(|item| item[key] == value)
        .unwrap_or_default())
}

#[tokio::test]
async fn a_namespace_in_use_is_listed_can_be_created_and_cannot_be_removed() -> Result<()> {
    let cluster = OPEN.get().await;
    let (node, id) = (cluster.node(0), unique("used"));
    let (api, path) = (Api::of(node), format!("namespace?namespace={id}"));
    node.http()
        .create_service(&Service::new("orders").namespace(&id), true)
        .await?;
    let listed = item(&api, "namespaces", "id", &id).await?;
    assert_eq!(
        (&listed["created"], &listed["services"]),
        (&json!(false), &json!(1))
    );
    api.post(&path, json!({"name": "生产", "description": "first"}))
        .await?;
    let error = api.refused(Method::POST, &path, None, 409, "conflict").await?;
    assert_eq!(error["message"], format!("the namespace {id} exists"));
    assert_eq!(
        error["detail"],
        json!({"code": "exists", "kind": "namespace", "name": id})
    );
    let changed = api.put(&path, json!({"description": "second"})).await?;
    assert_eq!([&changed["name"], &changed["description"]], ["生产", "second"]);
    let error = api.refused(Method::DELETE, &path, None, 409, "conflict").await?;
    assert_eq!(
        error["detail"],
        json!({"code": "namespaceInUse", "services": 1, "configurations": 0})
    );

    let made = api.post("namespace", json!({"name": "empty"})).await?;
    let path = format!("namespace?namespace={}", made["id"].as_str().context("no id")?);
    api.delete(&path).await?;
    api.refused(Method::DELETE, &path, None, 404, "notFound").await?;
    let error = api
        .refused(Method::POST, "namespace?namespace=a%20b", None, 400, "invalid")
        .await?;
    assert_eq!(error["field"], "namespace");
    assert_eq!(
        error["detail"],
        json!({"code": "characters", "allowed": "A-Z a-z 0-9 - _"})
    );
    assert_eq!(api.get("namespaces").await?["items"][0]["id"], "public");
    Ok(())
}

#[tokio::test]
async fn a_user_gets_roles_and_permissions_and_loses_them() -> Result<()> {
    let node = with_logins().await.node(0);
    let (api, name, role) = (Api::of(node), unique("ann"), unique("team"));
    let user = format!("user?name={name}");
    let created = api.post(&user, json!({"roles": [role]})).await?["warnings"].to_string();
    assert!(
        created.contains("allows nothing yet") && created.contains("has no password"),
        "{created}"
    );
    api.refused(Method::POST, &user, None, 409, "conflict").await?;
    let permission = format!("permission?role={role}&resource={role}:*:*&action=r");
    assert!(
        api.post(&permission, json!({})).await?["warnings"]
            .to_string()
            .contains("no namespace has the id")
    );
    let listed = item(&api, "roles", "name", &role).await?;
    assert_eq!(
        (&listed["users"], &listed["permissions"][0]["action"]),
        (&json!([name]), &json!("r"))
    );
    let can = async |action: &str| {
        let all = api
            .all(&format!("who-can?resource={role}:G:naming/s&action={action}"))
            .await?;
        anyhow::Ok(all.contains(&json!({"kind": "user", "name": name})))
    };
    assert_eq!((can("r").await?, can("rw").await?), (true, false));

    api.put(
        &user,
        json!({"roles": ["ROLE_OPERATOR"], "password": "a password"}),
    )
    .await?;
    let listed = item(&api, "users", "name", &name).await?;
    assert_eq!(
        (&listed["roles"], &listed["hasPassword"]),
        (&json!(["ROLE_OPERATOR"]), &json!(true))
    );
    assert!(can("rw").await?);
    api.put(&user, json!({"locked": true})).await?;
    assert!(!can("r").await?);
    api.delete(&permission).await?;
    api.delete(&user).await?;
    for path in [&permission, &user] {
        api.refused(Method::DELETE, path, None, 404, "notFound").await?;
    }
    assert_eq!(item(&api, "roles", "name", &role).await?, Value::Null);
    Ok(())
}

#[tokio::test]
async fn the_audit_log_has_the_changes_at_all_nodes_in_pages_and_no_secret() -> Result<()> {
    let (cluster, stem) = (with_logins().await, unique("audited"));
    let mut secrets = vec!["a secret password".to_owned()];
    for (at, node) in cluster.nodes().iter().enumerate() {
        let created = Api::of(node)
            .post(
                &format!("token?name={stem}-{at}"),
                json!({"roles": ["ROLE_VIEWER"]}),
            )
            .await?;
        secrets.extend(created["token"].as_str().map(str::to_owned));
    }
    let (api, user) = (Api::of(cluster.node(0)), format!("user?name={stem}"));
    api.post(&user, json!({"password": secrets[0]})).await?;
    api.refused(Method::POST, &user, None, 409, "conflict").await?;
    let entries = eventually("the entries of all members", SOON, || async {
        let entries = api
            .all(&format!("audit?text={stem}&who=operator.token&limit=2"))
            .await?;
        ensure!(entries.len() == 5, "{entries:?}");
        Ok(entries)
    })
    .await;
    assert_eq!(
        [&entries[0]["verdict"], &entries[1]["call"]],
        ["failed", "POST /rollcall/v1/user"]
    );
    assert_eq!(entries[2]["node"], cluster.node(2).address());
    assert_eq!(entries[4]["parameters"], json!({"name": format!("{stem}-0")}));
    assert!(
        entries[4]["changes"][0]["after"]
            .to_string()
            .contains("ROLE_VIEWER")
    );
    assert!(
        secrets
            .iter()
            .all(|secret| !json!(entries).to_string().contains(secret))
    );
    let first = entries[4]["time"].as_str().context("no time")?;
    for (filter, n_entries) in [
        ("verdict=failed".to_owned(), 1),
        (format!("until={first}"), 1),
        (format!("since={first}"), 5),
        ("who=token".into(), 0),
    ] {
        assert_eq!(
            api.all(&format!("audit?text={stem}&{filter}")).await?.len(),
            n_entries,
            "{filter}"
        );
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_downloaded_backup_can_be_restored() -> Result<()> {
    let (source, target) = (Cluster::start(1).await, Cluster::start(1).await);
    let api = Api::of(source.node(0));
    api.post(
        "namespace?namespace=saved",
        json!({"name": "kept", "production": true}),
    )
    .await?;
    let response = eventually("a backup", SOON, || async {
        Ok(api
            .request(Method::GET, "backup?withHashes=true")
            .send()
            .await?
            .error_for_status()?)
    })
    .await;
    assert!(
        response.headers()["content-disposition"]
            .to_str()?
            .starts_with("attachment; filename=\"")
    );
    let file = target.node(0).dir().join("download.jsonl");
    std::fs::write(&file, response.bytes().await?)?;
    rollcall(target.node(0), &["restore", &file.to_string_lossy()])
        .await?
        .ok()?;
    let restored = item(&Api::of(target.node(0)), "namespaces", "id", "saved").await?;
    assert_eq!(restored["name"], "kept");
    assert_eq!(restored["production"], true);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_namespace_is_found_by_id_or_name_and_marked_as_production_at_each_node() -> Result<()> {
    let (cluster, name) = (OPEN.get().await, unique("live"));
    let (api, other) = (Api::of(cluster.node(0)), Api::of(cluster.node(2)));
    let made = api
        .post("namespace", json!({"name": name, "production": true}))
        .await?;
    let id = made["id"].as_str().context("no id")?;
    for text in [id, &name] {
        let found = api.get(&format!("search?q={text}&kind=namespace")).await?;
        assert_eq!(
            found["items"],
            json!([{"kind": "namespace", "id": id, "name": name}])
        );
    }
    eventually("the mark at another node", SOON, || async {
        ensure!(item(&other, "namespaces", "id", id).await?["production"] == true);
        Ok(())
    })
    .await;
    let path = format!("namespace?namespace={id}");
    assert_eq!(
        api.put(&path, json!({"description": "x"})).await?["production"],
        true
    );
    api.delete(&path).await?;
    assert_eq!(api.post(&path, json!({})).await?["production"], false);
    for is_marked in [true, false] {
        let default = api
            .put("namespace?namespace=public", json!({"production": is_marked}))
            .await?;
        assert_eq!(default["production"], is_marked);
    }
    Ok(())
}

#[tokio::test]
async fn de_21_a_forwarded_request_is_no_operator_of_a_default_node() -> Result<()> {
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let (node, api) = (cluster.node(0), Api::of(cluster.node(0)));
    let token = api
        .post("token?name=remote", json!({"roles": ["ROLE_ADMIN"]}))
        .await?;
    let token = token["token"].as_str().unwrap_or_default();
    let http = node.http();
    let calls = [
        (Method::GET, "/rollcall/backup"),
        (Method::GET, "/rollcall/v1/backup"),
        (Method::GET, "/rollcall/v1/audit"),
        (
            Method::POST,
            "/rollcall/users?username=stranger&roles=ROLE_VIEWER",
        ),
        (
            Method::PUT,
            "/nacos/v1/ns/operator/switches?entry=pushEnabled&value=true",
        ),
    ];
    for (method, path) in calls {
        let request = || http.request(method.clone(), path);
        for header in [
            "X-Forwarded-For",
            "X-Forwarded-Host",
            "X-Real-IP",
            "Forwarded",
            "Via",
        ] {
            let reply = http.send(request().header(header, "127.0.0.1")).await?;
            ensure!(
                [401, 403].contains(&reply.status) && reply.text.contains("through a proxy"),
                "{path} with {header}: {reply:?}"
            );
        }
        let signed = request()
            .header("X-Forwarded-For", "192.0.2.1")
            .bearer_auth(token);
        http.send(signed).await?.with_status(200)?;
    }
    http.call("GET /rollcall/backup").await?.with_status(200)?;

    let forwarded =
        |request: reqwest::RequestBuilder| http.send(request.header("X-Forwarded-For", "192.0.2.1"));
    let session = forwarded(api.request(Method::GET, "session")).await?.json()?;
    ensure!(
        session["mayAdminister"] == false && session["may"]["operate"] == false,
        "{session}"
    );
    let publication = || http.publication("G", "a", "1");
    forwarded(publication()).await?.with_status(200)?;
    forwarded(publication().header("Rollcall-Override-Rule", "hotfix"))
        .await?
        .with_status(403)?;
    Ok(())
}

#[tokio::test]
async fn de_22_a_namespace_inherits_nothing_of_a_removed_one_unless_its_creator_insists() -> Result<()> {
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let (node, api) = (cluster.node(0), Api::of(cluster.node(0)));
    let run = async |line: &str| rollcall(node, &Vec::from_iter(line.split(' '))).await;
    // Neither a permission in advance, nor one for all namespaces, nor earlier use is a leftover.
    for resource in ["granted:*:*", "*:*:*"] {
        let path = format!("permission?role=team&resource={resource}&action=r");
        api.call(Method::POST, &path, None).await?.with_status(200)?;
    }
    let first = json!({"content": "password", "baseVersion": "0"});
    let published = api
        .put("configuration?namespace=used&name=a", first.clone())
        .await?;
    for id in ["granted", "used", "proposed", "clean"] {
        run(&format!("namespaces add {id}")).await?.ok()?;
    }
    let token = api
        .post("token?name=author", json!({"roles": ["ROLE_ADMIN"]}))
        .await?;
    let author = api.with_token(token["token"].as_str().unwrap_or_default());
    author.post("proposal?namespace=proposed&name=a", first).await?;
    let version = published["version"].as_str().unwrap_or_default();
    api.delete(&format!(
        "configuration?namespace=used&name=a&baseVersion={version}"
    ))
    .await?;
    for id in ["granted", "used", "proposed", "clean"] {
        api.delete(&format!("namespace?namespace={id}")).await?;
    }

    run("namespaces add clean").await?.ok()?;
    for (id, left) in [
        ("granted", "permissions"),
        ("used", "history"),
        ("proposed", "proposals"),
    ] {
        let refused = run(&format!("namespaces add {id}")).await?;
        refused.refused(&format!("has left {left}, which"))?;
        refused.refused("--allow reused-namespace")?;
        for path in [
            "v1/console/namespaces?customNamespaceId",
            "v3/admin/core/namespace?namespaceId",
        ] {
            let reply = node
                .http()
                .call(&format!("POST /nacos/{path}={id}&namespaceName=other"))
                .await?;
            reply.refused(409, "Rollcall-Allow: reused-namespace")?;
        }
    }
    run("namespaces add used --allow reused-namespace").await?.ok()?;
    api.delete("permission?role=team&resource=granted:*:*&action=r")
        .await?;
    run("namespaces add granted").await?.ok().map(drop)
}

#[tokio::test]
async fn a_user_is_created_and_changed_with_the_hash_of_a_password() -> Result<()> {
    // A Nacos server has made it of `pw-reader`.
    let hash = "$2a$10$JxxvMqG6L42H/tl7J7ttgONhkJjXCUcPJheh71GJDjQK32.ck9GDq";
    let node = with_logins().await.node(0);
    let (api, names) = (Api::of(node), [unique("created"), unique("changed")]);
    let [created, changed] = names.each_ref().map(|name| format!("user?name={name}"));
    for wrong in [
        json!({"passwordHash": "pw-reader"}),
        json!({"passwordHash": hash, "password": "other"}),
    ] {
        let error = api
            .refused(Method::POST, &created, Some(wrong), 400, "invalid")
            .await?;
        assert_eq!(error["field"], "passwordHash");
    }
    api.post(&created, json!({"passwordHash": hash})).await?;
    api.post(&changed, json!({})).await?;
    api.put(&changed, json!({"passwordHash": hash})).await?;
    for name in &names {
        node.http().log_in(name, "pw-reader").await?.with_status(200)?;
    }
    Ok(())
}
