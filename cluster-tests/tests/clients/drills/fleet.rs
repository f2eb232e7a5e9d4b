//! The applications of a drill. Each is a session of a program `NAME-login`, with a service and a configuration of its own.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU16, Ordering};

use anyhow::{Result, ensure};
use cluster_tests::authority::Identity;
use cluster_tests::{Http, Instance, Node, Service};
use parking_lot::Mutex;

use super::site::{Account, Site};
use super::{NAMESPACE, until};
use crate::{Program, command_of};

const SDKS: [&str; 7] = ["java-1", "java-2.2", "java-2", OLD_GO, "go", PYTHON, "node"];
pub(super) const GRPC_SDKS: [&str; 5] = ["java-2.2", "java-2", OLD_GO, "go", PYTHON];
/// It has no TLS for gRPC.
const OLD_GO: &str = "go-2.2";
const PYTHON: &str = "python-grpc";
/// The address that the programs register.
const REGISTERED: &str = "10.9.0.1:8080";

/// One process for each SDK. Dropping the value kills them.
pub(super) struct Fleet {
    processes: Vec<SdkProcess>,
}

struct SdkProcess {
    sdk: &'static str,
    program: Program,
    /// Names of the form `SDK-ACCOUNT`.
    applications: Vec<String>,
    /// True after the first check, so a procedure may have replaced its connections.
    has_worked: bool,
}

impl Fleet {
    /// Starts an application for each SDK and account, and waits until all work. They know the nodes that run.
    pub(super) async fn start(site: &Site, accounts: &[&Account]) -> Result<Self> {
        Self::at(&site.addresses())?.deploy(site, accounts).await
    }

    /// Processes without applications, which know these servers.
    pub(super) fn at(servers: &[String]) -> Result<Self> {
        Self::of(&SDKS, servers, &[])
    }

    /// The same over TLS. `authority` is the file with the trusted CAs.
    pub(super) fn over_tls(servers: &[String], authority: &str, own: &Identity) -> Result<Self> {
        let variables = [
            format!("TLS_AUTHORITY={authority}"),
            format!("NODE_EXTRA_CA_CERTS={authority}"),
            format!("TLS_CERTIFICATE={}", own.certificate),
            format!("TLS_KEY={}", own.key),
        ];
        let sdks = Vec::from_iter(SDKS.into_iter().filter(|sdk| *sdk != OLD_GO));
        Self::of(&sdks, servers, &variables)
    }

