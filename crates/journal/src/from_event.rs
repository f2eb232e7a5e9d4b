//! Makes the record of an event. It keeps little of the metadata, so that each record is small.

use std::collections::BTreeSet;

use rollcall_api_types::events::EventKind;
use rollcall_core::events::{
    Change, ConfigurationChange, Event, InstanceView, MemberChange, Milestone, OverrideChange, Recorder,
};
use rollcall_core::registry::Guarded;
use rollcall_core::{ConfigurationKey, Metadata, ServiceKey};
use smol_str::SmolStr;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::record::{Author, EventId, Name, Record, Subject, Values};

/// Largest number of pairs of metadata before or after an event.
const MAX_PAIRS: usize = 16;
/// Largest size of these pairs together, in bytes.
const MAX_PAIR_BYTES: usize = 512;
/// Longest key or value, in bytes.
const MAX_TEXT: usize = 128;

type Described = (EventKind, Subject, [Option<Values>; 2]);

/// The record of an event. `recorder` knows the addresses of members.
pub(crate) fn record_of(event: Event, recorder: &Recorder) -> Option<Record> {
    let Event { change, provenance } = event;
    let codes = match &change {
        Change::Notice(_, _, codes) if !codes.is_empty() => Some(codes.clone()),
        _ => None,
    };
    let set = match &change {
        Change::Configuration(change) => change.set,
        _ => None,
    };
    let (kind, subject, [before, after]) = match change {
        Change::Instance {
            service,
            before,
            after,
        } => of_instance(&service, before.as_ref(), after.as_ref())?,
        Change::Service { service, is_empty } => {
            let kind = if is_empty {
                EventKind::ServiceEmpty
            } else {
                EventKind::ServiceRecovered
            };
            (kind, Subject::Service(name_of(&service)), [None, None])
        }
        Change::Override(change) => of_override(*change),
        Change::Configuration(change) => of_configuration(*change),
        Change::Notice(key, milestone, _) => of_notice(&key, milestone),
        Change::Member(member, change) => {
            let kind = match change {
                MemberChange::Up => EventKind::MemberUp,
                MemberChange::Down => EventKind::MemberDown,
                MemberChange::Joined => EventKind::MemberJoined,
                MemberChange::Left => EventKind::MemberLeft,
            };
            (kind, Subject::Member(recorder.address_of(member)?), [None, None])
        }
    };
    Some(Record {
        id: EventId {
            time: provenance.time,
            subject: hash_of(&subject, kind),
        },
        kind,
        subject,
        cause: provenance.cause as u8,
        by: provenance.by.map(|by| Author {
            user: by.user.clone(),
            ip: by.ip,
            reason: by.reason.clone(),
        }),
        node: recorder.address_of(provenance.member),
        before,
        after,
        repetitions: 1,
        first_time: None,
        codes,
        set,
    })
}

/// A hash that is the same on every member and in every version. An override has another one than its instance.
fn hash_of(subject: &Subject, kind: EventKind) -> u32 {
    let (number, texts) = match subject {
        Subject::Instance {
            ip, port, cluster, ..
        } => (u64::from(*port) << 8, [Some(ip), cluster.as_ref()]),
        Subject::Service(_) => (1, [None, None]),
        Subject::Namespace(namespace) => (2, [Some(namespace), None]),
        // One write may have a notice and a publication.
        Subject::Configuration(..) if kind != EventKind::Configuration => {
            (5 | (kind as u64) << 8, [None, None])
        }
        Subject::Configuration(_, gray) => (3, [gray.as_ref(), None]),
        Subject::Member(address) => (4, [Some(address), None]),
    };
    let seed = number | u64::from(kind == EventKind::Override) << 7;
    let name = subject
        .name()
        .into_iter()
        .flat_map(|name| [&name.namespace, &name.group, &name.name]);
    let texts = name.chain(texts.into_iter().flatten());
    texts.fold(seed, |hash, text| xxh3_64_with_seed(text.as_bytes(), hash)) as u32
}

fn name_of(service: &ServiceKey) -> Name {
    Name {
        namespace: service.namespace().into(),
        group: service.group().into(),
        name: service.name().into(),
    }
}

