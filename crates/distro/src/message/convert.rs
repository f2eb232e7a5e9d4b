//! Between what stands in messages and what the registry holds.

use std::sync::Arc;

use rollcall_core::registry::{ClientId, OpWithEntries, Override, OverrideEdit, RowOp, VersionedValue};
use rollcall_core::{Instance, MemberId, Registry, RowKey, ServiceKey, Stamp};
use smol_str::SmolStr;

use super::PARTIAL_OVERRIDES;
use super::forward::WireOverrideEdit;
use super::row::{Op, WireClient, WireInstance, WireOverride, WirePartialOverride, WireValue};
use super::service::{WireRow, WireService};
use super::text::{WireText, metadata, pairs};

impl From<&ServiceKey> for WireService {
    fn from(key: &ServiceKey) -> Self {
        WireService {
            namespace: key.namespace().into(),
            group: key.group().into(),
            name: key.name().into(),
        }
    }
}

impl From<&WireService> for ServiceKey {
    fn from(wire: &WireService) -> Self {
        ServiceKey::new(&wire.namespace, &wire.group, &wire.name)
    }
}

impl From<&RowKey> for WireRow {
    fn from(key: &RowKey) -> Self {
        WireRow {
            ip: WireText(key.ip.clone()),
            port: key.port,
            cluster: WireText(key.cluster.clone()),
        }
    }
}

impl From<WireRow> for RowKey {
    fn from(wire: WireRow) -> Self {
        RowKey {
            ip: wire.ip.0,
            port: wire.port,
            cluster: wire.cluster.0,
        }
    }
}

impl From<&Instance> for WireInstance {
    fn from(instance: &Instance) -> Self {
        WireInstance {
            row: (&instance.row_key()).into(),
            weight: instance.weight,
            enabled: instance.enabled,
            healthy: instance.healthy,
            metadata: pairs(&instance.metadata),
            instance_id: instance.instance_id.clone().map(WireText),
        }
    }
}

impl From<WireInstance> for Instance {
    fn from(wire: WireInstance) -> Self {
        Instance {
            ip: wire.row.ip.0,
            port: wire.row.port,
            cluster: wire.row.cluster.0,
            weight: wire.weight,
            enabled: wire.enabled,
            healthy: wire.healthy,
            metadata: metadata(wire.metadata),
            instance_id: wire.instance_id.map(|id| id.0),
            is_persistent: false,
        }
    }
}

impl From<&Override> for WireValue {
    fn from(over: &Override) -> Self {
        let metadata = pairs(&over.metadata);
        match (over.weight, over.enabled) {
            (Some(weight), Some(enabled)) => WireValue::Override(WireOverride {
                weight,
                enabled,
                metadata,
            }),
            (weight, enabled) => WireValue::PartialOverride(WirePartialOverride {
                weight,
                enabled,
                metadata,
            }),
        }
    }
}

impl From<WireOverride> for Override {
    fn from(wire: WireOverride) -> Self {
        Override {
            weight: Some(wire.weight),
            enabled: Some(wire.enabled),
            metadata: metadata(wire.metadata),
        }
    }
}

impl From<WirePartialOverride> for Override {
    fn from(wire: WirePartialOverride) -> Self {
        Override {
            weight: wire.weight,
            enabled: wire.enabled,
            metadata: metadata(wire.metadata),
        }
    }
}

/// Rewrites operations for a member that speaks `format`: the previous release gets each override with its parts filled in.
pub(crate) fn for_format(format: u8, ops: &mut [Op], registry: &Registry) {
    if format >= PARTIAL_OVERRIDES {
        return;
    }
    for op in ops {
        if let Op::Versioned {
            service, row, value, ..
        } = op
            && let WireValue::PartialOverride(over) = value
        {
            let (service, row) = ((&*service).into(), row.clone().into());
            *value = (&registry.services().filled(&service, &row, over.clone().into())).into();
        }
    }
}

