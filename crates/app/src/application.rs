//! The features that are built on a node, put together for the API and the process.

use std::sync::{Arc, OnceLock};

use parking_lot::{Mutex, MutexGuard};
use rollcall_api_types::Time;
use rollcall_consensus::Store;
use rollcall_consensus::parts::fallbacks;
use rollcall_consensus::parts::sites::Site;
use rollcall_core::{Millis, ServiceKey};
use rollcall_dns::Responder;
use rollcall_os::machine_load::Machine;
use rollcall_outbound::webhook_options::WebhookSettings;
use rollcall_peer::Peers;
use rollcall_platform::log::levels::LogLevels;
use rollcall_platform::metrics::Sources;
use rollcall_platform::opaque_arc::OpaqueArc;
use rollcall_platform::work_limit::WorkLimit;
use rollcall_runtime::executor::Executor;
use rollcall_settings::features::{AuditPlace, ConfigurationSettings, EventSettings, UserSettings};
use rollcall_settings::keys::Setting;
use smol_str::SmolStr;

use crate::ai::index::AiIndex;
use crate::audit::Audit;
use crate::auth::Users;
use crate::bridge::NacosBridge;
use crate::callers::access_log::AccessLog;
use crate::callers::counts::CallerCounts;
use crate::cluster::serving_time::ServingTime;
use crate::configs::Configurations;
use crate::events::event_journal::EventJournal;
use crate::events::refusals::Refusals;
use crate::namespaces::Namespaces;
use crate::naming::lost_services::LostServices;
use crate::naming::series::Series;
use crate::request::condition_locks::ConditionLocks;
use crate::request::scans::Scans;
use crate::review::stored_proposals::StoredProposals;
use crate::rollouts::state::Rollouts;
use crate::sites::polls::state::SitePolls;
use crate::startup::key_gate::KeyGate;
use crate::status::overview_scans::Overviews;
use crate::status::refused_queries::RefusedQueries;
use crate::status::self_checks::SelfChecks;
use crate::store::store_map::StoreMap;
use crate::webhooks::state::Webhooks;

/// The settings of the features. The default writes no audit log.
#[derive(Debug, Default)]
pub struct FeatureSettings {
    /// Rules for the configurations in the replicated store.
    pub configurations: ConfigurationSettings,
    /// Settings for the users in the replicated store.
    pub users: UserSettings,
    /// The audit log.
    pub audit: AuditPlace,
    /// The access log.
    pub access_log: AuditPlace,
    /// The event journal.
    pub events: EventSettings,
    /// Webhooks.
    pub webhooks: WebhookSettings,
    /// What operators may ask about the process.
    pub process: Process,
}

/// The settings and the log of the process.
#[derive(Debug, Default)]
pub struct Process {
    /// The settings that are given.
    pub given: Vec<Setting>,
    /// The levels of the log, if there is one.
    pub log_levels: Option<Arc<LogLevels>>,
}

/// A node with its configurations, users and audit log. Clones are cheap.
#[derive(Clone)]
pub struct Application(OpaqueArc<Features>);

struct Features {
    executor: Executor,
    store: Store,
    dns: Option<Arc<Responder>>,
    ai: AiIndex,
    configurations: Arc<Configurations>,
    proposals: Arc<StoredProposals>,
    fallback_rows: StoreMap<fallbacks::Key, fallbacks::StoredFallback>,
    site_rows: StoreMap<SmolStr, Site>,
    site_polls: Arc<SitePolls>,
    bridge: OnceLock<Arc<dyn NacosBridge>>,
    users: Users,
    audit: Audit,
    access_log: AccessLog,
    caller_counts: Arc<CallerCounts>,
    events: Arc<EventJournal>,
    refusals: Arc<Refusals>,
    lost_services: LostServices,
    rollouts: Arc<Rollouts>,
    webhooks: Webhooks,
    peers: Option<Peers>,
    scans: Scans,
    condition_locks: ConditionLocks,
    override_lock: Mutex<()>,
    machine: Machine,
    backups: WorkLimit,
    comparisons: WorkLimit,
    process: Process,
    started: Millis,
    serving_time: ServingTime,
    self_checks: SelfChecks,
    refused_queries: RefusedQueries,
    key_gate: KeyGate,
    series: Series,
    overviews: Overviews,
}

