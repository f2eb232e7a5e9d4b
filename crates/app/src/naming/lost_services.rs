//! The services whose last instance went without a deregistration. They stay a problem after the registry has forgotten them.
//!
//! The journal has the losses, so they outlast a restart. A loss is dismissed by any later write of the record with the
//! settings of its service, also by its removal. Every release replicates and stores that record.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use parking_lot::Mutex;
use rollcall_api_types::Time;
use rollcall_api_types::events::EventKind;
use rollcall_core::events::Cause;
use rollcall_core::registry::RecordKey;
use rollcall_core::{Millis, Registry, ServiceKey, clock};
use rollcall_journal::{Filter, Record, Search};

use crate::events::convert;
use crate::events::event_journal::EventJournal;
use crate::naming::rows::has_instances;

/// Time for which a loss is a problem, in the unit of events.
const LOSS_TTL: u64 = clock::ticks(Millis::secs(24 * 3600));
/// An event may reach the journal so long after its time.
const LATE: u64 = clock::ticks(Millis::secs(15));
/// Largest number of losses that are kept. The newest stay.
const KEPT_MAX: usize = 2_000;
/// Largest number of empty services that one search looks at, the newest first.
const SEARCHED_MAX: usize = 50_000;

/// What this node has read in its journal so far.
#[derive(Default)]
pub(crate) struct LostServices(Mutex<Known>);

#[derive(Default)]
struct Known {
    /// Time and cause of the last removal of an instance. Only losses stay after a search.
    removals: BTreeMap<ServiceKey, (u64, Cause)>,
    searched_until: u64,
}

impl LostServices {
    /// The lost services, sorted, each with the time of its loss.
    pub(crate) fn all(&self, registry: &Registry, journal: &EventJournal) -> Vec<(ServiceKey, Time)> {
        let mut known = self.0.lock();
        let (now, horizon) = (journal.now(), journal.horizon());
        let oldest = now.saturating_sub(LOSS_TTL);
        let from = std::mem::replace(&mut known.searched_until, now)
            .min(now)
            .saturating_sub(LATE);
        let removals = &mut known.removals;
        journal.search(Search {
            filter: &Filter {
                kinds: vec![EventKind::Down],
                ..Filter::default()
            },
            times: std::slice::from_ref(&(from.max(oldest)..=horizon)),
            before: None,
            limit: 1,
            accepts: &mut |record| {
                note(removals, registry, record);
                false
            },
            is_late: &|| false,
        });
        removals.retain(|service, (time, cause)| {
            is_loss(*cause)
                && (oldest..=horizon).contains(time)
                && !has_instances(registry, service)
                && !is_dismissed(registry, service, *time)
        });
        if removals.len() > KEPT_MAX {
            let mut all: Vec<_> = std::mem::take(removals).into_iter().collect();
            all.select_nth_unstable_by_key(KEPT_MAX, |(_, (time, _))| Reverse(*time));
            removals.extend(all.into_iter().take(KEPT_MAX));
        }
        let dated = removals
            .iter()
            .map(|(service, (time, _))| (service.clone(), convert::time(*time)));
        dated.collect()
    }
}

/// Notes the removal of an instance, if it is the last one so far of a service that is empty now.
fn note(removals: &mut BTreeMap<ServiceKey, (u64, Cause)>, registry: &Registry, record: &Record) {
    let Some(name) = record.subject.name() else {
        return;
    };
    let service = ServiceKey::new(&name.namespace, &name.group, &name.name);
    let is_last = match removals.get(&service) {
        Some((time, _)) => *time < record.id.time,
        None => removals.len() < SEARCHED_MAX && !has_instances(registry, &service),
    };
    if is_last {
        removals.insert(service, (record.id.time, Cause::from_code(record.cause)));
    }
}

/// False also for a repair, a removal at Nacos and an unknown cause, behind which a deregistration may be.
pub(crate) fn is_loss(cause: Cause) -> bool {
    !matches!(
        cause,
        Cause::Deregistered
            | Cause::Operator
            | Cause::Replaced
            | Cause::Repair
            | Cause::Mirrored
            | Cause::Unknown
    )
}

fn is_dismissed(registry: &Registry, service: &ServiceKey, lost_at: u64) -> bool {
    let written = registry.records().op(&RecordKey::Service(service.clone()));
    written
        .and_then(|op| op.version())
        .is_some_and(|stamp| stamp.millis() >= clock::millis(lost_at))
}