impl From<&OverrideEdit> for WireOverrideEdit {
    fn from(edit: &OverrideEdit) -> Self {
        match edit {
            OverrideEdit::Replace {
                weight,
                enabled,
                metadata,
            } => WireOverrideEdit::Replace(WireOverride {
                weight: *weight,
                enabled: *enabled,
                metadata: pairs(metadata),
            }),
            OverrideEdit::Patch {
                weight,
                enabled,
                metadata,
            } => WireOverrideEdit::Patch {
                weight: *weight,
                enabled: *enabled,
                metadata: metadata.as_ref().map(pairs),
            },
            OverrideEdit::Lay(metadata) => WireOverrideEdit::Lay(pairs(metadata)),
            OverrideEdit::TakeAway(keys) => {
                WireOverrideEdit::TakeAway(keys.iter().map(|key| key.to_string()).collect())
            }
        }
    }
}

impl From<WireOverrideEdit> for OverrideEdit {
    fn from(wire: WireOverrideEdit) -> Self {
        match wire {
            WireOverrideEdit::Replace(over) => OverrideEdit::Replace {
                weight: over.weight,
                enabled: over.enabled,
                metadata: metadata(over.metadata),
            },
            WireOverrideEdit::Patch {
                weight,
                enabled,
                metadata: pairs,
            } => OverrideEdit::Patch {
                weight,
                enabled,
                metadata: pairs.map(metadata),
            },
            WireOverrideEdit::Lay(pairs) => OverrideEdit::Lay(metadata(pairs)),
            WireOverrideEdit::TakeAway(keys) => {
                OverrideEdit::TakeAway(keys.into_iter().map(SmolStr::from).collect())
            }
        }
    }
}

impl From<ClientId> for WireClient {
    fn from(client: ClientId) -> Self {
        WireClient {
            number: client.number,
            returns_slowly: client.returns_slowly,
        }
    }
}

fn client_of(wire: WireClient, origin: MemberId) -> ClientId {
    ClientId {
        origin,
        number: wire.number,
        returns_slowly: wire.returns_slowly,
    }
}

impl From<&RowOp> for Op {
    fn from(op: &RowOp) -> Self {
        match op {
            RowOp::Publish {
                client,
                service,
                instance,
                stamp,
            } => Op::Publish {
                client: (*client).into(),
                service: service.into(),
                instance: (&**instance).into(),
                time: stamp.time,
            },
            RowOp::Withdraw { client, service, row } => Op::Withdraw {
                client: (*client).into(),
                service: service.into(),
                row: row.into(),
            },
            RowOp::ClientGone { client } => Op::ClientGone {
                client: (*client).into(),
            },
            RowOp::Versioned {
                service,
                row,
                stamp,
                value,
            } => Op::Versioned {
                service: service.into(),
                row: row.into(),
                time: stamp.time,
                member: stamp.member.0,
                value: match value {
                    VersionedValue::Beat(instance) => WireValue::Beat((&**instance).into()),
                    VersionedValue::Override(over) => (&**over).into(),
                    VersionedValue::NoBeat { expired } => WireValue::NoBeat { expired: *expired },
                    VersionedValue::NoOverride => WireValue::NoOverride,
                    VersionedValue::Mirror(instance) => WireValue::Mirror {
                        source: 0,
                        instance: instance.as_deref().map(Into::into),
                        is_persistent: instance.as_ref().is_some_and(|instance| instance.is_persistent),
                    },
                    VersionedValue::NoMirror => WireValue::NoMirror { source: 0 },
                },
            },
            RowOp::Record { key, stamp, record } => Op::Record {
                key: key.into(),
                time: stamp.time,
                member: stamp.member.0,
                record: record.as_ref().map(Into::into),
            },
        }
    }
}

/// The operations as the registry applies them, each with the further entries of its row.
pub(crate) fn runs(ops: Vec<Op>, origin: MemberId) -> impl Iterator<Item = OpWithEntries> {
    OpWithEntries::joined(ops.into_iter().map(move |op| row_op(op, origin)))
}

