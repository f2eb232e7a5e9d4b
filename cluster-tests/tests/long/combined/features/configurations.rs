//! Configurations that keep changing, and who listens to them or reads them.

use std::cell::{Cell, RefCell};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster_tests::Node;
use futures_util::future::join_all;
use serde_json::json;
use tokio::time::{sleep, timeout};

use crate::combined::judge::Judge;
use crate::combined::stage::{CALLER, N_MEMBERS, REQUEST_TIMEOUT, Stage};
use crate::combined::timeline::{TICK, after, secs, until};

const NOT_FOUND: i64 = 300;
/// Time in which writes resume after the loss of a leader.
const WRITE_PAUSE: Duration = secs(10);

/// A configuration whose first line counts its publications.
struct Counter<'a> {
    stage: &'a Stage,
    data_id: &'a str,
    rest: &'a str,
    /// When each number was acknowledged.
    published: RefCell<Vec<Instant>>,
}

impl<'a> Counter<'a> {
    async fn new(stage: &'a Stage, data_id: &'a str, rest: &'a str) -> Result<Self> {
        let counter = Counter {
            stage,
            data_id,
            rest,
            published: RefCell::default(),
        };
        counter.publish().await?;
        Ok(counter)
    }

    async fn publish(&self) -> Result<()> {
        let number = self.published.borrow().len();
        let content = format!("number={number}\n{}", self.rest);
        self.stage.west.publish(number, self.data_id, &content).await?;
        self.published.borrow_mut().push(Instant::now());
        Ok(())
    }

    async fn keep_publishing(&self, judge: &Judge<'_>) {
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

async fn listen(counter: &Counter<'_>, judge: &Judge<'_>, rest: &str) -> Result<()> {
    let Counter { stage, data_id, .. } = counter;
    let limits = stage.timeline.limits;
    let limit = if limits.has_old_store {
        secs(60) - limits.move_time
    } else {
        secs(0)
    };
    let each = (0..N_MEMBERS).map(|first| async move {
        let listener = stage.west.listener(first, CALLER, data_id);
        let content = || listener.text(data_id).unwrap_or_default();
        until(|| !content().is_empty() || stage.timeline.began.get().is_some()).await;
        judge.is_set_up.set(true);
        loop {
            let held = counter.check(&content(), rest, limit, Instant::now());
            judge.check(&format!("listener {first}"), listener.check().and(held));
            sleep(TICK).await;
        }
    });
    tokio::join!(counter.keep_publishing(judge), join_all(each));
    Ok(())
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
                        number == stage.victim
                            && timeline.limits.has_old_store
                            && timeline.is_failed_node_behind(),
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
