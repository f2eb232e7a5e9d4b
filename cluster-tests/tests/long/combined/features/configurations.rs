//! Configurations that keep changing, and who listens to them or reads them.

use std::cell::{Cell, RefCell};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster_tests::wait::try_eventually;
use cluster_tests::{ConfigurationListener, Http, Node};
use futures_util::future::join_all;
use md5::{Digest, Md5};
use reqwest::Method;
use serde_json::json;
use tokio::time::{sleep, timeout};

use crate::combined::judge::Judge;
use crate::combined::nacos::Nacos;
use crate::combined::stage::{CALLER, N_MEMBERS, REQUEST_TIMEOUT, Stage};
use crate::combined::timeline::{TICK, after, secs, until};

const NOT_FOUND: i64 = 300;
/// Time in which writes resume after the loss of a leader.
pub(super) const WRITE_PAUSE: Duration = secs(10);

/// A configuration whose first line counts its publications.
pub(super) struct Counter<'a> {
    stage: &'a Stage,
    /// Where it is published, unless at west.
    nacos: Option<&'a Nacos>,
    data_id: &'a str,
    rest: &'a str,
    /// When each number was acknowledged.
    pub(super) published: RefCell<Vec<Instant>>,
}

impl<'a> Counter<'a> {
    pub(super) async fn new(stage: &'a Stage, data_id: &'a str, rest: &'a str) -> Result<Self> {
        Counter::at(stage, None, data_id, rest).await
    }

    async fn at(stage: &'a Stage, nacos: Option<&'a Nacos>, data_id: &'a str, rest: &'a str) -> Result<Self> {
        let counter = Counter {
            stage,
            nacos,
            data_id,
            rest,
            published: RefCell::default(),
        };
        // A Nacos that has just started is slow.
        try_eventually(secs(60), || counter.publish()).await?;
        Ok(counter)
    }

    pub(super) fn content(&self, number: usize) -> String {
        format!("number={number}\n{}", self.rest)
    }

    async fn publish(&self) -> Result<()> {
        let number = self.published.borrow().len();
        let content = self.content(number);
        match self.nacos {
            Some(nacos) => nacos.publish(self.data_id, &content).await?,
            None => self.stage.west.publish(number, self.data_id, &content).await?,
        }
        self.published.borrow_mut().push(Instant::now());
        Ok(())
    }

    pub(super) async fn keep_publishing(&self, judge: &Judge<'_>) {
        loop {
            sleep(secs(3)).await;
            let result = self.publish().await;
            let is_due = |time: &Instant| {
                self.stage
                    .timeline
                    .is_due(*time, WRITE_PAUSE, secs(0), Instant::now())
            };
            if result.is_ok() || self.published.borrow().last().is_some_and(is_due) {
                judge.check("the publisher", result);
            }
        }
    }

    /// Checks that a content was the newest one at most `limit` before `now`, and ends in `rest`.
    fn check(&self, content: &str, rest: &str, limit: Duration, now: Instant) -> Result<()> {
        let number = content
            .strip_prefix("number=")
            .and_then(|tail| tail.strip_suffix(rest));
        let number: usize = number
            .with_context(|| format!("has {content:?}"))?
            .trim()
            .parse()?;
        if let Some(next) = self.published.borrow().get(number + 1) {
            let timeline = &self.stage.timeline;
            let is_due = timeline.is_due(*next, limit, secs(0), now);
            ensure!(
                !is_due,
                "has a content that was replaced at {}",
                timeline.show(*next)
            );
        }
        Ok(())
    }
}

pub(super) async fn listeners(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    listen(
        &Counter::new(stage, "plain.properties", "a=b").await?,
        judge,
        "a=b",
    )
    .await
}

pub(super) async fn listeners_with_secret(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    stage.west.write("password", "sesame")?;
    stage
        .west
        .operate("secrets set secret.properties db --value-file password")
        .await?;
    let counter = Counter::new(stage, "secret.properties", "password=${rollcall.secret.db.1}").await?;
    listen(&counter, judge, "password=sesame").await
}

/// Published at Nacos, and copied by the bridge.
pub(super) async fn listeners_of_nacos(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let counter = Counter::at(stage, Some(stage.nacos()?), "nacos.properties", "a=b").await?;
    let has_copy = || async {
        read(stage, stage.failing_node(), counter.data_id)
            .await?
            .context("no copy")
    };
    try_eventually(secs(60), has_copy).await?;
    listen(&counter, judge, "a=b").await
}

/// How old the content of a listener may be that begins at this node.
fn limit_at(stage: &Stage, first: usize) -> Duration {
    let limits = stage.timeline.limits;
    match first == stage.victim && limits.keeps_serving {
        true => secs(60) - limits.move_time,
        false => secs(0),
    }
}

async fn listen(counter: &Counter<'_>, judge: &Judge<'_>, rest: &str) -> Result<()> {
    let Counter { stage, data_id, .. } = counter;
    // The next leader makes the copies.
    let copying = counter
        .nacos
        .map_or(secs(0), |_| WRITE_PAUSE + stage.timeline.limits.bridge_delay);
    let watch = async |name: String, listener: ConfigurationListener, limit: Duration| {
        let content = || listener.text(data_id).unwrap_or_default();
        until(|| !content().is_empty() || stage.timeline.began.get().is_some()).await;
        judge.is_set_up.set(true);
        loop {
            let held = counter.check(&content(), rest, limit, Instant::now());
            judge.check(&name, listener.check().and(held));
            sleep(TICK).await;
        }
    };
    let at_west = (0..N_MEMBERS).map(|first| {
        let listener = stage.west.listener(first, CALLER, data_id);
        watch(
            format!("listener {first}"),
            listener,
            limit_at(stage, first) + copying,
        )
    });
    let at_nacos = stage.nacos.iter().filter(|_| counter.nacos.is_none());
    let at_nacos = at_nacos.map(|nacos| {
        watch(
            "the listener at Nacos".into(),
            nacos.listener(CALLER, data_id),
            secs(0),
        )
    });
    tokio::join!(counter.keep_publishing(judge), join_all(at_west.chain(at_nacos)));
    Ok(())
}