impl Application {
    /// Starts the features on the node of `executor`. `peers` is `None` for a node that can have no other members, and
    /// `dns` for one without a DNS port.
    pub fn new(
        executor: Executor,
        store: Store,
        peers: Option<Peers>,
        dns: Option<Arc<Responder>>,
        settings: FeatureSettings,
    ) -> Self {
        let (node, clock, sources) = (executor.node(), executor.clock(), executor.sources());
        let rollouts = Rollouts::start(&executor, &settings.webhooks);
        let configurations = Configurations::new(
            store.clone(),
            settings.configurations,
            rollouts.clone(),
            node.address(),
        );
        let configurations = Arc::new(configurations);
        configurations.add_metrics(sources);
        node.configuration_watches
            .set_names(configurations.table().clone());
        let scans = Scans::new(node.clone());
        add_slow_requests(sources, scans.clone(), configurations.clone());
        Application(OpaqueArc::new(Features {
            ai: AiIndex::new(configurations.clone(), sources),
            configurations,
            fallback_rows: StoreMap::default(),
            site_rows: StoreMap::default(),
            site_polls: SitePolls::new(&executor),
            proposals: StoredProposals::new(store.clone(), &executor),
            users: Users::new(settings.users, executor.clone(), store.clone()),
            audit: Audit::start(settings.audit, node.address().to_owned(), clock.clone(), sources),
            access_log: AccessLog::new(settings.access_log, &executor),
            caller_counts: CallerCounts::start(sources),
            scans,
            condition_locks: ConditionLocks::default(),
            override_lock: Mutex::default(),
            machine: Machine::new(),
            bridge: OnceLock::new(),
            backups: WorkLimit::new(1),
            comparisons: WorkLimit::new(1),
            process: settings.process,
            started: clock.now().wall,
            serving_time: ServingTime::default(),
            self_checks: SelfChecks::default(),
            refused_queries: RefusedQueries::new(),
            key_gate: KeyGate::default(),
            series: Series::default(),
            overviews: Overviews::default(),
            events: EventJournal::open(settings.events, executor.clone()),
            refusals: Refusals::start(sources),
            lost_services: LostServices::default(),
            rollouts,
            webhooks: Webhooks::new(settings.webhooks, &executor, store.clone()),
            peers,
            dns,
            store,
            executor,
        }))
    }

    /// A node without other members and without a store, with default settings.
    pub fn alone(executor: Executor) -> Self {
        Self::new(executor, Store::off(), None, None, FeatureSettings::default())
    }

    /// Runs the node.
    pub fn executor(&self) -> &Executor {
        &self.0.executor
    }

    /// The replicated store.
    pub fn store(&self) -> &Store {
        &self.0.store
    }

    pub(crate) fn refused_queries(&self) -> &RefusedQueries {
        &self.0.refused_queries
    }

    pub(crate) fn condition_locks(&self) -> &ConditionLocks {
        &self.0.condition_locks
    }

