//! Overrides with which a bridge repeats what an operator has set at Nacos. They are listed and ended like all others.

use rollcall_api_types::Time;
use rollcall_core::registry::Override;
use rollcall_core::{Instance, Metadata, RowKey, ServiceKey};
use rollcall_mirror::Field;
use rollcall_node::{Node, NodeError, Turn};

use crate::naming::aspects::Aspect;
use crate::naming::notes::{Intent, Note};
use crate::naming::override_changes::{end_target, set_aspect};
use crate::naming::target::Target;

/// The author of what a bridge copies.
pub const AUTHOR: &str = "nacos-bridge";

/// Gives callers these fields of `wanted`. A field that is registered so needs no override.
pub fn follow(
    node: &Node,
    service: &ServiceKey,
    wanted: &Instance,
    fields: &[Field],
    turn: &mut Turn<'_>,
) -> Result<(), NodeError> {
    let row = wanted.row_key();
    let Some(details) = node
        .registry()
        .service(service)
        .and_then(|found| found.details(&row))
    else {
        return Ok(());
    };
    let registered = &details.shown.instance;
    let intent = Intent {
        by: AUTHOR.into(),
        reason: Some("set at Nacos".into()),
        since: Time(node.registry().clock().cluster_time(turn.now).0),
        until: None,
    };
    let added = wanted
        .metadata
        .iter()
        .filter(|(key, value)| registered.metadata.get(key) != Some(value));
    let values = Override {
        weight: Some(wanted.weight),
        enabled: Some(wanted.enabled),
        metadata: Metadata::from_pairs(added.cloned()),
    };
    for field in fields {
        let aspect = match field {
            // For a mirrored instance the registered value has just followed Nacos, and the former override must end.
            Field::Enabled if wanted.enabled == registered.enabled => match wanted.enabled {
                true => Aspect::Disabled,
                false => Aspect::Enabled,
            },
            Field::Enabled if wanted.enabled => Aspect::Enabled,
            Field::Enabled => Aspect::Disabled,
            Field::Weight => Aspect::Weight,
            Field::Metadata => Aspect::Metadata,
        };
        let edit = |over: &mut Override| match field {
            Field::Enabled => over.enabled = values.enabled,
            Field::Weight => over.weight = values.weight,
            Field::Metadata => over.metadata = values.metadata.clone(),
        };
        match aspect.differs(&values, Some(registered)) {
            true => set_aspect(node, service, &row, aspect, edit, &intent, turn)?,
            false => end_target(node, &Target::Row(service.clone(), row.clone(), aspect), turn)?,
        }
    }
    Ok(())
}

/// Whether [`follow`] has disabled a row, and nobody has changed that since.
pub fn is_disabled(node: &Node, service: &ServiceKey, row: &RowKey) -> bool {
    let target = Target::Row(service.clone(), row.clone(), Aspect::Disabled);
    let Some(note) = Note::stored(node, &target).filter(|note| note.intent.by == AUTHOR) else {
        return false;
    };
    let over = node
        .registry()
        .service(service)
        .and_then(|found| found.override_of(row));
    over.is_some_and(|over| note.fits_row(Aspect::Disabled, &over.value))
}
