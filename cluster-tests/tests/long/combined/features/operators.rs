//! What operators rely on: webhooks, `why`, overrides, a rule that asks for a review, and TLS between members.

use std::time::Instant;

use anyhow::{Context, Result, anyhow, ensure};
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::wait::try_eventually;
use cluster_tests::{Instance, Service};
use futures_util::future::join_all;
use reqwest::Method;
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::configurations::{Counter, WRITE_PAUSE, md5_of};
use crate::combined::judge::Judge;
use crate::combined::name_servers::OWN_IP;
use crate::combined::receiver::{Receiver, Response};
use crate::combined::stage::{CALLER, N_MEMBERS, REQUEST_TIMEOUT, Stage};
use crate::combined::timeline::{TICK, after, secs, until};

/// Each acknowledged publication has its event, and no service with live providers is reported as empty.
pub(super) async fn webhooks(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let timeline = &stage.timeline;
    let receiver = Receiver::start_on(OWN_IP, Response::status(200), None).await?;
    let filter = "--type config.changed,service.empty --service hooked.*,orders*";
    stage
        .west
        .operate(&format!("webhooks add all {} {filter}", receiver.url()))
        .await?;
    let counter = Counter::new(stage, "hooked.properties", "a=b").await?;
    judge.is_set_up.set(true);
    let checks = async {
        let mut n_seen = 0;
        loop {
            sleep(secs(1)).await;
            let events = Vec::from_iter(receiver.requests().iter().map(|it| it.json()));
            let mut result = Ok(());
            for (number, time) in counter.published.borrow().iter().enumerate().skip(n_seen) {
                let md5 = md5_of(&counter.content(number));
                // A backup has no queue.
                let is_lost =
                    timeline.limits.loses_lists && timeline.repaired.get().is_none_or(|at| *time < at);
                if !events.iter().any(|event| event["data"]["after"]["md5"] == md5) && !is_lost {
                    if timeline.is_due(*time, WRITE_PAUSE, secs(0), Instant::now()) {
                        result = Err(anyhow!("lacks the publication of {}", timeline.show(*time)));
                    }
                    break;
                }
                n_seen = number + 1;
            }
            judge.check("the receiver", result);
            if let Some(event) = events.iter().find(|event| event["type"] == "service.empty")
                && !timeline.limits.is_outage
            {
                judge.fail("the receiver", &format!("hears {event}"));
            }
        }
    };
    tokio::join!(counter.keep_publishing(judge), checks);
    Ok(())
}

/// One provider is killed just before the failure, and one during it. Each node that works can say so.
pub(super) async fn why(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let (timeline, service) = (&stage.timeline, &Service::new("explained"));
    let ips = ["127.9.0.1", "127.9.0.2"];
    let mut providers = Vec::new();
    for ip in ips {
        let client = stage.west.sdk_client(stage.bystander(), ip).await;
        client.register(service, &Instance::at(ip, 8080)).await?;
        providers.push(client);
    }
    judge.is_set_up.set(true);
    judge.is_busy.set(true);
    after(&timeline.announced, secs(0)).await;
    providers.remove(0);
    after(&timeline.began, secs(12)).await;
    providers.clear();
    // No node sees the second one die in an outage, and a backup has no events.
    let n_known = if timeline.limits.loses_lists {
        0
    } else {
        2 - usize::from(timeline.limits.is_outage)
    };
    let explains = async |node: usize| {
        let node = stage.west.cluster.node(node);
        let events = ips[..n_known].iter().map(|ip| (*ip, "\"connectionClosed\""));
        for (subject, text) in events.chain([(stage.services[0].name.as_str(), "\"registered\"")]) {
            let printed = rollcall_with(node, TOKEN_FILE, &["why", subject, "--json"]).await?;
            // The code 2 says that a member is missing.
            let is_complete = printed.code == 0 || (printed.code == 2 && timeline.repaired.get().is_none());
            ensure!(
                is_complete && printed.output.contains(text),
                "{subject}: {printed:?}"
            );
        }
        Ok(())
    };
    if !timeline.limits.is_outage {
        after(&timeline.began, secs(35)).await;
        judge.check("in the failure", explains(stage.bystander()).await);
    }
    after(&timeline.repaired, secs(30)).await;
    for node in 0..N_MEMBERS {
        judge.check(&format!("node {node}"), explains(node).await);
    }
    Ok(())
}

