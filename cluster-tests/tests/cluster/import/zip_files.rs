//! Zip files that people have packed, on the command line and over HTTP.

use std::fmt::Write;
use std::io::{Cursor, Read};

use anyhow::{Result, ensure};
use cluster_tests::command_line::{rollcall, rollcall_with};
use cluster_tests::{Cluster, Node, Reply};
use reqwest::Method;
use serde_json::json;
use zip::ZipArchive;

use crate::import::{CONFIGS, content, detail, failed, import, import_file, start, zip};

const APPLE_DOUBLE: &[u8] = b"\x00\x05\x16\x07\xb0";

async fn upload(node: &Node, file: &[u8]) -> Result<Reply> {
    let head = "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.zip\"\r\n\r\n";
    let body = [head.as_bytes(), file, b"\r\n--b--\r\n"].concat();
    let http = node.http();
    let request = http.request(Method::POST, &format!("{CONFIGS}?import=true"));
    http.send(
        request
            .header("content-type", "multipart/form-data; boundary=b")
            .body(body),
    )
    .await
}

#[tokio::test]
async fn zip_files_of_macos_and_windows_and_with_a_folder_around_them_are_imported() -> Result<()> {
    let cluster = start(&[]).await;
    let node = cluster.node(0);
    let forms = [
        ("G/", "__MACOSX/G/._x"),
        ("export/G/", "export/.DS_Store"),
        ("G\\", "G\\Thumbs.db"),
        ("G/", "__MACOSX/x"),
    ];
    for (number, (folder, stray)) in forms.into_iter().enumerate() {
        let file = |data_id: &str| zip(&[(&format!("{folder}{data_id}"), b"a: 1"), (stray, APPLE_DOUBLE)]);
        let [by_command, by_http] = ["command", "http"].map(|way| format!("{way}{number}.yaml"));
        let printed = import_file(node, &file(&by_command)?, &[]).await?.ok()?;
        ensure!(printed == "1 configurations published, 0 left out\n", "{printed}");
        let response = upload(node, &file(&by_http)?).await?.json()?;
        ensure!(
            response["data"] == json!({"succCount": 1, "skipCount": 0}),
            "{response}"
        );
        for data_id in [by_command, by_http] {
            ensure!(content(node, ["", "G", &data_id]).await? == "a: 1");
        }
    }
    Ok(())
}