/// The operation as the registry applies it. Rows of connections belong to `origin`.
///
/// Takes the key of a beat row from its instance, so that the two cannot disagree.
pub(crate) fn row_op(op: Op, origin: MemberId) -> RowOp {
    match op {
        Op::Publish {
            client,
            service,
            instance,
            time,
        } => RowOp::Publish {
            client: client_of(client, origin),
            service: (&service).into(),
            instance: Arc::new(instance.into()),
            stamp: Stamp { time, member: origin },
        },
        Op::Withdraw { client, service, row } => RowOp::Withdraw {
            client: client_of(client, origin),
            service: (&service).into(),
            row: row.into(),
        },
        Op::Record {
            key,
            time,
            member,
            record,
        } => RowOp::Record {
            key: key.into(),
            stamp: Stamp {
                time,
                member: MemberId(member),
            },
            record: record.map(Into::into),
        },
        Op::ClientGone { client } => RowOp::ClientGone {
            client: client_of(client, origin),
        },
        Op::Versioned {
            service,
            row,
            time,
            member,
            value,
        } => {
            let value = match value {
                WireValue::Beat(instance) => VersionedValue::Beat(Arc::new(instance.into())),
                WireValue::Override(over) => VersionedValue::Override(Arc::new(over.into())),
                WireValue::PartialOverride(over) => VersionedValue::Override(Arc::new(over.into())),
                WireValue::NoBeat { expired } => VersionedValue::NoBeat { expired },
                WireValue::NoOverride => VersionedValue::NoOverride,
                WireValue::Mirror {
                    instance,
                    is_persistent,
                    ..
                } => VersionedValue::Mirror(instance.map(|wire| {
                    Arc::new(Instance {
                        is_persistent,
                        ..wire.into()
                    })
                })),
                WireValue::NoMirror { .. } => VersionedValue::NoMirror,
            };
            let row = match &value {
                VersionedValue::Beat(instance) | VersionedValue::Mirror(Some(instance)) => instance.row_key(),
                _ => row.into(),
            };
            RowOp::Versioned {
                service: (&service).into(),
                row,
                stamp: Stamp {
                    time,
                    member: MemberId(member),
                },
                value,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use rollcall_core::Metadata;

    use super::*;

    #[test]
    fn operations_come_back_as_they_went_out() {
        let origin = MemberId(9);
        let client = ClientId {
            origin,
            number: 4,
            returns_slowly: true,
        };
        let service = ServiceKey::new("dev", "G", "s");
        let mut instance = Instance::at("::1", 65535);
        instance.metadata = Metadata::from_pairs([("k".into(), "v\"\n说明".into())]);
        instance.instance_id = Some("id".into());
        let row = instance.row_key();
        let instance = Arc::new(instance);
        let stamp = Stamp {
            time: 77,
            member: origin,
        };
        let over = Override {
            weight: Some(0.0),
            enabled: Some(false),
            metadata: instance.metadata.clone(),
        };
        let versioned = |value| RowOp::Versioned {
            service: service.clone(),
            row: row.clone(),
            stamp: Stamp {
                time: 5,
                member: MemberId(3),
            },
            value,
        };
        let ops = [
            RowOp::Publish {
                client,
                service: service.clone(),
                instance: instance.clone(),
                stamp,
            },
            RowOp::Withdraw {
                client,
                service: service.clone(),
                row: row.clone(),
            },
            RowOp::ClientGone { client },
            versioned(VersionedValue::Beat(instance.clone())),
            versioned(VersionedValue::Override(Arc::new(over.clone()))),
            versioned(VersionedValue::Override(Arc::new(Override {
                enabled: None,
                ..over
            }))),
            versioned(VersionedValue::NoBeat { expired: true }),
            versioned(VersionedValue::NoOverride),
            versioned(VersionedValue::Mirror(Some(instance.clone()))),
            versioned(VersionedValue::Mirror(None)),
            versioned(VersionedValue::NoMirror),
        ];
        for op in ops {
            assert_eq!(row_op(Op::from(&op), origin), op);
        }
    }
}
