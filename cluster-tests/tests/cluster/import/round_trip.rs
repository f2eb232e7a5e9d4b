//! Whatever `export` writes, `import` reads.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use cluster_tests::Node;
use cluster_tests::command_line::rollcall;
use fastrand::Rng;
use futures_util::future::try_join_all;
use reqwest::Method;

use crate::import::{CONFIGS, detail, import, import_file, start};

/// Names that mean something to file systems, to YAML, or to the reader of zip files.
const NAMES: &[&str] = &[
    ".",
    "..",
    "...",
    "._a",
    ".DS_Store",
    "__MACOSX",
    "Thumbs.db",
    ".git",
    ".metadata.yml",
    ".meta.yml",
    ".encrypted-keys",
    "null",
    "true",
    "007",
    "1e3",
    "-",
    "a:",
    "C:",
    "a.b.c",
    "A",
    "a",
];
const PIECES: &[&str] = &[
    "\0", "\u{7f}", "\u{85}", "\u{99}", "\u{a0}", "\u{2028}", "\u{feff}", "\u{fffe}", "\u{ffff}", "\u{1b}",
    "\r", "\n", "\r\n", "\t", " ", "\"", "'", "\\", "\\u007f", "#", ": ", "- ", "&a", "*a", "!!", "%", "=",
    "~", "null", "订单", "😀", "---",
];

fn name(random: &mut Rng) -> String {
    let signs = b"abzAZ019-_.:";
    match random.bool() {
        true => NAMES[random.usize(..NAMES.len())].to_owned(),
        false => (0..random.usize(1..40))
            .map(|_| char::from(signs[random.usize(..signs.len())]))
            .collect(),
    }
}

fn text(random: &mut Rng, max_pieces: usize) -> String {
    let n_pieces = random.usize(..=max_pieces);
    let piece = |_| match random.u8(..4) {
        0 => random.char(..).to_string(),
        _ => PIECES[random.usize(..PIECES.len())].to_owned(),
    };
    (0..n_pieces).map(piece).collect()
}

async fn ensure_equal(node: &Node, names: &BTreeSet<[String; 2]>, copy: &str, fields: &[&str]) -> Result<()> {
    for [group, data_id] in names {
        let original = detail(node, ["", group, data_id]).await?;
        let imported = detail(node, [copy, group, data_id]).await?;
        for field in fields {
            ensure!(
                original[field] == imported[field],
                "{field} of {original} became {imported}"
            );
        }
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn export_then_import_gives_the_same_data() -> Result<()> {
    let cluster = start(&[("--configuration-syntax", "off")]).await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    let mut random = Rng::with_seed(25);
    let mut names: BTreeSet<_> = (0..150).map(|_| [name(&mut random), name(&mut random)]).collect();
    names.extend(NAMES.iter().map(|name| [(*name).to_owned(), (*name).to_owned()]));
    let publications = names.iter().map(|[group, data_id]| {
        let content = format!("{}x{}", text(&mut random, 30), text(&mut random, 3));
        let attributes = ["desc", "appName", "encryptedDataKey"].map(|name| (name, text(&mut random, 12)));
        let kind = ["text", "yaml", "json", "unset"][random.usize(..4)];
        http.send(
            http.publication(group, data_id, &content)
                .query(&attributes)
                .query(&[("type", kind)]),
        )
    });
    for reply in try_join_all(publications).await? {
        reply.with_status(200)?;
    }
    for id in ["new", "old", "empty"] {
        let create = format!("POST /nacos/v3/admin/core/namespace?namespaceId={id}&namespaceName={id}");
        node.operator().call(&create).await?.with_status(200)?;
    }

    let exported = rollcall(node, &["config", "export", "all.zip"]).await?.ok()?;
    ensure!(
        exported.starts_with("warning: the keys of encrypted"),
        "{exported}"
    );
    // Two of the random contents that have the type `json` are none.
    let imported = import(node, &["all.zip", "--namespace", "new"]).await?;
    let warnings = Vec::from_iter(imported.error.lines());
    ensure!(
        imported.code == 0
            && warnings.len() == 2
            && warnings.iter().all(|line| line.contains(" is no json: ")),
        "{imported:?}"
    );
    ensure_equal(
        node,
        &names,
        "new",
        &["content", "type", "desc", "appName", "encryptedDataKey"],
    )
    .await?;

    let old_form = http
        .request(Method::GET, &format!("{CONFIGS}?export=true"))
        .send()
        .await?;
    import_file(node, &old_form.bytes().await?, &["--namespace", "old"])
        .await?
        .ok()?;
    ensure_equal(node, &names, "old", &["content", "encryptedDataKey"]).await?;

    let exported = rollcall(node, &["config", "export", "none.zip", "--namespace", "empty"]).await?;
    ensure!(exported.ok()?.is_empty());
    ensure!(import(node, &["none.zip"]).await?.ok()? == "0 configurations published, 0 left out\n");
    Ok(())
}
