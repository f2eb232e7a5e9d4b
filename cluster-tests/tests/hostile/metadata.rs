//! Metadata that are too long, have too many keys, or have values that other clients cannot read.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, List, Service, attack};
use futures_util::future::try_join_all;
use reqwest::Method;

use crate::MIB;
use crate::writing::{CHANGE, CREATE, ROW, Verdict, Way, Writer};

/// The longest time that a node lists, in milliseconds.
const DAY: u64 = 86_400_000;

/// A JSON object with this number of keys.
pub(crate) fn with_keys(n_keys: usize) -> String {
    let pairs: Vec<String> = (0..n_keys).map(|n| format!("\"{n}\":\"\"")).collect();
    format!("{{{}}}", pairs.join(","))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sixty_thousand_keys_are_refused_at_once() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let (writer, service) = (Writer::at(node).await?, Service::unique("keys"));
    let metadata = with_keys(60_000);
    attack(node, 64 * MIB, async || {
        for way in CREATE.iter().chain(CHANGE) {
            // Two at a time, so that all threads of the node have one.
            let both = (0..2).map(|_| writer.write(*way, &service, &metadata));
            for verdict in try_join_all(both).await.with_context(|| format!("{way:?}"))? {
                verdict.refused().with_context(|| format!("{way:?}"))?;
            }
        }
        Ok(())
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn blanks_count_in_the_size_of_an_instance() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let writer = Writer::at(node).await?;
    let blanks = format!("{{\"k\":\"{}\"}}", " ".repeat(1 << 20));
    attack(node, 64 * MIB, async || {
        for way in CREATE.iter().chain(CHANGE) {
            let service = Service::unique("blanks");
            let kept = registered(&writer, *way, &service).await?;
            let verdict = writer.write(*way, &service, &blanks).await?;
            verdict.refused().with_context(|| format!("{way:?}"))?;
            node.http().list(&service).await?.expect(&kept)?;
        }
        Ok(())
    })
    .await
}

/// Registers the instance that a way changes, if it needs one. Returns the addresses of the service.
async fn registered(writer: &Writer, way: Way, service: &Service) -> Result<Vec<String>> {
    if CREATE.contains(&way) {
        return Ok(Vec::new());
    }
    let metadata =
        "{\"preserved.heart.beat.timeout\":\"3600000\",\"preserved.ip.delete.timeout\":\"3600000\"}";
    let created = writer.write(CREATE[0], service, metadata).await?;
    ensure!(created == Verdict::Accepted, "{created:?}");
    Ok(vec![ROW.into()])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_update_passes_no_limit_that_a_registration_keeps() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let writer = Writer::at(node).await?;
    for way in CHANGE {
        let service = Service::unique("grown");
        registered(&writer, *way, &service).await?;
        let mut refusals = 0;
        for key in 0..4 {
            let more = format!("{{\"k{key}\":\"{}\"}}", "x".repeat(500));
            let verdict = writer.write(*way, &service, &more).await?;
            refusals += usize::from(verdict.refused().is_ok());
        }
        let list = node.http().list(&service).await?;
        let metadata = &list.at(ROW)?.metadata;
        let length: usize = metadata.iter().map(|(key, value)| key.len() + value.len()).sum();
        ensure!(
            length <= 1024,
            "{way:?}: metadata of {length} characters, {refusals} refusals"
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_empty_key_is_refused() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let writer = Writer::at(cluster.node(0)).await?;
    for way in CREATE.iter().chain(CHANGE) {
        let service = Service::unique("no-key");
        registered(&writer, *way, &service).await?;
        let verdict = writer.write(*way, &service, "{\"\":\"x\"}").await?;
        verdict.refused().with_context(|| format!("{way:?}"))?;
    }
    Ok(())
}

/// Go clients read times as signed numbers, and Java clients as `long`. One number above makes the whole list unreadable.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_listed_time_is_above_a_day() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let writer = Writer::at(node).await?;
    let long = "{\"preserved.heart.beat.timeout\":\"18446744073709551614\",\
                \"preserved.ip.delete.timeout\":\"18446744073709551615\"}";
    for way in CREATE.iter().chain(CHANGE) {
        let service = Service::unique("times");
        registered(&writer, *way, &service).await?;
        writer.write(*way, &service, long).await?;
        let list = node.http().list(&service).await?;
        for host in list.json["hosts"].as_array().context("no hosts")? {
            for name in [
                "instanceHeartBeatInterval",
                "instanceHeartBeatTimeOut",
                "ipDeleteTimeout",
            ] {
                let time = host[name].as_u64();
                ensure!(time.is_some_and(|time| time <= DAY), "{way:?}: {name} in {host}");
            }
        }
    }
    Ok(())
}

/// Java clients read the time for which they keep a list as `long`.
#[tokio::test]
async fn no_switch_makes_lists_unreadable() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let http = cluster.node(0).http();
    for entry in ["pushCacheMillis", "defaultCacheMillis", "clientBeatInterval"] {
        for value in ["18446744073709551615", "9223372036854775807", "86400001"] {
            let params = vec![("entry".into(), entry.into()), ("value".into(), value.into())];
            let path = "/nacos/v1/ns/operator/switches";
            let reply = http.query(Method::PUT, path, &params).await?;
            ensure!(reply.status >= 400, "{entry} = {value}: {reply:?}");
        }
    }
    let list = http.list(&Service::unique("cached")).await?;
    let time = list.json["cacheMillis"].as_u64();
    ensure!(time.is_some_and(|time| time <= DAY), "{list:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metadata_in_another_order_are_no_change() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let (writer, subscriber) = (Writer::at(node).await?, node.client().await?);
    // A beat does not change the metadata of a known instance.
    for way in CREATE.iter().filter(|way| !matches!(way, Way::Beat(_))) {
        let service = Service::unique("order");
        let write = async |metadata: &str| {
            let verdict = writer.write(*way, &service, metadata).await?;
            ensure!(verdict == Verdict::Accepted, "{way:?}: {verdict:?}");
            Ok(())
        };
        write("{\"a\":\"1\",\"b\":\"2\"}").await?;
        subscriber.subscribe(&service, "").await?;
        subscriber.next_push(SOON).await?; // The first subscription is followed by the current list.
        write("{\"b\":\"2\",\"a\":\"1\"}").await?;
        write("{\"b\":\"3\",\"a\":\"1\"}").await?;
        let last = |list: &List| {
            let b = list.hosts.first().and_then(|host| host.metadata.get("b"));
            ensure!(b.is_some_and(|b| b == "3"), "{list:?}");
            Ok(())
        };
        let pushed = subscriber.next_push(SOON).await?;
        last(&pushed.list()?).with_context(|| format!("{way:?}"))?;
    }
    Ok(())
}
