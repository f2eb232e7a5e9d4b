//! Starts all parts of the process in order, connects them, and ends them.

use std::sync::Arc;
use std::time::Duration;

use rollcall_app::application::{self, Application, FeatureSettings};
use rollcall_app::naming::upkeep;
use rollcall_app::sites;
use rollcall_app::startup::{answer_questions, follow_store, retain_operator_data};
use rollcall_app::webhooks;
use rollcall_consensus::Store;
use rollcall_core::Millis;
use rollcall_core::model::host_port::host;
use rollcall_core::registry::RowOp;
use rollcall_net::listen::newcomers::Newcomers;
use rollcall_net::listen::proxy_protocol::RefusedHeaders;
use rollcall_net::listen::{self, Port, sockets_per_address};
use rollcall_net::resolver::{self, Resolver};
use rollcall_net::sockets::{Listener, raise_file_limit};
use rollcall_net::tls::Tls;
use rollcall_node::{Node, Value};
use rollcall_os::signals::Signals;
use rollcall_os::sockets::n_open_files;
use rollcall_outbound::webhook_client::WebhookClient;
use rollcall_peer::{AddressTaken, DiscoveryCounts, MemberList, PeerConfig, Peers, ReplicatedStore};
use rollcall_platform::clock::Clock;
use rollcall_platform::log::levels::LogLevels;
use rollcall_platform::supervision::SUPERVISOR;
use rollcall_runtime::disk::operator_data::{KeptData, OperatorDataFile};
use rollcall_runtime::disk::snapshot::DiskSnapshot;
use rollcall_runtime::disk::tenure::Tenure;
use rollcall_runtime::executor::Executor;
use rollcall_runtime::health_checks::Prober;
use rollcall_runtime::task_wait;
use rollcall_runtime::ticks;
use rollcall_runtime::udp_push::Udp;
use rollcall_settings::{ClientPort, Config, operator_token};
use smol_str::SmolStr;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{error, info, warn};

use crate::client_app::client_app;
use crate::data_dir::{self, file_names, warn_of_strange_data};
use crate::log::Log;
use crate::ports;
pub use crate::ports::Sockets;
use crate::readiness_log;
use crate::service_manager;
use crate::shutdown;
use crate::start_error::StartError;
use crate::started_line;

/// Time for open connections to end after the clients were asked to move.
const STOP_GRACE: Duration = Duration::from_secs(2);
/// Longest time to write the last disk snapshot of ephemeral instances, or the lists of sites.
const LAST_SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs the process until a signal asks it to end.
///
/// # Errors
/// The process cannot start, another process answers at its advertised address, or it has lost its store or a task that
/// it cannot do without.
pub async fn run(mut config: Config, log: Log) -> Result<(), StartError> {
    log_remarks_on_settings(&config);
    // Do everything that can fail first.
    let mut signals = Signals::listen().map_err(StartError::Signals)?;
    // The ports are still closed, so clients turn to another node at once.
    tokio::select! {
        () = resolve_members(&config.node.members) => {}
        _ = signals.received() => return Ok(()),
    }
    let takes_free_ports = config.port == 0 || config.dns.as_ref().is_some_and(|dns| dns.address.port() == 0);
    let sockets = ports::open(&mut config)?;
    fit_to_memory(&mut config);
    let (store, kept) = data_dir::open(&config)?;
    config.node.operators = operator_token::access(&config.operator_token)?;
    WebhookClient::check_files(&config.webhooks)?;
    rollcall_logins::start_check::check(&config.users)?;
    raise_file_limit();
    let list = MemberList::start(&config, &sockets.network).await?;
    resolve_members(list.as_ref().map_or(&[], MemberList::members)).await;

    let clock = Clock::start();
    let members = list.as_ref().map(|list| list.members().to_vec());
    warn_of_strange_data(&config, members.as_deref().unwrap_or(&config.node.members));
    let listed = members.clone().unwrap_or_else(|| config.node.members.clone());
    let process = Process::start(&config, members, clock, sockets, store, kept, log.levels).await?;
    let app = process.application.clone();
    let exec = app.executor().clone();
    app.events().start().map_err(StartError::Thread)?;
    let mut replicated = ReplicatedStore::start(&config, &listed, &exec, app.store().clone(), app.peers())?;
    if let Some(dir) = &config.data_dir {
        sites::save_lists_in(&app, file_names(&config, dir).site_lists());
    }
    let (on_failure, initial_failure) = tokio::sync::oneshot::channel();
    let changes = follow_store(app.clone(), app.store().changes(), on_failure);
    tokio::spawn(SUPERVISOR.service("changes of the store", changes));
    start_services(&app, &process.stop);
    resolver::add_metrics(exec.sources());
    add_metric_of_secrets(&config, &exec);
    log.lost_lines.add_metrics(exec.sources());
    let counts = DiscoveryCounts::start(exec.sources());
    // Measure this only in a real process, because a simulated one has no machine that could be busy.
    task_wait::watch(exec.clone(), process.stop.clone());
    service_manager::report(exec.clone(), process.stop.clone());
    tokio::spawn(SUPERVISOR.job("the log of readiness", readiness_log::run(exec.clone())));
    started_line::log_when_ready(&config, app.clone());
    if takes_free_ports {
        ports::print_when_ready(&config, exec.clone());
    }
    let following = list.map(|list| list.follow(exec.clone(), app.store().clone(), counts));
    let following = following.map(|task| tokio::spawn(SUPERVISOR.service("the member list", task)));

    let trouble: Option<StartError> = tokio::select! {
        // Tasks end when the store fails, so the store has the cause.
        biased;
        signal = signals.received() => {
            info!(signal = signal.name(), "ending");
            None
        }
        taken = taken(&app) => Some(taken.into()),
        error = replicated.failed() => Some(error.into()),
        Ok(error) = initial_failure => Some(StartError::Initial(error)),
        failure = SUPERVISOR.failed() => Some(failure.into()),
    };
    if let Some(cause) = &trouble {
        error!(%cause, "the node cannot go on, and ends");
    }
    if let Some(following) = following {
        following.abort();
    }
    let is_orderly = trouble.is_none();
    end(process, replicated, is_orderly.then_some(config.drain_time)).await;
    trouble.map_or(Ok(()), Err)
}

