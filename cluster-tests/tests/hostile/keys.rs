//! Readers who send contents that are costly to parse, compare, merge or unpack.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster_tests::speed::ensure_within;
use cluster_tests::{Cluster, Http, attack};
use futures_util::future::try_join_all;
use reqwest::Method;
use serde_json::{Value, json};

use crate::MIB;
use crate::configurations::zip;

const PATIENCE: Duration = Duration::from_mins(5);

/// A node with the memory limit of the Helm chart, and a user who may only read.
async fn start() -> Result<(Cluster, Http)> {
    let cluster = Cluster::builder(1).flag("--memory-limit", "512MiB").start().await;
    let http = cluster.node(0).http();
    http.eventually_publish("g", "first", "1").await;
    let reader = http.with_token(&http.add_user("ann", &[("public:*:*", "r")]).await?);
    Ok((cluster, reader))
}

/// Sends a request several times at once, and returns one response.
async fn at_once(
    (http, n_requests): (&Http, usize),
    method: Method,
    path: &str,
    body: Vec<u8>,
) -> Result<Value> {
    let send = async |_| {
        let request = http.request(method.clone(), &format!("/rollcall/v1/{path}"));
        let reply = http.send(request.body(body.clone()).timeout(PATIENCE)).await?;
        // A busy node may refuse some.
        (reply.status != 503).then(|| reply.json()).transpose()
    };
    let responses = try_join_all((0..n_requests).map(send)).await?;
    responses.into_iter().flatten().next().context("all were refused")
}

/// Sends all requests that read the keys of two contents, each so many times at once. Returns the changed keys and the merge.
async fn compare_in_each_way(
    cluster: &Cluster,
    reader: (&Http, usize),
    kind: &str,
    [before, after]: &[String; 2],
    most: u64,
) -> Result<[Value; 2]> {
    let (node, name) = (cluster.node(0), cluster_tests::unique("content"));
    for (end, text) in [("a", before), ("a", after), ("b", before)] {
        node.http()
            .eventually_publish("DEFAULT_GROUP", &format!("{name}{end}.{kind}"), text)
            .await;
    }
    let post = async |path: &str, body: Value| {
        let path = format!("configuration/{path}?name=c");
        at_once(reader, Method::POST, &path, body.to_string().into()).await
    };
    attack(node, most, async || {
        let changes = post(
            "changed-keys",
            json!({"type": kind, "before": before, "after": after}),
        )
        .await?;
        let keys = Vec::from_iter(changes["keys"][0]["selector"].as_str());
        post(
            "take-over",
            json!({"type": kind, "content": before, "source": after, "keys": keys}),
        )
        .await?;
        let theirs = format!("# edited\n{before}z: 1\n");
        let merge = post(
            "merge",
            json!({"type": kind, "base": before, "mine": after, "theirs": theirs, "choices": ["mine"]}),
        )
        .await?;
        for path in [
            format!("configuration/key-history?name={name}a.{kind}&key=a"),
            format!("compare?name={name}a.{kind}&otherName={name}b.{kind}"),
        ] {
            at_once(reader, Method::GET, &path, Vec::new()).await?;
        }
        Ok([changes, merge])
    })
    .await
}

/// Some hundred bytes that stand for 120,000 values, of which each thirtieth stays.
fn multiplying(n_lists: usize) -> [String; 2] {
    let list = |item: &str, n| vec![item; n].join(",");
    let (b, c, d) = (list("*a", 30), list("*b", 10), list("*c", n_lists));
    [list("1", 30), list("2", 29)].map(|a| format!("a: &a [{a}]\nb: &b [{b}]\nc: &c [{c}]\nd: [{d}]\n"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn short_contents_that_aliases_multiply_are_compared_by_line() -> Result<()> {
    let (cluster, reader) = start().await?;
    let [changes, merge] =
        compare_in_each_way(&cluster, (&reader, 8), "yaml", &multiplying(12), 64 * MIB).await?;
    ensure!(changes["obstacleAfter"] == "structure" && merge["obstacle"] == "structure");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn the_largest_contents_with_keys_take_a_bounded_memory() -> Result<()> {
    let (cluster, reader) = start().await?;
    let padded = multiplying(9).map(|text| format!("{text}#{}\n", "-".repeat(200_000)));
    let address = |n: usize| format!("- 10.0.{}.{}\n", n / 250, n % 250);
    let sorted = [7_919, 1].map(|step| {
        format!(
            "a:\n{}",
            String::from_iter((0..40_000).map(|n| address(n * step % 40_000)))
        )
    });
    let documents =
        [1, 2].map(|value| String::from_iter((0..9_000).map(|n| format!("---\na: {value}\nk{n}: 1\n"))));
    let dotted = [1, 2].map(|value| format!("{}a={value}\n", "a.".repeat(500_000)));
    for (kind, texts) in [
        ("yaml", padded),
        ("yaml", sorted),
        ("yaml", documents),
        ("properties", dotted),
    ] {
        let [changes, _] = compare_in_each_way(&cluster, (&reader, 3), kind, &texts, 200 * MIB).await?;
        ensure!(changes["keyCount"] != 0, "{changes}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn zip_files_with_endless_sql_are_unpacked_quickly() -> Result<()> {
    let (cluster, reader) = start().await?;
    let sql = |n| format!("-- config_info\n{}", "USE a;".repeat(n));
    let (long, short) = (sql(1_700_000), sql(1_000));
    let names = Vec::from_iter((0..1_700).map(|n| format!("g/{n}")));
    let many = Vec::from_iter(names.iter().map(|name| (name.as_str(), short.as_bytes())));
    for (file, status) in [(zip(&[("g/a", long.as_bytes())])?, 200), (zip(&many)?, 400)] {
        attack(cluster.node(0), 96 * MIB, async || {
            let (request, began) = (
                reader.request(Method::POST, "/rollcall/v1/configurations/unpack"),
                Instant::now(),
            );
            reader
                .send(request.body(file).timeout(PATIENCE))
                .await?
                .with_status(status)?;
            println!("unpacked in {:?}", began.elapsed());
            ensure_within("unpacking", began.elapsed(), Duration::from_secs(1))
        })
        .await?;
    }
    Ok(())
}
