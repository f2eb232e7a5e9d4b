//! Converts between the types of the journal and those of the API, and decides who may see an event.

use rollcall_ai::artifact::{ArtifactKind, manifest_group};
use rollcall_api_types::events::{
    Cause, Event, EventAuthor, EventFilter, EventKind, EventSubject, EventValues, Gap, GapReason,
};
use rollcall_api_types::{ApiError, DEFAULT_NAMESPACE, Span, Time, U64};
use rollcall_consensus::parts::configurations::hex;
use rollcall_core::clock;
use rollcall_core::events::Cause as CoreCause;
use rollcall_journal::{self as journal, Filter, Name, Record, Values};
use rollcall_node::Subject;
use rollcall_node::rights::Scope;
use smol_str::SmolStr;

use crate::request::value_errors;

/// Longest text in a filter, in bytes. No name is longer.
const MAX_TEXT: usize = 2048;

/// The filter of the journal for a query.
///
/// # Errors
/// 400 for an unknown kind, and for a text that no name can be.
pub(crate) fn filter(wanted: &EventFilter) -> Result<Filter, ApiError> {
    let text = |field, text: Option<&str>| match text {
        Some("") => Err(ApiError::invalid(field, "it is empty; leave it out to match all")),
        Some(text) if text.len() > MAX_TEXT => Err(value_errors::too_many_bytes(field, MAX_TEXT)),
        text => Ok(text.map(SmolStr::new)),
    };
    let subject = &wanted.subject;
    let namespace = subject
        .namespace
        .as_deref()
        .map(|namespace| match namespace.trim() {
            "" => DEFAULT_NAMESPACE,
            namespace => namespace,
        });
    if wanted.kind.contains(&EventKind::Other) {
        let names = EventKind::ALL.map(|kind| serde_json::to_string(&kind).unwrap_or_default());
        return Err(ApiError::invalid(
            "kind",
            format_args!("want one of {}", names.join(", ")),
        ));
    }
    let kinds = EventKind::ALL
        .into_iter()
        .filter(|kind| wanted.kind.contains(kind));
    Ok(Filter {
        namespace: text("namespace", namespace)?,
        group: text("group", subject.group.as_deref())?,
        name: text("name", subject.name.as_deref())?,
        ip: text("ip", subject.ip.as_deref())?,
        port: subject.port,
        kinds: kinds.collect(),
    })
}

/// True when the caller may see the event.
pub fn is_shown(scope: &Scope, record: &Record) -> bool {
    scope.shows(match &record.subject {
        // The manifest of a prompt or a skill has its name, and changes with each of its versions and labels.
        journal::Subject::Configuration(name, _) if is_manifest(name) && scope.shows(artifact(name)) => {
            return true;
        }
        journal::Subject::Instance { service, .. } | journal::Subject::Service(service) => Subject::Service {
            namespace: &service.namespace,
            group: &service.group,
            name: &service.name,
        },
        journal::Subject::Namespace(namespace) => Subject::Services(Some(namespace)),
        journal::Subject::Configuration(name, _) => Subject::Configuration {
            namespace: &name.namespace,
            group: &name.group,
            data_id: &name.name,
        },
        journal::Subject::Member(_) => Subject::Cluster,
    })
}

fn is_manifest(name: &Name) -> bool {
    [ArtifactKind::Prompt, ArtifactKind::Skill]
        .map(manifest_group)
        .contains(&&*name.group)
}

fn artifact(manifest: &Name) -> Subject<'_> {
    Subject::AiResource {
        namespace: &manifest.namespace,
        name: &manifest.name,
    }
}

/// A cause in the API.
pub fn cause(cause: CoreCause) -> Cause {
    match cause {
        CoreCause::Unknown => Cause::Unknown,
        CoreCause::Registered => Cause::Registered,
        CoreCause::Deregistered => Cause::Deregistered,
        CoreCause::ConnectionClosed => Cause::ConnectionClosed,
        CoreCause::ConnectionSilent => Cause::ConnectionSilent,
        CoreCause::BeatsStopped => Cause::BeatsStopped,
        CoreCause::BeatsResumed => Cause::BeatsResumed,
        CoreCause::NodeLost => Cause::NodeLost,
        CoreCause::Probe => Cause::Probe,
        CoreCause::Operator => Cause::Operator,
        CoreCause::Repair => Cause::Repair,
        CoreCause::Expired => Cause::Expired,
        CoreCause::CutOff => Cause::CutOff,
        CoreCause::Replaced => Cause::Replaced,
        CoreCause::AccountLocked => Cause::AccountLocked,
        CoreCause::AccountRemoved => Cause::AccountRemoved,
        CoreCause::TokenExpired => Cause::TokenExpired,
        CoreCause::MoveFailed => Cause::MoveFailed,
        CoreCause::Mirrored => Cause::Mirrored,
        CoreCause::BridgeEnded => Cause::BridgeEnded,
    }
}

