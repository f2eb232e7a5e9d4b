//! Applies the commands of clients and operators. Each edit passes the rules here.

use super::publish::{complete, holds};
use super::rules::{self, Exemption, Reach, RuleViolation};
use super::{Action, Command, Edit, Outcome, ReleaseKey, change_sets, history, marks};
use crate::parts::instances;
use crate::parts::rollouts::{edit_beside, has_gray_release};
use crate::tables::{ReadRows, RowsError, Tables};

impl Command {
    /// Does what the command says. Edits are written as `RuledBatch` or `Together`; their other commands are in the logs of earlier releases.
    pub(in crate::parts) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        let alone = |edit| Command::Batch(vec![edit], Exemption::default());
        match self {
            Command::Publish(publication, by) => {
                alone(Edit::plain(Action::Publish(publication), by)).apply(tables)
            }
            Command::Remove(key, which, by) => {
                alone(Edit::plain(Action::Remove(key, which), by)).apply(tables)
            }
            Command::Promote(key, which, by) => {
                alone(Edit::plain(Action::Promote(key, which), by)).apply(tables)
            }
            Command::Edit(edit) => alone(*edit).apply(tables),
            Command::Batch(edits, exemption) => {
                Command::BatchWithInstances(edits, exemption, Vec::new()).apply(tables)
            }
            Command::BatchWithInstances(edits, exemption, instances) => {
                let edits = edits.into_iter().map(|edit| (edit, None));
                batch(
                    tables,
                    edits.collect(),
                    &exemption,
                    Companion::Instances(instances),
                )
            }
            Command::RuledBatch(edits, exemption, instances) => {
                let edits = edits.into_iter().map(|(edit, reach)| (edit, Some(reach)));
                batch(
                    tables,
                    edits.collect(),
                    &exemption,
                    Companion::Instances(instances),
                )
            }
            Command::Together(edits, exemption) => {
                let (id, edits) = (
                    tables.version(),
                    edits.into_iter().map(|(edit, reach)| (edit, Some(reach))),
                );
                match batch(tables, edits.collect(), &exemption, Companion::SetRow) {
                    Outcome::Published { .. } | Outcome::Removed | Outcome::Missing => {
                        Outcome::Together { id }
                    }
                    refusal => refusal,
                }
            }
            Command::Complete => complete(tables),
            Command::SetRule(rule) | Command::SetEnforcingRule(rule) => rules::set(tables, *rule),
            Command::RemoveRule(pattern) => rules::remove(tables, &pattern),
            Command::Mark(wanted) => marks::set(tables, wanted),
            Command::Evict(numbers) => {
                history::evict(tables, &numbers);
                Outcome::Done
            }
        }
    }
}

/// What a batch writes just before its edits.
enum Companion {
    Instances(Vec<instances::Command>),
    SetRow,
}

/// Applies all edits or none. Returns the outcome of the last one.
fn batch(
    tables: &mut Tables<'_>,
    mut edits: Vec<(Edit, Option<Reach>)>,
    exemption: &Exemption,
    companion: Companion,
) -> Outcome {
    for (wanted, reach) in &mut edits {
        if let Err(violation) = check(tables, wanted, exemption, *reach) {
            return Outcome::Forbidden(violation);
        }
    }
    // An edit that comes first of all checks its own conditions.
    let n_first = usize::from(matches!(&companion, Companion::Instances(all) if all.is_empty()));
    if !edits
        .iter()
        .skip(n_first)
        .all(|(wanted, _)| holds(tables, wanted))
    {
        return Outcome::Refused;
    }
    match companion {
        Companion::Instances(all) => {
            for command in all {
                command.apply(tables);
            }
        }
        Companion::SetRow => change_sets::record(tables, edits.len()),
    }
    let mut outcome = Outcome::Done;
    for (index, (wanted, _)) in edits.into_iter().enumerate() {
        if index > 0 {
            tables.next_version();
        }
        outcome = edit_beside(tables, wanted);
        if outcome == Outcome::Refused {
            break;
        }
    }
    outcome
}

fn check(
    tables: &mut Tables<'_>,
    wanted: &mut Edit,
    exemption: &Exemption,
    reach: Option<Reach>,
) -> Result<(), Box<RuleViolation>> {
    match &wanted.action {
        // Each writer may abort a rollout, also that of a configuration that does not exist yet.
        Action::Remove(key, ReleaseKey::Beta) if reach.is_some() && has_gray_release(tables, key) => Ok(()),
        _ => rules::check_with(tables, wanted, exemption, reach),
    }
}

/// Checks the rules as a [`Command::RuledBatch`] would, and changes no row. The edit gets the note that the command would give it.
///
/// # Errors
/// The disk does not answer, or its answer is damaged.
pub fn check_rules(
    rows: &dyn ReadRows,
    wanted: &mut Edit,
    exemption: &Exemption,
    reach: Reach,
) -> Result<Result<(), Box<RuleViolation>>, RowsError> {
    Tables::read_only(rows, |tables| check(tables, wanted, exemption, Some(reach)))
}