/// A weight and a long quarantine from before the failure outlast it, and a shorter quarantine. The canary can still disable itself.
pub(super) async fn canary(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let (timeline, service) = (&stage.timeline, &Service::new("canary"));
    let client = stage.west.sdk_client(stage.bystander(), "127.9.1.1").await;
    let [canary, broken] = [8080, 8081].map(|port| Instance::at("127.9.1.1", port));
    client.batch(service, &[canary.clone(), broken.clone()]).await?;
    stage.operate_in_failure("weight canary 127.9.1.1:8080 0.1").await;
    stage
        .operate_in_failure("quarantine canary 127.9.1.1:8081 --for 1d --reason long")
        .await;
    judge.is_set_up.set(true);
    judge.is_busy.set(true);
    after(&timeline.repaired, secs(45)).await;
    stage
        .operate_in_failure("quarantine canary 127.9.1.1:8081 --for 1s --reason short")
        .await;
    let stopping = Instance {
        enabled: false,
        ..canary
    };
    client.batch(service, &[stopping, broken]).await?;
    for node in 0..N_MEMBERS {
        let shown = try_eventually(secs(20), || async {
            let items = &stage
                .west
                .http(node)
                .get_json("/rollcall/v1/instances?name=canary")
                .await?["items"];
            let found = json!([
                items[0]["state"],
                items[0]["effective"]["weight"],
                items[1]["overrides"][0]["reason"]
            ]);
            ensure!(found == json!(["disabled", 0.1, "long"]), "{items}");
            Ok(())
        });
        judge.check(&format!("node {node}"), shown.await);
    }
    Ok(())
}

/// No node takes a publication without a review, and a proposal from before the failure is approved during it.
pub(super) async fn review(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    const DATA_ID: &str = "reviewed.properties";
    let Stage { west, timeline, .. } = stage;
    west.publish(0, DATA_ID, "old").await?;
    let reviewer = west
        .cluster
        .node(0)
        .operator()
        .add_user("reviewer", &[("*:*:*", "rw")])
        .await?;
    west.operate(&format!("config rule set public:*:config/{DATA_ID} --review"))
        .await?;
    let (http, query) = (west.http(0), format!("name={DATA_ID}"));
    let present = http
        .get_json(&format!("/rollcall/v1/configuration?{query}"))
        .await?;
    let opening = http.request(Method::POST, &format!("/rollcall/v1/proposal?{query}"));
    let body = json!({"content": "approved", "baseVersion": present["version"]});
    let proposal = http.send(opening.json(&body)).await?.json()?;
    let listener = west.listener(stage.bystander(), CALLER, DATA_ID);
    judge.is_set_up.set(true);
    judge.is_busy.set(true);
    let bypasses = (0..N_MEMBERS).map(|node| async move {
        loop {
            let http = west.http(node);
            let sent = timeout(
                REQUEST_TIMEOUT,
                http.send(http.publication("DEFAULT_GROUP", DATA_ID, "unreviewed")),
            );
            if matches!(sent.await, Ok(Ok(reply)) if reply.status == 200) {
                judge.fail(&format!("node {node}"), "takes a publication without a review");
            }
            sleep(secs(3)).await;
        }
    });
    let approval = async {
        // Sooner, it could fall between the last backup and the loss of the disks.
        after(&timeline.began, secs(10)).await;
        let asked = Instant::now();
        let approve = async |http: &cluster_tests::Http| {
            let http = http.with_token(&reviewer);
            // A restored proposal has a new id, and the same digest.
            let open = http.get_json(&format!("/rollcall/v1/proposals?{query}")).await?;
            let id = open["items"][0]["id"].as_str().context("no open proposal")?;
            let request = http.request(
                Method::POST,
                &format!("/rollcall/v1/proposal/approve?{query}&id={id}"),
            );
            http.send(request.json(&json!({"digest": proposal["digest"]})))
                .await?
                .json()
        };
        let is_late = |since| timeline.is_due(since, WRITE_PAUSE, secs(0), Instant::now());
        while let Err(error) = west.at_any_node(stage.bystander(), &approve).await {
            ensure!(!is_late(asked), "cannot approve: {error:#}");
            sleep(secs(1)).await;
        }
        let (approved, has_it) = (Instant::now(), || {
            listener.text(DATA_ID).as_deref() == Some("approved")
        });
        until(|| has_it() || is_late(approved)).await;
        judge.is_busy.set(false);
        loop {
            ensure!(has_it(), "the listener has {:?}", listener.text(DATA_ID));
            judge.check("the listener", listener.check());
            sleep(TICK).await;
        }
    };
    tokio::select! {
        result = approval => result,
        _ = join_all(bypasses) => Ok(()),
    }
}

/// No failure makes a member fall back to clear text.
pub(super) async fn member_tls(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    judge.is_set_up.set(true);
    judge.is_busy.set(true);
    after(&stage.timeline.repaired, secs(30)).await;
    for node in 0..N_MEMBERS {
        let count = async |name| {
            let metric = format!("rollcall_tls_{name}_total{{side=\"members\"}}");
            stage.west.http(node).metric(&metric).await
        };
        let (encrypted, clear) = (count("handshakes").await?, count("clear_text_connections").await?);
        let result = (encrypted > 0.0 && clear == 0.0).then_some(());
        let result = result.with_context(|| format!("{encrypted} connections had TLS, and {clear} had none"));
        judge.check(&format!("node {node}"), result);
    }
    Ok(())
}
