//! Export, import with a preview, and copies.

use std::io::{Cursor, Write};

use anyhow::{Context, Result};
use cluster_tests::Cluster;
use reqwest::Method;
use serde_json::{Value, json};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::{callers, each, invalid, publish};
use crate::api::{Api, OPEN};

pub(super) fn zip(files: impl IntoIterator<Item = (String, String)>) -> Result<Vec<u8>> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in files {
        zip.start_file(
            name,
            SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored),
        )?;
        zip.write_all(content.as_bytes())?;
    }
    Ok(zip.finish()?.into_inner())
}

async fn import(api: &Api, query: &str, file: &[u8]) -> Result<Value> {
    let request = api.request(Method::POST, &format!("configurations/import?{query}"));
    Ok(request.body(file.to_vec()).send().await?.json().await?)
}

fn outcomes(report: &Value) -> Result<Value> {
    Ok(each(
        report["items"].as_array().with_context(|| report.to_string())?,
        "outcome",
    ))
}

#[tokio::test]
async fn an_export_is_previewed_and_imported_to_the_byte() -> Result<()> {
    let cluster = OPEN.get().await;
    let ([a, b, _], saved) = (callers(&cluster).await, "\u{feff}a=1\r\n");
    for (namespace, name, content) in [
        ("cfg-from", "a", saved),
        ("cfg-from", "b", "new"),
        ("cfg-from", "c", "same"),
        ("cfg-to", "b", "old"),
        ("cfg-to", "c", "same"),
    ] {
        publish(
            &a,
            &format!("namespace={namespace}&group=G&name={name}"),
            content,
            "0",
        )
        .await?;
    }
    let export = async |more: &str| {
        let request = a.request(
            Method::GET,
            &format!("configurations/export?namespace=cfg-from{more}"),
        );
        anyhow::Ok(request.send().await?.error_for_status()?.bytes().await?)
    };
    let (file, overwrite) = (export("").await?, "namespace=cfg-to&policy=overwrite");
    let preview = import(&a, "namespace=cfg-to&dryRun=true", &file).await?;
    assert_eq!(outcomes(&preview)?, json!(["created", "skipped", "unchanged"]));
    let preview = import(&a, &format!("{overwrite}&dryRun=true"), &file).await?;
    assert_eq!(
        outcomes(&preview)?,
        json!(["created", "overwritten", "unchanged"])
    );
    assert_eq!(a.get("configurations?namespace=cfg-to").await?["total"], 2);
    assert_eq!(import(&a, overwrite, &file).await?["items"], preview["items"]);
    assert_eq!(
        b.get("configuration?namespace=cfg-to&group=G&name=a").await?["content"],
        saved
    );
    assert_eq!(
        a.get("compare?namespace=cfg-from&otherNamespace=cfg-to").await?["total"],
        0
    );

    let chosen = import(&a, overwrite, &export("&item=G/b").await?).await?;
    assert_eq!(
        json!([outcomes(&chosen)?, chosen["items"][0]["name"]]),
        json!([["unchanged"], "b"])
    );
    a.refused(
        Method::GET,
        "configurations/export?namespace=cfg-from&item=G/z",
        None,
        404,
        "notFound",
    )
    .await?;
    Ok(())
}

#[tokio::test]
async fn a_wrong_entry_is_named_and_keeps_no_other_one_out() -> Result<()> {
    let cluster = OPEN.get().await;
    let [a, ..] = callers(&cluster).await;
    publish(&a, "namespace=cfg-entries&name=first", "x", "0").await?;
    let file = zip(["G/a", "G/b c", "loose"].map(|name| (name.to_owned(), "x".to_owned())))?;
    let report = import(&a, "namespace=cfg-entries", &file).await?;
    assert_eq!(outcomes(&report)?, json!(["created", "refused"]));
    assert_eq!(
        report["items"][1]["reason"],
        "the data id may have only ASCII letters, digits and - _ . :"
    );
    assert_eq!(
        report["unrecognized"],
        json!(["the path is not `group/name`: loose"])
    );
    assert_eq!(
        import(&a, "namespace=cfg-entries", b"no zip").await?["code"],
        "invalid"
    );
    assert_eq!(
        import(&a, "namespace=cfg-nowhere", &file).await?["code"],
        "notFound"
    );
    Ok(())
}

#[tokio::test]
async fn a_copy_has_the_attributes_and_may_get_another_name() -> Result<()> {
    let cluster = OPEN.get().await;
    let ([a, b, _], path) = (
        callers(&cluster).await,
        "configurations/clone?namespace=cfg-copies",
    );
    let original = json!({"content": "{}", "baseVersion": "0", "type": "json", "tags": ["x"]});
    a.put("configuration?namespace=cfg-original&name=a", original)
        .await?;
    publish(&b, "namespace=cfg-copies&name=a", "taken", "0").await?;
    let from = json!({"namespace": "cfg-original", "name": "a"});
    let body = json!({"items": [{"from": from}, {"from": from, "group": "G", "name": "b"}]});
    for more in ["&dryRun=true", ""] {
        let report = b.post(&format!("{path}{more}"), body.clone()).await?;
        assert_eq!(outcomes(&report)?, json!(["skipped", "created"]));
    }
    let copy = b.get("configuration?namespace=cfg-copies&group=G&name=b").await?;
    assert_eq!(
        json!([copy["content"], copy["type"], copy["tags"]]),
        json!(["{}", "json", ["x"]])
    );
    invalid(
        &b,
        Method::POST,
        path,
        Some(json!({"items": [{"from": from}, {"from": from}]})),
        "items",
    )
    .await?;
    let missing = json!({"items": [{"from": {"namespace": "cfg-original", "name": "z"}}]});
    b.refused(Method::POST, path, Some(missing), 404, "notFound")
        .await
        .map(drop)
}

