//! Runs the official clients against configurations with secrets. They log in with a machine token at the first of three nodes,
//! and an operator works at the second. Each session reads and listens to the configuration of its own name.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Cluster, eventually};
use md5::{Digest, Md5};
use tokio::time::sleep;

use super::{Program, command_of};

/// Has the permission, and runs while its password is extracted.
const PERMITTED: &str = "permitted.properties";
/// Has the permission, and starts after the extraction.
const PERMITTED_LATE: &str = "permitted-late.properties";
/// Lacks the permission, and runs while its password is extracted.
const DENIED: &str = "denied.properties";
/// Lacks the permission, and starts after the extraction.
const DENIED_LATE: &str = "denied-late.properties";
const SESSIONS: [&str; 4] = [PERMITTED, PERMITTED_LATE, DENIED, DENIED_LATE];

const NAMESPACE: &str = "dev";
/// 32 bytes in Base64.
const KEY: &str = "dGhpcnR5LXR3by1ieXRlcy1mb3ItdGhlLXRlc3RzISE=";
/// The start of each reference.
const REFERENCE: &str = "${rollcall.secret.";
const FIRST: &str = "password=first-value";
const SECOND: &str = "password=second-value";

/// Longer than a long poll, and than the timers by which clients listen again.
const IDLE: Duration = Duration::from_secs(12);
/// Most requests to listen that an idle session makes in [`IDLE`]: one after its last query, and one at each tick of the
/// fastest timer, that of 5 s in Python over gRPC.
const IDLE_LISTENS: u64 = 4;
/// Longest time until a client has reconnected, or has heard of a change.
const PATIENCE: Duration = Duration::from_mins(1);
/// Pause between two questions to a program.
const PAUSE: Duration = Duration::from_millis(100);

#[tokio::test]
async fn the_python_sdk_gets_secrets_over_grpc() -> Result<()> {
    run("python-grpc").await
}

