//! `rollcall config import` and `migrate` from zip files, SQL dumps and running servers: all that can come does, and the rest is named.

#[cfg(feature = "extended")]
mod ai_resources;
mod dumps;
mod former_server;
mod migrate;
mod mock;
mod proxy;
mod repeated_writes;
mod round_trip;
mod terminal;
mod zip_files;

use std::io::{Cursor, Write};

use anyhow::{Result, ensure};
use cluster_tests::command_line::{Printed, TOKEN, rollcall};
use cluster_tests::{Cluster, Node, Reply};
use reqwest::Method;
use serde_json::Value;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

const CONFIGS: &str = "/nacos/v1/cs/configs";

/// One node whose store takes writes, with a configuration in the namespace `ready`.
async fn start(flags: &[(&str, &str)]) -> Cluster {
    let mut builder = Cluster::builder(1).flag("--operator-token-file", TOKEN);
    for (flag, value) in flags {
        builder = builder.flag(flag, value);
    }
    let cluster = builder.start().await;
    let http = cluster.node(0).http();
    cluster_tests::eventually(
        "the store takes writes",
        std::time::Duration::from_mins(1),
        || async {
            let request = http.publication("g", "first", "1").query(&[("tenant", "ready")]);
            http.send(request).await?.with_status(200).map(drop)
        },
    )
    .await;
    cluster
}

async fn import(node: &Node, arguments: &[&str]) -> Result<Printed> {
    rollcall(node, &[&["config", "import"], arguments].concat()).await
}

/// Saves a file beside the node, and imports it.
async fn import_file(node: &Node, file: &[u8], flags: &[&str]) -> Result<Printed> {
    std::fs::write(node.dir().join("file"), file)?;
    import(node, &[&["file"], flags].concat()).await
}

/// Checks that a command has ended with 1, and has said all this.
fn failed(printed: &Printed, texts: &[&str]) -> Result<()> {
    let missing = texts.iter().find(|text| !printed.error.contains(**text));
    ensure!(
        printed.code == 1 && missing.is_none(),
        "{printed:?} without {missing:?}"
    );
    Ok(())
}

async fn get(node: &Node, [namespace, group, data_id]: [&str; 3], show: &str) -> Result<Reply> {
    let query = [
        ("tenant", namespace),
        ("group", group),
        ("dataId", data_id),
        ("show", show),
    ];
    let http = node.http();
    http.send(http.request(Method::GET, CONFIGS).query(&query)).await
}

/// The content that clients get, or else the status.
async fn content(node: &Node, name: [&str; 3]) -> Result<String> {
    let reply = get(node, name, "").await?;
    Ok(match reply.status {
        200 => reply.text,
        status => status.to_string(),
    })
}

async fn detail(node: &Node, name: [&str; 3]) -> Result<Value> {
    get(node, name, "all").await?.json()
}

async fn namespace_name(node: &Node, id: &str) -> Result<Value> {
    let path = format!("/nacos/v3/admin/core/namespace?namespaceId={id}");
    Ok(node.http().get_json(&path).await?["data"]["namespaceShowName"].take())
}

fn zip(files: &[(&str, &[u8])]) -> Result<Vec<u8>> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, bytes) in files {
        zip.start_file(
            *name,
            SimpleFileOptions::default().compression_method(CompressionMethod::Stored),
        )?;
        zip.write_all(bytes)?;
    }
    Ok(zip.finish()?.into_inner())
}
