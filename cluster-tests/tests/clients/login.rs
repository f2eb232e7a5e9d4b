//! Runs the official clients against nodes that ask for a login. The programs only run commands, so all clients get the
//! same checks. Clients use the first node, and an operator makes changes at the second.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::identity_providers::{Slapd, group_dn};
use cluster_tests::short_tokens::{self, Probe, USER};
use cluster_tests::users::password_of;
use cluster_tests::{Cluster, Http, Instance, Service, eventually};
use tokio::time::sleep;

use super::{Program, command_of};

/// The only namespace in which the user has rights.
const OWN: &str = "dev";
/// The address that the programs register.
const REGISTERED: &str = "10.9.0.1:8080";
/// The instances of the operator have this IP address, and its texts begin with it.
const SECRET: &str = "10.9.0.2";
/// Longest time until a client hears of a change, on a busy machine.
const PATIENCE: Duration = Duration::from_mins(2);
/// Pause between two rounds of commands.
const PAUSE: Duration = Duration::from_millis(250);

/// KF-089
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_rust_sdk_logs_in() -> Result<()> {
    run("rust", 36).await
}

/// KF-089
#[tokio::test]
async fn the_python_sdk_logs_in_over_grpc() -> Result<()> {
    run("python-grpc", 12).await
}

/// KF-089
#[tokio::test]
async fn the_python_sdk_logs_in_over_http() -> Result<()> {
    run("python-http", 12).await
}

