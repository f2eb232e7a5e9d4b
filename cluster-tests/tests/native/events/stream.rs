//! The live stream: resuming, rights, its limits and its end.

use anyhow::{Context, Result, ensure};
use cluster_tests::model::unique;
use cluster_tests::{Cluster, Instance, Service, eventually};
use reqwest::{Method, Response};
use serde_json::Value;

use super::{IN_TIME, stop};
use crate::api::{Api, OPEN, with_logins};

/// Reads server-sent events.
struct Stream {
    response: Response,
    unread: Vec<u8>,
    last_id: String,
}

impl Stream {
    /// Opens a stream, and reads its first message.
    async fn open(api: &Api, query: &str, last_id: Option<&str>) -> Result<Self> {
        let request = api
            .request(Method::GET, &format!("stream?{query}"))
            .timeout(3 * IN_TIME);
        let request = last_id
            .iter()
            .fold(request, |request, id| request.header("Last-Event-ID", *id));
        let mut stream = Stream {
            response: request.send().await?.error_for_status()?,
            unread: Vec::new(),
            last_id: String::new(),
        };
        ensure!(stream.next().await?["type"] == "open");
        Ok(stream)
    }

    /// The data of the next message; null at the end of the stream.
    async fn next(&mut self) -> Result<Value> {
        loop {
            let Some(end) = self.unread.windows(2).position(|pair| pair == b"\n\n") else {
                match self.response.chunk().await? {
                    Some(chunk) => self.unread.extend(chunk),
                    None => return Ok(Value::Null),
                }
                continue;
            };
            let message = String::from_utf8(self.unread.drain(..end + 2).collect())?;
            let field = |name: &str| message.lines().find_map(|line| line.strip_prefix(name));
            if let Some(data) = field("data: ") {
                let data: Value = serde_json::from_str(data)?;
                ensure!(data["type"].as_str() == field("event: "), "{message}");
                self.last_id = field("id: ").context("no id")?.to_owned();
                return Ok(data);
            }
        }
    }

