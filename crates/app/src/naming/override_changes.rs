//! Sets and ends single overrides, each with its note, at this node.

use std::sync::Arc;

use rollcall_api_types::naming::{GuardQuery, NewGuard, OverrideInfo};
use rollcall_api_types::{ApiError, ErrorDetail, Span};
use rollcall_core::registry::{self, GUARD_MAX, HiddenRows, Override, Quarantine, Record, RecordKey};
use rollcall_core::{Instance, Millis, RowKey, ServiceKey};
use rollcall_node::{Node, NodeError, Turn};

use crate::application::Application;
use crate::naming::aspects::Aspect;
use crate::naming::notes::{Intent, Note};
use crate::naming::overrides::Overrides;
use crate::naming::record_changes;
use crate::naming::target::{Target, guarded};
use crate::request::naming_error::NamingError;
use crate::request::sender::Sender;

/// Sets a guard against empty lists. Admission control has checked that the sender is an operator.
///
/// # Errors
/// A value is wrong, or there is no such namespace.
pub fn set_guard(
    app: &Application,
    sender: &Sender,
    query: &GuardQuery,
    guard: &NewGuard,
) -> Result<OverrideInfo, NamingError> {
    let guarded = guarded(&query.namespace, query.group.as_deref(), query.name.as_deref())?;
    if guard.keep_for.0 > GUARD_MAX.0 {
        let max = Span(GUARD_MAX.0);
        let error = ApiError::invalid("keepFor", format_args!("at most {max}"));
        return Err(error.because(ErrorDetail::out_of_range(0, max)).into());
    }
    let (node, now) = (app.executor().node(), app.executor().now());
    let intent = Intent::read(node, sender, guard.reason.as_deref(), guard.duration, now)?;
    let target = Target::Guard(guarded.clone());
    let intent = intent.keeping(&guard.keep, Overrides { node, sender, now }.get(&target));
    record_changes::set_guard(app, sender, guarded, Millis(guard.keep_for.0), Some(&intent))?;
    let set = Overrides { node, sender, now }.get(&target);
    Ok(set.ok_or_else(|| ApiError::conflict("somebody has just ended this guard"))?)
}

/// Hides one row from readers.
pub(super) fn quarantine(
    node: &Node,
    service: &ServiceKey,
    row: &RowKey,
    intent: &Intent,
    turn: &mut Turn<'_>,
) -> Result<(), NodeError> {
    let rows = HiddenRows {
        ip: row.ip.clone(),
        port: row.port,
        cluster: Some(row.cluster.clone()),
    };
    let why = Quarantine {
        until: intent.until.map(|until| Millis(until.0)),
        reason: intent.reason.as_deref().unwrap_or_default().into(),
    };
    let target = Target::Quarantine(service.clone(), rows.clone());
    let record = Record::Quarantine(Arc::new(why));
    Note::store_of_record(node, &target, intent, &record, turn)?;
    node.records
        .set(&RecordKey::Quarantine(service.clone(), rows), Some(record), turn)
}

/// Sets one part of the override of a row with `edit`. Does nothing when there is neither a row nor an override.
pub(super) fn set_aspect(
    node: &Node,
    service: &ServiceKey,
    row: &RowKey,
    aspect: Aspect,
    edit: impl Fn(&mut Override),
    intent: &Intent,
    turn: &mut Turn<'_>,
) -> Result<(), NodeError> {
    let form = node.override_forms.present();
    let edited = |registered: Option<&Instance>, former: Option<&Override>| {
        let mut over = former
            .cloned()
            .or_else(|| registered.map(|_| Override::default()))?;
        edit(&mut over);
        Some(form.of(over, registered))
    };
    let found = node.registry().service(service);
    let details = found.as_ref().and_then(|service| service.details(row));
    let former = found.and_then(|service| service.override_of(row));
    let registered = details.as_ref().map(|details| &*details.shown.instance);
    let Some(over) = edited(registered, former.as_ref().map(|former| &*former.value)) else {
        return Ok(());
    };
    // The note comes first, so that no override lacks its end. A note without its override does not count.
    let target = Target::Row(service.clone(), row.clone(), aspect);
    Note::of_row(&target, intent, aspect, &over, former.is_none()).store(node, turn)?;
    let checks = node.records.write_checks();
    Ok(node
        .registry()
        .change_override((service, row), checks, edited, turn)?)
}

/// Ends an override and removes its note. Does nothing when it is not set.
pub(super) fn end_target(
    node: &Node,
    target: &Target,
    turn: &mut registry::Turn<'_>,
) -> Result<(), NodeError> {
    match target {
        Target::Row(service, row, aspect) => end_aspect(node, service, row, *aspect, turn)?,
        _ => {
            if let Some(key) = target
                .record_key()
                .filter(|key| node.registry().records().get(key).is_some())
            {
                node.registry().set_record(&key, None, turn);
            }
        }
    }
    Note::remove(node, &target.key(), turn);
    Ok(())
}

/// Unsets one part of an override. Removes the override when no other part counts, so that later registrations count in full.
fn end_aspect(
    node: &Node,
    service: &ServiceKey,
    row: &RowKey,
    aspect: Aspect,
    turn: &mut registry::Turn<'_>,
) -> Result<(), NodeError> {
    let note_of = |aspect| Note::stored(node, &Target::Row(service.clone(), row.clone(), aspect));
    let (own, form) = (note_of(aspect), node.override_forms.present());
    let others = Aspect::ALL.into_iter().filter(|other| *other != aspect);
    let others: Vec<_> = others.map(|other| (other, note_of(other))).collect();
    let done = node.registry().change_override(
        (service, row),
        node.records.write_checks(),
        |registered, former| {
            let former = former?;
            let rest = form.of(aspect.unset(former), registered);
            let is_noted = |(other, note): &(Aspect, Option<Note>)| {
                note.as_ref().is_some_and(|note| note.fits_row(*other, &rest))
            };
            // A filled override pins what was registered then. That is no reason to keep it.
            let was_all = own.is_some_and(|note| note.is_all_of(former));
            let differs = !was_all && others.iter().any(|(other, _)| other.differs(&rest, registered));
            (differs || others.iter().any(is_noted)).then_some(rest)
        },
        turn,
    );
    Ok(done?)
}
