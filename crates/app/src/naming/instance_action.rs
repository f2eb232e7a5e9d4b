//! What an action of an operator does with one instance.

use rollcall_api_types::naming::{InstanceAction, InstanceChange, OverrideInfo};
use rollcall_api_types::{ApiError, Time};
use rollcall_core::registry::{Override, Refusal, RowDetails};
use rollcall_core::{Instance, Metadata};
use rollcall_node::{Node, NodeError, Turn};

use crate::naming::aspects::Aspect;
use crate::naming::instance_selection::Row;
use crate::naming::notes::Intent;
use crate::naming::override_changes::{end_target, quarantine, set_aspect};
use crate::naming::overrides::{Overrides, quarantines_of};
use crate::naming::rights;
use crate::naming::target::Target;
use crate::request::names;
use crate::request::naming_error::NamingError;
use crate::request::sender::Sender;
use crate::request::value_errors::{limit_detail, violation_detail};

/// What a request does with each of its instances.
pub(super) enum Action {
    Disable,
    Enable,
    Quarantine,
    Weight(f64),
    Metadata(Metadata, Vec<String>),
    Reset(Aspect),
}

impl Action {
    /// Refuses fields that the action would ignore.
    pub(super) fn read(change: &InstanceChange, metadata_limit: usize) -> Result<Self, ApiError> {
        let action = match change.action {
            InstanceAction::Disable => Action::Disable,
            InstanceAction::Enable => Action::Enable,
            InstanceAction::Quarantine => Action::Quarantine,
            InstanceAction::Weight => {
                let missing = || ApiError::invalid("weight", "the action weight needs it");
                Action::Weight(names::weight(change.weight.ok_or_else(missing)?)?)
            }
            InstanceAction::Metadata if change.metadata.is_empty() && change.remove_keys.is_empty() => {
                return Err(ApiError::invalid(
                    "metadata",
                    "the action metadata needs it, or removeKeys",
                ));
            }
            InstanceAction::Metadata => Action::Metadata(
                names::metadata(&change.metadata, metadata_limit)?,
                change.remove_keys.clone(),
            ),
            InstanceAction::ResetWeight => Action::Reset(Aspect::Weight),
            InstanceAction::ResetMetadata => Action::Reset(Aspect::Metadata),
        };
        let takes_pairs = matches!(action, Action::Metadata(..));
        let ends = matches!(action, Action::Enable | Action::Reset(_));
        let ignored = [
            (
                "weight",
                change.weight.is_some() && !matches!(action, Action::Weight(_)),
            ),
            ("metadata", !change.metadata.is_empty() && !takes_pairs),
            ("removeKeys", !change.remove_keys.is_empty() && !takes_pairs),
            ("duration", change.duration.is_some() && ends),
            ("keep", !change.keep.is_empty() && ends),
            (
                "shorten",
                change.shorten && !matches!(action, Action::Disable | Action::Quarantine),
            ),
        ];
        match ignored.into_iter().find(|(_, is_ignored)| *is_ignored) {
            Some((field, _)) => Err(ApiError::invalid(field, "this action does not take it")),
            None => Ok(action),
        }
    }

    /// The override of a row that this action replaces.
    pub(super) fn replaced(&self, (service, row): &Row) -> Option<Target> {
        let aspect = match self {
            Action::Disable => Aspect::Disabled,
            Action::Weight(_) => Aspect::Weight,
            Action::Metadata(..) => Aspect::Metadata,
            Action::Quarantine => return quarantines_of(service, row).into_iter().next(),
            Action::Enable | Action::Reset(_) => return None,
        };
        Some(Target::Row(service.clone(), row.clone(), aspect))
    }

    /// The overrides that hide a row as this action does, but beyond `until`.
    pub(super) fn outlasting(
        &self,
        reader: &Overrides<'_>,
        row: &Row,
        until: Option<Time>,
    ) -> Vec<(Target, OverrideInfo)> {
        let targets = match self {
            Action::Disable => Vec::from_iter(self.replaced(row)),
            Action::Quarantine => quarantines_of(&row.0, &row.1).into(),
            _ => Vec::new(),
        };
        let set = targets
            .into_iter()
            .filter_map(|target| reader.get(&target).map(|found| (target, found)));
        let outlasts =
            |found: &OverrideInfo| until.is_some_and(|until| found.until.is_none_or(|end| end > until));
        set.filter(|(_, found)| outlasts(found)).collect()
    }

