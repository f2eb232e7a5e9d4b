//! Runs the cases of one file in order, on new nodes.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::speed::{SOON, deadline};
use cluster_tests::wait::{PAUSE, try_eventually};
use cluster_tests::{Cluster, ClusterBuilder};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::case::{Call, Case};
use crate::compare::{Comparison, compare};
use crate::files;
use crate::grpc::Connection;
use crate::http::{PROXY, Replayer};
use crate::logins;
use crate::long_poll::{self, Meanwhile};
use crate::node_clock::NodeClock;
use crate::placeholders::{Ids, filled};
use crate::pushes::check_last;
use crate::recorder::{self, Before, SET_UP};
use crate::udp::{self, Ports};

/// Time for a server to notice a closed connection.
const SETTLED_WITHIN: Duration = Duration::from_secs(2);

/// Time in cases that cannot be finished, after which a file is given up. Each of its hundreds of cases could wait for a hung node.
const MOST_UNFINISHED: Duration = Duration::from_mins(2);

/// In this case the recorder listened to A, and B was asked to move. So the whole time must pass.
const LISTENED_WHOLE: &str = "A after count 2 without acks: both get a reset";

/// The first case of a file that was recorded on another server, and a flag of that server.
const OTHER_SERVER: (&str, &str, [&str; 2]) = (
    "grpc_loader",
    "limit 2: first connection",
    ["--connection-limit", "2"],
);

/// The only persistent instance that nodes check, because a case waits for the result. Nobody listens at the recorded addresses,
/// and the first check comes at any moment. So a checked instance may be unhealthy in any answer.
const CHECKED: &str = "127.5.0.7/32";
/// The only other answer with the health of this instance: file, case and pointer.
const BEFORE_OR_AFTER_CHECK: [&str; 3] = [
    "http_v1_persistent",
    "persistent register twice: detail",
    "/response/body/healthy",
];

/// A recorded client does not try again, so no node may refuse as overloaded.
fn nodes(n_nodes: usize, clock: &NodeClock) -> ClusterBuilder {
    // The recordings have placeholders such as `one` under the type `json`, and the cases after them need these contents.
    let builder = Cluster::builder(n_nodes)
        .flag("--busy-after", "0s")
        .flag("--configuration-syntax", "warn");
    (0..n_nodes).fold(builder, |builder, node| builder.clock(node, &clock.0))
}

/// Returns the answers to all cases of a file, with the recorded ones. Calls `before_wait` before each case that waits.
///
/// # Errors
/// A client cannot be set up, too many cases hang, or datagrams are left over.
pub(crate) async fn replay(
    file: &'static str,
    cases: Vec<Case>,
    clock: NodeClock,
    before_wait: impl Fn(),
) -> Result<Vec<(Case, Comparison)>> {
    let is_about_configurations = files::is_about_configurations(file);
    let mut cluster = nodes(if file == "http_cluster_of_three" { 3 } else { 1 }, &clock);
    if is_about_configurations {
        cluster = cluster.flag("--trusted-proxies", &PROXY.to_string());
    }
    let cluster = logins::settings(files::script(file), cluster)
        .flag("--health-check-networks", CHECKED)
        .start()
        .await;
    cluster.all_vote().await;
    let mut run = Run {
        file: files::script(file),
        client: if files::is_later_release(file) {
            "Nacos-Java-Client:v3.0.3"
        } else {
            "Nacos-Java-Client:v2.5.1"
        },
        ports: Ports::new(),
        http: Replayer::new(cluster.nodes(), is_about_configurations)?,
        cluster,
        connections: BTreeMap::new(),
        captured: logins::made_tokens()?,
        settles_until: clock.now(),
        clock,
    };
    if run.file == "grpc_detection" {
        // Both connections were idle for the same time.
        run.connection("A").await?;
        run.connection("B").await?;
    }
    let (mut out, mut unfinished) = (Vec::new(), Duration::ZERO);
    for mut case in cases {
        if [file, case.name.as_str()] == BEFORE_OR_AFTER_CHECK[..2] {
            case.volatile.push(BEFORE_OR_AFTER_CHECK[2].into());
        }
        if (file, case.name.as_str()) == (OTHER_SERVER.0, OTHER_SERVER.1) {
            let [flag, value] = OTHER_SERVER.2;
            run.connections.clear();
            run.clock = NodeClock(run.clock.0.prepare_another()?);
            run.cluster = nodes(1, &run.clock).flag(flag, value).start().await;
            run.http = Replayer::new(run.cluster.nodes(), is_about_configurations)?;
        }
        if !case.waiting_time().is_zero() {
            before_wait();
        }
        if !case.wait.is_zero() {
            run.clock.sleep(case.wait).await?;
        }
        let began = Instant::now();
        let comparison = match run.case(&case).await {
            Ok(comparison) => comparison,
            // A case that could not be finished differs, and the others still count.
            Err(error) => {
                unfinished += began.elapsed();
                ensure!(
                    unfinished < MOST_UNFINISHED,
                    "given up at {}: {error:#}",
                    case.name
                );
                compare(&case, &json!({ "failed": format!("{error:#}") }))
            }
        };
        out.push((case, comparison));
    }
    let left_over = run.ports.left_over();
    ensure!(left_over.is_empty(), "too many datagrams: {left_over:?}");
    Ok(out)
}

