//! Callers that misuse configurations.

use std::io::Cursor;
use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::skills::with_file;
pub(crate) use cluster_tests::skills::zipped as zip;
use cluster_tests::{Cluster, Http, Node, Reply, attack, eventually};
use futures_util::future::try_join_all;
use reqwest::Method;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use zip::ZipArchive;

use crate::MIB;

const PATIENCE: Duration = Duration::from_mins(1);
const EXPORT: &str = "/nacos/v3/admin/cs/config/export";

async fn publish(http: &Http, data_id: &str, text: &str) -> Result<Reply> {
    let request = http.publication("g", data_id, text);
    http.send(request.timeout(PATIENCE)).await
}

async fn import(http: &Http, file: &[u8]) -> Result<Reply> {
    let request = http.request(Method::POST, "/nacos/v3/admin/cs/config/import");
    http.send(with_file(request, file)).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn large_texts_from_many_callers_take_a_bounded_memory() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--memory-limit", "256MiB").start().await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    http.eventually_publish("g", "first", "1").await;
    let text = "x".repeat(8 << 20);
    attack(node, 190 * MIB, async || {
        let write = async |caller: usize| {
            let http = node.http();
            for _ in 0..2 {
                // A node without room closes the connection while its client still sends.
                if let Ok(reply) = publish(&http, &format!("large-{caller}"), &text).await {
                    ensure!([200, 503].contains(&reply.status), "{reply:?}");
                }
            }
            Ok(())
        };
        try_join_all((0..24).map(write)).await
    })
    .await?;
    http.eventually_publish("g", "first", "2").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_zip_file_that_grows_without_end_is_refused() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    let bomb = zip(&[("g/bomb", &vec![0; 256 << 20])])?;
    ensure!(bomb.len() < MIB as usize);
    attack(node, 64 * MIB, async || {
        for _ in 0..4 {
            let reply = import(&http, &bomb).await?;
            ensure!(reply.status == 400, "{reply:?}");
        }
        Ok(())
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_zip_file_with_a_wrong_name_changes_nothing() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let http = cluster.node(0).http();
    http.eventually_publish("g", "first", "1").await;
    for name in ["g/../../etc/passwd", "g/a b", "/etc/passwd", "g/\u{1}"] {
        let reply = import(&http, &zip(&[("g/good", b"1"), (name, b"2")])?).await?;
        // Files that are no configurations are named in the answer, and configurations with wrong names are refused.
        let is_named = reply.status == 200 && reply.text.contains("unrecognized");
        ensure!(is_named || reply.status == 400, "{name}: {reply:?}");
        let query = [("dataId", "good"), ("group", "g")];
        let found = http
            .send(http.request(Method::GET, "/nacos/v1/cs/configs").query(&query))
            .await?;
        ensure!((found.status == 200) == is_named, "{name}: {found:?}");
        http.send(http.request(Method::DELETE, "/nacos/v1/cs/configs").query(&query))
            .await?;
    }
    let broken = import(&http, b"PK\x03\x04 no zip file").await?;
    ensure!(broken.status == 400, "{broken:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_path_of_an_export_leaves_its_folder() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let http = cluster.node(0).http();
    http.eventually_publish("..", "profile", "1").await;
    let file = http.request(Method::GET, EXPORT).send().await?.bytes().await?;
    let mut archive = ZipArchive::new(Cursor::new(&file))?;
    ensure!(archive.by_index(0)?.name()? == "%2E%2E/profile");
    let path = "/nacos/v1/cs/configs?group=..&dataId=profile";
    http.call(&format!("DELETE {path}")).await?.with_status(200)?;
    import(&http, &file).await?.with_status(200)?;
    ensure!(http.call(&format!("GET {path}")).await?.text == "1");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn searches_in_all_texts_hold_up_nobody() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    let text = "abcdefgh".repeat(12 << 10);
    http.eventually_publish("g", "text-0", &text).await;
    try_join_all((1..200).map(async |n| publish(&http, &format!("text-{n}"), &text).await)).await?;
    attack(node, 64 * MIB, async || {
        let search = async |_: usize| {
            let query = [
                ("dataId", ""),
                ("groupName", ""),
                ("search", "blur"),
                ("configDetail", "*h*ga*nowhere*"),
            ];
            let request = http
                .request(Method::GET, "/nacos/v3/admin/cs/config/list")
                .query(&query);
            let reply = http.send(request.timeout(PATIENCE)).await?;
            ensure!([200, 503].contains(&reply.status), "{reply:?}");
            Ok(())
        };
        try_join_all((0..60).map(search)).await
    })
    .await?;
    Ok(())
}

/// Sends a request on a connection that takes few bytes.
async fn get_unread(node: &Node, path: &str) -> Result<TcpStream> {
    let socket = TcpSocket::new_v4()?;
    socket.set_recv_buffer_size(4 << 10)?;
    let mut stream = socket.connect(node.http_address()).await?;
    let request = format!("GET {path} HTTP/1.1\r\nHost: {}\r\n\r\n", node.http_address());
    stream.write_all(request.as_bytes()).await?;
    Ok(stream)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn exports_that_nobody_reads_stop_neither_searches_nor_writes() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    // The zip file must be larger than the buffers of a socket.
    let text: String = std::iter::repeat_with(fastrand::alphanumeric)
        .take(1 << 20)
        .collect();
    for n in 0..12 {
        http.eventually_publish("g", &format!("text-{n}"), &text).await;
    }
    attack(node, 96 * MIB, async || {
        let mut first = get_unread(node, EXPORT).await?;
        first.read_exact(&mut [0; 1024]).await?;
        let _others = try_join_all((0..8).map(|_| get_unread(node, EXPORT))).await?;
        eventually("a metric counts the exports that wait", PATIENCE, || async {
            let n_waiting = http
                .metric("rollcall_slow_requests_waiting{kind=\"export\"}")
                .await?;
            ensure!(n_waiting == 8.0, "{n_waiting} wait");
            Ok(())
        })
        .await;
        let search = "/nacos/v3/admin/cs/config/list?dataId=&groupName=&search=blur&configDetail=*-*";
        http.get_json(search).await?;
        drop(first);
        eventually("the first export ends", PATIENCE, || async {
            ensure!(node.log().contains("the reader has gone"));
            Ok(())
        })
        .await;
        publish(&http, "small", "2").await?.with_status(200)
    })
    .await?;
    let whole = http.request(Method::GET, EXPORT).timeout(PATIENCE).send().await?;
    let n_files = ZipArchive::new(Cursor::new(whole.bytes().await?))?.len();
    ensure!(n_files == 14, "{n_files} files");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn checks_of_the_syntax_take_a_bounded_memory() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    http.eventually_publish("g", "first", "1").await;
    let tables = |n| format!("a=[{}]", "{a.a.a.a.a.a.a.a=0},".repeat(n));
    // One text that is too large for a check, and many that are just small enough.
    let texts = [vec![tables(50_000)], vec![tables(950); 24]].concat();
    attack(node, 96 * MIB, async || {
        let publish = async |text: &String| {
            let request = http.publication("g", "tables", text).query(&[("type", "toml")]);
            http.send(request.timeout(PATIENCE)).await?.with_status(200)
        };
        try_join_all(texts.iter().map(publish)).await.map(drop)
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn a_thousand_copies_of_a_large_text_are_refused() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--memory-limit", "256MiB").start().await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    http.eventually_publish("g", "large", &"x".repeat(1 << 20)).await;
    let shown = http
        .get_json("/nacos/v1/cs/configs?show=all&group=g&dataId=large")
        .await?;
    let copies = vec![serde_json::json!({"configId": shown["id"]}); 1_000];
    attack(node, 128 * MIB, async || {
        let copy = async |_| {
            let request = http.request(Method::POST, "/nacos/v3/admin/cs/config/clone?namespaceId=public");
            http.send(request.json(&copies))
                .await?
                .refused(400, "transfer_bytes")
        };
        try_join_all((0..8).map(copy)).await.map(drop)
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn large_texts_take_a_bounded_memory_in_backups_and_unread_answers() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--memory-limit", "512MiB").start().await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    let text = "x".repeat(8 << 20);
    for n in 0..16 {
        http.eventually_publish("g", &format!("large-{n}"), &text).await;
    }
    node.restart();
    node.ready().await;
    attack(node, 120 * MIB, async || {
        let mut backup = http
            .request(Method::GET, "/rollcall/backup")
            .timeout(PATIENCE)
            .send()
            .await?;
        let mut n_bytes = 0;
        while let Some(piece) = backup.chunk().await? {
            n_bytes += piece.len();
        }
        ensure!(n_bytes > 16 * text.len(), "{n_bytes} bytes");
        Ok(())
    })
    .await?;
    attack(node, 256 * MIB, async || {
        let mut unread = Vec::new();
        for n in 0..48 {
            let path = format!("/nacos/v2/cs/config?group=g&dataId=large-{}", n % 16);
            let mut stream = get_unread(node, &path).await?;
            stream.read_u8().await?;
            unread.push(stream);
        }
        Ok(())
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_parameters_beside_the_text_are_refused_or_cut() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let http = cluster.node(0).http();
    http.eventually_publish("g", "first", "1").await;
    let (stars, ones) = ("*".repeat(30_000), "1,".repeat(15_000));
    for (query, limit) in [
        (
            format!("list?search=blur&groupName=&dataId={stars}"),
            "pattern_bytes",
        ),
        (
            format!("list?search=blur&groupName=&dataId=&configDetail={stars}"),
            "pattern_bytes",
        ),
        (
            format!("list?search=blur&groupName=&dataId=&type={ones}"),
            "pattern_bytes",
        ),
        (format!("export?ids={ones}"), "batch"),
    ] {
        http.call(&format!("GET /nacos/v3/admin/cs/config/{query}"))
            .await?
            .refused(400, limit)?;
    }
    let request = http.publication("g", "first", "2").header("casMd5", &stars);
    http.send(request).await?.refused(400, "casMd5")?;
    let log_bytes = async || anyhow::Ok(http.get_json("/rollcall/store").await?["logBytes"].as_u64());
    let before = log_bytes().await?;
    let removal = serde_json::json!({"dataId": "first", "group": "g", "tag": "t".repeat(1 << 20)});
    cluster
        .node(0)
        .client()
        .await?
        .send("ConfigRemoveRequest", &removal)
        .await?
        .accepted()?;
    ensure!(
        log_bytes().await? < before.map(|before| before + MIB),
        "the tag is in the log"
    );
    let signed = http
        .publication("g", "signed", "1")
        .query(&[("src_user", &stars)]);
    http.send(signed).await?.with_status(200)?;
    let shown = http
        .get_json("/nacos/v1/cs/configs?show=all&group=g&dataId=signed")
        .await?;
    ensure!(
        shown["createUser"] == stars[..256],
        "the name of the author is not cut"
    );
    Ok(())
}