/// KF-089
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_go_sdk_logs_in() -> Result<()> {
    run("go", 40).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_node_sdk_sends_its_password() -> Result<()> {
    run("node", 12).await
}

/// KF-089
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_1_logs_in() -> Result<()> {
    run("java-1", 90).await
}

/// KF-089
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_2_logs_in() -> Result<()> {
    run("java-2", 90).await
}

/// KF-089
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_3_logs_in() -> Result<()> {
    run("java-3", 90).await
}

#[tokio::test]
async fn the_python_sdk_logs_in_by_ldap() -> Result<()> {
    run_with_ldap("python-grpc").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_logs_in_by_ldap() -> Result<()> {
    run_with_ldap("java-2").await
}

/// A user of OpenLDAP has the rights of her group, and one without a group has none.
async fn run_with_ldap(client: &str) -> Result<()> {
    let (command, slapd) = (command_of(&format!("{client}-login"))?, Slapd::start("").await?);
    let cluster = Cluster::builder(1).with_ldap(&slapd.url("ldap")).start().await;
    cluster.all_vote().await;
    let operator = cluster.node(0).operator();
    for request in [
        format!("POST /rollcall/rights?role=shop&resource={OWN}:*:*&action=rw"),
        format!(
            "POST /rollcall/v1/group-role?provider=ldap&role=shop&group={}",
            group_dn("shop")
        ),
    ] {
        operator.call(&request).await?.with_status(200)?;
    }
    let mut test = Test {
        program: Program::start(&command, &cluster)?,
        operator,
        cluster,
        n_changes: 0,
    };
    test.begin("ann", &format!("ann {}", password_of("ann"))).await?;
    test.begins_to_hear("ann").await?;
    test.is_refused("bob", OWN, &format!("bob {}", password_of("bob")))
        .await
}

/// Runs all checks. `token_life` is in seconds. `clients/README.md` says how short it may be for each client.
async fn run(client: &str, token_life: u64) -> Result<()> {
    let command = command_of(&format!("{client}-login"))?;
    let cluster = short_tokens::start(token_life, OWN).await?;
    let operator = cluster.node(1).operator();
    let request = format!("POST /rollcall/tokens?tokenName=robot&roles={USER}");
    let machine_token = operator.call(&request).await?.with_status(200)?.text;
    let program = Program::start(&command, &cluster)?;
    let mut test = Test {
        program,
        operator,
        cluster,
        n_changes: 0,
    };
    let right = format!("{USER} {}", password_of(USER));

    test.begin("user", &right).await?;
    let probe = Probe::log_in(&test.cluster).await?;
    test.begin("machine", &format!("robot {machine_token}")).await?;
    let strangers = [
        ("nameless", OWN, ""),
        ("mistaken", OWN, &format!("{USER} wrong-password")),
        ("elsewhere", "production", &right),
    ];
    for (name, namespace, credentials) in strangers {
        test.is_refused(name, namespace, credentials).await?;
    }
    for name in ["user", "machine"] {
        test.begins_to_hear(name).await?;
    }

    test.works_until_end_of(&probe, Duration::from_secs(token_life))
        .await?;
    for (name, namespace, _) in strangers {
        test.has_changed_nothing(name, namespace).await?;
        test.change(name, namespace).await?;
    }
    for name in ["user", "machine"] {
        test.writes(name, &format!("{name}-late")).await?;
        test.hears(name).await?;
    }
    for (name, ..) in strangers {
        test.gets_nothing(name, &["seen", "heard"]).await?;
    }
    test.is_listed("user-early").await?;
    short_tokens::none_came_late(&test.cluster).await
}

struct Test {
    program: Program,
    operator: Http,
    cluster: Cluster,
    n_changes: u16,
}

impl Test {
    /// Adds an instance to the service of a session, and makes its address the text of the configuration. Returns the
    /// address when the node of the clients has both.
    async fn change(&mut self, name: &str, namespace: &str) -> Result<String> {
        self.n_changes += 1;
        let service = Service::new(name).namespace(namespace);
        let instance = Instance::at(SECRET, 1000 + self.n_changes).patient();
        let (address, first) = (instance.address(), self.cluster.node(0).operator());
        self.operator.register(&service, &instance).await?.ok()?;
        let request = format!("POST {}&content={address}", configuration(name, namespace));
        self.operator.call(&request).await?.with_status(200)?;
        stored(&first, name, namespace, &address, &address).await;
        Ok(address)
    }

    /// Starts a session with good credentials, and uses each call.
    async fn begin(&mut self, name: &str, credentials: &str) -> Result<()> {
        let text = self.change(name, OWN).await?;
        self.program
            .must(&format!("connect {name} {OWN} {credentials}"))
            .await?;
        let read = self.program.must(&format!("read {name}")).await?;
        ensure!(read == format!("done {text}"), "{name} reads: {read}");
        self.program.must(&format!("subscribe {name}")).await?;
        self.program.must(&format!("listen {name}")).await?;
        self.writes(name, &format!("{name}-early")).await
    }

    /// Lets a session create a service and a configuration, and finds both at the other node.
    async fn writes(&mut self, name: &str, target: &str) -> Result<()> {
        self.program.must(&format!("register {name} {target}")).await?;
        self.program
            .must(&format!("publish {name} {target} text"))
            .await?;
        stored(&self.operator, target, OWN, REGISTERED, "text").await;
        Ok(())
    }

    /// Says whether both the subscriber and the listener of a session have got this text.
    async fn has_got(&mut self, name: &str, text: &str) -> Result<bool> {
        let seen = self.program.must(&format!("seen {name}")).await?;
        Ok(seen.contains(text) && self.program.must(&format!("heard {name}")).await?.contains(text))
    }

    /// Makes changes until a session is told of one. Some clients keep the first state that they find to themselves.
    async fn begins_to_hear(&mut self, name: &str) -> Result<()> {
        let start = Instant::now();
        while !self.has_got(name, SECRET).await? {
            ensure!(start.elapsed() < PATIENCE, "{name} is told of nothing");
            self.change(name, OWN).await?;
            sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Makes one change, and waits until a session is told of it.
    async fn hears(&mut self, name: &str) -> Result<()> {
        let (start, text) = (Instant::now(), self.change(name, OWN).await?);
        while !self.has_got(name, &text).await? {
            ensure!(start.elapsed() < PATIENCE, "{name} is not told of {text}");
            sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Checks that each node lists the instance of the program as healthy.
    async fn is_listed(&self, service: &str) -> Result<()> {
        for node in self.cluster.nodes() {
            let list = node
                .operator()
                .list(&Service::new(service).namespace(OWN))
                .await?;
            ensure!(list.at(REGISTERED)?.healthy, "{service} is not healthy");
        }
        Ok(())
    }

    /// Writes and watches the first instance of the user, until the nodes refuse a token.
    async fn works_until_end_of(&mut self, probe: &Probe, life: Duration) -> Result<()> {
        let start = Instant::now();
        while !probe.has_ended().await? {
            ensure!(start.elapsed() < life + SOON, "the token does not end");
            self.program.must("publish user user-early text").await?;
            self.is_listed("user-early").await?;
            sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Starts a session without the right, and tries each call.
    async fn is_refused(&mut self, name: &str, namespace: &str, credentials: &str) -> Result<()> {
        self.change(name, namespace).await?;
        let answer = self
            .program
            .ask(&format!("connect {name} {namespace} {credentials}"))
            .await?;
        // Python 1.x does not start when its login fails.
        ensure!(
            answer.starts_with("done ") || answer.contains("403"),
            "{name}: {answer}"
        );
        for command in [
            format!("register {name} {name}"),
            format!("publish {name} {name} text"),
        ] {
            let answer = self.program.ask(&command).await?;
            ensure!(answer.starts_with("error "), "{command}: {answer}");
        }
        self.gets_nothing(name, &["read", "subscribe", "listen"]).await
    }

    /// Checks that no answer shows data. Clients differ in whether they report an error.
    async fn gets_nothing(&mut self, name: &str, verbs: &[&str]) -> Result<()> {
        for verb in verbs {
            let answer = self.program.ask(&format!("{verb} {name}")).await?;
            ensure!(!answer.contains(SECRET), "{verb} {name}: {answer}");
        }
        Ok(())
    }

    /// Checks that the service and the configuration of a session have only what the operator wrote.
    async fn has_changed_nothing(&self, name: &str, namespace: &str) -> Result<()> {
        for node in self.cluster.nodes() {
            let http = node.operator();
            let list = http.list(&Service::new(name).namespace(namespace)).await?;
            list.expect(&[text_of(&http, name, namespace).await?])
                .with_context(|| format!("{name} has written"))?;
        }
        Ok(())
    }
}

fn configuration(name: &str, namespace: &str) -> String {
    format!("/nacos/v1/cs/configs?tenant={namespace}&group=DEFAULT_GROUP&dataId={name}")
}

async fn text_of(http: &Http, name: &str, namespace: &str) -> Result<String> {
    let request = format!("GET {}", configuration(name, namespace));
    Ok(http.call(&request).await?.with_status(200)?.text)
}

/// Waits until a node has an address in the service of this name, and a text in the configuration.
async fn stored(http: &Http, name: &str, namespace: &str, address: &str, text: &str) {
    eventually(&format!("{name} is stored"), SOON, || async {
        http.list(&Service::new(name).namespace(namespace))
            .await?
            .at(address)?;
        let found = text_of(http, name, namespace).await?;
        ensure!(found == text, "the text is {found}");
        Ok(())
    })
    .await;
}