    /// Processes of some SDKs, with environment variables as `NAME=VALUE`.
    pub(super) fn of(sdks: &[&'static str], servers: &[String], variables: &[String]) -> Result<Self> {
        let mut processes = Vec::new();
        for &sdk in sdks {
            // Node and Python report each failed request on standard error.
            let launcher = ["sh", "-c", r#"exec env "$@" 2>"$HOME/stderr.log""#, "sh"];
            let mut command = launcher.map(str::to_owned).to_vec();
            command.extend_from_slice(variables);
            command.extend(driver_of(sdk)?);
            let program = Program::start_at(&command, servers)?;
            processes.push(SdkProcess {
                sdk,
                program,
                applications: Vec::new(),
                has_worked: false,
            });
        }
        Ok(Fleet { processes })
    }

    /// Starts an application for each account in each process, and waits until all work.
    pub(super) async fn deploy(mut self, site: &Site, accounts: &[&Account]) -> Result<Self> {
        for account in accounts {
            self.add(&account.name, account).await?;
        }
        self.works(site, "at the start").await;
        Ok(self)
    }

    /// Starts the application `SDK-SUFFIX` in each process.
    pub(super) async fn add(&mut self, suffix: &str, account: &Account) -> Result<()> {
        let credentials = account
            .secret
            .as_ref()
            .map(|secret| format!("{} {secret}", account.name))
            .unwrap_or_default();
        for process in &mut self.processes {
            let name = format!("{}-{suffix}", process.sdk);
            let program = &mut process.program;
            program
                .must(&format!("start {name} {NAMESPACE} {credentials}"))
                .await?;
            // SDKs connect in the background, and fail calls until then.
            let register = format!("register {name} {name}");
            until(&format!("{name} registers"), async || {
                program.must(&register).await.map(drop)
            })
            .await;
            program.must(&format!("subscribe {name}")).await?;
            program.must(&format!("listen {name}")).await?;
            process.applications.push(name);
        }
        Ok(())
    }

    /// Expects nothing more of the applications of an account. They keep running.
    pub(super) fn give_up(&mut self, account: &Account) {
        for process in &mut self.processes {
            let lost = format!("{}-{}", process.sdk, account.name);
            process.applications.retain(|name| *name != lost);
        }
    }

    /// Waits until each application is listed, and has got a new instance and a new content.
    pub(super) async fn works(&mut self, site: &Site, when: &str) {
        static NEXT_PORT: AtomicU16 = AtomicU16::new(10_000);
        let nodes: Vec<Http> = site.cluster.running().map(Node::operator).collect();
        // An application that reconnects reads the first change. Only the second shows that it is told of changes.
        for step in ["catch up", "follow a change"] {
            let instance = Instance::at("10.9.0.2", NEXT_PORT.fetch_add(1, Ordering::Relaxed)).patient();
            let mut is_changed = false;
            until(&format!("the applications {step} {when}"), async || {
                if !is_changed {
                    self.change(&nodes[0], &instance).await?;
                    is_changed = true;
                }
                let mut faults = Vec::new();
                for process in &mut self.processes {
                    faults.extend(process.faults(&instance.address()).await?);
                }
                ensure!(faults.is_empty(), "{}", faults.join(", "));
                self.all_are_listed(&nodes).await
            })
            .await;
        }
        self.processes
            .iter_mut()
            .for_each(|process| process.has_worked = true);
    }

    fn applications(&self) -> impl Iterator<Item = &String> {
        self.processes.iter().flat_map(|process| &process.applications)
    }

    async fn all_are_listed(&self, nodes: &[Http]) -> Result<()> {
        for node in nodes {
            for name in self.applications() {
                ensure!(
                    is_listed(node, name).await?,
                    "{} does not list {name}",
                    node.base()
                );
            }
        }
        Ok(())
    }

    /// Adds an instance to each service, and makes its address the content of each configuration.
    async fn change(&self, operator: &Http, instance: &Instance) -> Result<()> {
        for name in self.applications() {
            operator.register(&service_of(name), instance).await?.ok()?;
            let key = format!("tenant={NAMESPACE}&group=DEFAULT_GROUP&dataId={name}");
            let request = format!("POST /nacos/v1/cs/configs?{key}&content={}", instance.address());
            operator.call(&request).await?.with_status(200)?;
        }
        Ok(())
    }

    /// What the Java SDKs have logged.
    pub(super) fn java_logs(&self) -> Result<String> {
        let java = self
            .processes
            .iter()
            .filter(|process| process.sdk.starts_with("java"));
        let logs =
            java.map(|process| std::fs::read_to_string(process.program.scratch.path().join("client.log")));
        Ok(logs.collect::<std::io::Result<String>>()?)
    }
}

impl SdkProcess {
    /// Says what each application lacks. `news` is the latest address and content.
    async fn faults(&mut self, news: &str) -> Result<Vec<String>> {
        let mut faults = Vec::new();
        for name in &self.applications {
            if !self.program.must(&format!("seen {name}")).await?.contains(news) {
                faults.push(format!("{name} lacks the instance"));
            }
            if self.program.must(&format!("heard {name}")).await?.contains(news) {
                continue;
            }
            // PR-7: no server can revive these listeners.
            if self.sdk == PYTHON && self.program.must(&format!("cancelled {name}")).await? == "done True" {
                println!("the SDK has cancelled the listeners of {name}");
            } else if self.sdk == OLD_GO && self.has_worked {
                // PR-15: on a new connection, no server learns of these listeners for five minutes.
                println!("the SDK has not yet repeated the listeners of {name}");
            } else {
                faults.push(format!("{name} lacks the content"));
            }
        }
        Ok(faults)
    }
}

impl Drop for SdkProcess {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.program.scratch.disable_cleanup(true);
            eprintln!(
                "the logs of {} are in {}",
                self.sdk,
                self.program.scratch.path().display()
            );
        }
    }
}

/// Prepares each program once for all drills.
fn driver_of(sdk: &'static str) -> Result<Vec<String>> {
    static COMMANDS: Mutex<BTreeMap<&str, Vec<String>>> = Mutex::new(BTreeMap::new());
    let mut commands = COMMANDS.lock();
    if let Some(command) = commands.get(sdk) {
        return Ok(command.clone());
    }
    let command = command_of(&format!("{sdk}-login"))?;
    commands.insert(sdk, command.clone());
    Ok(command)
}

fn service_of(application: &str) -> Service {
    Service::new(application).namespace(NAMESPACE)
}

/// Whether a node lists an application as healthy. An orphan does not count: it only remains from before a restart.
pub(super) async fn is_listed(node: &Http, application: &str) -> Result<bool> {
    let service = service_of(application);
    let list = node.list(&service).await?;
    if !list.at(REGISTERED).is_ok_and(|instance| instance.healthy) {
        return Ok(false);
    }
    let rows = node.rows(&service).await?;
    let own = rows.iter().find(|row| row.address == REGISTERED);
    Ok(own.is_some_and(|row| row.publishers.iter().any(|publisher| !publisher.is_orphan)))
}

/// Waits until a fault has taken an application off the list.
pub(super) async fn drops_out(site: &Site, application: &str) {
    let node = site.cluster.node(0).operator();
    until(&format!("{application} drops out"), async || {
        ensure!(!is_listed(&node, application).await?, "it is listed");
        Ok(())
    })
    .await;
}