fn log_remarks_on_settings(config: &Config) {
    for note in &config.notes {
        info!("{note}");
    }
    for warning in config.warnings.iter().chain(&config.only_copy_warning()) {
        warn!("{warning}");
    }
}

fn add_metric_of_secrets(config: &Config, exec: &Executor) {
    let well_known = config.well_known_secrets();
    exec.sources().add(move |_, out| {
        let sample = |key: &str| (key.into(), Value::Gauge(well_known.contains(&key).into()));
        out.labelled(
            "rollcall_cluster_secret_well_known",
            "1 while the peer port accepts a secret that a manual or a scaffold has published",
            "setting",
            ["cluster_secret", "second_cluster_secret"].map(sample),
        );
    });
}

/// Waits for the first lookup of each member's name. A slow name server would otherwise use up `gate_limit`, after which the
/// node serves what its disk has.
async fn resolve_members(members: &[SmolStr]) {
    if members.len() > 1 {
        let lookups = members
            .iter()
            .map(|member| Resolver::system().prepare(host(member)));
        JoinSet::from_iter(lookups).join_all().await;
    }
}

/// Ends all parts of the process. With a time for it, clients are asked to move first.
async fn end(process: Process, replicated: ReplicatedStore, drain_time: Option<Duration>) {
    let app = process.application.clone();
    let exec = app.executor().clone();
    if let Some(drain_time) = drain_time {
        // If another process has the same address, do not tell the members that this one leaves. They would think that
        // the other one leaves.
        tokio::join!(
            shutdown::drain(&exec, drain_time),
            app.store().hand_over(),
            rollcall_bridge::hand_over(&app)
        );
    }
    process.stop().await;
    let _ = tokio::time::timeout(LAST_SNAPSHOT_TIMEOUT, sites::save_lists(&app)).await;
    tokio::join!(
        replicated.stop(),
        app.audit().flush(),
        app.access_log().flush(),
        app.events().close()
    );
    if drain_time.is_some() {
        write_last_snapshot(exec.clone()).await;
    }
    if let Some(file) = exec.store() {
        file.keep_last(exec.node().registry());
        let _ = tokio::task::spawn_blocking(move || exec.store().map(OperatorDataFile::close)).await;
    }
    app.executor().priority_tasks().retire_reserve();
    info!("ended");
}

