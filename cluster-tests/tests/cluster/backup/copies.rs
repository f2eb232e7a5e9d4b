//! Copies of a cluster, made as the manual says, reach neither the webhooks nor the instances of the original.

use std::io::ErrorKind;
use std::net::TcpListener;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, Node, eventually};

use crate::backup::manual::{recipe, section, shell};

const PAGE: &str = "operate/backup.md";

/// A port that only notes whether somebody has connected.
struct Neighbour(TcpListener);

impl Neighbour {
    fn new() -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        listener.set_nonblocking(true)?;
        Ok(Neighbour(listener))
    }

    /// Since the last call.
    fn was_reached(&self) -> bool {
        let has_caller = || {
            !self
                .0
                .accept()
                .is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
        };
        (0..1000).take_while(|_| has_caller()).count() > 0
    }

    async fn is_reached(&self, what: &str) {
        eventually(what, 3 * SOON, || async {
            self.was_reached().then_some(()).context("no connection")
        })
        .await;
    }
}

/// A cluster that has saved the file `saved`, and has stopped. So whoever reaches its neighbours is a copy.
struct Production {
    cluster: Cluster,
    chat: Neighbour,
    database: Neighbour,
}

impl Production {
    async fn saved_by(command: &str) -> Result<Self> {
        let cluster = Cluster::builder(1).with_login().start().await;
        let chat = Neighbour::new()?;
        let database = Neighbour::new()?;
        let node = cluster.node(0);
        let http = node.operator();
        http.eventually_publish("g", "kept", "text").await;
        http.add_user("anna", &[("public:*:*", "r")]).await?;
        let port = database.0.local_addr()?.port();
        let instance = format!("serviceName=database&ip=127.0.0.1&port={port}&ephemeral=false");
        http.call(&format!("POST /nacos/v1/ns/instance?{instance}"))
            .await?
            .ok()?;
        let steps = format!(
            "for name in chat retired; do rollcall webhooks add $name http://{}/ 2>&1; done
            rollcall webhooks disable retired
            {}",
            chat.0.local_addr()?,
            command.replace("FILE", "saved")
        );
        shell(node, &steps).await?.ok()?;
        node.kill();
        chat.was_reached();
        database.was_reached();
        Ok(Production {
            cluster,
            chat,
            database,
        })
    }

    /// Restores the file at a copy, and changes a configuration there. Returns what the restore has printed.
    async fn restore(&self, copy: &Node, command: &str) -> Result<String> {
        std::fs::copy(self.cluster.node(0).dir().join("saved"), copy.dir().join("saved"))?;
        let printed = shell(copy, &command.replace("FILE", "saved")).await?.ok()?;
        ensure!(shell(copy, "rollcall config get kept -g g").await?.ok()? == "text");
        copy.operator().eventually_publish("g", "kept", "changed").await;
        Ok(printed)
    }

    async fn is_left_alone_by(&self, copy: &Node) -> Result<()> {
        eventually("the turn of the health check", 3 * SOON, || async {
            let page = copy.operator().call("GET /nacos/actuator/prometheus").await?.text;
            let mut results = page
                .lines()
                .filter(|line| line.starts_with("rollcall_probe_results_total"));
            ensure!(results.any(|line| !line.ends_with(" 0")));
            Ok(())
        })
        .await;
        ensure!(!self.database.was_reached());
        ensure!(!self.chat.was_reached());
        Ok(())
    }
}

async fn with_documented_settings() -> Result<Cluster> {
    let text = section(PAGE, "Copy production")?;
    let block = text.split("```").find_map(|block| block.strip_prefix("toml"));
    let mut builder = Cluster::builder(1).with_login();
    for (key, value) in block.context("no settings")?.parse::<toml::Table>()? {
        builder = builder.flag(
            &format!("--{}", key.replace('_', "-")),
            value.as_str().context("no text")?,
        );
    }
    Ok(builder.start().await)
}

