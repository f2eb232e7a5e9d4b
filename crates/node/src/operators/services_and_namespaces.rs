//! Settings of operators for services, clusters, namespaces and rows.
//!
//! Each setting is a record with a version. Any member accepts a record alone and sends it to all others, so operators
//! can act without a quorum. The server keeps the records on disk and passes them back at the next start.

use std::sync::Arc;

use rollcall_core::registry::{
    ClusterSettings, DataKind, GUARD_MAX, Guarded, HiddenRows, Kind, NamespaceSettings, Quarantine,
    ReceivedVia, Record, RecordKey, RowOp, ServiceSettings, WriteChecks,
};
use rollcall_core::{Limit, Millis, ServiceKey};
use rollcall_distro::codec::{OLDEST_FORMAT, record_since};
use smol_str::SmolStr;

use crate::context::NodeContext;
use crate::error::NodeError;
use crate::turn::Turn;

/// Id of the namespace that always exists.
pub const DEFAULT_NAMESPACE: &str = "public";

/// A namespace as operators see it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NamespaceStatus {
    /// Id of the namespace.
    pub id: SmolStr,
    /// Settings of operators; `None` for a namespace that no operator created.
    pub settings: Option<Arc<NamespaceSettings>>,
    /// Number of its services.
    pub n_services: usize,
}

/// The records of operators.
pub struct Records {
    context: Arc<NodeContext>,
}

impl Records {
    pub(crate) fn new(context: &Arc<NodeContext>) -> Self {
        Records {
            context: context.clone(),
        }
    }

    /// Takes back the operator data that the server has kept on disk. Called before the node serves. Newer versions
    /// from other members replace them later.
    pub fn restore(&self, kept: Vec<RowOp>, turn: &mut Turn<'_>) {
        self.merge(kept, turn);
        // Data from the disk need not be written there again.
        self.context.registry.take_durable();
    }

    /// Does the same after data of other members have arrived. What wins against those is stored again.
    pub fn merge(&self, kept: Vec<RowOp>, turn: &mut Turn<'_>) {
        let registry = &self.context.registry;
        for op in kept {
            // Rows of connections are never kept on disk.
            if matches!(op, RowOp::Record { .. } | RowOp::Versioned { .. }) {
                registry.apply(op, ReceivedVia::Log, turn);
            }
        }
    }

    /// Sets or removes one record. All settings of operators pass here.
    ///
    /// # Errors
    /// [`NodeError::AboveLimit`] or [`NodeError::Param`] for a record that breaks a rule, and [`NodeError::OlderMembers`].
    pub fn set(&self, key: &RecordKey, record: Option<Record>, turn: &mut Turn<'_>) -> Result<(), NodeError> {
        match &record {
            Some(record) => self.check(key, record)?,
            // A tombstone has the key too.
            None => self.check_format(record_since(key))?,
        }
        self.context.registry.set_record(key, record, turn);
        Ok(())
    }

    /// Sets a value of a kind of operator data, within the same limits as any other record.
    ///
    /// # Errors
    /// The errors of [`Records::set`].
    pub fn put<K: DataKind>(
        &self,
        key: &K::Key,
        value: &K::Value,
        turn: &mut Turn<'_>,
    ) -> Result<(), NodeError> {
        self.set(&K::record_key(key), Some(K::encode(key, value)), turn)
    }

    /// Checks whether [`Records::set`] accepts a record.
    ///
    /// # Errors
    /// The errors of [`Records::set`].
    pub fn check(&self, key: &RecordKey, record: &Record) -> Result<(), NodeError> {
        self.check_format(record_since(key))?;
        self.context.write_checks().check_record(key, record)?;
        self.check_room(key)
    }

    /// Checks that all members can read data of this format version. One that is down counts with what it has said last, and one that
    /// this process has never heard counts as of the previous release.
    ///
    /// # Errors
    /// [`NodeError::OlderMembers`].
    pub fn check_format(&self, format: u8) -> Result<(), NodeError> {
        if format <= OLDEST_FORMAT {
            return Ok(());
        }
        let members = self.context.engine.members().into_iter();
        let older = Vec::from_iter(members.filter(|it| !it.speaks(format)).map(|it| it.address));
        match older.is_empty() {
            true => Ok(()),
            false => Err(NodeError::OlderMembers(older)),
        }
    }