#[tokio::test]
async fn a_file_is_unpacked_to_the_byte_within_its_limit() -> Result<()> {
    let cluster = OPEN.get().await;
    let ([a, ..], saved) = (callers(&cluster).await, "\u{feff}a: 1\r\n");
    let unpack = async |n_files: usize| {
        let file = zip((0..n_files).map(|n| (format!("G/{n}.yaml"), saved.to_owned())))?;
        let request = a.request(Method::POST, "configurations/unpack?namespace=cfg-unpacked");
        anyhow::Ok(request.body(file).send().await?.json::<Value>().await?)
    };
    let first = &unpack(100).await?["items"][0];
    assert_eq!(
        [&first["name"], &first["type"], &first["content"]],
        ["0.yaml", "yaml", saved]
    );
    assert!(unpack(101).await?.to_string().contains("at most 100"));
    assert!(a.all("configurations?namespace=cfg-unpacked").await?.is_empty());
    Ok(())
}

#[tokio::test]
async fn an_import_or_a_clone_writes_nothing_once_its_dry_run_is_outdated() -> Result<()> {
    let cluster = OPEN.get().await;
    let [a, b, _] = callers(&cluster).await;
    let name = |name: &str| format!("namespace=cfg-preview&group=G&name={name}");
    let version = publish(&a, &name("a"), "old", "0").await?;
    let file = zip(["a", "b", "c"].map(|name| (format!("G/{name}"), "new".to_owned())))?;
    let overwrite = "namespace=cfg-preview&policy=overwrite";
    let previewed = async || {
        let preview = import(&a, &format!("{overwrite}&dryRun=true"), &file).await?;
        let etag = preview["etag"].as_str().with_context(|| preview.to_string())?;
        anyhow::Ok(format!("{overwrite}&ifMatch={etag}"))
    };
    for (changed, base) in [("b", "0"), ("a", version.as_str())] {
        let query = previewed().await?;
        publish(&b, &name(changed), "theirs", base).await?;
        assert_eq!(import(&a, &query, &file).await?["field"], "ifMatch");
    }
    let report = import(&a, &previewed().await?, &file).await?;
    assert_eq!(
        outcomes(&report)?,
        json!(["overwritten", "overwritten", "created"])
    );

    let source = "namespace=cfg-preview&group=G&name=source";
    let version = publish(&a, source, "seen", "0").await?;
    let from = json!({"namespace": "cfg-preview", "group": "G", "name": "source"});
    let (path, body) = (
        "configurations/clone?namespace=cfg-preview",
        json!({"items": [{"from": from, "name": "copy"}]}),
    );
    let preview = a.post(&format!("{path}&dryRun=true"), body.clone()).await?;
    publish(&b, source, "unseen", &version).await?;
    let path = format!("{path}&ifMatch={}", preview["etag"].as_str().context("no etag")?);
    a.refused(Method::POST, &path, Some(body), 409, "conflict")
        .await
        .map(drop)
}

#[tokio::test]
async fn an_export_carries_tags_in_a_scalar_field_as_nacos_skips_it() -> Result<()> {
    let cluster = OPEN.get().await;
    let [api, ..] = callers(&cluster).await;
    let tags = json!(["pay \"v2\"", "核心 #1"]);
    let body = json!({"content": "a", "baseVersion": "0", "tags": tags});
    api.put("configuration?namespace=cfg-tags-from&name=a", body)
        .await?;
    publish(&api, "namespace=cfg-tags-to&name=other", "b", "0").await?;
    let request = api.request(Method::GET, "configurations/export?namespace=cfg-tags-from");
    let file = request.send().await?.error_for_status()?.bytes().await?;
    import(&api, "namespace=cfg-tags-to", &file).await?;
    assert_eq!(
        api.get("configuration?namespace=cfg-tags-to&name=a").await?["tags"],
        tags
    );

    let mut archive = zip::ZipArchive::new(Cursor::new(file))?;
    assert_eq!(archive.len(), 2);
    let metadata = std::io::read_to_string(archive.by_name(".metadata.yml")?)?;
    assert!(metadata.contains("\n  configTags: \"pay"), "{metadata}");
    Ok(())
}

#[tokio::test]
async fn clients_hear_of_missing_configurations_once_all_are_declared_to_be_here() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--awaits-import", "true").start().await;
    cluster.all_vote().await;
    let (http, api) = (cluster.node(0).http(), Api::of(cluster.node(0)));
    let read = "GET /nacos/v1/cs/configs?group=G&dataId=nowhere";
    http.call(read).await?.with_status(503)?;
    api.call(Method::POST, "configurations/complete", None)
        .await?
        .with_status(204)?;
    http.call(read).await?.with_status(404).map(drop)
}
