//! Rules that ask for a review or a rollout before a configuration changes.
//!
//! All rules share one row, so a write reads one row more, however many there are.
//!
//! Commands below level 6 name no [`Reach`]. Members of 0.2.0 apply them too, so their decisions never change.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};
use smol_str::{SmolStr, format_smolstr};

use super::annotations::revert_note;
use super::publish::{has_content, release};
use super::reverts;
use super::{Action, Edit, Key, Outcome, ReleaseKey};
use crate::parts::table_numbers::CONFIGURATION_STATE;
use crate::tables::Tables;

/// Largest number of rules.
pub const MAX_RULES: usize = 200;

/// Namespace, group and data id, in which `*` stands for any characters.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Pattern(pub Key);

/// What a change of some configurations needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rule {
    /// The configurations. No two rules have the same pattern.
    pub pattern: Pattern,
    /// True when a second user must approve.
    pub review: bool,
    /// The default plan as JSON, if a new content needs a rollout.
    pub rollout: Option<String>,
    /// The rule does not hold for an author with one of these roles.
    pub exempt_roles: BTreeSet<SmolStr>,
}

/// The reasons for which an edit may pass a rule. The default has none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exemption {
    /// The roles of the author.
    pub roles: BTreeSet<SmolStr>,
    /// The author wants the content before the last change. The store checks that it is this one.
    pub reverts: bool,
    /// The reason of an administrator who overrides all rules.
    pub override_reason: Option<SmolStr>,
    /// A second user has approved.
    pub is_approved: bool,
    /// The edit begins a rollout.
    pub is_rollout: bool,
    /// The edit copies what was published elsewhere, as from a backup. No rule holds for it.
    pub is_copy: bool,
}

/// Whom a change of a configuration reaches, as the member that has received it has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reach {
    /// Somebody listens, or may listen.
    Listeners,
    /// Certainly nobody listens. So no rule asks for a rollout.
    Nobody,
}

/// What an edit lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Requirement {
    /// The approval of a second user.
    Review,
    /// A rollout.
    Rollout,
    /// An approved proposal to remove the configuration, which cannot be done in steps.
    ReviewOfRemoval,
}

/// An edit that a rule forbids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleViolation {
    /// The configuration.
    pub key: Key,
    /// The rule.
    pub pattern: Pattern,
    /// What the rule asks for.
    pub requirement: Requirement,
}

impl Pattern {
    /// True when each part of the key fits.
    pub fn matches(&self, key: &Key) -> bool {
        fits(&self.0.namespace, &key.namespace)
            && fits(&self.0.group, &key.group)
            && fits(&self.0.data_id, &key.data_id)
    }
}

impl fmt::Display for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}:{}:config/{}",
            self.0.namespace, self.0.group, self.0.data_id
        )
    }
}

/// Matches as permissions do. Members of all versions must decide alike, so this function never changes.
fn fits(pattern: &str, text: &str) -> bool {
    let Some((head, rest)) = pattern.split_once('*') else {
        return pattern == text;
    };
    let (middle, tail) = rest.rsplit_once('*').unwrap_or(("", rest));
    let between = text.strip_prefix(head).and_then(|text| text.strip_suffix(tail));
    between
        .and_then(|text| {
            middle
                .split('*')
                .try_fold(text, |text, part| Some(text.split_once(part)?.1))
        })
        .is_some()
}

impl Rule {
    /// True when the rule holds for a change of this configuration by an author with these roles.
    pub fn holds_for(&self, key: &Key, roles: &BTreeSet<SmolStr>) -> bool {
        self.pattern.matches(key) && self.exempt_roles.is_disjoint(roles)
    }
}

fn all(tables: &mut Tables<'_>) -> Vec<Rule> {
    let row = tables.get(CONFIGURATION_STATE, super::RULES);
    row.and_then(|row| postcard::from_bytes(&row).ok())
        .unwrap_or_default()
}

pub(in crate::parts) fn find(tables: &mut Tables<'_>, pattern: &Pattern) -> Option<Rule> {
    all(tables).into_iter().find(|rule| rule.pattern == *pattern)
}

/// The row stays when its last rule goes, so that a member that gets a snapshot learns that too.
fn put_all(tables: &mut Tables<'_>, rules: &[Rule]) {
    if let Ok(row) = postcard::to_vec(rules) {
        tables.put(CONFIGURATION_STATE, super::RULES, row);
    }
}

