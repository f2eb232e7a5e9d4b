//! Finds the cause of the state of one instance.

use std::collections::{BTreeMap, BTreeSet};

use rollcall_api_types::events::{
    Cause, Event, EventAuthor, EventKind, EventSubject, EventValues, ExplainedState, InstanceExplanation,
    RefusalInfo, RefusedRequest,
};
use rollcall_api_types::naming::{InstanceInfo, OverrideKind};
use rollcall_api_types::{Name, Time};
use rollcall_core::model::instance::DEFAULT_DELETE_TIMEOUT;
use rollcall_core::registry::{Publisher, RowDetails};
use rollcall_core::{Registry, RowKey};

use crate::events::convert;
use crate::request::names;

/// Largest number of events of one instance.
pub(super) const EVENTS_EACH: usize = 20;
/// Milliseconds for which a refusal may be the reason for what becomes of a registered instance.
const AFTERMATH: u64 = DEFAULT_DELETE_TIMEOUT.0 + 5_000;

/// Service, IP address and port.
type Address = (Name, String, u16);

/// The events of each address, the newest first.
pub(super) type Histories = BTreeMap<Address, Vec<Event>>;

/// What is known about the instances of a query.
pub(super) struct Evidence<'a> {
    pub(super) registry: &'a Registry,
    pub(super) histories: &'a Histories,
    pub(super) refusals: &'a [RefusalInfo],
}

/// The state of a registered instance.
pub(super) fn state_of(row: &RowDetails) -> ExplainedState {
    match &*row.effective {
        _ if row.is_hidden => ExplainedState::Quarantined,
        instance if !instance.enabled => ExplainedState::Disabled,
        instance if !instance.healthy => ExplainedState::Unhealthy,
        instance if !instance.is_usable() => ExplainedState::Weightless,
        _ if row.shown.is_orphan => ExplainedState::Orphaned,
        _ => ExplainedState::Up,
    }
}

/// True when an instance with these values has what makes `state`, whatever else it has. Events do not say which instances
/// are orphans.
fn has(values: Option<&EventValues>, state: ExplainedState) -> bool {
    use ExplainedState::{Disabled, Gone, Orphaned, Other, Quarantined, Unhealthy, Up, Weightless};
    let Some(values) = values else {
        return state == Gone;
    };
    match state {
        Quarantined => values.quarantined == Some(true),
        Disabled => values.enabled == Some(false),
        Unhealthy => values.healthy == Some(false),
        Weightless => values.weight.is_some_and(|weight| weight <= 0.0),
        Up => ![Quarantined, Disabled, Unhealthy, Weightless]
            .iter()
            .any(|state| has(Some(values), *state)),
        Gone | Orphaned | Other => false,
    }
}

fn cluster_of(event: &Event) -> Option<&str> {
    match &event.subject {
        EventSubject::Instance { cluster, .. } => cluster.as_deref(),
        _ => None,
    }
}

