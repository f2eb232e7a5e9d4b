//! Which namespaces are drained, here and at other sites.
//!
//! A drain of this cluster is a record of operator data, so it needs no quorum. Like the note of an override, it has the form of
//! the settings of a cluster, which every release replicates and stores.

use std::collections::BTreeMap;
use std::sync::Arc;

use arc_swap::{ArcSwap, Guard};
use rollcall_core::registry::{ClusterSettings, Record, RecordKey, RowOp};
use rollcall_core::{Metadata, Millis, Registry, ServiceKey, Stamp};
use smol_str::{SmolStr, ToSmolStr, format_smolstr};

use crate::operators::services_and_namespaces::NOTES_GROUP;
use crate::turn::Turn;

/// The name of the service that carries the records.
const CARRIER: &str = "drains";

/// The cluster time at which the drain of each namespace ends. Those of other sites are qualified, and have none.
pub type DrainedNamespaces = BTreeMap<SmolStr, Option<Millis>>;

/// The drains that hold now.
pub(super) struct Drains {
    carrier: ServiceKey,
    drained: ArcSwap<DrainedNamespaces>,
}

struct StoredDrain {
    namespace: SmolStr,
    until: Millis,
    stamp: Stamp,
}

impl Drains {
    pub(super) fn new() -> Self {
        Drains {
            carrier: ServiceKey::new("", NOTES_GROUP, CARRIER),
            drained: ArcSwap::default(),
        }
    }

    pub(super) fn get(&self) -> Guard<Arc<DrainedNamespaces>> {
        self.drained.load()
    }

    /// Writes or removes the record of a namespace.
    pub(super) fn store(
        &self,
        registry: &Registry,
        namespace: &str,
        until: Option<Millis>,
        turn: &mut Turn<'_>,
    ) {
        let record = until.map(|until| {
            Record::Cluster(Arc::new(ClusterSettings {
                health_checker: "{}".into(),
                check_port: 0,
                uses_instance_port: true,
                metadata: Metadata::from_pairs([
                    ("namespace".into(), namespace.into()),
                    ("until".into(), until.0.to_smolstr()),
                ]),
            }))
        });
        registry.set_record(&self.key(namespace), record, turn);
    }

    /// Reads the records, and removes those that have ended if `may_remove`. Returns true when the drains have changed.
    pub(super) fn follow(&self, registry: &Registry, may_remove: bool, turn: &mut Turn<'_>) -> bool {
        let now = turn.now;
        let has_ended =
            |drain: &StoredDrain| registry.has_come(&self.key(&drain.namespace), drain.until, now);
        for ended in self
            .stored(registry)
            .filter(|drain| may_remove && has_ended(drain))
        {
            self.expire(registry, &ended, turn);
        }
        self.update(|drained| {
            drained.retain(|_, until| until.is_none());
            let running = self.stored(registry).filter(|drain| !has_ended(drain));
            drained.extend(running.map(|drain| (drain.namespace, Some(drain.until))));
        })
    }

    /// Removes a record with a stamp just above its own, so that a prolongation wins which this member has missed. Each member does
    /// the same.
    fn expire(&self, registry: &Registry, ended: &StoredDrain, turn: &mut Turn<'_>) {
        let time = ended.stamp.time.saturating_add(1);
        registry.apply_record(
            &self.key(&ended.namespace),
            None,
            Stamp { time, ..ended.stamp },
            turn,
        );
    }

    /// Notes the mark of a qualified namespace. Returns true when it has changed.
    pub(super) fn mark_remote(&self, namespace: &str, is_drained: bool) -> bool {
        self.update(|drained| {
            drained.remove(namespace);
            drained.extend(is_drained.then(|| (namespace.into(), None)));
        })
    }

    fn update(&self, change: impl Fn(&mut DrainedNamespaces)) -> bool {
        let changed = |former: &Arc<DrainedNamespaces>| {
            let mut drained = DrainedNamespaces::clone(former);
            change(&mut drained);
            drained
        };
        let former = self.get();
        let differs = changed(&former) != **former;
        if differs {
            self.drained.rcu(changed);
        }
        differs
    }

    fn stored(&self, registry: &Registry) -> impl Iterator<Item = StoredDrain> {
        registry
            .set_clusters(&self.carrier)
            .into_iter()
            .filter_map(|name| {
                let key = RecordKey::Cluster(self.carrier.clone(), name);
                let RowOp::Record {
                    stamp,
                    record: Some(Record::Cluster(settings)),
                    ..
                } = registry.record_op(&key)?
                else {
                    return None;
                };
                Some(StoredDrain {
                    namespace: settings
                        .metadata
                        .get("namespace")
                        .filter(|id| self.key(id) == key)?
                        .into(),
                    until: Millis(settings.metadata.get("until")?.parse().ok()?),
                    stamp,
                })
            })
    }

    /// The id of a namespace may be longer than the name of a cluster.
    fn key(&self, namespace: &str) -> RecordKey {
        let hash = ServiceKey::new(namespace, NOTES_GROUP, CARRIER).stable_hash();
        RecordKey::Cluster(self.carrier.clone(), format_smolstr!("{hash:016x}"))
    }
}

/// True for the key of a drain.
pub fn is_drain_record(key: &RecordKey) -> bool {
    key.service()
        .is_some_and(|carrier| carrier.group() == NOTES_GROUP && carrier.name() == CARRIER)
}
