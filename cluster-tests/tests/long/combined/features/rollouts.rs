//! Rollouts to six processes, which crash a second after they get the content `bad`.

use std::cell::{Cell, RefCell};

use anyhow::{Result, anyhow, ensure};
use cluster_tests::{Instance, Service};
use futures_util::future::{join_all, pending};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::combined::judge::Judge;
use crate::combined::stage::Stage;
use crate::combined::timeline::{TICK, after, secs, until};

const N_PROCESSES: usize = 6;

/// How an application is deployed.
#[derive(Clone, Copy)]
pub(super) struct Layout {
    /// The second byte of its addresses.
    network: u8,
    per_address: usize,
    registers: bool,
    is_supervised: bool,
}

pub(super) const SHARED: Layout = Layout {
    network: 10,
    per_address: 2,
    registers: false,
    is_supervised: false,
};
pub(super) const REGISTERED: Layout = Layout {
    network: 11,
    registers: true,
    ..SHARED
};
pub(super) const SUPERVISED: Layout = Layout {
    network: 12,
    is_supervised: true,
    ..SHARED
};
pub(super) const APART: Layout = Layout {
    network: 13,
    per_address: 1,
    ..SUPERVISED
};

/// One rollout starts during the failure, or as soon as it can. Another one reaches new processes at the node that has just recovered.
pub(super) async fn bad(stage: &Stage, judge: &Judge<'_>, layout: Layout) -> Result<()> {
    let timeline = &stage.timeline;
    let early = Fleet::new(stage, judge, layout, 1).await?;
    let late = Fleet::new(stage, judge, layout, 2).await?;
    let during = early.run_beside(async {
        early.all_hold("old").await;
        judge.is_set_up.set(true);
        after(&timeline.began, secs(10)).await;
        early.survive_bad_content().await
    });
    let afterwards = async {
        after(&timeline.repaired, secs(3)).await;
        late.run_beside(late.survive_bad_content()).await
    };
    tokio::try_join!(during, afterwards).map(drop)
}

/// The leader is lost while one process holds the bad content. That crashes a second later, at a node that works.
pub(super) async fn bad_under_new_leader(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let mut fleet = Fleet::new(stage, judge, SHARED, 4).await?;
    fleet.first_node = stage.bystander();
    fleet.crashes_in_failure = true;
    let rollout = async {
        fleet.all_hold("old").await;
        fleet.start("bad", json!({"wait": "10m"})).await;
        until(|| fleet.contents.borrow().contains(&Some("bad".into()))).await;
        judge.is_set_up.set(true);
        fleet.see_it_taken_back().await?;
        // The former leader must not bring the bad content back.
        after(&stage.timeline.repaired, secs(10)).await;
        fleet.all_hold("old").await;
        judge.check(&fleet.data_id, Ok(()));
        Ok(())
    };
    fleet.run_beside(rollout).await
}

/// The failure begins in its first step.
pub(super) async fn good(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let timeline = &stage.timeline;
    let fleet = Fleet::new(stage, judge, SHARED, 3).await?;
    let rollout = async {
        fleet.all_hold("old").await;
        judge.is_set_up.set(true);
        after(&timeline.announced, secs(0)).await;
        fleet.start("good", json!({"wait": "8s", "timed": true})).await;
        loop {
            let rollout = fleet.stopped().await;
            if rollout["state"] == "promoted" {
                break;
            }
            let may_pause = timeline.limits.pauses_rollouts && rollout["state"] == "paused";
            ensure!(may_pause, "it is {}: {}", rollout["state"], rollout["finding"]);
            after(&timeline.repaired, secs(10)).await;
            judge.check_unless(true, &fleet.data_id, Err(anyhow!("needs a person")));
            fleet.act(&rollout, "resume").await?;
        }
        after(&timeline.repaired, secs(0)).await;
        fleet.all_hold("good").await;
        judge.check(&fleet.data_id, Ok(()));
        Ok(())
    };
    fleet.run_beside(rollout).await
}

/// The processes of one configuration.
struct Fleet<'a> {
    stage: &'a Stage,
    judge: &'a Judge<'a>,
    layout: Layout,
    /// The third byte of its addresses.
    subnet: u8,
    data_id: String,
    /// `None` for a process that has ended for good.
    contents: RefCell<Vec<Option<String>>>,
    n_crashes: Cell<usize>,
    /// The node at which all begin; by default the one that fails.
    first_node: usize,
    /// True when a process bears the bad content until the failure begins.
    crashes_in_failure: bool,
}

impl<'a> Fleet<'a> {
    async fn new(stage: &'a Stage, judge: &'a Judge<'a>, layout: Layout, subnet: u8) -> Result<Self> {
        let data_id = format!("fleet-{}-{subnet}", layout.network);
        stage.west.publish(0, &data_id, "old").await?;
        judge.is_busy.set(true);
        Ok(Fleet {
            stage,
            judge,
            layout,
            subnet,
            data_id,
            contents: RefCell::new(vec![Some(String::new()); N_PROCESSES]),
            n_crashes: Cell::new(0),
            first_node: stage.victim,
            crashes_in_failure: false,
        })
    }