fn of_instance(
    service: &ServiceKey,
    before: Option<&InstanceView>,
    after: Option<&InstanceView>,
) -> Option<Described> {
    let kind = match (before, after) {
        (None, _) => EventKind::Up,
        (_, None) => EventKind::Down,
        (Some(before), Some(after)) => match (before.instance.healthy, after.instance.healthy) {
            (false, true) => EventKind::Healthy,
            (true, false) => EventKind::Unhealthy,
            _ => EventKind::Changed,
        },
    };
    let values = |own: Option<&InstanceView>, other: Option<&InstanceView>| {
        let InstanceView {
            instance,
            is_quarantined,
        } = own?;
        let differing = other.map(|other| pairs_beside(&instance.metadata, &other.instance.metadata));
        Some(Values::Instance {
            weight: instance.weight,
            healthy: instance.healthy,
            enabled: instance.enabled,
            quarantined: *is_quarantined,
            persistent: instance.is_persistent,
            metadata: differing.unwrap_or_default(),
        })
    };
    let instance = &after.or(before)?.instance;
    let subject = Subject::Instance {
        service: name_of(service),
        ip: instance.ip.clone(),
        port: instance.port,
        cluster: Some(instance.cluster.clone()),
    };
    Some((kind, subject, [values(before, after), values(after, before)]))
}

fn of_override(change: OverrideChange) -> Described {
    let drained = change.drained_namespace().map(|id| Subject::Namespace(id.into()));
    let instance = |service, ip, port, cluster| Subject::Instance {
        service: name_of(&service),
        ip,
        port,
        cluster,
    };
    let (subject, values) = match change {
        OverrideChange::Values(service, row, [before, after]) => {
            let values = [(&before, &after), (&after, &before)].map(|(own, other)| {
                let other = other.as_ref().map(|other| other.metadata.clone());
                let own = own.as_ref()?;
                let metadata = pairs_beside(&own.metadata, &other.unwrap_or_default());
                Some(match (own.weight, own.enabled) {
                    (Some(weight), Some(enabled)) => Values::Override {
                        weight,
                        enabled,
                        metadata,
                    },
                    (weight, enabled) => Values::PartialOverride {
                        weight,
                        enabled,
                        metadata,
                    },
                })
            });
            (instance(service, row.ip, row.port, Some(row.cluster)), values)
        }
        OverrideChange::Quarantine(service, rows, quarantines) => {
            let values = quarantines
                .map(|quarantine| Some(Values::Quarantine(quarantine?.until.map(|until| until.0))));
            (instance(service, rows.ip, rows.port, rows.cluster), values)
        }
        OverrideChange::Guard(guarded, times) => {
            let subject = match guarded {
                Guarded::Namespace(namespace) => Subject::Namespace(namespace),
                Guarded::Service(service) => Subject::Service(name_of(&service)),
            };
            (subject, times.map(|time| Some(Values::Guard(time?.0))))
        }
    };
    (EventKind::Override, drained.unwrap_or(subject), values)
}

fn configuration_name(key: &ConfigurationKey) -> Name {
    Name {
        namespace: key.namespace().into(),
        group: key.group().into(),
        name: key.data_id().into(),
    }
}

fn of_notice(key: &ConfigurationKey, milestone: Milestone) -> Described {
    let kind = match milestone {
        Milestone::ProposalOpened => EventKind::ProposalOpened,
        Milestone::ProposalClosed => EventKind::ProposalClosed,
        Milestone::RolloutAdvanced => EventKind::RolloutAdvanced,
        Milestone::RolloutPaused => EventKind::RolloutPaused,
        Milestone::RolloutPromoted => EventKind::RolloutPromoted,
        Milestone::RolloutStopped => EventKind::RolloutStopped,
        Milestone::RolloutAlarm => EventKind::RolloutAlarm,
    };
    (
        kind,
        Subject::Configuration(configuration_name(key), None),
        [None, None],
    )
}

fn of_configuration(change: ConfigurationChange) -> Described {
    let name = configuration_name(&change.key);
    let values =
        [change.before, change.after].map(|release| release.map(|r| Values::Configuration(r.version, r.md5)));
    (
        EventKind::Configuration,
        Subject::Configuration(name, change.gray),
        values,
    )
}

/// The first pairs of `own` that `other` does not have, each text cut.
fn pairs_beside(own: &Metadata, other: &Metadata) -> Vec<(SmolStr, SmolStr)> {
    if own == other {
        return Vec::new();
    }
    let cut = |text: &str| SmolStr::new(text.get(..text.floor_char_boundary(MAX_TEXT)).unwrap_or_default());
    let (other, mut n_bytes) = (other.iter().collect::<BTreeSet<_>>(), 0);
    let differing = own.iter().filter(|pair| !other.contains(pair)).take(MAX_PAIRS);
    differing
        .map(|(key, value)| (cut(key), cut(value)))
        .take_while(|(key, value)| {
            n_bytes += key.len() + value.len();
            n_bytes <= MAX_PAIR_BYTES
        })
        .collect()
}