    /// The next event. Other tests may flood a shared node, so this skips resets.
    async fn next_event(&mut self) -> Result<Value> {
        loop {
            let message = self.next().await?;
            if message["type"] != "reset" {
                return Ok(message["event"].clone());
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_shows_a_change_at_another_node_with_its_cause() -> Result<()> {
    let cluster = OPEN.get().await;
    let service = Service::unique("live");
    let query = format!("name={}&kind=down", service.name);
    let mut stream = Stream::open(&Api::of(cluster.node(2)), &query, None).await?;
    let client = cluster.node(0).client().await?;
    client.register(&service, &Instance::at("10.7.3.1", 80)).await?;
    drop(client);
    let event = stream.next_event().await?;
    ensure!(
        event["cause"] == "connectionClosed" && event["subject"]["ip"] == "10.7.3.1",
        "{event}"
    );
    for id in [stream.last_id.as_str(), "nonsense"] {
        let mut elsewhere = Stream::open(&Api::of(cluster.node(1)), &query, Some(id)).await?;
        ensure!(elsewhere.next().await?["type"] == "reset");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reader_that_loses_its_connection_before_a_reset_still_gets_one() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let api = Api::of(cluster.node(0));
    let query = "name=missed";
    let before_reset = Stream::open(&api, query, Some("of-another-process")).await?;
    let mut resumed = Stream::open(&api, query, Some(&before_reset.last_id)).await?;
    let client = cluster.node(0).client().await?;
    let service = Service::new("missed");
    client.register(&service, &Instance::at("10.7.3.2", 80)).await?;
    let message = resumed.next().await?;
    ensure!(message["type"] == "reset", "{message}");

    client.register(&service, &Instance::at("10.7.3.2", 81)).await?;
    let mut after_reset = Stream::open(&api, query, Some(&resumed.last_id)).await?;
    let message = after_reset.next().await?;
    ensure!(message["type"] == "event", "{message}");
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn streams_resume_are_limited_leave_slow_readers_behind_and_end_with_the_node() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--data-dir", "none").start().await;
    let (node, api) = (cluster.node(0), Api::of(cluster.node(0)));
    let client = node.client().await?;
    let register = async |name: &str, ports: std::ops::Range<u16>| {
        let instances: Vec<_> = ports.map(|port| Instance::at("10.7.4.1", port)).collect();
        client.batch(&Service::new(name), &instances).await
    };
    let first_id = Stream::open(&api, "", None).await?.last_id;
    register("missed", 1..2).await?;
    let mut quick = Stream::open(&api, "", Some(&first_id)).await?;
    ensure!(quick.next().await?["event"]["subject"]["name"] == "missed");

    let mut unread = Vec::new();
    while unread.len() < 255 {
        // The place of the first stream is free once the node has noticed its end.
        unread.push(eventually("a place", IN_TIME, || Stream::open(&api, "name=unread", None)).await);
    }
    api.refused(Method::GET, "stream", None, 503, "unavailable")
        .await?;
    unread.truncate(1);
    let _slow = eventually("a place", IN_TIME, || Stream::open(&api, "", None)).await;
    for round in 0..4 {
        register(&format!("burst-{round}"), 0..300).await?;
        for _ in 0..300 {
            ensure!(quick.next().await?["event"]["subject"]["name"] == format!("burst-{round}"));
        }
    }
    ensure!(Stream::open(&api, "", Some(&first_id)).await?.next().await?["type"] == "reset");
    drop(client);
    stop(node).await?;
    while quick.next().await? != Value::Null {}
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_shows_what_its_caller_may_read_and_ends_with_the_account() -> Result<()> {
    let cluster = with_logins().await;
    let (group, user, operator) = (unique("G"), unique("watcher"), cluster.node(0).operator());
    let token = operator
        .add_user(&user, &[(&format!("public:{group}:naming/open"), "r")])
        .await?;
    let mut stream = Stream::open(&Api::anonymous(cluster.node(0)).with_token(&token), "", None).await?;
    for name in ["closed", "open"] {
        let instance = Instance::at("10.7.5.1", 80).patient();
        operator
            .register(&Service::new(name).group(&group), &instance)
            .await?
            .ok()?;
    }
    ensure!(stream.next_event().await?["subject"]["name"] == "open");
    operator
        .call(&format!("DELETE /rollcall/users?username={user}"))
        .await?
        .ok()?;
    ensure!(stream.next_event().await? == Value::Null);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn callers_that_share_events_get_the_same_text_of_only_their_own() -> Result<()> {
    let cluster = with_logins().await;
    let (group, operator) = (unique("G"), cluster.node(0).operator());
    let query = format!("group={group}&kind=up");
    let mut watchers = Vec::new();
    for (pattern, names) in [("*", &["a", "b", "a"][..]), ("a", &["a", "a"]), ("b", &["b"])] {
        let resource = format!("public:{group}:naming/{pattern}");
        let token = operator.add_user(&unique("watcher"), &[(&resource, "r")]).await?;
        let api = Api::anonymous(cluster.node(0)).with_token(&token);
        watchers.push((Stream::open(&api, &query, None).await?, api, names));
    }
    for (port, name) in (80..).zip(["a", "b", "a"]) {
        let instance = Instance::at("10.7.6.1", port).patient();
        let service = Service::new(name).group(&group);
        operator.register(&service, &instance).await?.ok()?;
    }
    for (mut stream, api, names) in watchers {
        let mut streamed = Vec::new();
        for name in names {
            let event = stream.next_event().await?;
            ensure!(event["subject"]["name"] == *name, "{event}");
            streamed.insert(0, event);
        }
        let since = streamed.last().and_then(|first| first["time"].as_str());
        for more in [
            "limit=1".to_owned(),
            format!("since={}", since.context("no time")?),
        ] {
            let listed = api.all(&format!("events?{query}&{more}")).await?;
            ensure!(listed == streamed, "{more}: {listed:?}");
        }
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_ends_when_its_token_expires() -> Result<()> {
    let cluster = Cluster::builder(1)
        .with_login()
        .flag("--token-life", "3s")
        .start()
        .await;
    cluster.all_vote().await;
    let node = cluster.node(0);
    let mut stream = eventually("a stream", IN_TIME, || async {
        let token = node.http().token_of("nacos").await?;
        Stream::open(&Api::anonymous(node).with_token(&token), "", None).await
    })
    .await;
    ensure!(stream.next().await? == Value::Null);
    Ok(())
}
