//! Compare-and-swap for data whose own commands have no condition: accounts, webhooks, rules and persistent instances.
//!
//! Two administrators read one user, and each changes its roles at another node. Both commands carry the checksum of the row that they
//! have read. The first changes the row, so the second is refused.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;
use xxhash_rust::xxh3::xxh3_64;

use super::configurations::rules::{self, Pattern};
use super::table_numbers::{INSTANCES, USERS};
use super::{Command, Outcome, configurations, instances, users, webhooks};
use crate::tables::{Tables, encode};

/// The level of [`Command::If`].
pub const LEVEL: u8 = 13;

/// One thing in the store that a write can have a condition on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    /// A user or a machine token.
    Account(users::Key),
    /// The webhook of this name.
    Webhook(SmolStr),
    /// The rule with this pattern.
    Rule(Pattern),
    /// A persistent instance.
    Instance(instances::Key),
}

impl Subject {
    /// A digest of its present state; `None` if it does not exist.
    pub(crate) fn checksum(&self, tables: &mut Tables<'_>) -> Option<u64> {
        let row = match self {
            Subject::Account(key) => tables.get(USERS, &key.bytes()),
            Subject::Webhook(name) => webhooks::row(tables, name),
            Subject::Rule(pattern) => rules::find(tables, pattern).and_then(|rule| encode(&rule).ok()),
            Subject::Instance(key) => tables.get(INSTANCES, &instances::row_key(key)),
        };
        row.as_deref().map(xxh3_64)
    }
}

/// A command that replaces or removes a [`Subject`]. Unlike a [`Command`], it cannot be nested without end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "each has a command of that part")]
pub enum Replacement {
    Users(users::Command),
    Webhooks(webhooks::Command),
    Configurations(configurations::Command),
    Instances(instances::Command),
}

impl Replacement {
    /// A copy of the command, if it replaces or removes this subject.
    pub(crate) fn of(command: &Command, subject: &Subject) -> Option<Replacement> {
        let replacement = match command {
            Command::Users(command) => Replacement::Users(command.clone()),
            Command::Webhooks(command) => Replacement::Webhooks(command.clone()),
            Command::Configurations(command) => Replacement::Configurations(command.clone()),
            Command::Instances(command) => Replacement::Instances(command.clone()),
            _ => return None,
        };
        (replacement.subject().as_ref() == Some(subject)).then_some(replacement)
    }

    fn subject(&self) -> Option<Subject> {
        use configurations::Command::{RemoveRule, SetEnforcingRule, SetRule};
        use instances::Command::{Delete, Put};
        use webhooks::Command as Webhook;
        Some(match self {
            Replacement::Users(command) => Subject::Account(command.key()),
            Replacement::Webhooks(Webhook::Put { name, .. } | Webhook::Remove(name)) => {
                Subject::Webhook(name.clone())
            }
            Replacement::Configurations(SetRule(rule) | SetEnforcingRule(rule)) => {
                Subject::Rule(rule.pattern.clone())
            }
            Replacement::Configurations(RemoveRule(pattern)) => Subject::Rule(pattern.clone()),
            Replacement::Instances(Put { key, .. } | Delete { key }) => Subject::Instance(key.clone()),
            _ => return None,
        })
    }

    /// Does the command if its subject still has this checksum.
    pub(super) fn apply_if(self, expected: Option<u64>, tables: &mut Tables<'_>) -> Outcome {
        match self.subject() {
            Some(subject) if subject.checksum(tables) == expected => Command::from(self).apply(tables),
            _ => Outcome::Changed,
        }
    }
}

impl From<Replacement> for Command {
    fn from(replacement: Replacement) -> Command {
        match replacement {
            Replacement::Users(command) => command.into(),
            Replacement::Webhooks(command) => command.into(),
            Replacement::Configurations(command) => command.into(),
            Replacement::Instances(command) => command.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tables::MemoryRows;

    #[test]
    fn what_is_stored_never_changes() {
        let command = Command::If(
            Some(5),
            Replacement::Webhooks(webhooks::Command::Remove("w".into())),
        );
        assert_eq!(command.level(), 13);
        assert_eq!(encode(&command).unwrap(), b"\x0d\x01\x05\x01\x01\x01w");
        assert_eq!(encode(&Outcome::Changed).unwrap(), b"\x0c");
    }

    #[test]
    fn of_two_writes_on_one_state_only_the_first_passes() {
        let key = instances::Key {
            namespace: "n".into(),
            group: "g".into(),
            service: "s".into(),
            ip: "10.0.0.1".into(),
            port: 80,
        };
        let (subject, mut rows) = (Subject::Instance(key.clone()), MemoryRows::new());
        let mut tables = Tables::new(&mut rows, 1);
        for round in 0..2 {
            let read = subject.checksum(&mut tables);
            let passed = [1, 2].map(|writer| {
                let (key, value) = (key.clone(), vec![round, writer]);
                let put = Replacement::of(&instances::Command::Put { key, value }.into(), &subject);
                Command::If(read, put.unwrap()).apply(&mut tables) != Outcome::Changed
            });
            assert_eq!(passed, [true, false]);
        }
    }
}
