//! Sets of three files, which each node must have whole or not at all.

use anyhow::{Context, Result, anyhow, ensure};
use cluster_tests::{ConfigurationListener, Http};
use futures_util::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use crate::combined::judge::Judge;
use crate::combined::stage::{N_MEMBERS, REQUEST_TIMEOUT, Stage};
use crate::combined::timeline::{TICK, after, secs, until};

/// The files of a set, whose names begin alike.
struct Files<'a> {
    stage: &'a Stage,
    judge: &'a Judge<'a>,
    stem: &'static str,
}

impl Files<'_> {
    fn names(&self) -> [String; 3] {
        [1, 2, 3].map(|number| format!("{}-{number}", self.stem))
    }

    async fn list(&self, http: &Http) -> Result<Vec<Value>> {
        let listed = http
            .get_json(&format!("/rollcall/v1/configurations?text={}-", self.stem))
            .await?;
        Ok(listed["items"].as_array().context("no items")?.clone())
    }

    /// Asks a node that works, as the user with this token if there is one.
    async fn call(
        &self,
        token: Option<&str>,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Value> {
        let path = format!("/rollcall/v1/{path}");
        let called = self.stage.west.at_any_node(self.stage.bystander(), async |http| {
            let http = token.map_or_else(|| http.clone(), |token| http.with_token(token));
            let request = body
                .into_iter()
                .fold(http.request(method.clone(), &path), |request, body| {
                    request.json(body)
                });
            http.send(request).await?.json()
        });
        called.await
    }

    /// The set that gives each file this content.
    async fn body(&self, content: &str) -> Result<Value> {
        let listed = self.list(self.stage.west.http(self.stage.bystander())).await?;
        let items = self.names().map(|name| {
            let present = listed.iter().find(|it| it["name"] == name);
            json!({"name": name, "content": content, "baseVersion": present.map_or(json!("0"), |it| it["version"].clone())})
        });
        Ok(json!({"items": items}))
    }

    /// Does `work`, and meanwhile asks each node for the formal and the gray releases.
    async fn stay_whole(&self, work: impl Future<Output = Result<()>>) -> Result<()> {
        self.call(None, Method::POST, "changes", Some(&self.body("old").await?))
            .await?;
        self.judge.is_busy.set(true);
        let looks = (0..N_MEMBERS).map(|node| async move {
            loop {
                sleep(secs(1)).await;
                let Ok(Ok(listed)) = timeout(REQUEST_TIMEOUT, self.list(self.stage.west.http(node))).await
                else {
                    continue;
                };
                let contents = Vec::from_iter(listed.iter().map(|it| (&it["md5"], &it["gray"][0]["md5"])));
                // A restore brings back the files one by one, and then the rollout.
                let is_restoring = self.stage.timeline.limits.is_outage && contents.len() < 3;
                if contents.iter().any(|one| *one != contents[0]) && !is_restoring {
                    self.judge
                        .fail(&format!("node {node}"), &format!("has half a set: {contents:?}"));
                }
            }
        });
        tokio::select! {
            result = Box::pin(work) => result,
            _ = join_all(looks) => Ok(()),
        }
    }

    fn listener(&self, ip: &str) -> ConfigurationListener {
        self.stage.west.listener_to(self.stage.victim, ip, &self.names())
    }

    fn has(&self, listener: &ConfigurationListener, content: &str) -> bool {
        self.names()
            .iter()
            .all(|name| listener.text(name).as_deref() == Some(content))
    }

    /// Waits until all have the new content, and checks that they keep it.
    async fn all_keep_new(&self, listeners: &[ConfigurationListener]) -> Result<()> {
        until(|| listeners.iter().all(|listener| self.has(listener, "new"))).await;
        self.judge.is_busy.set(false);
        loop {
            ensure!(
                listeners.iter().all(|listener| self.has(listener, "new")),
                "a listener has lost a file"
            );
            self.judge.check(
                self.stem,
                listeners.iter().try_for_each(ConfigurationListener::check),
            );
            sleep(TICK).await;
        }
    }
}

/// A set from before the failure is approved during it.
pub(super) async fn proposed(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let files = Files {
        stage,
        judge,
        stem: "proposed-set",
    };
    let work = async {
        let reviewer = stage
            .west
            .cluster
            .node(0)
            .operator()
            .add_user("set-reviewer", &[("*:*:*", "rw")])
            .await?;
        let query = "name=proposed-set-1";
        let opened = files
            .call(
                None,
                Method::POST,
                &format!("proposal?{query}"),
                Some(&files.body("new").await?),
            )
            .await?;
        let listeners = [files.listener("127.14.0.1")];
        judge.is_set_up.set(true);
        // Sooner, it could fall between the last backup and the loss of the disks.
        after(&stage.timeline.began, secs(10)).await;
        let approve = async || {
            // A restored proposal has a new id, and the same digest.
            let all = files
                .call(
                    None,
                    Method::GET,
                    &format!("proposals?{query}&includeClosed=true"),
                    None,
                )
                .await?;
            let path = format!(
                "proposal/approve?{query}&id={}",
                all["items"][0]["id"].as_str().context("no proposal")?
            );
            files
                .call(
                    Some(&reviewer),
                    Method::POST,
                    &path,
                    Some(&json!({"digest": opened["digest"]})),
                )
                .await
        };
        while approve().await.is_err() {
            sleep(secs(1)).await;
        }
        files.all_keep_new(&listeners).await
    };
    files.stay_whole(work).await
}

/// The failure begins in the first step of a rollout to two processes.
pub(super) async fn rolled_out(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let (files, timeline) = (
        Files {
            stage,
            judge,
            stem: "rolled-set",
        },
        &stage.timeline,
    );
    let work = async {
        let (listeners, path) = (
            ["127.14.1.1", "127.14.1.2"].map(|ip| files.listener(ip)),
            "rollout?name=rolled-set-2",
        );
        until(|| listeners.iter().all(|listener| files.has(listener, "old"))).await;
        let mut body = files.body("new").await?;
        body["plan"] = json!({"steps": ["1"], "wait": "10m", "timed": true});
        files.call(None, Method::POST, path, Some(&body)).await?;
        until(|| listeners.iter().any(|listener| files.has(listener, "new"))).await;
        ensure!(
            listeners.iter().any(|listener| files.has(listener, "old")),
            "the first step has reached both"
        );
        judge.is_set_up.set(true);
        after(&timeline.repaired, secs(10)).await;
        let promote = async || {
            let rollout = files.call(None, Method::GET, path, None).await?;
            let promotion = json!({"id": rollout["id"], "action": "promote"});
            match rollout["state"].as_str() {
                Some("promoted") => Ok(()),
                Some("running" | "paused") => files
                    .call(None, Method::PUT, path, Some(&promotion))
                    .await
                    .map(drop),
                _ => {
                    judge.fail(
                        "the rollout",
                        &format!("is {}: {}", rollout["state"], rollout["finding"]),
                    );
                    Err(anyhow!("it has ended"))
                }
            }
        };
        while promote().await.is_err() {
            sleep(secs(1)).await;
        }
        files.all_keep_new(&listeners).await
    };
    files.stay_whole(work).await
}