pub(super) fn md5_of(content: &str) -> String {
    format!("{:032x}", u128::from_be_bytes(Md5::digest(content).into()))
}

/// Clients of 1.x. Each begins at another node, and goes to the next one after an error.
pub(super) async fn long_polls(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let counter = &Counter::new(stage, "polled.properties", "a=b").await?;
    let each = (0..N_MEMBERS).map(|first| async move {
        let held = RefCell::new(counter.content(0));
        let polls = async {
            let mut node = first;
            loop {
                let md5 = md5_of(&held.borrow());
                match poll(stage.west.http(node), counter.data_id, &md5).await {
                    Ok(None) => {}
                    Ok(Some(content)) => *held.borrow_mut() = content,
                    Err(_) => {
                        node += 1;
                        sleep(secs(1)).await;
                    }
                }
            }
        };
        let checks = async {
            loop {
                // A node cannot ask an HTTP listener to move.
                let timeline = &stage.timeline;
                judge.check_unless(
                    first == stage.victim && timeline.limits.keeps_serving && timeline.may_serve_old_store(),
                    &format!("client {first}"),
                    counter.check(&held.borrow(), counter.rest, secs(0), Instant::now()),
                );
                sleep(TICK).await;
            }
        };
        tokio::join!(polls, checks)
    });
    judge.is_set_up.set(true);
    tokio::join!(counter.keep_publishing(judge), join_all(each));
    Ok(())
}

/// One long poll. Returns the content if it has changed.
async fn poll(http: &Http, data_id: &str, md5: &str) -> Result<Option<String>> {
    /// The shortest wait that Nacos allows.
    const WAIT: Duration = secs(10);
    let request = http
        .request(Method::POST, "/nacos/v1/cs/configs/listener")
        .header("Long-Pulling-Timeout", WAIT.as_millis().to_string())
        .form(&[(
            "Listening-Configs",
            format!("{data_id}\x02DEFAULT_GROUP\x02{md5}\x01"),
        )])
        .timeout(WAIT + REQUEST_TIMEOUT);
    if http.send(request).await?.with_status(200)?.text.is_empty() {
        return Ok(None);
    }
    let read = format!("GET /nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId={data_id}");
    Ok(Some(
        timeout(REQUEST_TIMEOUT, http.call(&read))
            .await??
            .with_status(200)?
            .text,
    ))
}

/// Processes keep starting at each node. A node may refuse them while another one serves them.
pub(super) async fn new_processes(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let timeline = &stage.timeline;
    let counter = &Counter::new(stage, "start.properties", "a=b").await?;
    let started = &Cell::new(Instant::now());
    judge.is_set_up.set(true);
    let each = stage
        .west
        .cluster
        .nodes()
        .iter()
        .enumerate()
        .map(|(number, node)| async move {
            loop {
                sleep(secs(2)).await;
                let asked = Instant::now();
                let name = format!("a process at node {number}");
                let (present, absent) =
                    tokio::join!(read(stage, node, counter.data_id), read(stage, node, "absent"));
                match &present {
                    Ok(Some(content)) => judge.check_unless(
                        number == stage.victim && timeline.may_serve_old_store(),
                        &name,
                        counter.check(content, counter.rest, secs(0), asked),
                    ),
                    Ok(None) => judge.fail(&name, "hears that a present configuration does not exist"),
                    Err(_) => {}
                }
                match present.and(absent) {
                    Ok(None) => started.set(Instant::now()),
                    Ok(Some(content)) => {
                        judge.fail(&name, &format!("gets {content:?} for an absent configuration"))
                    }
                    Err(error)
                        if !timeline.is_failed_node_behind()
                            || timeline.is_due(started.get(), secs(0), secs(0), asked) =>
                    {
                        judge.fail(&name, &format!("cannot start: {error:#}"));
                    }
                    Err(_) => {}
                }
            }
        });
    tokio::join!(counter.keep_publishing(judge), join_all(each));
    Ok(())
}

/// Reads on a new connection. `None` if the node says that the configuration does not exist.
async fn read(stage: &Stage, node: &Node, data_id: &str) -> Result<Option<String>> {
    let client = timeout(REQUEST_TIMEOUT, Box::pin(node.client())).await??;
    client.connection().use_token(&stage.west.machine_token);
    let query = json!({"dataId": data_id, "group": "DEFAULT_GROUP", "tenant": ""});
    let answer = timeout(REQUEST_TIMEOUT, client.send("ConfigQueryRequest", &query)).await??;
    if answer.error_code() == NOT_FOUND {
        return Ok(None);
    }
    Ok(Some(
        answer.accepted()?.body["content"]
            .as_str()
            .context("no content")?
            .to_owned(),
    ))
}

/// A key changes before the failure and after it.
pub(super) async fn key_history(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    stage
        .west
        .publish(0, "keys.yaml", "pay:\n  host: alpha\n")
        .await?;
    judge.is_set_up.set(true);
    after(&stage.timeline.repaired, secs(30)).await;
    stage
        .west
        .publish(0, "keys.yaml", "pay:\n  host: omega\n")
        .await?;
    let history = stage
        .west
        .operate("config history keys.yaml --key pay.host")
        .await?;
    ensure!(
        history
            .lines()
            .any(|line| line.contains("alpha") && line.contains("omega")),
        "{history}"
    );
    judge.check("the command line", Ok(()));
    Ok(())
}
