//! Rules that ask for a review or a rollout before a configuration changes.
//!
//! All rules share one row, so a write reads one row more, however many there are.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};
use smol_str::{SmolStr, format_smolstr};

use super::history::{Entry, What};
use super::publish::release;
use super::{Action, Edit, Key, Outcome, Publication, Release, Which, text_key};
use crate::parts::table_numbers::{
    CONFIGURATION_HISTORY, CONFIGURATION_HISTORY_OF, CONFIGURATION_STATE, CONFIGURATION_TEXTS,
};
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

/// The row stays when its last rule goes, so that a member that gets a snapshot learns that too.
fn put_all(tables: &mut Tables<'_>, rules: &[Rule]) {
    if let Ok(row) = postcard::to_stdvec(rules) {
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

/// Decides whether the rules allow an edit. One that passes as an emergency says so in its note.
pub(in crate::parts) fn check(
    tables: &mut Tables<'_>,
    edit: &mut Edit,
    exemption: &Exemption,
) -> Result<(), Box<RuleViolation>> {
    let Some((pattern, requirement)) = unmet(tables, &edit.action, exemption) else {
        return Ok(());
    };
    let passes = match (&exemption.override_reason, &edit.action) {
        (Some(reason), _) => format_smolstr!("overrides the rule {pattern}: {reason}"),
        (None, Action::Publish(publication)) if exemption.reverts && is_revert(tables, publication) => {
            format_smolstr!("reverts the last change, which the rule {pattern} allows")
        }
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
fn unmet(tables: &mut Tables<'_>, action: &Action, exemption: &Exemption) -> Option<(Pattern, Requirement)> {
    let mut rules = all(tables);
    rules.retain(|rule| !exemption.is_copy && rule.holds_for(action.key(), &exemption.roles));
    let first = rules.first()?;
    let formal = release(tables, action.key(), &Which::Formal);
    let changes_content = match action {
        // The readers of a gray release go back to what all others have.
        Action::Remove(_, which) if *which != Which::Formal && formal.is_some() => return None,
        Action::Remove(..) => {
            return (!exemption.is_approved).then(|| (first.pattern.clone(), Requirement::ReviewOfRemoval));
        }
        // A new configuration has no content to which a rollout could go back.
        Action::Publish(publication) if publication.audience.is_none() => {
            formal.is_some_and(|formal| !has_content(tables, &formal, publication))
        }
        Action::Publish(_) | Action::Promote(..) => true,
    };
    if let Some(rule) = rules.iter().find(|rule| rule.review && !exemption.is_approved) {
        return Some((rule.pattern.clone(), Requirement::Review));
    }
    let rule = rules.iter().find(|rule| rule.rollout.is_some())?;
    (changes_content && !exemption.is_rollout).then(|| (rule.pattern.clone(), Requirement::Rollout))
}

/// Compares the texts themselves: an author can make two with the same MD5.
fn has_content(tables: &mut Tables<'_>, release: &Release, publication: &Publication) -> bool {
    let [key, new_key] = [&release.attributes, &publication.attributes]
        .map(|attributes| attributes.encrypted_key.as_deref().unwrap_or_default());
    release.md5 == publication.md5
        && key == new_key
        && tables
            .get(CONFIGURATION_TEXTS, &text_key(release.version))
            .as_ref()
            == Some(&publication.text)
}

/// True when the publication has the content of the formal release before its last change or its removal. Publications
/// that have changed nothing do not count.
fn is_revert(tables: &mut Tables<'_>, publication: &Publication) -> bool {
    let present = release(tables, &publication.key, &Which::Formal);
    let mut numbers = Vec::new();
    let prefix = postcard::to_stdvec(&publication.key).unwrap_or_default();
    tables.scan(CONFIGURATION_HISTORY_OF, &prefix, |row, _| {
        numbers.extend(row.last_chunk::<8>().copied());
        ControlFlow::Continue(())
    });
    let is_present = |former: &Release| {
        present
            .as_ref()
            .is_some_and(|now| (now.md5, &now.attributes) == (former.md5, &former.attributes))
    };
    let last = numbers
        .iter()
        .rev()
        .filter_map(|number| postcard::from_bytes::<Entry>(&tables.get(CONFIGURATION_HISTORY, number)?).ok())
        .find(|entry| {
            entry.which == Which::Formal && !(entry.what == What::Changed && is_present(&entry.release))
        });
    publication.audience.is_none()
        && last
            .is_some_and(|last| last.what != What::Created && has_content(tables, &last.release, publication))
}