    /// Sets a record of a backup. The rules and limits for new records do not apply.
    ///
    /// # Errors
    /// [`NodeError::OlderMembers`].
    pub fn set_saved(&self, key: &RecordKey, record: Record, turn: &mut Turn<'_>) -> Result<(), NodeError> {
        self.check_format(record_since(key))?;
        self.context.registry.set_record(key, Some(record), turn);
        Ok(())
    }

    /// The rules for everything that clients and operators write.
    pub fn write_checks(&self) -> WriteChecks<'_> {
        self.context.write_checks()
    }

    /// Refuses one more record of a kind that has too many.
    ///
    /// # Errors
    /// [`NodeError::AboveLimit`].
    fn check_room(&self, key: &RecordKey) -> Result<(), NodeError> {
        if let RecordKey::Service(service) = key {
            return self.check_service(service);
        }
        if let Some(limit) = key.kind().row().limit
            && let Some(n_others) = self.context.registry.records().n_beside(key)
        {
            self.context.limits.check(limit, n_others + 1)?;
        }
        Ok(())
    }

    /// Refuses a new service when there are too many, or too many namespaces.
    ///
    /// # Errors
    /// [`NodeError::AboveLimit`].
    pub(crate) fn check_service(&self, service: &ServiceKey) -> Result<(), NodeError> {
        let catalog = self.context.registry.catalog();
        if self.context.registry.services().is_listed(service) {
            return Ok(());
        }
        self.context.limits.check(Limit::Services, catalog.len() + 1)?;
        let (n_namespaces, is_known) = catalog.n_namespaces(service.namespace());
        if !is_known {
            self.context.limits.check(Limit::Namespaces, n_namespaces + 1)?;
        }
        Ok(())
    }

    /// Creates a service.
    ///
    /// # Errors
    /// [`NodeError::ServiceExists`] when it has settings or instances, and the errors of [`Records::set`].
    pub fn create_service(
        &self,
        service: &ServiceKey,
        settings: ServiceSettings,
        turn: &mut Turn<'_>,
    ) -> Result<(), NodeError> {
        if self.is_service(service) {
            return Err(NodeError::ServiceExists(service.clone()));
        }
        self.set_service(service, Some(settings), turn)
    }

    /// Changes the settings of a service.
    ///
    /// # Errors
    /// [`NodeError::NoService`], and the errors of [`Records::set`].
    pub fn update_service(
        &self,
        service: &ServiceKey,
        settings: ServiceSettings,
        turn: &mut Turn<'_>,
    ) -> Result<(), NodeError> {
        if !self.is_service(service) {
            return Err(NodeError::NoService(service.clone()));
        }
        self.set_service(service, Some(settings), turn)
    }

    /// Removes a service without instances, and all its settings.
    ///
    /// # Errors
    /// [`NodeError::NoService`], [`NodeError::ServiceNotEmpty`].
    pub fn delete_service(&self, service: &ServiceKey, turn: &mut Turn<'_>) -> Result<(), NodeError> {
        if !self.is_service(service) {
            return Err(NodeError::NoService(service.clone()));
        }
        if !self.context.registry.services().publications(service).is_empty() {
            return Err(NodeError::ServiceNotEmpty(service.clone()));
        }
        for key in self.context.registry.records().ending_with(service) {
            self.set(&key, None, turn)?;
        }
        self.set_service(service, None, turn)
    }

    fn set_service(
        &self,
        service: &ServiceKey,
        settings: Option<ServiceSettings>,
        turn: &mut Turn<'_>,
    ) -> Result<(), NodeError> {
        let record = settings.map(|settings| Record::Service(Arc::new(settings)));
        self.set(&RecordKey::Service(service.clone()), record, turn)
    }

    /// True when a service is listed.
    pub fn is_service(&self, service: &ServiceKey) -> bool {
        self.context.registry.catalog().contains(service)
    }

    /// Refuses an instance that is not of the kind of the service. Instances count more than settings, because two
    /// members may accept the first instance and the settings at the same moment.
    ///
    /// # Errors
    /// [`NodeError::WrongKind`].
    pub fn check_kind(&self, service: &ServiceKey, wanted: Kind) -> Result<(), NodeError> {
        let registry = &self.context.registry;
        let in_settings = || {
            let settings = registry.records().service_settings(service)?;
            Some(if settings.is_ephemeral {
                Kind::Ephemeral
            } else {
                Kind::Persistent
            })
        };
        match registry.services().kind_of(service).or_else(in_settings) {
            Some(kind) if kind != wanted => Err(NodeError::WrongKind {
                service: service.grouped_name().to_owned(),
                kind,
            }),
            _ => Ok(()),
        }
    }

    /// The settings of a cluster.
    pub fn cluster_settings(&self, service: &ServiceKey, cluster: &str) -> Option<Arc<ClusterSettings>> {
        self.context.registry.records().cluster_settings(service, cluster)
    }

    /// Hides rows of a service from readers for some time, even if their publishers register them again. `None` hides
    /// them until an operator shows them again.
    ///
    /// # Errors
    /// The errors of [`Records::set`], and [`NodeError::AboveLimit`] for a long reason.
    pub fn quarantine(
        &self,
        service: &ServiceKey,
        rows: HiddenRows,
        time: Option<Millis>,
        reason: SmolStr,
        turn: &mut Turn<'_>,
    ) -> Result<(), NodeError> {
        self.context.limits.check(Limit::ReasonBytes, reason.len())?;
        let now = self.context.registry.clock().cluster_time(turn.now);
        let why = Quarantine {
            until: time.map(|time| now + time),
            reason,
        };
        let key = RecordKey::Quarantine(service.clone(), rows);
        self.set(&key, Some(Record::Quarantine(Arc::new(why))), turn)
    }

    /// Sets the time for which readers keep the last list of a service after its last instance has fallen silent; at
    /// most [`GUARD_MAX`]. `None` removes the guard. 0 switches the guard of a namespace off for one service.
    ///
    /// # Errors
    /// The errors of [`Records::set`].
    pub fn set_guard(
        &self,
        guarded: Guarded,
        time: Option<Millis>,
        turn: &mut Turn<'_>,
    ) -> Result<(), NodeError> {
        let record = time.map(|time| Record::ListGuard(time.min(GUARD_MAX)));
        self.set(&RecordKey::ListGuard(guarded), record, turn)
    }

    /// All quarantines, sorted by service.
    pub fn quarantines(&self) -> Vec<(ServiceKey, HiddenRows, Arc<Quarantine>)> {
        let is_quarantine = |key: &RecordKey, _: &Record| matches!(key, RecordKey::Quarantine(..));
        let records = self
            .context
            .registry
            .records()
            .matching(is_quarantine)
            .into_iter();
        records
            .filter_map(|(key, record)| match (key, record) {
                (RecordKey::Quarantine(service, rows), Record::Quarantine(why)) => Some((service, rows, why)),
                _ => None,
            })
            .collect()
    }

    /// The namespaces that operators created or that have services; `public` first, the others sorted by id.
    pub fn namespaces(&self) -> Vec<NamespaceStatus> {
        let mut counts = self.context.registry.catalog().n_by_namespace();
        counts.entry(DEFAULT_NAMESPACE.into()).or_default();
        let mut settings = std::collections::BTreeMap::new();
        for (key, record) in self.context.registry.records().all() {
            if let (RecordKey::Namespace(id), Record::Namespace(said)) = (key, record) {
                counts.entry(id.clone()).or_default();
                settings.insert(id, said);
            }
        }
        let mut all: Vec<_> = counts
            .into_iter()
            .map(|(id, n_services)| NamespaceStatus {
                settings: settings.get(&id).cloned(),
                id,
                n_services,
            })
            .collect();
        all.sort_by(|a, b| (a.id != DEFAULT_NAMESPACE, &a.id).cmp(&(b.id != DEFAULT_NAMESPACE, &b.id)));
        all
    }
}

