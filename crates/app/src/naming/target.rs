//! What an override is about, as the registry names it.

use rollcall_api_types::ApiError;
use rollcall_api_types::naming::{OverrideKey, OverrideKind};
use rollcall_core::registry::{Guarded, HiddenRows, RecordKey};
use rollcall_core::{RowKey, ServiceKey};
use rollcall_node::Subject;

use crate::naming::aspects::Aspect;
use crate::request::names;

/// What an override is about.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Target {
    Row(ServiceKey, RowKey, Aspect),
    Quarantine(ServiceKey, HiddenRows),
    Guard(Guarded),
    KeptList(ServiceKey),
}

impl Target {
    pub(super) fn read(key: &OverrideKey) -> Result<Self, ApiError> {
        let missing = |field| ApiError::invalid(field, "this kind of override needs it");
        let service = || {
            let name = key.name.as_deref().ok_or_else(|| missing("name"))?;
            names::key_of(&key.namespace, key.group.as_deref(), name)
        };
        let ip = || names::ip(key.ip.as_deref().ok_or_else(|| missing("ip"))?);
        let port = || key.port.ok_or_else(|| missing("port"));
        let of_row = |aspect| {
            let row = RowKey {
                ip: ip()?.into(),
                port: port()?,
                cluster: names::cluster_or_default(key.cluster.as_deref())?,
            };
            Ok(Target::Row(service()?, row, aspect))
        };
        match key.kind {
            OverrideKind::Disabled => of_row(Aspect::Disabled),
            OverrideKind::Enabled => of_row(Aspect::Enabled),
            OverrideKind::Weight => of_row(Aspect::Weight),
            OverrideKind::Metadata => of_row(Aspect::Metadata),
            OverrideKind::Quarantine => {
                let rows = HiddenRows {
                    ip: ip()?.into(),
                    port: port()?,
                    cluster: key
                        .cluster
                        .as_deref()
                        .map(names::cluster)
                        .transpose()?
                        .map(Into::into),
                };
                Ok(Target::Quarantine(service()?, rows))
            }
            OverrideKind::Guard => {
                guarded(&key.namespace, key.group.as_deref(), key.name.as_deref()).map(Target::Guard)
            }
            OverrideKind::KeptList => service().map(Target::KeptList),
        }
    }

    pub(super) fn key(&self) -> OverrideKey {
        let (kind, address) = match self {
            Target::Row(_, row, aspect) => (aspect.kind(), Some((&row.ip, row.port, Some(&row.cluster)))),
            Target::Quarantine(_, rows) => (
                OverrideKind::Quarantine,
                Some((&rows.ip, rows.port, rows.cluster.as_ref())),
            ),
            Target::Guard(_) => (OverrideKind::Guard, None),
            Target::KeptList(_) => (OverrideKind::KeptList, None),
        };
        let (namespace, service) = self.place();
        OverrideKey {
            namespace: namespace.to_owned(),
            group: service.map(|service| service.group().to_owned()),
            name: service.map(|service| service.name().to_owned()),
            ip: address.map(|(ip, ..)| ip.to_string()),
            port: address.map(|(_, port, _)| port),
            cluster: address.and_then(|(.., cluster)| cluster).map(ToString::to_string),
            kind,
        }
    }

    /// The record of a quarantine or a guard.
    pub(super) fn record_key(&self) -> Option<RecordKey> {
        match self {
            Target::Quarantine(service, rows) => Some(RecordKey::Quarantine(service.clone(), rows.clone())),
            Target::Guard(guarded) => Some(RecordKey::ListGuard(guarded.clone())),
            Target::Row(..) | Target::KeptList(_) => None,
        }
    }

    /// What a caller needs rights on.
    pub(super) fn subject(&self) -> Subject<'_> {
        let (namespace, service) = self.place();
        service.map_or(Subject::Services(Some(namespace)), Subject::from)
    }

    /// True when only operators may set and end the override.
    pub(super) fn is_for_operators(&self) -> bool {
        !matches!(self, Target::Row(..))
    }

    /// The namespace, and the service unless this is the guard of a namespace.
    pub(super) fn place(&self) -> (&str, Option<&ServiceKey>) {
        match self {
            Target::Guard(Guarded::Namespace(namespace)) => (namespace, None),
            Target::Row(service, ..)
            | Target::Quarantine(service, _)
            | Target::Guard(Guarded::Service(service))
            | Target::KeptList(service) => (service.namespace(), Some(service)),
        }
    }
}

/// The service of a guard, or without a name its namespace.
pub(super) fn guarded(namespace: &str, group: Option<&str>, name: Option<&str>) -> Result<Guarded, ApiError> {
    match (group, name) {
        (_, Some(name)) => names::key_of(namespace, group, name).map(Guarded::Service),
        // An incomplete name must not change the guard of the whole namespace.
        (Some(_), None) => Err(ApiError::invalid("name", "it is required beside group")),
        (None, None) => Ok(Guarded::Namespace(names::namespace(namespace)?.into())),
    }
}