pub(super) fn set(tables: &mut Tables<'_>, rule: Rule) -> Outcome {
    let mut rules = all(tables);
    rules.retain(|other| other.pattern != rule.pattern);
    if rules.len() >= MAX_RULES {
        return Outcome::Refused;
    }
    rules.insert(rules.partition_point(|other| other.pattern < rule.pattern), rule);
    put_all(tables, &rules);
    Outcome::Done
}

pub(super) fn remove(tables: &mut Tables<'_>, pattern: &Pattern) -> Outcome {
    let mut rules = all(tables);
    let Some(index) = rules.iter().position(|rule| rule.pattern == *pattern) else {
        return Outcome::Missing;
    };
    rules.remove(index);
    put_all(tables, &rules);
    Outcome::Removed
}

/// The note of a change that an administrator makes in spite of a rule.
pub fn override_note(pattern: &Pattern, reason: &str) -> SmolStr {
    format_smolstr!("overrides the rule {pattern}: {reason}")
}

/// Decides as [`check_with`] does, for a command that names no reach. For the start of a rollout, that makes no difference.
pub(in crate::parts) fn check(
    tables: &mut Tables<'_>,
    edit: &mut Edit,
    exemption: &Exemption,
) -> Result<(), Box<RuleViolation>> {
    check_with(tables, edit, exemption, None)
}

/// Decides whether the rules allow an edit. One that passes as an emergency says so in its note.
pub(super) fn check_with(
    tables: &mut Tables<'_>,
    edit: &mut Edit,
    exemption: &Exemption,
    reach: Option<Reach>,
) -> Result<(), Box<RuleViolation>> {
    let Some((pattern, requirement)) = unmet(tables, &edit.action, exemption, reach) else {
        return Ok(());
    };
    let is_revert = exemption.reverts
        && match reach {
            Some(_) => reverts::is_first_undo(tables, edit),
            None => reverts::restores_content(tables, &edit.action),
        };
    let passes = match (&exemption.override_reason, &edit.action) {
        (Some(reason), _) => override_note(&pattern, reason),
        (None, _) if is_revert => revert_note(&pattern),
        (None, action) => {
            let key = action.key().clone();
            return Err(Box::new(RuleViolation {
                key,
                pattern,
                requirement,
            }));
        }
    };
    edit.note = Some(match &edit.note {
        Some(note) => format_smolstr!("{passes}; {note}"),
        None => passes,
    });
    Ok(())
}

/// The first rule that asks for more than the action has. A review comes before a rollout.
fn unmet(
    tables: &mut Tables<'_>,
    action: &Action,
    exemption: &Exemption,
    reach: Option<Reach>,
) -> Option<(Pattern, Requirement)> {
    let mut rules = all(tables);
    rules.retain(|rule| !exemption.is_copy && rule.holds_for(action.key(), &exemption.roles));
    let first = rules.first()?;
    if action.key().is_reserved() {
        return Some((first.pattern.clone(), Requirement::Review));
    }
    let formal = release(tables, action.key(), &ReleaseKey::Formal);
    let is_unheard = reach == Some(Reach::Nobody);
    let changes_content = match action {
        // The readers of a gray release go back to what all others have.
        Action::Remove(_, which) if *which != ReleaseKey::Formal && formal.is_some() => return None,
        Action::Remove(..) => {
            let rule = rules.iter().find(|rule| rule.review || !is_unheard)?;
            return (!exemption.is_approved).then(|| (rule.pattern.clone(), Requirement::ReviewOfRemoval));
        }
        Action::Publish(publication) if publication.audience.is_none() => match formal {
            Some(formal) => !is_unheard && !has_content(tables, &formal, publication),
            None => reach == Some(Reach::Listeners),
        },
        Action::Publish(_) | Action::Promote(..) => true,
    };
    if let Some(rule) = rules.iter().find(|rule| rule.review && !exemption.is_approved) {
        return Some((rule.pattern.clone(), Requirement::Review));
    }
    let rule = rules.iter().find(|rule| rule.rollout.is_some())?;
    (changes_content && !exemption.is_rollout).then(|| (rule.pattern.clone(), Requirement::Rollout))
}