    async fn run_beside(&self, work: impl Future<Output = Result<()>>) -> Result<()> {
        let processes = (0..N_PROCESSES).map(|number| async move {
            loop {
                self.run_until_crash(number).await;
                if !self.layout.is_supervised {
                    break;
                }
                sleep(secs(1)).await;
            }
            self.contents.borrow_mut()[number] = None;
        });
        tokio::select! {
            result = Box::pin(work) => result,
            _ = join_all(processes) => Err(anyhow!("all processes of {} have crashed", self.data_id)),
        }
    }

    async fn run_until_crash(&self, number: usize) {
        let Fleet {
            stage,
            layout,
            data_id,
            ..
        } = self;
        let ip = format!(
            "127.{}.{}.{}",
            layout.network,
            self.subnet,
            1 + number / layout.per_address
        );
        let listener = stage.west.listener(self.first_node, &ip, data_id);
        let registration = async {
            let client = stage.west.sdk_client(self.first_node, &ip).await;
            let instance = Instance::at(&ip, 8080 + u16::try_from(number).unwrap_or_default());
            while client.register(&Service::new(data_id), &instance).await.is_err() {
                sleep(secs(1)).await;
            }
            pending().await
        };
        let life = async {
            while listener.text(data_id).as_deref() != Some("bad") {
                self.contents.borrow_mut()[number] = listener.text(data_id);
                sleep(TICK).await;
            }
            self.contents.borrow_mut()[number] = Some("bad".into());
            until(|| !self.crashes_in_failure || stage.timeline.began.get().is_some()).await;
            sleep(secs(1)).await;
        };
        tokio::select! {
            () = registration, if layout.registers => {}
            () = life => {}
        }
        self.n_crashes.set(self.n_crashes.get() + 1);
        self.judge.log(&format!("{data_id}: process {number} crashes"));
        if self.n_crashes.get() > 1 + usize::from(layout.is_supervised) {
            self.judge
                .fail(data_id, &format!("crash number {}", self.n_crashes.get()));
        }
    }

    async fn all_hold(&self, content: &str) {
        until(|| {
            self.contents
                .borrow()
                .iter()
                .flatten()
                .all(|held| held == content)
        })
        .await;
    }

    async fn survive_bad_content(&self) -> Result<()> {
        self.all_hold("old").await;
        self.start("bad", json!({})).await;
        self.see_it_taken_back().await
    }

    /// It must be withdrawn. It may pause only for a reason that `rollouts.md` gives for this failure.
    async fn see_it_taken_back(&self) -> Result<()> {
        let rollout = self.stopped().await;
        let limits = self.stage.timeline.limits;
        let may_pause = match rollout["finding"]["cause"].as_str() {
            Some("absent") => limits.pauses_rollouts,
            Some("journalGap" | "restored") => limits.is_outage,
            _ => false,
        };
        if rollout["state"] != "withdrawn" {
            ensure!(
                may_pause && rollout["state"] == "paused",
                "it is {}: {}",
                rollout["state"],
                rollout["finding"]
            );
            self.judge
                .check_unless(true, &self.data_id, Err(anyhow!("needs a person")));
        }
        self.all_hold("old").await;
        ensure!(self.n_crashes.get() > 0, "nobody has got the content: {rollout}");
        self.judge.check(&self.data_id, Ok(()));
        if rollout["state"] == "paused" {
            self.act(&rollout, "abort").await?;
        }
        Ok(())
    }

    async fn call(&self, method: Method, path: &str, body: Option<Value>) -> Result<Value> {
        let path = format!("/rollcall/v1/{path}?name={}", self.data_id);
        let called = self.stage.west.at_any_node(self.stage.bystander(), async |http| {
            let request = body
                .iter()
                .fold(http.request(method.clone(), &path), |request, body| {
                    request.json(body)
                });
            http.send(request).await?.json()
        });
        called.await
    }

    /// Tries until the cluster takes it. A request that has timed out may have started it too.
    async fn start(&self, content: &str, plan: Value) {
        let mut is_first_try = true;
        while self.call(Method::GET, "rollout", None).await.is_err() {
            let attempt = async {
                // A process that is still reconnecting would later share the unit of its neighbour.
                let preview = self
                    .call(Method::POST, "rollout/preview", Some(json!({})))
                    .await?;
                ensure!(
                    preview["listeners"] == N_PROCESSES,
                    "{} listen",
                    preview["listeners"]
                );
                let present = self.call(Method::GET, "configuration", None).await?;
                let body = json!({"content": content, "baseVersion": present["version"], "plan": plan});
                self.call(Method::POST, "rollout", Some(body)).await
            };
            let Err(refusal) = attempt.await else { break };
            if std::mem::take(&mut is_first_try) {
                self.judge
                    .log(&format!("{} cannot start yet: {refusal}", self.data_id));
            }
            sleep(secs(3)).await;
        }
        self.judge.log(&format!("{} has started", self.data_id));
    }

    async fn stopped(&self) -> Value {
        loop {
            sleep(secs(2)).await;
            if let Ok(rollout) = self.call(Method::GET, "rollout", None).await
                && rollout["state"] != "running"
            {
                self.judge.log(&format!(
                    "{} is {}: {}",
                    self.data_id, rollout["state"], rollout["finding"]
                ));
                return rollout;
            }
        }
    }

    async fn act(&self, rollout: &Value, action: &str) -> Result<()> {
        let body = json!({"id": rollout["id"], "action": action});
        self.call(Method::PUT, "rollout", Some(body)).await.map(drop)
    }
}
