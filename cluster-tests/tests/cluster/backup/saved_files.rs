//! Backups as editors, shells and pipes pass them on.

use std::fs;
use std::io::Write;

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;
use flate2::Compression;
use flate2::write::GzEncoder;

use crate::backup::manual::shell;
use crate::backup::{backup_of, cluster, publish, read};

const CONTENT: &str = "größer 😀\r\nline \n";

fn gzip(bytes: &[u8]) -> Result<Vec<u8>> {
    let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
    packed.write_all(bytes)?;
    Ok(packed.finish()?)
}

/// The forms in which a text may be saved.
fn forms(text: &str) -> Result<Vec<(&'static str, Vec<u8>)>> {
    let (marked, windows) = (
        format!("\u{feff}{text}"),
        format!("\u{feff}{}", text.replace('\n', "\r\n")),
    );
    let utf16: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    Ok(vec![
        ("bom", marked.clone().into()),
        ("crlf", text.replace('\n', "\r\n").into()),
        ("cr", text.replace('\n', "\r").into()),
        ("blanks", text.replace('\n', " \t\n").into()),
        ("empty-lines", format!("{text}\n\r\n  ").into()),
        ("no-last-break", text.trim_end().into()),
        (
            "utf-16-be",
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        ),
        ("gzip", gzip(text.as_bytes())?),
        ("utf-16-gzip", gzip(&utf16)?),
        ("utf-16-le", utf16),
    ])
}

#[tokio::test]
async fn a_backup_is_read_in_every_form_unless_it_is_cut_or_changed() -> Result<()> {
    let cluster = cluster(1).await;
    let node = cluster.node(0);
    publish(node, "kept", CONTENT).await;
    let backup = backup_of(node).await?;
    let changed = forms(&backup.replace("line ", "line"))?;
    for ((name, whole), (_, changed)) in forms(&backup)?.into_iter().zip(changed) {
        publish(node, "kept", "newer").await;
        for (bytes, reason) in [
            (&changed[..], "its checksum is wrong"),
            (&whole[..whole.len() - 20], "incomplete"),
        ] {
            fs::write(node.dir().join(name), bytes)?;
            rollcall(node, &["restore", "--merge", name])
                .await?
                .refused(reason)?;
        }
        ensure!(read(node, "kept").await?.text == "newer", "{name}");
        fs::write(node.dir().join(name), whole)?;
        rollcall(node, &["restore", "--merge", name]).await?.ok()?;
        ensure!(read(node, "kept").await?.text == CONTENT, "{name}");
    }
    Ok(())
}

#[tokio::test]
async fn a_backup_goes_through_pipes() -> Result<()> {
    let cluster = cluster(1).await;
    let node = cluster.node(0);
    publish(node, "kept", CONTENT).await;
    let save =
        "mkfifo pipe; timeout 60 cat pipe | gzip > saved.gz & rollcall backup pipe; wait $!; test -p pipe";
    shell(node, save).await?.ok()?;
    for restore in [
        "gzip -dc saved.gz | rollcall restore --merge -",
        "rollcall restore --merge <(gzip -dc saved.gz)",
        "cat saved.gz | TMPDIR=none rollcall restore --merge - --data-dir data",
    ] {
        publish(node, "kept", "newer").await;
        shell(node, restore).await?.ok()?;
        ensure!(read(node, "kept").await?.text == CONTENT, "{restore}");
    }
    publish(node, "kept", "newer").await;
    let cut = shell(node, "gzip -dc saved.gz | sed '$d' | rollcall restore --merge -").await?;
    cut.refused("standard input: the backup is incomplete")?;
    ensure!(read(node, "kept").await?.text == "newer");
    Ok(())
}

#[tokio::test]
async fn text_of_a_file_or_of_clients_is_printed_as_text() -> Result<()> {
    let cluster = cluster(1).await;
    let node = cluster.node(0);
    publish(node, "kept", "\u{9b}31m").await;
    rollcall(node, &["backup", "saved"]).await?.ok()?;
    rollcall(node, &["restore", "saved"])
        .await?
        .refused(r"\u009b31m")?;
    let forged = backup_of(node)
        .await?
        .replace("\"configuration\"", r#""x\nFAKE\u001b[31m""#);
    fs::write(node.dir().join("forged"), forged)?;
    rollcall(node, &["restore", "forged"])
        .await?
        .refused(r"x\nFAKE\u001b[31m")
}