    /// True when clients can call a row after this action.
    pub(super) fn leaves_usable(&self, row: &RowDetails) -> bool {
        let (mut after, mut is_hidden) = ((*row.effective).clone(), row.is_hidden);
        match self {
            Action::Disable => after.enabled = false,
            Action::Quarantine => is_hidden = true,
            Action::Enable => (after.enabled, is_hidden) = (true, false),
            Action::Weight(weight) => after.weight = *weight,
            Action::Reset(Aspect::Weight) => after.weight = row.shown.instance.weight,
            Action::Metadata(..) | Action::Reset(_) => {}
        }
        after.is_usable() && !is_hidden
    }

    /// Finds the refusals that do not depend on the other instances, before anything changes.
    pub(super) fn check(
        &self,
        node: &Node,
        sender: &Sender,
        (service, row): &Row,
    ) -> Result<(), NamingError> {
        rights::check_write(sender, service)?;
        let Some(details) = node
            .registry()
            .service(service)
            .and_then(|service| service.details(row))
        else {
            let is_set = |quarantine: &Target| {
                let key = quarantine.record_key();
                key.is_some_and(|key| node.registry().records().get(&key).is_some())
            };
            return match self {
                Action::Enable if quarantines_of(service, row).iter().any(is_set) => {
                    rights::check_operator(sender)
                }
                _ => Ok(()),
            };
        };
        match self {
            Action::Enable if details.is_hidden => rights::check_operator(sender),
            Action::Metadata(pairs, _) => {
                let after = Instance {
                    metadata: details.effective.metadata.overlaid(pairs),
                    ..(*details.effective).clone()
                };
                let rules = node.records.write_checks();
                let checked = rules
                    .check_metadata(pairs)
                    .and_then(|()| rules.check_change(&details.effective, &after));
                let at = format!("{}:{} of service {}", row.ip, row.port, names::name_of(service));
                let Err(refusal) = checked else { return Ok(()) };
                let error = ApiError::invalid("metadata", format!("for {at}: {refusal}"));
                Err(error
                    .because(match refusal {
                        Refusal::Limit(above) => limit_detail(above),
                        Refusal::Rule(violation) => violation_detail(&violation),
                    })
                    .into())
            }
            _ => Ok(()),
        }
    }

    pub(super) fn apply(
        &self,
        node: &Node,
        sender: &Sender,
        (service, row): &Row,
        intent: &Intent,
        turn: &mut Turn<'_>,
    ) -> Result<(), NodeError> {
        let target = |aspect| Target::Row(service.clone(), row.clone(), aspect);
        let set = |aspect, edit: &dyn Fn(&mut Override), turn: &mut Turn<'_>| {
            set_aspect(node, service, row, aspect, edit, intent, turn)
        };
        match self {
            Action::Disable => set(Aspect::Disabled, &|over| over.enabled = Some(false), turn),
            Action::Weight(weight) => set(Aspect::Weight, &|over| over.weight = Some(*weight), turn),
            Action::Quarantine => quarantine(node, service, row, intent, turn),
            Action::Reset(aspect) => end_target(node, &target(*aspect), turn),
            Action::Metadata(pairs, removed) => {
                let edit = |over: &mut Override| {
                    let kept = over
                        .metadata
                        .iter()
                        .filter(|(key, _)| !removed.iter().any(|gone| gone == key));
                    over.metadata = Metadata::from_pairs(kept.cloned()).overlaid(pairs);
                };
                let former = node
                    .registry()
                    .service(service)
                    .and_then(|service| service.override_of(row));
                let mut over = former.map(|former| (*former.value).clone()).unwrap_or_default();
                edit(&mut over);
                match over.metadata.is_empty() {
                    true => end_target(node, &target(Aspect::Metadata), turn),
                    false => set(Aspect::Metadata, &edit, turn),
                }
            }
            Action::Enable => {
                let details = node
                    .registry()
                    .service(service)
                    .and_then(|service| service.details(row));
                match details.map(|details| details.shown.instance.enabled) {
                    Some(false) => set(Aspect::Enabled, &|over| over.enabled = Some(true), turn)?,
                    Some(true) | None => end_target(node, &target(Aspect::Disabled), turn)?,
                }
                // The node that has checked the rights may not have known of a quarantine.
                let quarantines = quarantines_of(service, row);
                quarantines
                    .iter()
                    .filter(|_| sender.may_operate)
                    .try_for_each(|quarantine| end_target(node, quarantine, turn))
            }
        }
    }
}
