//! The entries of the history, and the undo of the last change.

use anyhow::{Context, Result};
use reqwest::Method;
use serde_json::{Value, json};

use super::{callers, each, publish};
use crate::api::{Api, OPEN};

async fn publish_gray(api: &Api, name: &str, content: &str) -> Result<Value> {
    let body = json!({"content": content, "baseVersion": "0"});
    api.put(&format!("configuration/gray?{name}&tag=t"), body).await
}

#[tokio::test]
async fn the_entries_include_gray_releases_and_have_the_replaced_contents() -> Result<()> {
    let cluster = OPEN.get().await;
    let [api, ..] = callers(&cluster).await;
    let name = "group=history&name=entries";
    let first = publish(&api, name, "1", "0").await?;
    let second = publish(&api, name, "2", &first).await?;
    let gray = publish_gray(&api, name, "3").await?;

    let entries = api.all(&format!("configuration/entries?{name}&limit=2")).await?;
    assert_eq!(each(&entries, "version"), json!([gray["version"], second, first]));
    assert_eq!(each(&entries, "change"), json!(["created", "changed", "created"]));
    assert_eq!(each(&entries, "gray"), json!([true, false, false]));
    for (entry, content) in entries.iter().zip(["3", "1", "1"]) {
        let number = entry["entry"].as_str().context("no number")?;
        let found = api
            .get(&format!("configuration/entry?{name}&entry={number}"))
            .await?;
        assert_eq!(found["content"], content, "{found}");
    }
    Ok(())
}

#[tokio::test]
async fn an_entry_is_not_found_under_another_name() -> Result<()> {
    let cluster = OPEN.get().await;
    let [api, ..] = callers(&cluster).await;
    let (own, other) = ("group=history&name=own", "group=history&name=other");
    for name in [own, other] {
        publish(&api, name, "1", "0").await?;
    }
    let entries = api.all(&format!("configuration/entries?{other}")).await?;
    for number in [entries[0]["entry"].as_str().context("no number")?, "0"] {
        let path = format!("configuration/entry?{own}&entry={number}");
        api.refused(Method::GET, &path, None, 404, "notFound").await?;
    }
    Ok(())
}

#[tokio::test]
async fn an_undo_says_what_it_has_done() -> Result<()> {
    let cluster = OPEN.get().await;
    let [api, ..] = callers(&cluster).await;
    let name = "group=history&name=undone";
    let (path, undo) = (
        format!("configuration?{name}"),
        format!("configuration/undo?{name}"),
    );
    let effect = async || anyhow::Ok(api.call(Method::POST, &undo, None).await?.json()?["effect"].take());
    let version = async || anyhow::Ok(api.get(&path).await?["version"].take());
    api.refused(Method::POST, &undo, None, 404, "notFound").await?;

    publish(&api, name, "1", "0").await?;
    assert_eq!(effect().await?, "removed");
    api.refused(Method::GET, &path, None, 404, "notFound").await?;
    assert_eq!(effect().await?, "broughtBack");
    for (content, expected) in [("2", "formerContent"), ("1", "formerAttributes")] {
        let body = json!({"content": content, "description": "new", "baseVersion": version().await?});
        api.put(&path, body).await?;
        assert_eq!(effect().await?, expected);
    }
    publish_gray(&api, name, "3").await?;
    assert_eq!(effect().await?, "formerGrayRelease");
    let found = api.get(&path).await?;
    let fields = ["content", "description", "gray"].map(|field| &found[field]);
    assert_eq!(json!(fields), json!(["1", "", []]));
    Ok(())
}
