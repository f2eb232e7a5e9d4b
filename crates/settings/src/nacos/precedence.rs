//! Selects one value for each setting of Nacos from all its sources.

use std::fmt::Display;
use std::path::Path;

use super::properties;
use super::sources::{self, Property, Rank};
use super::table::{Effect, Row};
use crate::error::ConfigError;

/// A setting of Nacos with its value.
#[derive(Clone, Debug)]
pub(super) struct Given {
    pub(super) row: &'static Row,
    pub(super) name: String,
    pub(super) text: String,
    pub(super) source_name: String,
    pub(super) rank: Rank,
    /// The name in a placeholder that has neither a value nor a default. Then `text` still has its placeholders.
    pub(super) unresolved: Option<String>,
}

impl Given {
    pub(super) fn error(&self, rule: impl Display) -> ConfigError {
        ConfigError::new(&self.name, &self.source_name, rule)
    }

    /// The value as a boolean, in each spelling of Spring.
    pub(super) fn truth(&self) -> Result<bool, ConfigError> {
        match self.text.to_ascii_lowercase().as_str() {
            "true" | "on" | "yes" | "1" => Ok(true),
            "false" | "off" | "no" | "0" => Ok(false),
            _ => Err(self.error(format!("{:?} is neither true nor false", self.text))),
        }
    }

    /// Refuses a value with a placeholder that nothing fills.
    pub(super) fn check_resolved(&self) -> Result<(), ConfigError> {
        match &self.unresolved {
            Some(name) => Err(self.error(format!(
                "needs {name}, which has no value. Set it, or give a default"
            ))),
            None => Ok(()),
        }
    }

    /// False also for what cannot be read.
    pub(super) fn is_off(&self) -> bool {
        self.truth() == Ok(false)
    }

    /// True when both values mean the same.
    fn agrees_with(&self, other: &Given) -> bool {
        match self.row.effect {
            Effect::Members => split_members(&self.text) == split_members(&other.text),
            Effect::Mode => is_standalone(&self.text) == is_standalone(&other.text),
            Effect::Login(_) => self.is_off() == other.is_off(),
            _ => self.text == other.text,
        }
    }
}

/// The setting with this effect.
pub(super) fn find(given: &[Given], effect: Effect) -> Option<&Given> {
    given.iter().find(|given| given.row.effect == effect)
}

/// The members in a text, separated by blanks or commas, without parameters such as `?raft_port=7848`.
pub(super) fn split_members(text: &str) -> Vec<&str> {
    text.split(|c: char| c.is_whitespace() || c == ',')
        .map(|entry| entry.split('?').next().unwrap_or_default())
        .filter(|entry| !entry.is_empty())
        .collect()
}

pub(super) fn is_standalone(text: &str) -> bool {
    text.eq_ignore_ascii_case("standalone") || text.eq_ignore_ascii_case("true")
}

/// The known settings among `all` that have a value, with one value for each effect. `all` has the weakest first.
pub(super) fn select(
    home: &Path,
    all: &[Property],
    notes: &mut Vec<String>,
) -> Result<Vec<Given>, ConfigError> {
    let values = sources::placeholder_values(home, all);
    let mut settings: Vec<Vec<Given>> = Vec::new();
    for property in all {
        let (row, filled) = match property.rank.is_variable() {
            true => (Row::of_variable(&property.name), None),
            false => (
                Row::of_property(&property.name),
                Some(properties::resolve(&property.text, &values)),
            ),
        };
        let (text, unresolved) = match filled {
            Some((text, None)) => (text, None),
            filled => (
                property.text.clone(),
                filled.and_then(|(_, unresolved)| unresolved),
            ),
        };
        let Some(row) = row else { continue };
        let text = match text.trim() {
            "" if row.effect == Effect::Sets("context_path") => "/", // Nacos serves at the root then.
            "" => continue,
            text => text,
        };
        let given = Given {
            row,
            name: property.name.clone(),
            text: text.to_owned(),
            source_name: property.source_name.clone(),
            rank: property.rank,
            unresolved,
        };
        let is_one_thing = !matches!(
            row.effect,
            Effect::Nothing(_) | Effect::DatabaseAddress | Effect::Tls | Effect::Provider
        );
        let is_same = |others: &&mut Vec<Given>| {
            is_one_thing && others.iter().any(|other| std::ptr::eq(other.row, row))
        };
        match settings.iter_mut().find(is_same) {
            Some(others) => others.push(given),
            None => settings.push(vec![given]),
        }
    }
    settings
        .iter()
        .filter_map(|values| strongest(values, notes).transpose())
        .collect()
}

/// The value that counts. Two variables of one rank must agree.
fn strongest(values: &[Given], notes: &mut Vec<String>) -> Result<Option<Given>, ConfigError> {
    let Some(last) = values.last() else {
        return Ok(None);
    };
    let is_login = matches!(last.row.effect, Effect::Login(_));
    let chosen = asking_for_login(values).filter(|_| is_login).unwrap_or(last);
    for other in values.iter().filter(|other| !other.agrees_with(chosen)) {
        if other.rank == chosen.rank && chosen.rank.is_variable() && !is_login {
            return Err(chosen.error(match chosen.row.effect {
                Effect::Secret | Effect::TokenKey => {
                    format!("contradicts {}. Keep one of the two", other.name)
                }
                _ => format!(
                    "{:?} contradicts {}, {:?}. Keep one of the two",
                    chosen.text, other.name, other.text
                ),
            }));
        }
        notes.push(format!(
            "{} ({}) counts more than {} ({})",
            chosen.name, chosen.source_name, other.name, other.source_name
        ));
    }
    Ok(Some(chosen.clone()))
}

/// The value that keeps a login on. Versions of the image differ in the order among files, and among variables. So a wish for
/// a login yields only where all versions agree: a line yields to a later one in its file, and a file to the environment.
fn asking_for_login(values: &[Given]) -> Option<&Given> {
    let replaces = |later: &Given, line: &Given| {
        later.source_name == line.source_name || later.rank >= Rank::RelaxedName
    };
    let (_, asking) = values.iter().enumerate().rfind(|&(at, given)| {
        let is_replaced =
            given.rank == Rank::File && values.iter().skip(at + 1).any(|later| replaces(later, given));
        !given.is_off() && !is_replaced
    })?;
    Some(asking)
}
