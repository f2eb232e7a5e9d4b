//! Who may do what: the narrow token of an application, an auditor, and a session that is signed out.

use anyhow::{Context, Result, ensure};
use cluster_tests::{Client, ClientOptions, ConfigurationListener, Http, Node};
use futures_util::future::join_all;
use reqwest::{Method, RequestBuilder};
use serde_json::json;
use tokio::time::{sleep, timeout};

use crate::combined::judge::Judge;
use crate::combined::stage::{CALLER, N_MEMBERS, REQUEST_TIMEOUT, Stage};
use crate::combined::timeline::{Limits, after, secs, until};

/// The file that each application may read.
const SHARED: &str = "application.yml";

async fn nameless_listener(node: &Node, token: &str) -> Result<Client> {
    let mut options = ClientOptions::default();
    options.setup["labels"]["AppName"] = "unknown".into();
    let client = Client::connect_with(node.grpc_address(), options).await?;
    client.connection().use_token(token);
    let key = json!({"dataId": SHARED, "group": "DEFAULT_GROUP", "tenant": "", "md5": ""});
    client.listen(&[key]).await?;
    Ok(client)
}

/// No node lets the token read the file of another application, and afterwards each lists a nameless client under its name.
pub(super) async fn application_token(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    const OWN: &str = "pay.yml";
    const FOREIGN: &str = "stock.yml";
    let west = &stage.west;
    west.publish(0, OWN, "of: pay").await?;
    west.publish(0, FOREIGN, "of: stock").await?;
    let token = &west.operate("tokens add-app pay").await?;
    let servers = west.servers(stage.victim);
    let listener = ConfigurationListener::start_as(servers, &[OWN.into()], CALLER, Some(token), secs(1));
    until(|| listener.text(OWN).is_some()).await;
    judge.is_set_up.set(true);
    judge.is_busy.set(true);
    let strangers = (0..N_MEMBERS).map(|node| async move {
        let http = west.http(node).with_token(token);
        let path = format!("/nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId={FOREIGN}");
        loop {
            let read = timeout(REQUEST_TIMEOUT, http.send(http.request(Method::GET, &path)));
            if matches!(read.await, Ok(Ok(reply)) if reply.status == 200) {
                judge.fail(&format!("node {node}"), "serves the file of another application");
            }
            sleep(secs(3)).await;
        }
    });
    let is_named = async |node| {
        let path = format!("/rollcall/v1/configuration/listeners?name={SHARED}");
        let listeners = west.http(node).get_json(&path).await?;
        ensure!(listeners["items"][0]["application"] == "pay", "{listeners}");
        Ok(())
    };
    let afterwards = async {
        after(&stage.timeline.repaired, secs(60)).await;
        judge.check("the listener", listener.check());
        let _client = nameless_listener(stage.failing_node(), token).await?;
        for node in 0..N_MEMBERS {
            judge.check(&format!("the list of node {node}"), is_named(node).await);
        }
        Ok(())
    };
    tokio::select! {
        result = afterwards => result,
        _ = join_all(strangers) => Ok(()),
    }
}

/// Afterwards an auditor finds a change of another node at each node, and still may not read the users.
pub(super) async fn auditor(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    const DATA_ID: &str = "audited.properties";
    let Stage { west, timeline, .. } = stage;
    let token = west.operate("tokens add auditor --roles ROLE_AUDITOR").await?;
    judge.is_set_up.set(true);
    judge.is_busy.set(true);
    // A backup has no audit log.
    let moment = match timeline.limits.loses_lists {
        true => after(&timeline.repaired, secs(20)),
        false => after(&timeline.announced, secs(0)),
    };
    moment.await;
    west.publish(stage.bystander(), DATA_ID, "a=b").await?;
    after(&timeline.repaired, secs(30)).await;
    let audits = async |http: Http| {
        let path = format!("/rollcall/v1/audit?namespace=public&text={DATA_ID}");
        let found = http.get_json(&path).await?;
        ensure!(found["items"][0]["who"] == "user shop", "{found}");
        let users = http.send(http.request(Method::GET, "/rollcall/v1/users"));
        users.await?.with_status(403).map(drop)
    };
    for node in 0..N_MEMBERS {
        let result = audits(west.http(node).with_token(&token)).await;
        judge.check(&format!("node {node}"), result);
    }
    Ok(())
}

/// A request as the console sends it.
fn from_console(node: &Node, method: Method, path: &str) -> RequestBuilder {
    let request = node.http().request(method, &format!("/rollcall/v1/{path}"));
    request.header("X-Rollcall-Request", "1").timeout(REQUEST_TIMEOUT)
}

/// One of two sessions is signed out during the failure, or before an outage. Afterwards each node refuses that one alone.
pub(super) async fn signing_out(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let Stage { west, timeline, .. } = stage;
    let bystander = west.cluster.node(stage.bystander());
    let sign_in = async || {
        let request = from_console(bystander, Method::POST, "session");
        let response = request.json(&json!({"token": west.machine_token})).send().await?;
        let set = response
            .headers()
            .get("set-cookie")
            .context("no cookie")?
            .to_str()?;
        anyhow::Ok(set.split(';').next().unwrap_or(set).to_owned())
    };
    let (ended, kept) = (sign_in().await?, sign_in().await?);
    judge.is_set_up.set(true);
    judge.is_busy.set(true);
    // A backup has no ended sessions.
    let moment = match timeline.limits {
        Limits {
            loses_lists: true, ..
        } => after(&timeline.repaired, secs(20)),
        Limits { is_outage: true, .. } => after(&timeline.announced, secs(0)),
        _ => after(&timeline.began, secs(10)),
    };
    moment.await;
    let sign_out = from_console(bystander, Method::DELETE, "session").header("Cookie", &ended);
    sign_out.timeout(secs(30)).send().await?.error_for_status()?;
    after(&timeline.repaired, secs(30)).await;
    let answers = async |node, cookie: &str, status: u16| {
        let request = from_console(west.cluster.node(node), Method::GET, "namespaces");
        let found = request.header("Cookie", cookie).send().await?.status();
        ensure!(found == status, "gets {found}");
        Ok(())
    };
    for node in 0..N_MEMBERS {
        judge.check(
            &format!("the other session at node {node}"),
            answers(node, &kept, 200).await,
        );
        judge.check(
            &format!("the ended session at node {node}"),
            answers(node, &ended, 401).await,
        );
    }
    Ok(())
}