    /// Held from the reading of an override to its change. Take it before each lock of the node.
    pub(crate) fn override_lock(&self) -> MutexGuard<'_, ()> {
        self.0.override_lock.lock()
    }

    pub(crate) fn key_gate(&self) -> &KeyGate {
        &self.0.key_gate
    }

    /// What answers on the DNS port, if the node has one.
    pub fn dns(&self) -> Option<&Responder> {
        self.0.dns.as_deref()
    }

    /// The configurations of applications.
    pub fn configurations(&self) -> &Configurations {
        &self.0.configurations
    }

    /// Sets what [`Application::bridge`] returns. Only the first call counts.
    pub fn attach_bridge(&self, bridge: Arc<dyn NacosBridge>) {
        self.0.bridge.get_or_init(|| bridge);
    }

    /// The bridge to Nacos, running or not. `None` before it is attached.
    pub fn bridge(&self) -> Option<&dyn NacosBridge> {
        self.0.bridge.get().map(|bridge| &**bridge)
    }

    /// The index of MCP servers and agents.
    pub fn ai(&self) -> &AiIndex {
        &self.0.ai
    }

    /// The namespaces.
    pub fn namespaces(&self) -> Namespaces<'_> {
        Namespaces::new(
            self.executor(),
            self.configurations().table(),
            self.configurations().vault(),
        )
    }

    /// The users.
    pub fn users(&self) -> &Users {
        &self.0.users
    }

    /// The audit log.
    pub fn audit(&self) -> &Audit {
        &self.0.audit
    }

    /// The access log.
    pub fn access_log(&self) -> &AccessLog {
        &self.0.access_log
    }

    /// The requests of each caller in the last minutes.
    pub(crate) fn caller_counts(&self) -> &CallerCounts {
        &self.0.caller_counts
    }

    /// The last 24 hours of this node.
    pub fn series(&self) -> &Series {
        &self.0.series
    }

    /// What the metrics of this node have shown.
    pub(crate) fn self_checks(&self) -> &SelfChecks {
        &self.0.self_checks
    }

    /// The latest scans for the overview.
    pub(crate) fn overviews(&self) -> &Overviews {
        &self.0.overviews
    }

    /// Limits the work that reads all rows or services.
    pub fn scans(&self) -> &Scans {
        &self.0.scans
    }

    /// Limits the backups.
    pub(crate) fn backups(&self) -> &WorkLimit {
        &self.0.backups
    }

    /// Limits the comparisons of the members.
    pub(crate) fn comparisons(&self) -> &WorkLimit {
        &self.0.comparisons
    }

    /// The settings and the log of the process.
    pub fn process(&self) -> &Process {
        &self.0.process
    }

    /// Load of the machine.
    pub fn machine(&self) -> &Machine {
        &self.0.machine
    }

    /// The wall time of the start.
    pub fn started(&self) -> Millis {
        self.0.started
    }

    /// For how long this node has served.
    pub(crate) fn serving_time(&self) -> &ServingTime {
        &self.0.serving_time
    }

    /// The event journal.
    pub fn events(&self) -> &Arc<EventJournal> {
        &self.0.events
    }

    /// The registrations and heartbeats that this node has refused.
    pub fn refusals(&self) -> &Refusals {
        &self.0.refusals
    }

    /// The services that have lost their last instance, each with the time. Reads files, so call this in a scan.
    pub(crate) fn lost_services(&self) -> Vec<(ServiceKey, Time)> {
        self.0
            .lost_services
            .all(self.executor().node().registry(), self.events())
    }

    /// The fallback rules as the store has them.
    pub(crate) fn fallback_rows(&self) -> &StoreMap<fallbacks::Key, fallbacks::StoredFallback> {
        &self.0.fallback_rows
    }

    /// The sites as the store has them.
    pub(crate) fn site_rows(&self) -> &StoreMap<SmolStr, Site> {
        &self.0.site_rows
    }

    /// The polls of and by other sites.
    pub(crate) fn site_polls(&self) -> &SitePolls {
        &self.0.site_polls
    }

    /// The proposals.
    pub fn proposals(&self) -> &Arc<StoredProposals> {
        &self.0.proposals
    }

    /// The rollouts.
    pub(crate) fn rollouts(&self) -> &Rollouts {
        &self.0.rollouts
    }

    /// The sender of webhooks.
    pub fn webhooks(&self) -> &Webhooks {
        &self.0.webhooks
    }

    /// The connections to other members, if there can be any.
    pub fn peers(&self) -> Option<&Peers> {
        self.0.peers.as_ref()
    }
}

fn add_slow_requests(sources: &Sources, scans: Scans, configurations: Arc<Configurations>) {
    sources.add(move |_, out| {
        out.labelled(
            "rollcall_slow_requests_waiting",
            "HTTP requests that wait because enough requests of their kind run, by kind: report, page, \
             comparison, search, export",
            "kind",
            [
                scans.places().waiting("report"),
                scans.pages().waiting("page"),
                scans.comparisons().waiting("comparison"),
                configurations.reads.searches.waiting("search"),
                configurations.transfers.exports.waiting("export"),
            ],
        );
    });
}
