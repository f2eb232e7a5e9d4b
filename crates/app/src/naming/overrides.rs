//! Lists what makes clients see something else than what is registered.

use std::collections::BTreeMap;

use rollcall_api_types::naming::{OverrideInfo, OverrideKey, OverridesQuery};
use rollcall_api_types::{ApiError, Etag, May, Page, Span, Time};
use rollcall_core::registry::{Guarded, HiddenRows, Record, RowOp, RowOverride};
use rollcall_core::{Instance, Now, RowKey, ServiceKey, Stamp};
use rollcall_node::Node;

use crate::application::Application;
use crate::naming::aspects::Aspect;
use crate::naming::filters::{IpFilter, ServiceFilter, is_among};
use crate::naming::notes::Note;
use crate::naming::target::Target;
use crate::request::names;
use crate::request::sender::Sender;
use crate::request::text_filter::TextFilter;

/// One page of the overrides that the caller may see.
///
/// # Errors
/// A filter or the cursor is wrong.
pub async fn list(
    app: &Application,
    sender: Sender,
    query: OverridesQuery,
) -> Result<Page<OverrideInfo>, ApiError> {
    let services = ServiceFilter::read_pattern(&query.services, app.executor().node())?;
    let ip = IpFilter::read(query.ip.as_deref())?;
    let text = TextFilter::read("text", query.text.as_deref())?;
    let after: Option<OverrideKey> = query.paging.after()?;
    let now = app.executor().now();
    let page = app.scans().page(move |node, _| {
        let reader = Overrides {
            node,
            sender: &sender,
            now,
        };
        let rest = reader.all(&services, after.as_ref()).filter(|found| {
            let key = &found.key;
            let texts = [&key.name, &key.ip, &found.by, &found.reason];
            is_among(&query.kind, &key.kind)
                && (ip.is_any() || key.ip.as_ref().is_some_and(|own| ip.has(own)))
                && (text.is_any() || texts.into_iter().flatten().any(|own| text.is_in(own)))
        });
        let mut page = Page::first(rest, query.paging.limit, |found| found.key.clone());
        page.total = (after.is_none() && page.next.is_none()).then_some(page.items.len());
        page
    });
    Ok(page.await)
}

/// Reads overrides for one caller.
pub(crate) struct Overrides<'a> {
    pub(crate) node: &'a Node,
    pub(crate) sender: &'a Sender,
    pub(crate) now: Now,
}

/// Namespace, group and name of a service; only the namespace for its guard. Sorts like [`OverrideKey`].
type Place = (String, Option<String>, Option<String>);

fn place_of(key: OverrideKey) -> Place {
    (key.namespace, key.group, key.name)
}