#[tokio::test]
async fn the_python_sdk_gets_secrets_over_http() -> Result<()> {
    // This client reads before it listens, and adds no listener if that is refused.
    run_with("python-http", &[DENIED]).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_go_sdk_gets_secrets() -> Result<()> {
    run("go").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_1_gets_secrets() -> Result<()> {
    run("java-1").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_2_gets_secrets() -> Result<()> {
    run("java-2").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_3_gets_secrets() -> Result<()> {
    run("java-3").await
}

async fn run(client: &'static str) -> Result<()> {
    run_with(client, &[DENIED, DENIED_LATE]).await
}

/// `denied` are the sessions that listen without the permission.
async fn run_with(client: &'static str, denied: &[&str]) -> Result<()> {
    let mut test = Test::start(client).await?;
    let listening = [&[PERMITTED, PERMITTED_LATE], denied].concat();
    for name in SESSIONS {
        test.put(name, FIRST).await?;
    }
    for name in [PERMITTED, PERMITTED_LATE] {
        test.permit(name).await?;
    }
    let token = test.rollcall("tokens add robot --roles robot").await?;
    test.cluster.all_vote().await;
    for name in [PERMITTED, DENIED] {
        assert_eq!(test.begin(name, &token).await?, format!("done {FIRST}"));
        test.is_current(name, FIRST).await;
    }
    test.idles("with plain contents").await?;
    // Some clients call a new listener with the content that they find.
    let mut heard = test.heard_by_all(&[PERMITTED, DENIED]).await?;

    for name in SESSIONS {
        let extract = format!("secrets extract -n {NAMESPACE} {name} db --key password");
        let content = test.rollcall(&extract).await?;
        assert_eq!(content, stored(1));
        test.put(name, &content).await?;
    }
    test.cluster.all_vote().await;
    assert_eq!(test.begin(PERMITTED_LATE, &token).await?, format!("done {FIRST}"));
    let refused = test.begin(DENIED_LATE, &token).await?;
    println!("{client}: a read without the permission gives: {refused}");
    assert!(
        refused.starts_with("error ") && !refused.contains("password="),
        "{refused}"
    );
    test.all_listen(1, denied).await;
    test.idles("after the extraction").await?;
    assert_eq!(test.heard_by_all(&[PERMITTED, DENIED]).await?, heard);
    heard = test.heard_by_all(&listening).await?;
    assert!(
        heard[1].iter().all(|text| text == FIRST) && heard[3..].iter().all(Vec::is_empty),
        "{heard:?}"
    );
    test.no_client_is_asked_for_its_content().await?;

    for name in SESSIONS {
        test.change_password(name).await?;
    }
    test.all_listen(2, denied).await;
    let refused = test.program.ask(&format!("read {DENIED}")).await?;
    assert!(
        !refused.contains(SECOND) && !refused.contains(REFERENCE),
        "{refused}"
    );
    test.idles("after a new version").await?;
    heard[..2].iter_mut().for_each(|texts| texts.push(SECOND.into()));
    assert_eq!(test.heard_by_all(&listening).await?, heard);

    test.cluster.node(0).restart();
    test.cluster.ready().await;
    test.cluster.all_vote().await;
    test.all_listen(2, denied).await;
    test.idles("after a restart of their node").await?;
    assert_eq!(test.heard_by_all(&listening).await?, heard);
    assert_eq!(test.local_copies(DENIED)?, [FIRST]);

    let granted = Instant::now();
    for name in denied {
        test.permit(name).await?;
    }
    for name in denied {
        test.hears(name, SECOND).await?;
        test.is_current(name, &stored(2)).await;
    }
    println!(
        "{client}: has the content {:.1?} after the permission",
        granted.elapsed()
    );
    test.idles("with the permission").await?;
    heard[2..].iter_mut().for_each(|texts| texts.push(SECOND.into()));
    assert_eq!(test.heard_by_all(&listening).await?, heard);
    test.no_file_has_a_reference()
}

/// The content that names this version of the secret.
fn stored(version: u32) -> String {
    format!("password={REFERENCE}db.{version}}}")
}

struct Test {
    client: &'static str,
    program: Program,
    cluster: Cluster,
}

impl Test {
    async fn start(client: &'static str) -> Result<Self> {
        let command = command_of(&format!("{client}-login"))?;
        let builder = Cluster::builder(3).with_login();
        let cluster = builder.flag("--encryption-keys", KEY).start().await;
        cluster.all_vote().await;
        let test = Test {
            client,
            program: Program::start(&command, &cluster)?,
            cluster,
        };
        test.rollcall(&format!("namespaces add {NAMESPACE}")).await?;
        test.rollcall(&format!("rights add robot {NAMESPACE}:*:config/* r"))
            .await?;
        Ok(test)
    }

    /// Runs a command of the operator, and returns its output. Commands for secrets also give advice on standard error.
    async fn rollcall(&self, command: &str) -> Result<String> {
        let words: Vec<_> = command.split(' ').collect();
        let printed = rollcall_with(self.cluster.node(1), TOKEN_FILE, &words).await?;
        ensure!(printed.code == 0, "{command}: {printed:?}");
        Ok(printed.output.trim_end().to_owned())
    }

    async fn put(&self, name: &str, content: &str) -> Result<()> {
        std::fs::write(self.cluster.node(1).dir().join("content"), content)?;
        // What a client does once it is cut off is the subject of these tests.
        let flags = if name == DENIED {
            " --allow cut-off-listeners"
        } else {
            ""
        };
        self.rollcall(&format!("config put -n {NAMESPACE} {name} content{flags}"))
            .await?;
        Ok(())
    }

    async fn permit(&self, name: &str) -> Result<()> {
        self.rollcall(&format!("rights add robot {NAMESPACE}:*:secret/{name} r"))
            .await?;
        Ok(())
    }

    /// Adds the value of [`SECOND`] as a version, and publishes its reference.
    async fn change_password(&self, name: &str) -> Result<()> {
        std::fs::write(self.cluster.node(1).dir().join("value"), "second-value\n")?;
        let set = format!("secrets set -n {NAMESPACE} {name} db --value-file value");
        let reference = self.rollcall(&set).await?;
        self.put(name, &format!("password={reference}")).await
    }

    /// Lets a new session read and listen. Returns the answer to the read.
    async fn begin(&mut self, name: &str, token: &str) -> Result<String> {
        self.program
            .must(&format!("connect {name} {NAMESPACE} robot {token}"))
            .await?;
        let read = self.program.ask(&format!("read {name}")).await?;
        let listen = self.program.ask(&format!("listen {name}")).await?;
        ensure!(
            listen.starts_with("done ") || read.starts_with("error "),
            "{name}: {listen}"
        );
        Ok(read)
    }

    /// The contents with which the listener of a session was called. Each language prints a list in its own way.
    async fn heard(&mut self, name: &str) -> Result<Vec<String>> {
        let answer = self.program.must(&format!("heard {name}")).await?;
        let list = answer.trim_start_matches("done ").trim_matches(['[', ']']);
        let texts = list.split(' ').filter(|_| !list.is_empty());
        Ok(texts
            .map(|text| text.trim_matches([',', '\'']).to_owned())
            .collect())
    }

    async fn heard_by_all(&mut self, names: &[&str]) -> Result<Vec<Vec<String>>> {
        let mut all = Vec::new();
        for name in names {
            all.push(self.heard(name).await?);
        }
        Ok(all)
    }

    async fn hears(&mut self, name: &str, content: &str) -> Result<()> {
        let start = Instant::now();
        while !self.heard(name).await?.iter().any(|text| text == content) {
            ensure!(start.elapsed() < PATIENCE, "{name} is not told of {content}");
            sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Waits until the configuration has listeners, and this field of each has this value.
    async fn listeners_have(&self, name: &str, field: &str, wanted: &str) {
        let operator = self.cluster.node(1).operator();
        let path = format!("/rollcall/v1/configuration/listeners?namespace={NAMESPACE}&name={name}");
        eventually(
            &format!("the listener of {name} has the {field} {wanted}"),
            PATIENCE,
            || async {
                let page = operator.get_json(&path).await?;
                let listeners = page["items"].as_array().context("no items")?;
                let all_have = listeners.iter().all(|listener| listener[field] == wanted);
                ensure!(all_have && !listeners.is_empty(), "{page}");
                Ok(())
            },
        )
        .await;
    }

    /// Waits until the listener of a session is listed with the MD5 of this stored content.
    async fn is_current(&self, name: &str, content: &str) {
        let md5 = u128::from_be_bytes(Md5::digest(content).into());
        self.listeners_have(name, "md5", &format!("{md5:032x}")).await;
        self.listeners_have(name, "state", "current").await;
    }

    /// Waits until the sessions with the permission have this version, and the others are listed as denied.
    async fn all_listen(&self, version: u32, denied: &[&str]) {
        for name in [PERMITTED, PERMITTED_LATE] {
            self.is_current(name, &stored(version)).await;
        }
        for name in denied {
            self.listeners_have(name, "state", "secretsDenied").await;
        }
    }

    /// The numbers of queries and of requests to listen, at all nodes.
    async fn requests(&self) -> Result<(u64, u64)> {
        let mut pages = String::new();
        for node in self.cluster.nodes() {
            let reply = node.operator().call("GET /nacos/actuator/prometheus").await?;
            pages += &reply.with_status(200)?.text;
        }
        let sum = |metric: &str, label: &str| -> u64 {
            let lines = pages
                .lines()
                .filter(|line| line.starts_with(metric) && line.contains(label));
            lines
                .filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok())
                .sum::<f64>() as u64
        };
        let listens = sum(
            "grpc_server_requests_seconds_count",
            "\"ConfigBatchListenRequest\"",
        ) + sum(
            "http_server_requests_seconds_count",
            "\"/v1/cs/configs/listener\"",
        );
        Ok((sum("nacos_monitor", "\"getConfig\""), listens))
    }

    /// Checks that the sessions make no query for a while, and listen no more often than their timers tell them.
    async fn idles(&self, when: &str) -> Result<()> {
        let before = self.requests().await?;
        sleep(IDLE).await;
        let after = self.requests().await?;
        let (n_queries, n_listens) = (after.0 - before.0, after.1 - before.1);
        let counted = format!("{when}: {n_queries} queries and {n_listens} requests to listen in {IDLE:?}");
        println!("{}: {counted}", self.client);
        ensure!(after.1 > 0, "the metrics count no request to listen");
        ensure!(
            n_queries == 0 && n_listens <= IDLE_LISTENS * SESSIONS.len() as u64,
            "{counted}"
        );
        Ok(())
    }

    /// Java clients would answer these calls with the whole content.
    async fn no_client_is_asked_for_its_content(&self) -> Result<()> {
        let operator = self.cluster.node(0).operator();
        let path = format!("/rollcall/v1/configuration/listeners?namespace={NAMESPACE}&name={PERMITTED}");
        let listeners = operator.get_json(&path).await?;
        let ip = listeners["items"][0]["ip"].as_str().context("no listener")?;
        for start in ["v1/cs/metrics/current?group", "v3/admin/cs/metrics/ip?groupName"] {
            let request = format!(
                "GET /nacos/{start}=DEFAULT_GROUP&namespaceId={NAMESPACE}&dataId={PERMITTED}&ip={ip}"
            );
            let reply = operator.call(&request).await?.with_status(403)?;
            ensure!(reply.text.contains("does not ask clients"), "{reply:?}");
        }
        Ok(())
    }

    /// The contents of the files in which the client keeps a configuration.
    fn local_copies(&self, name: &str) -> Result<Vec<String>> {
        let mut copies = Vec::new();
        for file in files_below(self.program.scratch.path())? {
            if file
                .file_name()
                .is_some_and(|it| it.to_string_lossy().starts_with(name))
            {
                copies.push(std::fs::read_to_string(file)?);
            }
        }
        // Files for the keys of encrypted contents are empty.
        copies.retain(|copy| !copy.is_empty());
        Ok(copies)
    }

    fn no_file_has_a_reference(&self) -> Result<()> {
        for file in files_below(self.program.scratch.path())? {
            let has_one = String::from_utf8_lossy(&std::fs::read(&file)?).contains(REFERENCE);
            ensure!(!has_one, "{} has a reference", file.display());
        }
        Ok(())
    }
}

fn files_below(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            files.extend(files_below(&path)?);
        } else if path.is_file() {
            files.push(path);
        }
    }
    Ok(files)
}