impl Evidence<'_> {
    fn history(&self, address: &Address) -> &[Event] {
        self.histories.get(address).map_or(&[], Vec::as_slice)
    }

    /// Explains an instance by the event that has brought it into its state. Without one, the cause is unknown.
    fn by_events(&self, address: Address, cluster: &str, state: ExplainedState) -> InstanceExplanation {
        let all = self.history(&address).iter();
        let own = all.filter(|event| cluster_of(event).is_none_or(|own| own == cluster));
        let mut in_state = (own.clone())
            .filter(|event| event.kind != EventKind::Override)
            .take_while(|event| has(event.after.as_ref(), state));
        let entered = in_state.find(|event| !has(event.before.as_ref(), state) || event.repetitions > 1);
        let (service, ip, port) = address;
        InstanceExplanation {
            service,
            ip,
            port,
            cluster: cluster.to_owned(),
            state,
            cause: entered.map_or(Cause::Unknown, |event| event.cause),
            advice: None,
            called: false,
            since: entered.map(|event| event.time),
            by: entered.and_then(|event| event.by.clone()),
            reason: entered.and_then(|event| event.reason.clone()),
            check: None,
            until: None,
            node: entered.and_then(|event| event.node.clone()),
            events: own.take(EVENTS_EACH).cloned().collect(),
            fetched: Vec::new(),
        }
    }

    /// Explains a registered instance.
    pub(super) fn of_registered(&self, info: &InstanceInfo, row: &RowDetails) -> InstanceExplanation {
        let state = state_of(row);
        let address = (info.key.service.clone(), info.key.ip.clone(), info.key.port);
        let mut item = self.by_events(address, &info.key.cluster, state);
        let hidden_by = match state {
            ExplainedState::Quarantined => Some(OverrideKind::Quarantine),
            ExplainedState::Disabled => Some(OverrideKind::Disabled),
            ExplainedState::Weightless => Some(OverrideKind::Weight),
            _ => None,
        };
        if let Some(over) = info
            .overrides
            .iter()
            .find(|over| Some(over.key.kind) == hidden_by)
        {
            // The override is the cause, also if the instance has registered again under it.
            let hides = |values: &Option<EventValues>| has(values.as_ref(), state);
            let sets = |event: &&Event| event.kind == EventKind::Override && hides(&event.after);
            let first = item
                .events
                .iter()
                .filter(sets)
                .find(|event| !hides(&event.before) || state == ExplainedState::Quarantined);
            let noted = over.by.clone().map(|user| EventAuthor {
                user: Some(user),
                ip: None,
            });
            item.cause = Cause::Operator;
            item.since = first.map(|event| event.time).or(over.since);
            item.by = first.and_then(|event| event.by.clone()).or(noted);
            item.node = first.and_then(|event| event.node.clone());
            (item.reason, item.until) = (over.reason.clone(), over.until);
        } else if item.since.is_none() {
            item.node = info
                .publishers
                .first()
                .and_then(|publisher| publisher.node.clone());
            (item.cause, item.since) = by_registry(row, state, info.since);
        } else if hidden_by.is_some() && item.cause != Cause::Registered {
            // An override has ended, and what the client has registered shows.
            let cause = if info.mirrored {
                Cause::Mirrored
            } else {
                Cause::Registered
            };
            (item.cause, item.by, item.reason) = (cause, None, None);
        }
        // Readers see no change when an equal instance of this cluster replaces a mirrored one, so that has no event.
        if item.cause == Cause::Mirrored && !info.mirrored {
            item.cause = Cause::Registered;
        }
        self.completed(item)
    }

    /// The instances that only the history has. `shown` were registered a moment ago.
    pub(super) fn gone(&self, shown: &[(InstanceInfo, RowDetails)]) -> Vec<InstanceExplanation> {
        let shown: BTreeSet<_> = shown
            .iter()
            .map(|(i, _)| (&i.key.service, &i.key.ip, i.key.port, i.key.cluster.as_str()))
            .collect();
        let (mut items, mut services) = (Vec::new(), BTreeMap::new());
        for (address @ (service, ip, port), events) in self.histories {
            let found = services
                .entry(service)
                .or_insert_with(|| self.registry.service(&names::known_key(service)));
            let of_instances = events.iter().filter(|event| event.kind != EventKind::Override);
            for cluster in of_instances.filter_map(cluster_of).collect::<BTreeSet<_>>() {
                let row = RowKey {
                    ip: ip.into(),
                    port: *port,
                    cluster: cluster.into(),
                };
                let is_there = found.as_ref().is_some_and(|found| found.details(&row).is_some());
                if !is_there && !shown.contains(&(service, ip, *port, cluster)) {
                    items.push(self.completed(self.by_events(
                        address.clone(),
                        cluster,
                        ExplainedState::Gone,
                    )));
                }
            }
        }
        items
    }

    /// Tells refused heartbeats from stopped ones, and adds the advice.
    fn completed(&self, mut item: InstanceExplanation) -> InstanceExplanation {
        let explains = |refusal: &&RefusalInfo| {
            let lasted = refusal.first_time.0..=refusal.time.0 + AFTERMATH;
            refusal.request == RefusedRequest::Heartbeat
                && (&refusal.service, refusal.ip.as_ref(), refusal.port)
                    == (&item.service, Some(&item.ip), Some(item.port))
                && item.since.is_none_or(|since| lasted.contains(&since.0))
        };
        if item.cause == Cause::BeatsStopped
            && let Some(refusal) = self.refusals.iter().find(explains)
        {
            (item.cause, item.reason) = (Cause::BeatsRefused, Some(refusal.reason.clone()));
        }
        item.advice = item.state.advice(item.cause);
        item
    }

    /// False when the instance has come since the refusal, or has stayed healthy in spite of it.
    pub(super) fn is_open(&self, refusal: &RefusalInfo, now: Time) -> bool {
        let Some((ip, port)) = refusal.ip.as_ref().zip(refusal.port) else {
            return true;
        };
        let is_arrival = |event: &Event| {
            matches!(event.kind, EventKind::Up | EventKind::Healthy) && event.time > refusal.time
        };
        let is_healthy = || {
            let service = self.registry.service(&names::known_key(&refusal.service));
            service.is_some_and(|service| {
                service
                    .view()
                    .at(ip, port)
                    .iter()
                    .any(|instance| instance.healthy)
            })
        };
        let has_come = self
            .history(&(refusal.service.clone(), ip.clone(), port))
            .iter()
            .any(is_arrival);
        !has_come && (now.0 <= refusal.time.0 + AFTERMATH || !is_healthy())
    }
}

/// What the registry knows of a state whose change the history does not have. It has only the last change of a row.
fn by_registry(row: &RowDetails, state: ExplainedState, registered: Time) -> (Cause, Option<Time>) {
    let last = row
        .since
        .map(|(time, cause)| (convert::cause(cause), Some(Time(time.0))));
    match (state, last, row.shown.publisher) {
        (ExplainedState::Orphaned, ..) => (Cause::NodeLost, None),
        (ExplainedState::Up, Some(last), _)
        | (
            ExplainedState::Unhealthy,
            Some(last @ (Cause::Registered | Cause::BeatsStopped | Cause::Probe, _)),
            _,
        ) => last,
        (ExplainedState::Unhealthy, _, Publisher::Beats) => (Cause::BeatsStopped, None),
        (ExplainedState::Unhealthy, _, Publisher::Store) => (Cause::Unknown, None),
        (_, _, Publisher::Mirror) => (Cause::Mirrored, Some(registered)),
        _ => (Cause::Registered, Some(registered)),
    }
}
