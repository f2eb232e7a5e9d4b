//! Base versions, notes, versions, gray releases, and the check before a write.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, Http, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use super::{applied, callers, each, invalid, publish, version};
use crate::api::{Api, OPEN};

async fn conflict(
    api: &Api,
    method: Method,
    path: &str,
    body: Option<Value>,
    current: &str,
) -> Result<Value> {
    let error = api.refused(method, path, body, 409, "conflict").await?;
    ensure!(error["currentVersion"] == current, "{path}: {error}");
    Ok(error)
}

#[tokio::test]
async fn of_two_authors_at_two_nodes_exactly_one_wins_and_the_other_learns_the_version() -> Result<()> {
    let cluster = OPEN.get().await;
    let ([a, b, c], path) = (callers(&cluster).await, "configuration?namespace=cfg-race&name=a");
    let mut base = "0".to_owned();
    for round in 0..5 {
        let body = |author| Some(json!({"content": format!("{author} {round}"), "baseVersion": base}));
        let replies = tokio::try_join!(
            a.call(Method::PUT, path, body("a")),
            b.call(Method::PUT, path, body("b"))
        )?;
        let (winner, won, lost) = match replies {
            (first, second) if first.status == 200 => ("a", first, second),
            (first, second) => ("b", second, first),
        };
        base = version(&won.json()?)?;
        let error: Value = serde_json::from_str(&lost.with_status(409)?.text)?;
        assert_eq!(
            (&error["currentVersion"], &error["field"]),
            (&json!(base), &json!("baseVersion"))
        );
        let read = c.get(&format!("{path}&version={base}")).await?;
        assert_eq!(read["content"], format!("{winner} {round}"));
    }
    Ok(())
}

#[tokio::test]
async fn a_base_version_notices_what_an_md5_does_not() -> Result<()> {
    let cluster = OPEN.get().await;
    let ([a, b, _], name) = (callers(&cluster).await, "namespace=cfg-base&group=G&name=a");
    let (path, old) = (
        format!("configuration?{name}"),
        "/nacos/v1/cs/configs?tenant=cfg-base&group=G&dataId=a",
    );
    let first = publish(&a, name, "same", "0").await?;
    let stale = |base: &str| Some(json!({"content": "mine", "baseVersion": base}));
    let http = cluster.node(0).http();
    http.call(&format!("POST {old}&content=same&desc=new"))
        .await?
        .with_status(200)?;
    let described = version(&a.get(&path).await?)?;
    conflict(&b, Method::PUT, &path, stale(&first), &described).await?;
    conflict(
        &b,
        Method::DELETE,
        &format!("{path}&baseVersion={first}"),
        None,
        &described,
    )
    .await?;
    a.delete(&format!("{path}&baseVersion={described}")).await?;
    conflict(&b, Method::PUT, &path, stale(&described), "0").await?;
    b.refused(
        Method::DELETE,
        &format!("{path}&baseVersion={described}"),
        None,
        404,
        "notFound",
    )
    .await?;
    let again = publish(&a, name, "same", "0").await?;
    conflict(&b, Method::PUT, &path, stale(&described), &again).await?;
    assert_eq!(b.get(&path).await?["content"], "same");
    Ok(())
}