#[cfg(test)]
mod tests {
    use rollcall_core::{Metadata, Now};

    use super::*;
    use crate::{Actions, Node, NodeConfig};

    #[test]
    fn data_of_a_new_format_wait_for_the_other_members_and_released_data_do_not() {
        let check = |members: &[&str], format| {
            let config = NodeConfig::new("10.0.0.1:8848", members, 1);
            let node = Node::new(config, 7, Now::at(Millis(0), Millis(1_700_000_000_000)));
            node.records.check_format(format)
        };
        let members = ["10.0.0.1:8848", "10.0.0.2:8848"];
        assert_eq!(check(&members, OLDEST_FORMAT), Ok(()));
        assert_eq!(check(&members[..1], OLDEST_FORMAT + 1), Ok(()));
        let refusal = NodeError::OlderMembers(vec![members[1].into()]);
        assert_eq!(check(&members, OLDEST_FORMAT + 1), Err(refusal));
    }

    #[test]
    fn a_deleted_service_takes_the_settings_of_its_clusters_along_and_leaves_other_records() {
        let now = Now::at(Millis(0), Millis(1_700_000_000_000));
        let node = Node::new(NodeConfig::new("10.0.0.1:8848", &["10.0.0.1:8848"], 1), 7, now);
        let (deleted, other) = (ServiceKey::new("", "", "a"), ServiceKey::new("", "", "b"));
        let settings = ServiceSettings {
            protect_threshold: 0.0,
            metadata: Metadata::default(),
            selector: "".into(),
            is_ephemeral: true,
        };
        let cluster = Record::Cluster(Arc::new(ClusterSettings {
            health_checker: "{}".into(),
            check_port: 80,
            uses_instance_port: true,
            metadata: Metadata::default(),
        }));
        let of_cluster = |service: &ServiceKey| RecordKey::Cluster(service.clone(), "EU".into());
        let guard = RecordKey::ListGuard(Guarded::Service(deleted.clone()));
        node.run(now, &mut Actions::default(), |turn| {
            let records = &node.records;
            records.create_service(&deleted, settings, turn).unwrap();
            for service in [&deleted, &other] {
                records
                    .set(&of_cluster(service), Some(cluster.clone()), turn)
                    .unwrap();
            }
            records
                .set(&guard, Some(Record::ListGuard(Millis(1))), turn)
                .unwrap();
            records.delete_service(&deleted, turn).unwrap();
        });
        let left = node.registry().records().all().into_iter().map(|(key, _)| key);
        assert_eq!(Vec::from_iter(left), [of_cluster(&other), guard]);
    }

    #[test]
    fn a_quarantine_lasts_its_time_also_when_another_member_has_a_faster_clock() {
        let at = |mono| Now::at(Millis(mono), Millis(1_700_000_000_000 + mono));
        let config = NodeConfig::new("10.0.0.1:8848", &["10.0.0.1:8848"], 1);
        let node = Node::new(config, 7, at(0));
        let wall = at(0).wall;
        node.registry().clock().follow(wall + Millis::secs(50), at(0));
        let rows = HiddenRows {
            ip: "10.1.0.1".into(),
            port: 80,
            cluster: None,
        };
        let service = ServiceKey::new("", "", "s");
        node.run(at(0), &mut Actions::default(), |turn| {
            let time = Some(Millis::secs(30));
            let set = node.records.quarantine(&service, rows, time, "sick".into(), turn);
            assert_eq!(set, Ok(()));
        });
        let n_hidden_after = |seconds: u64| {
            for second in seconds - 10..=seconds {
                node.run(at(second * 1000), &mut Actions::default(), |turn| node.tick(turn));
            }
            node.records.quarantines().len()
        };
        assert_eq!([n_hidden_after(28), n_hidden_after(45)], [1, 0]);
    }
}
