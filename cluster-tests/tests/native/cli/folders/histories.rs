//! Seeded histories of two repositories that share a group, with edits, reverts, renames, hotfixes and late jobs.
//!
//! Each name begins with its source. Its end says whether a rule asks for a review or a rollout.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use cluster_tests::Cluster;
use fastrand::Rng;
use serde_json::{Value, json};

use super::rules::close;
use super::{Shell, get, listen, start, write, writer};
use crate::api::Api;

const N_SEEDS: u64 = 4;
const N_STEPS: usize = 60;
const ENDINGS: [&str; 4] = ["plain", "other", "reviewed", "rolled"];
/// What the jobs of all histories together must have printed.
const EVENTS: [&str; 6] = [
    "aborted rollout",
    "withdrew proposal",
    "is older",
    "changed since",
    "removed",
    "a later run removes",
];

type Files = BTreeMap<String, String>;

/// What clients get of a configuration, and what they may get without a further run. Null stands for no content.
#[derive(Clone, Debug, Default, PartialEq)]
struct Served {
    now: Value,
    coming: Vec<Value>,
}

struct Repository {
    source: &'static str,
    commits: Vec<Files>,
    /// The newest commit whose job has run.
    applied: usize,
}

struct World {
    shell: Shell,
    admin: Api,
    reviewer: Api,
    /// The kinds of events that have happened.
    seen: BTreeSet<&'static str>,
}

fn text<'a>(item: &'a Value, field: &str) -> &'a str {
    item[field].as_str().unwrap_or_default()
}

impl Repository {
    fn any_name(&self, random: &mut Rng) -> String {
        format!("{}-{}", self.source, ENDINGS[random.usize(..ENDINGS.len())])
    }

    fn commit(&mut self, random: &mut Rng) {
        let head = self.commits.len() - 1;
        let mut files = self.commits[head].clone();
        let name = self.any_name(random);
        match random.u8(..8) {
            0 | 1 => files.clone_from(&self.commits[head.saturating_sub(1)]),
            2 => drop(files.remove(&name)),
            3 => {
                let moved = files.remove(&name);
                files.extend(moved.map(|content| (self.any_name(random), content)));
            }
            _ => drop(files.insert(name, format!("{}\n", random.u8(..4)))),
        }
        self.commits.push(files);
    }
}

impl World {
    async fn open_rollouts(&self) -> Result<Vec<Value>> {
        let mut all = self.admin.all("rollouts").await?;
        all.retain(|it| ["running", "paused"].contains(&text(it, "state")));
        Ok(all)
    }

    async fn served(&self) -> Result<BTreeMap<String, Served>> {
        let mut all = BTreeMap::<String, Served>::new();
        for item in self
            .admin
            .all("configurations")
            .await?
            .iter()
            .filter(|it| it["version"] != "0")
        {
            let name = text(item, "name");
            all.entry(name.into()).or_default().now = get(&self.admin, name).await?["content"].take();
        }
        let proposals = self.admin.all("proposals").await?;
        let rollouts = self.open_rollouts().await?;
        let proposed = proposals.iter().filter(|it| it["outdated"] == false);
        let paths = proposed.map(|it| (it, format!("proposal?id={}&", text(it, "id"))));
        for (item, path) in paths.chain(rollouts.iter().map(|it| (it, "rollout/content?".into()))) {
            let name = text(item, "name");
            let content = self.admin.get(&format!("{path}group=G&name={name}")).await?["content"].take();
            all.entry(name.into()).or_default().coming.push(content);
        }
        Ok(all)
    }

    /// Ends all proposals and rollouts, mostly in favour of the change.
    async fn decide(&self, random: &mut Rng) -> Result<()> {
        let mut proposals = self.admin.all("proposals").await?;
        proposals.sort_by_key(|it| it["name"].to_string());
        for proposal in proposals.iter().filter(|it| it["outdated"] == false) {
            close(
                &self.reviewer,
                proposal,
                if random.u8(..4) > 0 { "approve" } else { "reject" },
            )
            .await?;
        }
        for rollout in self.open_rollouts().await? {
            let action = if random.u8(..4) > 0 { "promote" } else { "abort" };
            let path = format!("rollout?group=G&name={}", text(&rollout, "name"));
            self.admin
                .put(&path, json!({"id": rollout["id"], "action": action}))
                .await?;
        }
        Ok(())
    }

    async fn hotfix(&self, name: &str, content: &str) -> Result<()> {
        let found = get(&self.admin, name).await.unwrap_or(json!({"version": "0"}));
        let request = self.admin.request(
            reqwest::Method::PUT,
            &format!("configuration?group=G&name={name}"),
        );
        let body = json!({"content": content, "baseVersion": found["version"]});
        request
            .header("rollcall-override-rule", "hotfix")
            .json(&body)
            .send()
            .await?
            .error_for_status()?;
        Ok(())
    }

