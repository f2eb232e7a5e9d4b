//! Fallback rules, one in each row: where services borrow instances.

use std::fmt;
use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::parts::table_numbers::FALLBACKS;
use crate::tables::{RowChange, Tables, encode};

/// Largest number of rules. All members must decide alike, so another number needs a new command.
pub const MAX_RULES: usize = 1000;

/// The services of a rule.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Key {
    /// Id of their namespace.
    pub namespace: SmolStr,
    /// Their group; `None` for all.
    pub group: Option<SmolStr>,
    /// Their name, or a prefix that ends with `*`; `None` for all.
    pub service: Option<SmolStr>,
}

/// Such as `feature-1/*/seata*`.
impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let group = self.group.as_deref().unwrap_or("*");
        let service = self.service.as_deref().unwrap_or("*");
        write!(f, "{}/{group}/{service}", self.namespace)
    }
}

/// What a fallback rule says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredFallback {
    /// The namespace and perhaps the group of each source, in order. A namespace of a site has the form `prod@west`.
    pub sources: Vec<(SmolStr, Option<SmolStr>)>,
    /// A service borrows while it has fewer usable instances.
    pub min_instances: u32,
}

/// A change of one rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds or replaces it.
    Set(Key, StoredFallback),
    /// Removes it, if it exists.
    Remove(Key),
}

/// What a command has done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// What it says.
    Done,
    /// Nothing, because there are [`MAX_RULES`] other rules.
    Full,
}

/// A rule that has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Its services.
    pub key: Key,
    /// The new state; `None`: removed.
    pub now: Option<StoredFallback>,
}

impl Command {
    pub(super) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        let (Command::Set(key, _) | Command::Remove(key)) = &self;
        let key = encode(key).unwrap_or_default();
        match self {
            Command::Set(..) if count_others(tables, &key) >= MAX_RULES => return Outcome::Full,
            Command::Set(_, rule) => tables.put(FALLBACKS, &key, encode(&rule).unwrap_or_default()),
            Command::Remove(_) => tables.remove(FALLBACKS, &key),
        }
        Outcome::Done
    }
}

fn count_others(tables: &mut Tables<'_>, key: &[u8]) -> usize {
    let mut count = 0;
    tables.scan(FALLBACKS, &[], |other, _| {
        count += usize::from(other != key);
        ControlFlow::Continue(())
    });
    count
}

impl Change {
    pub(super) fn read(row: &RowChange) -> Option<Change> {
        Some(Change {
            key: postcard::from_bytes(&row.key).ok()?,
            now: row.value.as_deref().map(postcard::from_bytes).transpose().ok()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parts;
    use crate::tables::MemoryRows;

    fn key(number: usize) -> Key {
        Key {
            namespace: "n".into(),
            group: None,
            service: Some(number.to_string().into()),
        }
    }

    fn set(number: usize) -> Command {
        let rule = StoredFallback {
            sources: vec![("d".into(), Some("G".into()))],
            min_instances: 2,
        };
        Command::Set(key(number), rule)
    }

    #[test]
    fn what_is_stored_never_changes() {
        let command = parts::Command::from(set(5));
        assert_eq!(
            encode(&command).unwrap(),
            b"\x0a\x00\x01n\x00\x01\x015\x01\x01d\x01\x01G\x02"
        );
        let mut rows = MemoryRows::new();
        command.apply(&mut Tables::new(&mut rows, 1));
        let row = (
            b"\x16\x01n\x00\x01\x015".to_vec(),
            b"\x01\x01d\x01\x01G\x02".to_vec(),
        );
        assert_eq!(rows, MemoryRows::from([row]));
    }

    #[test]
    fn at_the_limit_a_rule_is_replaced_but_none_is_added() {
        let mut rows = MemoryRows::new();
        let mut tables = Tables::new(&mut rows, 1);
        for number in 0..MAX_RULES {
            assert_eq!(set(number).apply(&mut tables), Outcome::Done);
        }
        assert_eq!(set(MAX_RULES).apply(&mut tables), Outcome::Full);
        assert_eq!(set(0).apply(&mut tables), Outcome::Done);
        Command::Remove(key(0)).apply(&mut tables);
        assert_eq!(set(MAX_RULES).apply(&mut tables), Outcome::Done);
    }
}
