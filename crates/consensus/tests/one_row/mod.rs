//! The rules for writes of one instance, for the checker of linearizability.

use consistency_model::SequentialSpec;
use rollcall_consensus::Command;
use rollcall_consensus::parts::instances::{Command as Instances, Key, Outcome as Done};

/// What one instance may be like.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Row {
    /// There is none; the number is the last version that was seen.
    Missing(u64),
    /// It has this version.
    Version(u64),
    /// It was written without an answer, so its version is only known to be above this one.
    Above(u64),
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Write {
    Put,
    PutIf(Option<u64>),
    Delete,
}

impl Row {
    fn last(self) -> u64 {
        match self {
            Row::Missing(version) | Row::Version(version) | Row::Above(version) => version,
        }
    }

    /// True when the row may have this version now. The row has it from then on.
    fn has(&mut self, version: Option<u64>) -> bool {
        let may = match (*self, version) {
            (Row::Missing(_), None) => true,
            (Row::Version(now), Some(version)) => now == version,
            (Row::Above(least), Some(version)) => version > least,
            _ => false,
        };
        if let Some(version) = version.filter(|_| may) {
            *self = Row::Version(version);
        }
        may
    }
}

impl SequentialSpec for Row {
    type Op = Write;
    type Ret = Done;

    /// A write whose answer never came.
    fn invoke(&mut self, write: &Write) -> Done {
        let is_done = match write {
            Write::Put => true,
            Write::PutIf(expected) => self.has(*expected),
            Write::Delete => {
                *self = Row::Missing(self.last());
                return Done::Deleted;
            }
        };
        if is_done {
            *self = Row::Above(self.last());
        }
        Done::Missing
    }

    fn is_valid_step(&mut self, write: &Write, done: &Done) -> bool {
        match (write, done) {
            (Write::Put | Write::PutIf(_), Done::Written { version }) => {
                let is_met = match write {
                    Write::PutIf(expected) => self.has(*expected),
                    _ => true,
                };
                let is_later = *version > self.last();
                *self = Row::Version(*version);
                is_met && is_later
            }
            (Write::PutIf(expected), Done::Conflict { current }) => current != expected && self.has(*current),
            (Write::Delete, Done::Deleted) => {
                let is_there = !matches!(self, Row::Missing(_));
                *self = Row::Missing(self.last());
                is_there
            }
            (Write::Delete, Done::Missing) => matches!(self, Row::Missing(_)),
            _ => false,
        }
    }
}

impl Write {
    /// Draws a write, and makes its command. `last` is the last answer that the writer has got.
    pub(crate) fn draw(random: &mut fastrand::Rng, key: Key, last: &Done) -> (Write, Command) {
        let expected = match *last {
            Done::Written { version } => Some(version),
            Done::Conflict { current } => current,
            Done::Deleted | Done::Missing => None,
        };
        let value = vec![7; 100];
        let (write, command) = match random.u8(0..6) {
            0 => (Write::Delete, Instances::Delete { key }),
            1 | 2 => (Write::Put, Instances::Put { key, value }),
            _ => (Write::PutIf(expected), Instances::PutIf { key, value, expected }),
        };
        (write, Command::Instances(command))
    }
}