#[tokio::test]
async fn versions_have_the_content_after_each_change_and_any_can_be_restored_to_the_byte() -> Result<()> {
    let cluster = OPEN.get().await;
    let ([a, b, c], name) = (callers(&cluster).await, "namespace=cfg-versions&name=a.yaml");
    let (path, saved) = (
        format!("configuration?{name}"),
        "\u{feff}a: 订单 \r\nb: \"\\0\"\r\n\r\n",
    );
    let first = json!({"content": saved, "baseVersion": "0", "note": "<b>first</b>\n", "tags": ["x", "y"]});
    let first = version(&a.put(&path, first).await?)?;
    let second = json!({"content": "a: 2", "baseVersion": first, "application": "shop"});
    let second = version(&b.put(&path, second).await?)?;
    let read = applied(&c, name, &second).await?;
    assert_eq!(
        json!([read["type"], read["tags"], read["application"]]),
        json!(["yaml", ["x", "y"], "shop"])
    );
    c.delete(&format!("{path}&baseVersion={second}&note=gone"))
        .await?;
    let restore = json!({"version": first, "baseVersion": "0", "note": "back"});
    let third = version(&a.post(&format!("configuration/restore?{name}"), restore).await?)?;

    let read = applied(&b, name, &third).await?;
    assert_eq!(
        json!([read["content"], read["note"], read["application"]]),
        json!([saved, "back", ""])
    );
    let client = "/nacos/v1/cs/configs?tenant=cfg-versions&group=DEFAULT_GROUP&dataId=a.yaml";
    let raw = cluster.node(1).http().request(Method::GET, client).send().await?;
    assert_eq!(raw.bytes().await?, saved.as_bytes());
    for limit in [1, 3, 100] {
        let all = b
            .all(&format!("configuration/versions?{name}&limit={limit}"))
            .await?;
        assert_eq!(
            each(&all, "change"),
            json!(["created", "removed", "changed", "created"])
        );
        assert_eq!(
            each(&all, "note"),
            json!(["back", "gone", null, "<b>first</b>\n"])
        );
        assert_eq!(each(&all, "current"), json!([true, false, false, false]));
        assert_eq!(each(&all, "size"), json!([saved.len(), 0, 4, saved.len()]));
        assert_eq!(
            json!([all[2]["version"], all[3]["version"]]),
            json!([second, first])
        );
    }
    assert_eq!(applied(&b, name, &second).await?["content"], "a: 2");
    let rollback = Some(json!({"version": second, "baseVersion": second}));
    conflict(
        &c,
        Method::POST,
        &format!("configuration/restore?{name}"),
        rollback,
        &third,
    )
    .await?;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_content_may_have_ten_mebibytes_and_no_more() -> Result<()> {
    // On a slow machine, this write would hold up those of other tests.
    let cluster = Cluster::start(1).await;
    let (a, path) = (Api::of(cluster.node(0)), "configuration?name=a");
    let content = format!("{}\"\r\n", "x".repeat(61)).repeat((10 << 20) / 64);
    let send = |request: reqwest::RequestBuilder| request.timeout(Duration::from_mins(2)).send();
    let put = |content: &str| {
        send(
            a.request(Method::PUT, path)
                .json(&json!({"content": content, "baseVersion": "0"})),
        )
    };
    assert_eq!(put(&format!("{content}x")).await?.status(), 413);
    eventually("the store takes the content", 12 * SOON, || async {
        // After a 503 the content may be published all the same. Then the next attempt is a conflict.
        let status = put(&content).await?.status();
        ensure!(status == 200 || status == 409, "{status}");
        Ok(())
    })
    .await;
    let read: Value = send(a.request(Method::GET, path)).await?.json().await?;
    ensure!(read["content"] == content, "{} bytes", read["size"]);
    Ok(())
}

#[tokio::test]
async fn a_wrong_write_names_its_field_and_changes_nothing() -> Result<()> {
    let cluster = OPEN.get().await;
    let ([a, ..], path) = (
        callers(&cluster).await,
        "configuration?namespace=cfg-wrong&name=a",
    );
    for (field, value) in [
        ("content", json!(" \n")),
        ("baseVersion", json!(0)),
        ("note", json!("é".repeat(1_001))),
        ("type", json!("YAML")),
        ("description", json!("x".repeat(129))),
        ("application", json!("x".repeat(129))),
        ("tags", json!(["a,b"])),
        ("tags", json!(["1", "2", "3", "4", "5", "6"])),
    ] {
        let mut body = json!({"content": "a", "baseVersion": "0"});
        body[field] = value;
        invalid(&a, Method::PUT, path, Some(body), field).await?;
    }
    a.refused(Method::PUT, path, Some(json!({"content": "a"})), 400, "invalid")
        .await?;
    let body = || Some(json!({"content": "a", "baseVersion": "0"}));
    invalid(&a, Method::PUT, &format!("{path}%20b"), body(), "name").await?;
    let gray = "configuration/gray?namespace=cfg-wrong&name=a";
    for (tag, ips, field) in [
        ("", json!([]), "ips"),
        ("", json!(["127.0.0.5，127.0.0.6"]), "ips"),
        ("&tag=blue", json!(["127.0.0.5"]), "ips"),
        ("&tag=%20", json!([]), "tag"),
        ("&tag=%C2%A0x", json!([]), "tag"),
    ] {
        let body = json!({"content": "a", "baseVersion": "0", "ips": ips});
        invalid(&a, Method::PUT, &format!("{gray}{tag}"), Some(body), field).await?;
    }
    for read in [path, "configuration/versions?namespace=cfg-wrong&name=a", gray] {
        a.refused(Method::GET, read, None, 404, "notFound").await?;
    }
    Ok(())
}

#[tokio::test]
async fn an_encrypted_content_is_marked_and_keeps_its_key() -> Result<()> {
    let cluster = OPEN.get().await;
    let ([a, ..], path) = (
        callers(&cluster).await,
        "configuration?namespace=cfg-secret&group=G&name=a",
    );
    let (http, old) = (
        cluster.node(0).http(),
        "/nacos/v1/cs/configs?tenant=cfg-secret&group=G&dataId=a",
    );
    http.call(&format!("POST {old}&content=c2VjcmV0&encryptedDataKey=k"))
        .await?
        .with_status(200)?;
    let read = a.get(path).await?;
    assert_eq!(read["encrypted"], true);
    let body = |content| json!({"content": content, "baseVersion": read["version"], "description": "new"});
    invalid(&a, Method::PUT, path, Some(body("plain")), "content").await?;
    a.put(path, body("c2VjcmV0")).await?;
    assert_eq!(
        http.get_json(&format!("{old}&show=all")).await?["encryptedDataKey"],
        "k"
    );
    assert_eq!(
        a.get("configurations?namespace=cfg-secret&content=c2V").await?["total"],
        0
    );
    Ok(())
}

#[tokio::test]
async fn a_gray_release_is_started_read_withdrawn_and_promoted() -> Result<()> {
    let cluster = OPEN.get().await;
    let ([a, b, _], name) = (callers(&cluster).await, "namespace=cfg-gray&group=G&name=a");
    let (gray, promote) = (
        format!("configuration/gray?{name}"),
        format!("configuration/gray/promote?{name}"),
    );
    let client_reads = async |last: u8| {
        let http = Http::from_address(cluster.node(0).http_address(), Some([127, 0, 0, last].into()));
        anyhow::Ok(
            http.call("GET /nacos/v1/cs/configs?tenant=cfg-gray&group=G&dataId=a")
                .await?
                .text,
        )
    };
    let formal = publish(&a, name, "old", "0").await?;
    let by_tag = json!({"content": "blue", "baseVersion": "0"});
    let by_tag = version(&a.put(&format!("{gray}&tag=blue"), by_tag).await?)?;
    let start = json!({"content": "new", "ips": ["127.0.0.2"], "baseVersion": "0", "note": "try"});
    let by_ip = version(&a.put(&gray, start.clone()).await?)?;
    conflict(&b, Method::PUT, &gray, Some(start), &by_ip).await?;
    assert_eq!([client_reads(1).await?, client_reads(2).await?], ["old", "new"]);
    let read = b.get(&gray).await?;
    assert_eq!(
        json!([read["content"], read["ips"], read["note"]]),
        json!(["new", ["127.0.0.2"], "try"])
    );
    let listed = a
        .all("configurations?namespace=cfg-gray&gray=true&content=blue")
        .await?;
    assert_eq!(listed[0]["matches"][0]["version"], by_tag);

    b.delete(&format!("{gray}&tag=blue&baseVersion={by_tag}")).await?;
    for (field, current) in [("baseVersion", &formal), ("grayVersion", &by_ip)] {
        let mut body = json!({"baseVersion": formal, "grayVersion": by_ip});
        body[field] = json!(by_tag);
        assert_eq!(
            conflict(&b, Method::POST, &promote, Some(body), current).await?["field"],
            field
        );
    }
    a.post(
        &promote,
        json!({"baseVersion": formal, "grayVersion": by_ip, "note": "fine"}),
    )
    .await?;
    let read = a.get(&format!("configuration?{name}")).await?;
    assert_eq!(
        json!([read["note"], read["gray"], client_reads(1).await?]),
        json!(["fine", [], "new"])
    );
    Ok(())
}

#[tokio::test]
async fn the_check_names_line_and_column() -> Result<()> {
    let cluster = OPEN.get().await;
    let ([a, ..], path) = (
        callers(&cluster).await,
        "configuration/check?namespace=cfg-check&name=a.yml",
    );
    let content = "a:\r\n  b: 1\r\n   c: 2\r\n";
    let found = a.post(path, json!({"content": content})).await?;
    let place = json!([
        found["type"],
        found["error"]["line"],
        found["error"]["column"],
        found["refuses"]
    ]);
    assert_eq!(place, json!(["yaml", 3, 5, false]), "{found}");
    assert_eq!(
        a.post(path, json!({"content": content, "type": "text"})).await?["error"],
        Value::Null
    );
    Ok(())
}

#[tokio::test]
async fn the_check_warns_of_a_key_that_is_indented_with_no_break_spaces() -> Result<()> {
    let cluster = OPEN.get().await;
    let [a, ..] = callers(&cluster).await;
    let body = json!({"content": "a:\n  b: 1\n\u{a0}\u{a0}c: 2"});
    let found = a.post("configuration/check?name=a.yaml", body).await?;
    assert_eq!(
        (&found["error"], &found["warning"]["line"]),
        (&json!(null), &json!(3))
    );
    Ok(())
}

#[tokio::test]
async fn a_gray_release_says_which_attributes_its_promotion_gives() -> Result<()> {
    let cluster = OPEN.get().await;
    let ([a, ..], name) = (callers(&cluster).await, "namespace=cfg-promoted&name=a.txt");
    let body = json!({"content": "1", "baseVersion": "0", "description": "till", "tags": ["p"]});
    let base = version(&a.put(&format!("configuration?{name}"), body).await?)?;
    let fields = [
        ("tenant", "cfg-promoted"),
        ("group", "DEFAULT_GROUP"),
        ("dataId", "a.txt"),
        ("content", "2"),
        ("tag", "t"),
        ("appName", "shop"),
    ];
    let url = format!(
        "http://{}/nacos/v1/cs/configs?{}",
        cluster.node(0).address(),
        crate::api::query(&fields)
    );
    reqwest::Client::new()
        .post(url)
        .send()
        .await?
        .error_for_status()?;
    let gray = a.get(&format!("configuration/gray?{name}&tag=t")).await?;
    let body = json!({"baseVersion": base, "grayVersion": gray["version"]});
    a.post(&format!("configuration/gray/promote?{name}&tag=t"), body)
        .await?;
    let promoted = a.get(&format!("configuration?{name}")).await?;
    assert_eq!(
        [&promoted["application"], &promoted["description"]],
        ["shop", "till"]
    );
    for field in ["type", "description", "application", "tags"] {
        assert_eq!(gray["promotedAttributes"][field], promoted[field]);
    }
    Ok(())
}