/// True for an answer that has a member which is not up, or that lacks the part of one.
fn shows_doubt(answer: &Value) -> bool {
    match answer {
        Value::Array(items) => items.iter().any(shows_doubt),
        Value::Object(fields) => {
            let is_not_up = fields.get("state").is_some_and(|state| state != "UP");
            is_not_up
                || fields.get("completed").is_some_and(|it| it == false)
                || fields.values().any(shows_doubt)
        }
        _ => false,
    }
}

struct Run {
    /// Name of the file without its version.
    file: &'static str,
    /// The version that connections announce which the recorder had set up before, and all connections in files about
    /// configurations. The recorder announced 2.5.1 to both versions, but this server sends the field names of 3.x only
    /// to clients that announce 3.x.
    client: &'static str,
    ports: Ports,
    http: Replayer,
    connections: BTreeMap<String, Connection>,
    cluster: Cluster,
    clock: NodeClock,
    /// Values of earlier answers.
    captured: Ids,
    /// Until this time the lists may still have the rows of a closed connection.
    settles_until: Instant,
}

impl Run {
    async fn case(&mut self, case: &Case) -> Result<Comparison> {
        for (letter, change) in recorder::before(self.file, &case.name) {
            let clock = self.clock.clone();
            clock.run_during(self.prepare(letter, change)).await?;
        }
        if self.cluster.nodes().len() > 1 {
            return self.with_all_members_up(case).await;
        }
        // A query for a list just after a connection was closed is repeated. Every other query must return current data at
        // once.
        let mut comparison = self.once(case).await?;
        let is_read = !matches!(case.call, Call::Stream { .. }) && !files::is_about_configurations(self.file);
        while is_read && !comparison.mismatches.is_empty() && self.clock.now() < self.settles_until {
            self.clock.sleep(PAUSE).await?;
            comparison = self.once(case).await?;
        }
        for (name, pointer) in &case.captured {
            match comparison.ours.pointer(pointer) {
                Some(Value::String(text)) => self.captured.insert(name.clone(), text.clone()),
                Some(Value::Number(number)) => self.captured.insert(name.clone(), number.to_string()),
                _ => None,
            };
        }
        Ok(comparison)
    }

    /// The cluster of Nacos had all members up. On a busy machine a probe may be late, and a node suspects a member until the
    /// next one. So each case waits for that to pass, and a read that has met such a moment is repeated.
    async fn with_all_members_up(&mut self, case: &Case) -> Result<Comparison> {
        let (clock, end) = (self.clock.clone(), Instant::now() + deadline(SOON));
        loop {
            let all_are_up = try_eventually(SOON, || async {
                for node in self.cluster.nodes() {
                    let members = node.http().state().await?.members;
                    ensure!(members.iter().all(|member| member.state == "UP"), "{members:?}");
                }
                Ok(())
            });
            clock.run_during(all_are_up).await?;
            let comparison = self.once(case).await?;
            if case.request["method"] != "GET" || !shows_doubt(&comparison.ours) || Instant::now() > end {
                return Ok(comparison);
            }
        }
    }