    /// Runs the job of a commit, and checks what it has done. Returns the names in conflict.
    async fn job(
        &mut self,
        repository: &mut Repository,
        revision: usize,
        overwritten: &[String],
    ) -> Result<Vec<String>> {
        let source = repository.source;
        let files = &repository.commits[revision];
        let folder = format!("{source}-{revision}");
        for (name, content) in files {
            write(&self.shell, &format!("{folder}/public/G/{name}"), content)?;
        }
        listen(&self.shell, &format!("{source}-rolled")).await?;
        let before = self.served().await?;
        let flag = if overwritten.is_empty() { "" } else { "--overwrite" };
        let command = format!(
            "rollcall config apply {folder} --json --prune --source {source} --revision {revision} {flag} {}",
            overwritten.join(" ")
        );
        let printed = self.shell.run(&command).await?;
        let after = self.served().await?;
        let story = format!("{command}\n{files:?}\n{printed:?}\nbefore {before:?}\nafter {after:?}");
        self.seen.extend(
            EVENTS
                .into_iter()
                .filter(|it| printed.error.contains(it) || printed.output.contains(it)),
        );
        if revision < repository.applied {
            ensure!(
                printed.code == 1 && before == after,
                "a late job has run: {story}"
            );
            return Ok(Vec::new());
        }
        repository.applied = revision;
        let awaits_creation = files
            .keys()
            .any(|name| after.get(name).is_none_or(|it| it.now.is_null()));
        for name in before.keys().chain(after.keys()).chain(files.keys()) {
            let [was, is] = [&before, &after].map(|all| all.get(name).cloned().unwrap_or_default());
            let is_hotfix = was.now == "hot\n" && !overwritten.contains(name);
            ensure!(
                name.starts_with(source) || was == is,
                "{name} of others has changed: {story}"
            );
            ensure!(
                !is_hotfix || was.now == is.now,
                "the hotfix of {name} is gone: {story}"
            );
            if printed.code == 0 && name.starts_with(source) {
                let wanted = json!(files.get(name));
                let may_stay = wanted.is_null() && (awaits_creation || is_hotfix);
                ensure!(
                    is.coming.iter().all(|it| *it == wanted),
                    "{name} will differ: {story}"
                );
                ensure!(
                    is.now == wanted || !is.coming.is_empty() || may_stay,
                    "{name} differs: {story}"
                );
            }
        }
        let report: Value = serde_json::from_str(&printed.output).context(story.clone())?;
        let items = report["items"].as_array().context("no items")?.iter();
        let conflicts: Vec<_> = items
            .filter(|it| it["outcome"] == "conflict")
            .map(|it| text(it, "name").to_owned())
            .collect();
        ensure!(
            printed.code == i32::from(!conflicts.is_empty()),
            "a change has failed: {story}"
        );
        ensure!(
            overwritten.is_empty() || conflicts.is_empty(),
            "a conflict stays: {story}"
        );
        Ok(conflicts)
    }
}

async fn history(seed: u64) -> Result<BTreeSet<&'static str>> {
    let (cluster, _, admin) = start(Cluster::builder(1).with_login()).await?;
    admin
        .put("rule?pattern=public:G:config/*-reviewed", json!({"review": true}))
        .await?;
    admin
        .put(
            "rule?pattern=public:G:config/*-rolled",
            json!({"rollout": {"steps": ["1"], "wait": "1h"}}),
        )
        .await?;
    let mut world = World {
        shell: writer(&cluster, "ci").await?.0,
        reviewer: writer(&cluster, "bob").await?.1,
        admin,
        seen: BTreeSet::new(),
    };
    world.hotfix("of-an-application", "1").await?;
    let mut repositories = ["shop", "pay"].map(|source| Repository {
        source,
        commits: vec![[(format!("{source}-base"), "1\n".into())].into()],
        applied: 0,
    });
    let random = &mut Rng::with_seed(seed);
    for _ in 0..N_STEPS {
        let repository = &mut repositories[random.usize(..2)];
        let n_commits = repository.commits.len();
        match random.u8(..12) {
            0 => world.hotfix(&repository.any_name(random), "hot\n").await?,
            1 => drop(world.job(repository, random.usize(..n_commits), &[]).await?),
            2 => repository.commit(random),
            3 | 4 => world.decide(random).await?,
            _ => {
                repository.commit(random);
                let conflicts = world.job(repository, n_commits, &[]).await?;
                if !conflicts.is_empty() && random.bool() {
                    world.job(repository, n_commits, &conflicts).await?;
                }
            }
        }
    }
    Ok(world.seen)
}

#[tokio::test]
async fn after_a_successful_job_clients_get_what_git_has_and_nothing_of_others_is_gone() -> Result<()> {
    let mut seen = BTreeSet::new();
    for seed in 0..N_SEEDS {
        seen.extend(history(seed).await.with_context(|| format!("seed {seed}"))?);
    }
    assert_eq!(seen, EVENTS.into());
    Ok(())
}
