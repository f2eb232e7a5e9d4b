//! Applies the commands of clients and operators. Each edit passes the rules here.

use super::publish::{complete, holds};
use super::rules::{self, Exemption};
use super::{Action, Command, Edit, Outcome};
use crate::parts::rollouts::edit_beside;
use crate::tables::{ReadRows, RowsError, Tables};

impl Command {
    /// Does what the command says.
    pub(in crate::parts) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        let (action, origin) = match self {
            Command::Publish(publication, origin) => (Action::Publish(publication), origin),
            Command::Remove(key, which, origin) => (Action::Remove(key, which), origin),
            Command::Promote(key, which, origin) => (Action::Promote(key, which), origin),
            Command::Complete => return complete(tables),
            Command::Edit(wanted) => return batch(tables, vec![*wanted], &Exemption::default()),
            Command::Batch(edits, exemption) => return batch(tables, edits, &exemption),
            Command::SetRule(rule) => return rules::set(tables, *rule),
            Command::RemoveRule(pattern) => return rules::remove(tables, &pattern),
        };
        batch(tables, vec![Edit::plain(action, origin)], &Exemption::default())
    }
}

/// Applies all edits or none. Returns the outcome of the last one.
pub(in crate::parts) fn batch(
    tables: &mut Tables<'_>,
    mut edits: Vec<Edit>,
    exemption: &Exemption,
) -> Outcome {
    for wanted in &mut edits {
        if let Err(violation) = rules::check(tables, wanted, exemption) {
            return Outcome::Forbidden(violation);
        }
    }
    // The first edit checks its own conditions.
    if !edits.iter().skip(1).all(|wanted| holds(tables, wanted)) {
        return Outcome::Refused;
    }
    let mut outcome = Outcome::Done;
    for (index, wanted) in edits.into_iter().enumerate() {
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

/// Checks the rules as a command would, and changes no row. The edit gets the note that the command would give it.
///
/// # Errors
/// The disk does not answer, or its answer is damaged.
pub fn check_rules(
    rows: &dyn ReadRows,
    wanted: &mut Edit,
    exemption: &Exemption,
) -> Result<Result<(), Box<rules::RuleViolation>>, RowsError> {
    Tables::read_only(rows, |tables| rules::check(tables, wanted, exemption))
}