    async fn once(&mut self, case: &Case) -> Result<Comparison> {
        let clock = self.clock.clone();
        clock.begin_request()?;
        match &case.call {
            Call::Http => {
                let answer = self.http(case).await?;
                Ok(compare(case, &answer))
            }
            Call::LongPoll(meanwhile) => {
                let request = filled(&case.request, &self.captured);
                let others: Vec<_> = meanwhile
                    .iter()
                    .map(|other| Meanwhile {
                        after: other.after,
                        request: filled(&other.request, &self.captured),
                    })
                    .collect();
                let answer = long_poll::send(&self.http, &request, &others, &clock).await?;
                Ok(compare(case, &answer))
            }
            Call::Udp { listened, agents } => {
                let mut answer = json!({});
                if !case.request.is_null() {
                    self.ports.forget_before(case);
                    answer = self.http(case).await?;
                }
                if agents.is_empty() {
                    answer["received"] = self.ports.listen(case, *listened, &clock).await?;
                    if case.volatile.iter().any(|place| place == "/received") {
                        check_last(case, &answer)?;
                    }
                } else {
                    let pushed = self.ports.pushed_agents(agents, 2, *listened, &clock).await?;
                    answer["user_agents"] = pushed;
                }
                Ok(compare(case, &answer))
            }
            Call::Acks(table) => Ok(compare(case, &udp::try_acks(&self.http, table, &clock).await?)),
            Call::Unary { connection } => {
                let request = filled(&case.request, &self.captured);
                let answer = self.connection(connection).await?.unary(&request).await;
                Ok(compare(case, &answer))
            }
            Call::Stream {
                connection,
                sent,
                waited,
            } => {
                let is_loader = self.file == "grpc_loader";
                let sent = self.announced(sent);
                let letter = connection;
                let connection = self.connection(letter).await?;
                let start = clock.now();
                let mut answer = connection.exchange(case, &sent, *waited, &clock).await?;
                if is_loader && case.name == LISTENED_WHOLE {
                    clock.sleep_until(start + *waited).await?;
                }
                if is_loader && let Some(id) = answer.pointer_mut("/received/0/body/connectionId") {
                    ensure!(*id == connection.id.as_str(), "{id} is not {}", connection.id);
                    *id = Value::String(format!("<connectionId {letter}>"));
                }
                // Either of two connections may get the request to move.
                if !is_loader && case.volatile.iter().any(|place| place == "/received") {
                    check_last(case, &answer)?;
                }
                let comparison = compare(case, &answer);
                connection.learn_ids(&case.answer, &comparison.ours);
                Ok(comparison)
            }
        }
    }

    /// The messages with the version of the client that this file needs.
    fn announced(&self, sent: &[Value]) -> Vec<Value> {
        let mut sent = sent.to_vec();
        if files::is_about_configurations(self.file) || self.file == "auth" {
            for message in &mut sent {
                if let Some(version) = message.pointer_mut("/body/clientVersion") {
                    *version = json!(self.client);
                }
            }
        }
        sent
    }

    async fn http(&mut self, case: &Case) -> Result<Value> {
        let request = filled(&case.request, &self.captured);
        let request = self.with_connection_ids(&request).await?;
        let mut request = self.ports.with_ports(request).await?;
        logins::add_setup_secret(case, &mut request, self.cluster.node(0)).await?;
        let mut answer = self.http.send(&request).await?;
        self.ports.as_recorded(&mut answer);
        Ok(logins::keep_token(case, answer, &mut self.captured))
    }

    /// The connection with this letter. It is opened when a case first names it.
    async fn connection(&mut self, letter: &str) -> Result<&mut Connection> {
        if !self.connections.contains_key(letter) {
            let mut connection = Connection::open(self.cluster.node(0).grpc_address()).await?;
            if SET_UP
                .iter()
                .any(|(file, letters)| *file == self.file && letters.contains(&letter))
            {
                connection.open_stream(self.file != "grpc_detection").await?;
                // In the loader file the connection C had no label `source`.
                connection
                    .set_up((self.file, letter) != ("grpc_loader", "C"), self.client)
                    .await?;
            }
            self.connections.insert(letter.to_owned(), connection);
        }
        self.connections.get_mut(letter).context("no connection")
    }

    async fn prepare(&mut self, letter: &str, action: Before) -> Result<()> {
        let connection = self.connection(letter).await?;
        match action {
            Before::OpenStream => connection.open_stream(true).await?,
            Before::CloseHalf => connection.close_half(),
            Before::StopAcking => connection.stop_acking().await?,
            Before::Open => {}
            Before::AcknowledgePushes(is_on) => connection.acknowledge_pushes(is_on),
            Before::AnswerResets(is_on) => connection.answer_resets(is_on),
            Before::Close => self.close(letter).await?,
        }
        Ok(())
    }

    /// Closes a connection, and waits until the node has noticed it.
    async fn close(&mut self, letter: &str) -> Result<()> {
        let id = self.connections.remove(letter).context("no connection")?.id;
        let http = self.cluster.node(0).http();
        try_eventually(deadline(SETTLED_WITHIN), || async {
            let request = http.request(Method::GET, "/nacos/v2/core/loader/current");
            let open = http.send(request).await?.with_status(200)?;
            ensure!(!open.text.contains(&id), "the node still has {id}");
            Ok(())
        })
        .await?;
        self.settles_until = self.clock.now() + SETTLED_WITHIN;
        Ok(())
    }

    /// Replaces `<connectionId of X>` in parameters by the id of our connection X.
    async fn with_connection_ids(&mut self, request: &Value) -> Result<Value> {
        let mut request = request.clone();
        if let Some(query) = request["query"].as_object_mut() {
            for value in query.values_mut() {
                let letter = value.as_str().and_then(|v| {
                    let letter = v.strip_prefix("<connectionId ")?.strip_suffix('>')?;
                    Some(letter.strip_prefix("of ").unwrap_or(letter))
                });
                if let Some(letter) = letter.map(str::to_owned) {
                    *value = Value::String(self.connection(&letter).await?.id.clone());
                }
            }
        }
        Ok(request)
    }
}