/// The background work that a simulated node needs too.
fn upkeep_tasks(
    app: &Application,
    withheld: Option<(Tenure, Vec<RowOp>)>,
) -> [(&'static str, impl Future<Output = ()> + use<>); 4] {
    [
        ("the ends of overrides", upkeep::run(app.clone())),
        (
            "sign-outs",
            rollcall_app::auth::sign_out::follow_sign_outs(app.clone()),
        ),
        ("the grace of sites", Box::pin(sites::keep_grace(app.clone()))),
        (
            "the retention of operator data",
            retain_operator_data(app.clone(), withheld),
        ),
    ]
}

/// Starts the background work of the features.
fn start_services(app: &Application, stop: &CancellationToken) {
    for (name, work) in [
        ("webhooks", webhooks::run(app.clone())),
        ("the bridge", rollcall_bridge::run(app.clone())),
        ("rollouts", rollcall_app::rollouts::driver::run(app.clone())),
        ("the history", rollcall_app::configs::evict_history(app.clone())),
        ("capacity", rollcall_app::status::measure_capacity(app.clone())),
    ] {
        tokio::spawn(
            stop.clone()
                .run_until_cancelled_owned(SUPERVISOR.service(name, work)),
        );
    }
}

/// Writes the disk snapshot of ephemeral instances once more. If all members end, no other member has the instances when they
/// start again.
async fn write_last_snapshot(exec: Executor) {
    if exec.disk_snapshot().is_some() {
        let writing =
            tokio::task::spawn_blocking(move || exec.disk_snapshot().map(|snapshot| snapshot.finish(&exec)));
        let _ = tokio::time::timeout(LAST_SNAPSHOT_TIMEOUT, writing).await;
    }
}

/// Finds the memory limit, and lets what is kept only for speed take a small part of the memory.
fn fit_to_memory(config: &mut Config) {
    let (limit, node) = (config.memory_limit.bytes(), &mut config.node);
    node.memory_limit = limit;
    if limit > 0 {
        node.answer_budget = node.answer_budget.min(limit / 8);
        node.log_bytes = node.log_bytes.min(limit / 16);
        config.configurations.cache_bytes = config.configurations.cache_bytes.min(limit / 16);
    }
}

/// Completes when another process answers at the advertised address.
async fn taken(app: &Application) -> AddressTaken {
    match app.peers() {
        Some(peers) => peers.taken().await,
        None => std::future::pending().await,
    }
}

/// A running node with its ports, in the network of this machine or in a simulated one.
pub struct Process {
    /// The node with its features.
    pub application: Application,
    tasks: TaskTracker,
    ticking: TaskTracker,
    stop: CancellationToken,
    peers_stop: CancellationToken,
}

impl Process {
    /// Starts a node and serves it on `sockets`. `members` replaces the member list of `config`; `kept` is the operator
    /// data from the disk.
    ///
    /// # Errors
    /// The settings for other members cannot work, or the system starts no further thread.
    pub async fn start<L: Listener>(
        config: &Config,
        members: Option<Vec<SmolStr>>,
        clock: Clock,
        sockets: Sockets<L, impl Listener>,
        store: Option<OperatorDataFile>,
        mut kept: KeptData,
        log_levels: LogLevels,
    ) -> Result<Process, StartError> {
        let n_members = members.as_ref().map_or(config.node.members.len(), Vec::len);
        let withheld = kept.lapsed.map(|tenure| (tenure, std::mem::take(&mut kept.rows)));
        let exec = executor(config, members, &clock, store, kept);
        let (stop, peers_stop) = (CancellationToken::new(), CancellationToken::new());
        let tasks = TaskTracker::new();
        let tls = Tls::start(&config.tls, &clock, &peers_stop)?;
        tls.add_metrics(exec.sources());
        if let Some(udp) = sockets.udp {
            exec.set_udp(Udp::start(udp, exec.clone(), exec.sources(), stop.clone()));
        }
        let store = config
            .data_dir
            .as_ref()
            .map_or_else(Store::off, |_| Store::unopened());
        let dns = sockets.dns.zip(config.dns.as_ref());
        let dns = dns.map(|(port, settings)| port.serve(settings, &exec, &stop, &tasks));
        let dns = dns.transpose().map_err(StartError::Thread)?;
        let mut peers = None;
        if let Some(listener) = sockets.peer {
            let network = (listener, sockets.network);
            let started = Peers::start(
                exec.clone(),
                store.clone(),
                network,
                PeerConfig::of(config, tls.members),
                peers_stop.clone(),
            );
            peers = Some(started.await?);
        }
        rollcall_peer::add_metrics(peers.clone(), exec.sources());
        let log_levels = Arc::new(log_levels);
        let application = Application::new(exec.clone(), store, peers, dns, features(config, &log_levels));
        rollcall_bridge::attach(&application);
        let ticking = ticks::start(&exec, peers_stop.clone());
        for (name, work) in upkeep_tasks(&application, withheld) {
            tasks.spawn(
                stop.clone()
                    .run_until_cancelled_owned(SUPERVISOR.service(name, work)),
            );
        }
        let app = client_app(config, &application, log_levels);
        if let Some(peers) = application.peers() {
            answer_questions(&application, peers, rollcall_bridge::QUESTIONS);
        }
        let for_consoles = app.http().for_consoles();
        let mut port = Port::new(app, clock, stop.clone());
        limit_port(&mut port, config, &exec);
        port.tls = tls.main;
        let serve = |name, which, listener: L, mut port: Port| {
            port.proxies = config.proxies_of(which);
            tasks.spawn(SUPERVISOR.service(name, listen::serve(listener, port, tasks.clone())));
        };
        if let Some(console) = sockets.console {
            let port = port.with_app(for_consoles);
            serve("the port for consoles", ClientPort::Console, console, port);
        }
        serve("the main port", ClientPort::Main, sockets.main, port.clone());
        port.tls = tls.grpc;
        serve("the gRPC port", ClientPort::Grpc, sockets.grpc, port);
        log_start(config, n_members);
        Ok(Process {
            application,
            tasks,
            ticking,
            stop,
            peers_stop,
        })
    }

    /// Ends the process. Gives requests in progress some time.
    pub async fn stop(self) {
        self.stop.cancel();
        self.tasks.close();
        let _ = tokio::time::timeout(STOP_GRACE, self.tasks.wait()).await;
        self.peers_stop.cancel();
        self.ticking.wait().await;
    }
}

fn log_start(config: &Config, n_members: usize) {
    info!(
        address = %config.node.self_address,
        bind = %config.address(config.port),
        grpc_port = config.grpc_port,
        peer_port = config.peer_port,
        dns = config.dns.as_ref().map(|dns| tracing::field::display(dns.address)),
        members = n_members,
        "started"
    );
}

/// Sets the limits on bytes in flight, sockets and newcomers that all ports for clients share.
fn limit_port(port: &mut Port, config: &Config, exec: &Executor) {
    port.in_flight = exec.in_flight().clone();
    port.in_flight.add_metrics(exec.sources());
    port.sockets = sockets_per_address::Sockets::new(exec.node().clone(), n_open_files());
    port.newcomers = Newcomers::new(config.newcomer_limit);
    port.newcomers.add_metrics(exec.sources());
    port.refused_headers = Arc::new(RefusedHeaders::new(exec.proxy_faults().clone()));
    port.refused_headers.clone().add_metrics(exec.sources());
}

/// Creates the node with its data from the disk, and the executor of its actions. `members` replaces the member list of
/// `config`.
fn executor(
    config: &Config,
    members: Option<Vec<SmolStr>>,
    clock: &Clock,
    store: Option<OperatorDataFile>,
    kept: KeptData,
) -> Executor {
    let mut node_config = config.node.clone();
    if let Some(members) = members {
        node_config.members = members;
    }
    node_config.seed = fastrand::u64(..);
    let node = Arc::new(Node::new(node_config, fastrand::u64(1..), clock.now()));
    let is_first_run = store.as_ref().is_some_and(OperatorDataFile::is_new);
    if store.is_some() {
        node.persistent.expect();
    }
    let exec = Executor::new(node.clone(), clock.clone(), store);
    node.registry().index_tombstones(kept.expired);
    exec.with_node(|node, turn| match kept.lapsed {
        Some(_) => node.peers.hold_start(true, turn),
        None => node.records.restore(kept.rows, turn),
    });
    if let Some(dir) = &config.data_dir
        && config.node.copy_period > Millis(0)
    {
        exec.set_disk_snapshot(DiskSnapshot::new(
            file_names(config, dir).ephemeral_copy(),
            is_first_run,
        ));
    }
    exec.set_prober(Prober::new(config.health_check_destinations()));
    exec
}

fn features(config: &Config, log_levels: &Arc<LogLevels>) -> FeatureSettings {
    FeatureSettings {
        process: application::Process {
            given: config.given.clone(),
            log_levels: Some(log_levels.clone()),
        },
        configurations: config.configurations.clone(),
        users: config.users.clone(),
        audit: config.audit.clone(),
        access_log: config.access_log.clone(),
        events: config.events.clone(),
        webhooks: config.webhooks.clone(),
    }
}
