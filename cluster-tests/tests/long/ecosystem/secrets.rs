//! A password moves out of the configuration of running Spring applications, and then changes. Their setting `mode` stands for
//! the password, and its value `sick` for one that the database refuses.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::{Printed, rollcall_with};
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Cluster, Node};

use crate::ecosystem::app::{App, Site};
use crate::ecosystem::configurations::has_settings;
use crate::ecosystem::rollouts::{all_are_watched, watched};
use crate::ecosystem::steps::{JVM_STARTS, has_no_problems};

/// 32 bytes in Base64.
pub(super) const KEY: &str = "dGhpcnR5LXR3by1ieXRlcy1mb3ItdGhlLXRlc3RzISE=";
const PLACES: [(u8, u16); 3] = [(101, 8080), (102, 8080), (103, 8080)];
const PUT: &str = "config put watched.properties input";
const ROLL_OUT: &str =
    "config rollout start watched.properties input --health-path /actuator/health --wait 10s";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn a_password_of_spring_applications_becomes_a_secret_and_changes_without_a_restart() -> Result<()> {
    let builder = Cluster::builder(3).with_login();
    let cluster = builder.flag("--encryption-keys", KEY).start().await;
    cluster.all_vote().await;
    let (mut site, operator) = (Site::beside(&cluster, "spring").await?, Operator(cluster.node(0)));
    operator.must(PUT, "mode=first\n").await?;
    operator
        .must("rights add watched public:*:config/* r", "")
        .await?;
    operator
        .must("rights add watched public:*:naming/* rw", "")
        .await?;
    operator
        .must("rights add recipient public:*:secret/watched.properties r", "")
        .await?;
    let token = operator
        .must("tokens add watched --roles watched,recipient", "")
        .await?;
    site.log_in("spring.cloud.nacos", "watched", token.trim_end());
    let apps: Vec<_> = PLACES
        .iter()
        .map(|place| watched(&site, *place))
        .collect::<Result<_>>()?;
    let dry_run = format!("{ROLL_OUT} --dry-run");
    all_are_watched(&site, &PLACES, async || {
        operator.run(&dry_run, "mode=any\n").await
    })
    .await;

    // The applications get the same bytes from both releases of this rollout.
    let extracted = operator
        .must("secrets extract watched.properties db --key mode", "")
        .await?;
    assert_eq!(extracted, "mode=${rollcall.secret.db.1}\n");
    let rollout = operator.must(ROLL_OUT, &extracted).await?;
    assert!(rollout.contains(": promoted\n"), "{rollout}");
    assert_eq!(modes(&apps), [["first"]; 3]);
    println!("ok  spring, rollout of an extraction:\n{rollout}");

    operator
        .must(PUT, &operator.with_password("second").await?)
        .await?;
    for app in &apps {
        has_settings(app, "second", SOON).await;
    }

    let printed = operator
        .run(ROLL_OUT, &operator.with_password("sick").await?)
        .await?;
    let end = format!(
        "withdrawn at step 1 of 4: the health path fails at {}:",
        site.ip(101)
    );
    assert!(printed.code != 0 && printed.output.contains(&end), "{printed:?}");
    has_settings(&apps[0], "second", SOON).await;
    let spared = ["first", "second"];
    assert_eq!(
        modes(&apps),
        [&["first", "second", "sick", "second"][..], &spared, &spared]
    );
    println!("ok  spring, rollout of a wrong password:\n{}", printed.output);

    let rollout = operator
        .must(ROLL_OUT, &operator.with_password("third").await?)
        .await?;
    for app in &apps {
        has_settings(app, "third", SOON).await;
    }
    println!("ok  spring, rollout of a good password:\n{rollout}");

    // Once its applications are killed, the service is rightly reported as lost.
    has_no_problems(&cluster).await;
    drop(apps);
    let token = operator.must("tokens add stranger --roles watched", "").await?;
    site.log_in("spring.cloud.nacos", "stranger", token.trim_end());
    let stranger = watched(&site, (104, 8080))?;
    let status = stranger.wait_exit(JVM_STARTS).await;
    let log = stranger.log();
    assert!(!status.success() && !log.contains("has the mode"), "{log}");
    // Spring hides the message of the node.
    assert!(log.contains("does not exist"), "{log}");
    let mut n_refusals = 0.0;
    for node in cluster.nodes() {
        n_refusals += node.operator().metric("rollcall_secret_refusals_total").await?;
    }
    assert!(n_refusals > 0.0, "no node has refused the secret");
    println!("ok  spring, secrets: an application without the permission does not start");
    Ok(())
}

/// The values that each application had, at its start and after each refresh.
fn modes(apps: &[App]) -> Vec<Vec<String>> {
    let of = |app: &App| {
        let log = app.log();
        let modes = log.lines().filter_map(|line| line.strip_prefix("has the mode "));
        modes.map(str::to_owned).collect()
    };
    apps.iter().map(of).collect()
}

/// Runs commands at a node.
struct Operator<'a>(&'a Node);

impl Operator<'_> {
    /// Runs a command, with this text in the file `input`.
    async fn run(&self, command: &str, input: &str) -> Result<Printed> {
        std::fs::write(self.0.dir().join("input"), input)?;
        rollcall_with(self.0, TOKEN_FILE, &command.split(' ').collect::<Vec<_>>()).await
    }

    /// Returns the output of a command that must succeed. Commands for secrets also give advice on standard error.
    async fn must(&self, command: &str, input: &str) -> Result<String> {
        let printed = self.run(command, input).await?;
        ensure!(printed.code == 0, "{command}: {printed:?}");
        Ok(printed.output)
    }

    /// Adds a version of the secret, and returns a content that names it.
    async fn with_password(&self, password: &str) -> Result<String> {
        let set = "secrets set watched.properties db --value-file input";
        Ok(format!("mode={}", self.must(set, password).await?))
    }
}
