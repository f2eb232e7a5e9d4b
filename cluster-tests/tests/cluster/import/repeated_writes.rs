//! Commands whose writes take effect without a confirmation.

use std::collections::HashSet;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::{Node, eventually};
use serde_json::Value;
use tokio::net::TcpListener;

use crate::import::dumps::MYSQLDUMP;
use crate::import::proxy::{Fate, Proxy};
use crate::import::{content, failed, start, zip};

/// Answers 503 to the first attempt of each write, which the node makes all the same.
async fn slow(node: &Node) -> Result<Proxy> {
    let mut seen = HashSet::new();
    Proxy::start(node, move |write| match seen.insert(write.to_owned()) {
        true => Fate::Unconfirmed,
        false => Fate::Passed,
    })
    .await
}

/// A receiver that never responds, and the command that adds it as the webhook `chat`.
async fn silent_chat() -> Result<(TcpListener, String)> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let line = format!(
        "webhooks add chat http://{}/ --format slack",
        listener.local_addr()?
    );
    Ok((listener, line))
}

#[cfg(feature = "full")]
#[tokio::test]
async fn an_import_counts_what_its_unconfirmed_attempts_have_written() -> Result<()> {
    let cluster = start(&[]).await;
    let node = cluster.node(0);
    std::fs::write(node.dir().join("dump"), MYSQLDUMP)?;
    let printed = slow(node).await?.run(node, 1, "config import dump").await?.ok()?;
    let expected =
        "3 configurations published, 0 left out\n2 users with their roles and 1 permissions imported\n";
    ensure!(printed == expected, "{printed}");

    std::fs::write(node.dir().join("zip"), zip(&[("G/a", b"1")])?)?;
    rollcall(node, &["config", "import", "zip"]).await?.ok()?;
    std::fs::write(node.dir().join("zip"), zip(&[("G/a", b"1"), ("G/b", b"2")])?)?;
    let printed = slow(node).await?.run(node, 1, "config import zip").await?.ok()?;
    let expected = "1 configurations published, 1 left out (1 of them were imported before)\n";
    ensure!(printed == expected, "{printed}");
    Ok(())
}

#[tokio::test]
async fn an_import_names_a_write_without_a_response_and_goes_on() -> Result<()> {
    // Each content is a batch of its own.
    let (cluster, text) = (start(&[("--message-limit", "64KiB")]).await, [b'x'; 20 << 10]);
    let node = cluster.node(0);
    let files = ["G/lost", "G/late", "G/last"].map(|path| (path, &text[..]));
    std::fs::write(node.dir().join("zip"), zip(&files)?)?;
    let proxy = Proxy::start(node, |write| match write {
        _ if write.contains(r#""lost""#) => Fate::Lost,
        _ if write.contains(r#""late""#) => Fate::Unanswered,
        _ => Fate::Passed,
    })
    .await?;
    let printed = proxy.run(node, 1, "config import zip").await?;
    failed(
        &printed,
        &[
            "1 items cannot be imported; 2 configurations published",
            "not confirmed: G/lost: ",
        ],
    )?;
    ensure!(content(node, ["", "G", "last"]).await?.len() == text.len());
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_command_that_meets_its_own_write_says_so() -> Result<()> {
    let cluster = start(&[]).await;
    let node = cluster.node(0);
    std::fs::write(node.dir().join("text"), "2")?;
    let (proxy, (_receiver, add_chat)) = (slow(node).await?, silent_chat().await?);
    // The MD5 of `1`.
    let swap = "config put first text -g g -n ready --md5 c4ca4238a0b923820dcc509a6f75849b";
    for (n_nodes, line) in [
        (1, "namespaces add shop"),
        (1, &add_chat),
        (1, "webhooks remove chat"),
        (1, swap),
        (2, "users add ann"),
    ] {
        failed(
            &proxy.run(node, n_nodes, line).await?,
            &["An earlier attempt of this command"],
        )?;
    }
    let plain = rollcall(node, &["namespaces", "add", "shop"]).await?;
    ensure!(plain.code == 1 && !plain.error.contains("attempt"), "{plain:?}");
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_write_that_would_take_effect_twice_is_sent_once() -> Result<()> {
    let cluster = start(&[]).await;
    let node = cluster.node(0);
    let (_receiver, add) = silent_chat().await?;
    let added = rollcall(node, &Vec::from_iter(add.split(' '))).await?;
    ensure!(added.code == 0, "{added:?}");
    for text in ["good", "bad"] {
        node.http().eventually_publish("G", "a", text).await;
    }
    let chat = async || -> Result<Value> {
        let listed = rollcall(node, &["webhooks", "list", "--json"]).await?.ok()?;
        Ok(serde_json::from_str::<Value>(&listed)?[0].take())
    };
    eventually("two events", 6 * SOON, || async {
        ensure!(chat().await?["queued"] == 2);
        Ok(())
    })
    .await;
    let proxy = slow(node).await?;
    for line in [
        "webhooks skip chat",
        "config undo a -g G",
        "tokens rotate-key",
        "webhooks rotate chat",
    ] {
        failed(
            &proxy.run(node, 2, line).await?,
            &["The change may have been made"],
        )?;
    }
    ensure!(content(node, ["", "G", "a"]).await? == "good");
    ensure!(chat().await?["dropped"] == 1);
    Ok(())
}

#[tokio::test]
async fn a_write_that_the_node_refuses_for_now_is_not_in_doubt() -> Result<()> {
    let cluster = start(&[]).await;
    let node = cluster.node(0);
    let proxy = Proxy::start(node, |_| Fate::Refused).await?;
    let printed = proxy.run(node, 1, "webhooks skip chat").await?;
    printed.refused("finish the upgrade")?;
    ensure!(!printed.error.contains("may have"), "{printed:?}");
    Ok(())
}