async fn held_webhooks(node: &Node) -> Result<Option<String>> {
    let overview = node.operator().get_json("/rollcall/v1/overview").await?;
    let mut problems = overview["problems"].as_array().context("no problems")?.iter();
    let held = problems.find(|problem| problem["kind"] == "webhooksHeld");
    Ok(held
        .and_then(|problem| problem["message"].as_str())
        .map(str::to_owned))
}

/// DE-4
#[tokio::test]
async fn restored_webhooks_send_nothing_and_are_a_problem_until_an_administrator_decides() -> Result<()> {
    let production = Production::saved_by("rollcall backup --with-hashes FILE").await?;
    let copy = Cluster::builder(1).with_login().start().await;
    let node = copy.node(0);
    let printed = production.restore(node, "rollcall restore FILE").await?;
    production.database.is_reached("the health check").await;
    ensure!(!production.chat.was_reached());
    ensure!(printed.contains("webhooks left off: chat. "), "{printed}");
    let status = shell(node, "rollcall status --exit-code").await?;
    ensure!(
        status.code == 1 && status.output.contains("restored webhooks send nothing: chat"),
        "{status:?}"
    );

    shell(node, "rollcall webhooks disable chat").await?.ok()?;
    assert_eq!(held_webhooks(node).await?, None);
    let again = "rollcall webhooks remove chat; rollcall restore --merge saved";
    shell(node, again).await?.ok()?;
    assert_eq!(held_webhooks(node).await?.as_deref(), Some("chat"));
    shell(node, "rollcall webhooks enable chat").await?.ok()?;
    assert_eq!(held_webhooks(node).await?, None);

    // A merge stops no webhook that is running.
    let printed = shell(node, "rollcall restore --merge saved").await?.ok()?;
    ensure!(printed.contains("webhooks left alone: chat. "), "{printed}");
    node.operator().eventually_publish("g", "kept", "once more").await;
    production.chat.is_reached("the webhook").await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn on_request_a_restore_switches_webhooks_on_and_names_them() -> Result<()> {
    let production = Production::saved_by("rollcall backup FILE").await?;
    let copy = Cluster::builder(1).with_login().start().await;
    let printed = production
        .restore(copy.node(0), "rollcall restore --enable-webhooks FILE")
        .await?;
    ensure!(printed.contains("webhooks switched on: chat. "), "{printed}");
    production.chat.is_reached("the webhook").await;
    production.database.is_reached("the health check").await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_drill_reaches_nothing_of_production() -> Result<()> {
    let commands = recipe(PAGE, "A restore drill")?;
    let production = Production::saved_by(&commands[0]).await?;
    let copy = with_documented_settings().await?;
    let node = copy.node(0);
    let printed = production.restore(node, &commands[1]).await?;
    ensure!(
        printed.contains("webhooks left off: chat. ") && printed.contains("health_check_networks"),
        "{printed}"
    );
    ensure!(
        !printed.contains("left out") && !printed.contains("warning"),
        "{printed}"
    );
    node.http().token_of("anna").await?;
    let chat = &node.operator().get_json("/rollcall/v1/webhooks").await?["items"][0];
    ensure!(
        chat["name"] == "chat" && chat["enabled"] == false && chat["queued"] == 0,
        "{chat}"
    );
    let tested = shell(
        node,
        "rollcall webhooks enable chat; rollcall webhooks test chat 2>&1",
    )
    .await?;
    ensure!(
        tested.code == 1 && tested.output.contains("webhook_networks"),
        "{tested:?}"
    );
    production.is_left_alone_by(node).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_staging_cluster_gets_no_webhook_and_no_password_of_production() -> Result<()> {
    let commands = recipe(PAGE, "Fill a staging cluster")?;
    let production = Production::saved_by(&commands[0]).await?;
    let copy = with_documented_settings().await?;
    let node = copy.node(0);
    node.operator()
        .eventually_publish("g", "kept", "of staging")
        .await;
    production.restore(node, &commands[1]).await?;
    node.http().token_of("nacos").await?;
    ensure!(node.http().token_of("anna").await.is_err());
    let webhooks = node.operator().get_json("/rollcall/v1/webhooks").await?;
    ensure!(webhooks["items"] == serde_json::json!([]), "{webhooks}");
    production.is_left_alone_by(node).await
}
