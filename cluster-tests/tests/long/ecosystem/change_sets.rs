//! Spring Boot applications whose setting `mode` is made of two files.

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::{TOKEN_FILE, password_of};
use cluster_tests::{Cluster, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use crate::ecosystem::app::{App, Site};
use crate::ecosystem::configurations::has_settings;
use crate::ecosystem::rollouts::{all_are_watched, watched_with};
use crate::ecosystem::steps::JVM_STARTS;

/// The modes that an application has had, without repetitions.
fn modes(app: &App) -> Vec<String> {
    let log = app.log();
    let mut modes = Vec::from_iter(
        log.lines()
            .filter_map(|line| Some(line.strip_prefix("has the mode ")?.to_owned())),
    );
    modes.dedup();
    modes
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn a_spring_application_has_both_files_of_a_set_or_neither() -> Result<()> {
    let cluster = Cluster::builder(3).with_login().start().await;
    cluster.all_vote().await;
    let (mut site, node) = (Site::beside(&cluster, "spring").await?, cluster.node(0));
    let http = node.operator();
    http.add_user("shop", &[("public:*:*", "rw")]).await?;
    site.log_in("spring.cloud.nacos", "shop", &password_of("shop"));
    let post = async |path: &str, halves: [&str; 2], mut body: Value| {
        let listed = http.get_json("/rollcall/v1/configurations").await?;
        let mut items = Vec::new();
        for (index, (key, value)) in ["first", "second"].into_iter().zip(halves).enumerate() {
            let base = listed["items"][index]["version"].as_str().unwrap_or("0");
            items.push(json!({"name": format!("{key}.properties"), "content": format!("{key}={value}"), "baseVersion": base}));
        }
        items.push(
            json!({"name": "unheard.properties", "content": format!("a={}", halves[0]), "baseVersion": "0"}),
        );
        items.truncate(if path == "changes" { 2 } else { 3 });
        body["items"] = items.into();
        http.send(
            http.request(Method::POST, &format!("/rollcall/v1/{path}"))
                .json(&body),
        )
        .await?
        .json()
    };
    post("changes", ["0", "0"], json!({})).await?;
    let places = [(101, 8080), (102, 8080)];
    let more = [
        "--spring.config.import=nacos:first.properties,nacos:second.properties",
        "--mode=${first}${second}",
    ];
    let apps = [
        watched_with(&site, places[0], &more)?,
        watched_with(&site, places[1], &more)?,
    ];
    std::fs::write(node.dir().join("new"), "first=any")?;
    let dry_run = "config rollout start first.properties new --health-path /actuator/health --dry-run";
    let dry_run = Vec::from_iter(dry_run.split(' '));
    all_are_watched(&site, &places, async || {
        rollcall_with(node, TOKEN_FILE, &dry_run).await
    })
    .await;

    for round in (1..10).map(|round| round.to_string()) {
        post("changes", [&round, &round], json!({})).await?;
        for app in &apps {
            // Each file causes a refresh. One that is under way when the next set comes can read a file of each.
            eventually("both refreshes", JVM_STARTS, || async {
                let n_refreshes = app.log().matches(&format!("has the mode {round}{round}")).count();
                ensure!(n_refreshes == 2, "{:?}", modes(app));
                Ok(())
            })
            .await;
        }
    }
    let whole = Vec::from_iter((0..10).map(|round| round.to_string().repeat(2)));
    assert_eq!(apps.each_ref().map(modes), [whole.clone(), whole.clone()]);

    // Only both halves together fail the health path.
    let plan = json!({"plan": {"steps": ["1"], "wait": "10m", "healthPath": "/actuator/health"}});
    post("rollout?name=first.properties", ["si", "ck"], plan).await?;
    eventually("the withdrawal", JVM_STARTS, || async {
        let rollout = http
            .get_json("/rollcall/v1/rollout?name=second.properties")
            .await?;
        ensure!(
            rollout["state"] == "withdrawn" && rollout["finding"]["cause"] == "healthPath",
            "{rollout}"
        );
        Ok(())
    })
    .await;
    for app in &apps {
        has_settings(app, "99", JVM_STARTS).await;
    }
    let mut later = apps.each_ref().map(|app| modes(app).split_off(whole.len()));
    later.sort();
    assert_eq!(later, [vec![], vec!["sick", "99"]]);
    assert_eq!(http.get_json("/rollcall/v1/configurations").await?["total"], 2);
    Ok(())
}