/// The time of an event without its counter.
pub(crate) fn time(of_event: u64) -> Time {
    Time(clock::millis(of_event).0)
}

/// An event in the API.
pub fn event(record: &Record) -> Event {
    let by = record.by.as_ref();
    let values = |own: &Values| match (own, &record.subject) {
        (Values::Quarantine(until), journal::Subject::Namespace(_)) => EventValues {
            state: Some("drained".into()),
            until: until.map(Time),
            ..EventValues::default()
        },
        _ => values(own),
    };
    Event {
        id: record.id.to_string(),
        time: time(record.id.time),
        kind: record.kind,
        subject: subject(&record.subject),
        cause: cause(CoreCause::from_code(record.cause)),
        by: by.map(|by| EventAuthor {
            user: by.user.as_deref().map(Into::into),
            ip: by.ip.map(|ip| ip.to_string()),
        }),
        reason: by.and_then(|by| by.reason.as_deref()).map(Into::into),
        node: record.node.as_deref().map(Into::into),
        before: record.before.as_ref().map(values),
        after: record
            .after
            .as_ref()
            .map(values)
            .or_else(|| serde_json::from_str(record.codes.as_ref()?).ok()),
        repetitions: record.repetitions,
        first_time: record.first_time.map(time),
        change: record.set.map(U64),
    }
}

fn subject(subject: &journal::Subject) -> EventSubject {
    let parts = |name: &Name| [&name.namespace, &name.group, &name.name].map(|part| part.to_string());
    let [namespace, group, name] = subject.name().map(parts).unwrap_or_default();
    match subject {
        journal::Subject::Instance {
            ip, port, cluster, ..
        } => EventSubject::Instance {
            namespace,
            group,
            name,
            ip: ip.to_string(),
            port: *port,
            cluster: cluster.as_deref().map(Into::into),
        },
        journal::Subject::Service(_) => EventSubject::Service {
            namespace,
            group,
            name,
        },
        journal::Subject::Namespace(namespace) => EventSubject::Namespace {
            namespace: namespace.to_string(),
        },
        journal::Subject::Configuration(_, gray) => EventSubject::Configuration {
            namespace,
            group,
            name,
            gray: gray.as_deref().map(Into::into),
        },
        journal::Subject::Member(address) => EventSubject::Member {
            address: address.to_string(),
        },
    }
}

fn values(values: &Values) -> EventValues {
    let pairs = |pairs: &[(SmolStr, SmolStr)]| {
        let texts = pairs
            .iter()
            .map(|(key, value)| (key.to_string(), value.to_string()));
        (!pairs.is_empty()).then(|| texts.collect())
    };
    let none = EventValues::default();
    match *values {
        Values::Instance {
            weight,
            healthy,
            enabled,
            quarantined,
            persistent,
            ref metadata,
        } => EventValues {
            healthy: Some(healthy),
            enabled: Some(enabled),
            weight: Some(weight),
            quarantined: Some(quarantined),
            persistent: Some(persistent),
            metadata: pairs(metadata),
            ..none
        },
        Values::Override {
            weight,
            enabled,
            ref metadata,
        } => EventValues {
            enabled: Some(enabled),
            weight: Some(weight),
            metadata: pairs(metadata),
            ..none
        },
        Values::PartialOverride {
            weight,
            enabled,
            ref metadata,
        } => EventValues {
            enabled,
            weight,
            metadata: pairs(metadata),
            ..none
        },
        Values::Quarantine(until) => EventValues {
            quarantined: Some(true),
            until: until.map(Time),
            ..none
        },
        Values::Guard(time) => EventValues {
            guard: Some(Span(time)),
            ..none
        },
        Values::Configuration(version, md5) => EventValues {
            version: Some(U64(version)),
            md5: md5.map(|md5| hex(&md5)),
            ..none
        },
    }
}

pub(crate) fn gap(gap: journal::Gap) -> Gap {
    Gap {
        from: time(gap.from),
        to: time(gap.to),
        reason: match gap.reason {
            journal::GapReason::NodeDown => GapReason::NodeDown,
            journal::GapReason::Overflow => GapReason::Overflow,
            journal::GapReason::DiskFailed => GapReason::DiskFailed,
            journal::GapReason::Damaged => GapReason::Damaged,
            journal::GapReason::NotKept => GapReason::NotKept,
        },
    }
}
