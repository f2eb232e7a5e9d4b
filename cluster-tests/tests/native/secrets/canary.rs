//! Neither a value nor the MD5 of a served content reaches an administrator, a disk, a log or a webhook. The requests are made
//! from the OpenAPI documents of the node, so a new route is tried without a change here.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Result, ensure};
use cluster_tests::users::ADMIN_PASSWORD;
use cluster_tests::{Http, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use super::*;
use crate::webhooks::receiver::{Receiver, Response};

fn check(place: &str, bytes: &[u8]) -> Result<()> {
    let text = String::from_utf8_lossy(bytes);
    let raw_md5 = Md5::digest(SERVED);
    ensure!(
        !text.contains(VALUE) && !text.contains(&md5(SERVED)),
        "{place} has the canary"
    );
    ensure!(
        !bytes.windows(raw_md5.len()).any(|part| part == &raw_md5[..]),
        "{place} has the MD5"
    );
    if let Ok(mut archive) = zip::ZipArchive::new(std::io::Cursor::new(bytes)) {
        for index in 0..archive.len() {
            let mut unpacked = Vec::new();
            std::io::copy(&mut archive.by_index(index)?, &mut unpacked)?;
            check(place, &unpacked)?;
        }
    }
    Ok(())
}

fn check_files(folder: &Path) -> Result<()> {
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        match path.is_dir() {
            true => check_files(&path)?,
            false => {
                // The files of the store are mostly zeros.
                let bytes = std::fs::read(&path)?;
                let pages = bytes.chunks(4096).filter(|page| **page != [0; 4096]);
                check(&path.to_string_lossy(), &pages.collect::<Vec<_>>().concat())?;
            }
        }
    }
    Ok(())
}

/// A value that leads a request to `a.yaml` or its listeners.
fn value<'a>(parameter: &'a Value, version: &'a str) -> Option<&'a str> {
    Some(match parameter["name"].as_str()? {
        "name" | "dataId" | "otherName" | "q" => "a.yaml",
        "group" | "groupName" | "otherGroup" => "DEFAULT_GROUP",
        "namespace" | "otherNamespace" => "public",
        "ip" => "127.0.0.1",
        "id" | "ids" | "version" => version,
        "pageNo" => "1",
        "pageSize" => "100",
        "content" | "key" => "password",
        "show" => "all",
        "search" => "blur",
        _ if parameter["schema"]["type"] == "boolean" => "true",
        _ => return None,
    })
}

/// Each GET of a document with its usual parameters, and then with each further one.
fn requests(document: &Value, context: &str, version: &str) -> Result<BTreeSet<String>> {
    let usual = ["name", "dataId", "group", "groupName", "pageNo", "pageSize"];
    let mut all = BTreeSet::new();
    for (path, item) in document["paths"].as_object().context("no paths")? {
        let get = &item["get"];
        if get.is_null() || get["responses"]["200"]["content"]["text/event-stream"].is_object() {
            continue;
        }
        let context = if item["servers"].is_null() { context } else { "" };
        let parameters = || get["parameters"].as_array().into_iter().flatten();
        for further in parameters().map(Some).chain([None]) {
            let chosen = parameters().filter(|it| {
                Some(*it) == further || it["required"] == true || usual.iter().any(|name| it["name"] == *name)
            });
            let pairs =
                chosen.filter_map(|it| Some(format!("{}={}", it["name"].as_str()?, value(it, version)?)));
            all.insert(format!("{context}{path}?{}", Vec::from_iter(pairs).join("&")));
        }
    }
    Ok(all)
}

/// Returns the number of responses that have the stored content or its MD5.
async fn check_routes(admin: &Http, version: &str) -> Result<usize> {
    let mut all = requests(&admin.get_json("/nacos/openapi.json").await?, "/nacos", version)?;
    all.extend(requests(
        &admin.get_json("/rollcall/v1/openapi.json").await?,
        "",
        version,
    )?);
    let mut n_relevant = 0;
    for request in all {
        let response = admin
            .request(Method::GET, &request)
            .timeout(PATIENCE)
            .send()
            .await?;
        let headers = format!("{:?}", response.headers());
        let body = response.bytes().await?;
        check(&request, headers.as_bytes())?;
        check(&request, &body)?;
        let text = String::from_utf8_lossy(&body);
        n_relevant += usize::from(text.contains(STORED.trim()) || text.contains(&md5(STORED)));
    }
    Ok(n_relevant)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn no_route_file_log_or_webhook_has_a_value() -> Result<()> {
    let world = World::empty(1, |builder| builder.flag("--log-level", "trace")).await?;
    let node = world.node();
    let receiver = Receiver::start(Response::status(200)).await?;
    world
        .admin
        .post("webhook?name=all", json!({"url": receiver.url()}))
        .await?;
    // This one has got its content from a member that is ahead.
    let early = world.token("early", &[("public:*:config/*", "r")]).await?;
    let early = Application::connect(node, &early, "127.0.0.1").await?;
    early.listen(SERVED).await?;
    let token = world.fill().await?;
    let application = Application::connect(node, &token, "127.0.0.1").await?;
    assert_eq!(application.query().await?.body["content"], SERVED);
    assert!(!application.listen(SERVED).await? && !poll(node, &token, SERVED, false).await?);
    let version = world.publish(STORED).await?["version"]
        .as_str()
        .unwrap()
        .to_owned();

    let login = node.http().log_in("nacos", ADMIN_PASSWORD).await?.json()?;
    let admin = node.http().with_token(login["accessToken"].as_str().unwrap());
    let n_relevant = check_routes(&admin, &version).await?;
    assert!(
        n_relevant >= 20,
        "only {n_relevant} responses are about the configuration"
    );
    for path in ["v1/cs/metrics/current", "v3/admin/cs/metrics/ip"] {
        let request = format!(
            "GET /nacos/{path}?ip=127.0.0.1&dataId=a.yaml&group=DEFAULT_GROUP&groupName=DEFAULT_GROUP"
        );
        admin.call(&request).await?.refused(403, "does not ask clients")?;
    }
    eventually("the webhook", PATIENCE, || async {
        ensure!(
            receiver
                .requests()
                .iter()
                .any(|request| request.body.contains("a.yaml"))
        );
        Ok(())
    })
    .await;
    for request in receiver.requests() {
        check("a webhook", request.body.as_bytes())?;
    }
    let backup = world.shell.run("rollcall backup -").await?.output;
    assert!(backup.contains("\"ciphertext\""), "{backup}");
    check("the backup", backup.as_bytes())?;
    node.terminate();
    node.wait_exit(PATIENCE).await;
    assert!(node.log().contains("TRACE"));
    check_files(node.dir())
}