#[tokio::test]
async fn an_entry_that_breaks_a_rule_is_named_and_keeps_no_other_one_out() -> Result<()> {
    let cluster = start(&[("--configuration-syntax", "refuse")]).await;
    let node = cluster.node(0);
    let file = |good: &str| {
        zip(&[
            ("G/cart.yaml", b""),
            ("G/订单.yaml", b"a: 1"),
            ("G/sub/b.yml", b"a: 1"),
            ("G/logo", APPLE_DOUBLE),
            ("G/bad.json", b"{"),
            (good, b"a: 1"),
        ])
    };
    let named = [
        "G/cart.yaml: the content is blank",
        "G/订单.yaml: the data id may have only ASCII letters, digits and - _ . :",
        "G/sub/b.yml",
        "G/logo is no text in UTF-8",
        "G/bad.json: content of bad.json is no json",
    ];
    let checked = import_file(node, &file("G/a.yml")?, &["--check"]).await?;
    failed(&checked, &named)?;
    failed(&checked, &["1 configurations would be published"])?;
    ensure!(content(node, ["", "G", "a.yml"]).await? == "404");
    failed(&import(node, &["file"]).await?, &named)?;
    ensure!(content(node, ["", "G", "a.yml"]).await? == "a: 1");

    let response = upload(node, &file("G/b.yml")?).await?.json()?;
    let unrecognized = response["data"]["unrecognizedData"].to_string();
    ensure!(named.iter().all(|name| unrecognized.contains(name)), "{response}");
    ensure!(content(node, ["", "G", "b.yml"]).await? == "a: 1");
    upload(node, &zip(&[("G/cart.yaml", b"")])?)
        .await?
        .refused(400, named[0])
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_import_that_understands_nothing_fails() -> Result<()> {
    let cluster = start(&[]).await;
    let whole = zip(&[("G/a", b"1")])?;
    for (file, reason) in [
        (zip(&[("shop.yaml", b"a: 1")])?, "shop.yaml: want GROUP/DATA_ID"),
        (zip(&[(".DS_Store", b"1")])?, "has no configuration"),
        (whole[..whole.len() / 2].to_vec(), "its end is missing"),
        (b"a: 1".to_vec(), "neither a zip file nor an SQL dump"),
        (Vec::new(), "neither a zip file nor an SQL dump"),
        (b"PGDMP\x01".to_vec(), "pg_restore"),
        (b"toc.dat\0\0".to_vec(), "pg_restore"),
    ] {
        failed(&import_file(cluster.node(0), &file, &[]).await?, &[reason])?;
    }
    Ok(())
}

#[tokio::test]
async fn the_old_metadata_have_a_tilde_for_the_last_dot_only() -> Result<()> {
    let cluster = start(&[]).await;
    let node = cluster.node(0);
    let line = "G.shop.v2~yaml.app=shop\r\n";
    let file = zip(&[(".meta.yml", line.as_bytes()), ("G/shop.v2.yaml", b"a: 1")])?;
    import_file(node, &file, &[]).await?.ok()?;
    ensure!(detail(node, ["", "G", "shop.v2.yaml"]).await?["appName"] == "shop");
    let request = node
        .http()
        .request(Method::GET, &format!("{CONFIGS}?export=true"));
    let mut archive = ZipArchive::new(Cursor::new(request.send().await?.bytes().await?))?;
    let mut exported = String::new();
    archive.by_name(".meta.yml")?.read_to_string(&mut exported)?;
    ensure!(exported == line, "{exported:?}");
    Ok(())
}

#[tokio::test]
async fn an_encrypted_name_without_a_key_gets_a_warning() -> Result<()> {
    let cluster = start(&[]).await;
    let printed = import_file(cluster.node(0), &zip(&[("G/cipher-aes-db", b"hunter2")])?, &[])
        .await?
        .ok()?;
    ensure!(
        printed.contains("warning: G/cipher-aes-db comes without a key") && printed.contains("--from"),
        "{printed}"
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_repetition_goes_on_where_the_import_has_stopped() -> Result<()> {
    let cluster = start(&[]).await;
    let node = cluster.node(0);
    let paths: Vec<_> = (0..450).map(|number| format!("G/c{number}")).collect();
    let files: Vec<(&str, &[u8])> = paths.iter().map(|path| (path.as_str(), &b"1"[..])).collect();
    node.http().eventually_publish("G", "c300", "by hand").await;
    let stopped = import_file(node, &zip(&files)?, &[]).await?;
    failed(
        &stopped,
        &["G/c300 exists already", "300 configurations published"],
    )?;
    node.http()
        .call(&format!("DELETE {CONFIGS}?group=G&dataId=c300"))
        .await?
        .with_status(200)?;
    let printed = import(node, &["file"]).await?.ok()?;
    ensure!(
        printed == "150 configurations published, 300 left out (300 of them were imported before)\n",
        "{printed}"
    );
    let history = rollcall(node, &["config", "history", "c0", "--group", "G"])
        .await?
        .ok()?;
    ensure!(history.lines().count() == 1, "{history}");
    Ok(())
}

#[tokio::test]
async fn batches_fit_into_a_small_message_limit() -> Result<()> {
    let cluster = start(&[("--message-limit", "64KiB")]).await;
    let (large, paths) = (vec![b'"'; 60 << 10], ["G/a", "G/b", "G/c", "G/d"]);
    let mut files = paths.map(|path| (path, &large[..])).to_vec();
    files.insert(1, ("G/huge", &[b'x'; 70 << 10]));
    let printed = import_file(cluster.node(0), &zip(&files)?, &[]).await?;
    failed(
        &printed,
        &["4 configurations published", "G/huge is larger than 65536 bytes"],
    )
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_user_imports_only_what_the_rights_allow() -> Result<()> {
    let cluster = Cluster::builder(1).with_login().start().await;
    let node = cluster.node(0);
    let token = node
        .operator()
        .add_user("ann", &[("public:G:config/*", "rw")])
        .await?;
    std::fs::write(node.dir().join("ann.token"), token)?;
    std::fs::write(node.dir().join("file"), zip(&[("H/a", b"1"), ("G/a", b"1")])?)?;
    let printed = rollcall_with(node, "ann.token", &["config", "import", "file"]).await?;
    failed(
        &printed,
        &["1 configurations published", "H/a: the caller has no right"],
    )?;
    let history = rollcall_with(node, "ann.token", &["config", "history", "a", "--group", "G"])
        .await?
        .ok()?;
    ensure!(history.contains("by ann (import)"), "{history}");
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_zip_file_may_have_more_than_ten_thousand_entries() -> Result<()> {
    const N: usize = 10_050;
    let cluster = start(&[]).await;
    let paths: Vec<_> = (0..N).map(|number| format!("G/c{number}")).collect();
    let mut metadata = "metadata:\n".to_owned();
    for number in 0..N {
        writeln!(metadata, "- {{dataId: c{number}, group: G, desc: d{number}}}")?;
    }
    let mut files: Vec<(&str, &[u8])> = paths.iter().map(|path| (path.as_str(), &b"1"[..])).collect();
    files.push((".metadata.yml", metadata.as_bytes()));
    let printed = import_file(cluster.node(0), &zip(&files)?, &[]).await?.ok()?;
    ensure!(
        printed == format!("{N} configurations published, 0 left out\n"),
        "{printed}"
    );
    ensure!(detail(cluster.node(0), ["", "G", "c10049"]).await?["desc"] == "d10049");
    Ok(())
}