impl Overrides<'_> {
    /// The overrides of these services after a key, in order. Reads notes only as far as the iterator runs.
    pub(crate) fn all(
        &self,
        services: &ServiceFilter,
        after: Option<&OverrideKey>,
    ) -> impl Iterator<Item = OverrideInfo> {
        let registry = self.node.registry();
        // For each place: the service if its rows have overrides, and all other overrides.
        let mut places: BTreeMap<Place, (Option<ServiceKey>, Vec<Target>)> = BTreeMap::new();
        let is_meant = |service: &ServiceKey| services.has(service) && self.sender.scope.shows(service);
        let overridden = services
            .one()
            .map_or_else(|| registry.overridden_services(), |one| vec![one]);
        for service in overridden.into_iter().filter(is_meant) {
            let place = place_of(Target::KeptList(service.clone()).key());
            places.entry(place).or_default().0 = Some(service);
        }
        let quarantines = self.node.records.quarantines().into_iter();
        let quarantines = quarantines.filter(|(service, ..)| is_meant(service));
        let guards = registry
            .held_lists()
            .guards()
            .into_iter()
            .filter(|(guarded, _)| match guarded {
                Guarded::Service(service) => is_meant(service),
                Guarded::Namespace(id) => services.takes_whole_namespaces() && services.has_namespace(id),
            });
        let kept = registry
            .held_lists()
            .held_services()
            .into_iter()
            .filter(|(_, service)| is_meant(service));
        let targets = quarantines
            .map(|(service, rows, _)| Target::Quarantine(service, rows))
            .chain(guards.map(|(guarded, _)| Target::Guard(guarded)))
            .chain(kept.map(|(_, service)| Target::KeptList(service)));
        for target in targets.filter(|target| self.sender.scope.shows(target.subject())) {
            places.entry(place_of(target.key())).or_default().1.push(target);
        }
        let rest = places.split_off(&after.cloned().map(place_of).unwrap_or_default());
        rest.into_values().flat_map(move |(service, targets)| {
            let mut found: Vec<_> = targets.iter().filter_map(|target| self.get(target)).collect();
            if let Some(service) = service.and_then(|key| registry.service(&key)) {
                found.extend(
                    service
                        .overrides()
                        .iter()
                        .flat_map(|over| self.aspects(&service.key, over)),
                );
            }
            found.retain(|found| after.is_none_or(|after| found.key > *after));
            found.sort_unstable_by(|a, b| a.key.cmp(&b.key));
            found
        })
    }

    /// The overrides and quarantines of one row.
    pub(super) fn of_row(&self, service: &ServiceKey, row: &RowKey, is_hidden: bool) -> Vec<OverrideInfo> {
        let registry = self.node.registry();
        let over = registry
            .service(service)
            .and_then(|service| service.override_of(row));
        let mut found = over.map(|over| self.aspects(service, &over)).unwrap_or_default();
        if is_hidden {
            found.extend(
                quarantines_of(service, row)
                    .iter()
                    .filter_map(|target| self.get(target)),
            );
        }
        found
    }

    /// The etag of a row, also of one that is gone or belongs to another site.
    pub(super) fn row_etag(&self, service: &ServiceKey, row: &RowKey) -> Etag {
        let found = self.node.registry().service(service);
        match found.and_then(|service| service.details(row)) {
            Some(details) => {
                let overrides = self.of_row(service, row, details.is_hidden);
                instance_etag(Some(&details.shown.instance), &overrides)
            }
            None => instance_etag(None, &self.of_row(service, row, true)),
        }
    }

    /// The date of a write.
    pub(super) fn date_of(&self, stamp: Stamp) -> Time {
        Time(self.node.registry().clock().date_of(stamp.time, self.now).0)
    }

    /// One override, if it is set.
    pub(super) fn get(&self, target: &Target) -> Option<OverrideInfo> {
        let registry = self.node.registry();
        let key = match target {
            Target::Row(service, row, aspect) => {
                return self.aspect(service, &registry.service(service)?.override_of(row)?, *aspect);
            }
            Target::KeptList(service) => {
                return Some(OverrideInfo {
                    since: registry
                        .service(service)?
                        .status()
                        .changed_at
                        .map(|time| Time(time.0)),
                    until: Some(names::wall_time(
                        registry.services().held_until(service)?,
                        self.now,
                    )),
                    ..self.info(target, None, None)
                });
            }
            Target::Quarantine(..) | Target::Guard(_) => target.record_key()?,
        };
        let RowOp::Record { stamp, record, .. } = registry.records().op(&key)? else {
            return None;
        };
        let record = record?;
        let note = Note::stored(self.node, target).filter(|note| note.fits_record(&record));
        let mut info = self.info(target, note, Some(self.date_of(stamp)));
        match record {
            Record::Quarantine(why) => {
                info.reason = (!why.reason.is_empty()).then(|| why.reason.to_string());
                info.until = why.until.map(|until| Time(until.0));
            }
            Record::ListGuard(time) => info.keep_for = Some(Span(time.0)),
            _ => return None,
        }
        Some(with_etag(info))
    }

    fn aspects(&self, service: &ServiceKey, over: &RowOverride) -> Vec<OverrideInfo> {
        let all = Aspect::ALL.into_iter();
        all.filter_map(|aspect| self.aspect(service, over, aspect))
            .collect()
    }

    /// A part of an override counts when it changes something, or when somebody has set it on purpose.
    fn aspect(&self, service: &ServiceKey, over: &RowOverride, aspect: Aspect) -> Option<OverrideInfo> {
        let target = Target::Row(service.clone(), over.row.clone(), aspect);
        let note = Note::stored(self.node, &target).filter(|note| note.fits_row(aspect, &over.value));
        if note.is_none() && !aspect.differs(&over.value, over.registered.as_deref()) {
            return None;
        }
        Some(with_etag(OverrideInfo {
            weight: over.value.weight.filter(|_| aspect == Aspect::Weight),
            metadata: (aspect == Aspect::Metadata).then(|| names::pairs_of(&over.value.metadata)),
            ..self.info(&target, note, Some(self.date_of(over.stamp)))
        }))
    }

    fn info(&self, target: &Target, note: Option<Note>, written: Option<Time>) -> OverrideInfo {
        let may = self.sender.may(target.subject());
        let intent = note.map(|note| note.intent);
        OverrideInfo {
            key: target.key(),
            weight: None,
            metadata: None,
            keep_for: None,
            etag: None,
            since: intent.as_ref().map(|intent| intent.since).or(written),
            until: intent.as_ref().and_then(|intent| intent.until),
            reason: intent.as_ref().and_then(|intent| intent.reason.clone()),
            by: intent.map(|intent| intent.by),
            may: May {
                write: may.write && (may.operate || !target.is_for_operators()),
                ..may
            },
        }
    }
}

/// Leaves out `since`, which each member may date by its own clock.
fn with_etag(info: OverrideInfo) -> OverrideInfo {
    let value = (info.key.kind, info.weight, &info.metadata, info.keep_for);
    let etag = Some(Etag::of(&(value, &info.by, &info.reason, info.until)));
    OverrideInfo { etag, ..info }
}

/// Leaves out the health, so that an instance that flaps can be disabled.
pub(super) fn instance_etag(registered: Option<&Instance>, overrides: &[OverrideInfo]) -> Etag {
    let registered = registered.map(|it| (it.weight, it.enabled, names::pairs_of(&it.metadata)));
    Etag::of(&(registered, Vec::from_iter(overrides.iter().map(|it| &it.etag))))
}

/// The two quarantines that can hide a row: that of its cluster, and that of all clusters.
pub(super) fn quarantines_of(service: &ServiceKey, row: &RowKey) -> [Target; 2] {
    [Some(row.cluster.clone()), None].map(|cluster| {
        let rows = HiddenRows {
            ip: row.ip.clone(),
            port: row.port,
            cluster,
        };
        Target::Quarantine(service.clone(), rows)
    })
}
