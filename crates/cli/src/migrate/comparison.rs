//! Counts what is equal on both sides after an import, and names the rest.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use rollcall_platform::printable::Printable;

use crate::output::table::{Table, cell};

/// How an item of Nacos is here.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Presence {
    Equal,
    Missing,
    Different,
}

impl Presence {
    /// For an item that is nothing but its name.
    pub(super) fn of(is_here: bool) -> Self {
        if is_here {
            Presence::Equal
        } else {
            Presence::Missing
        }
    }
}

#[derive(Default)]
pub(super) struct Comparison {
    /// For each kind of data, the number at Nacos and the number of equal ones here.
    pub counts: BTreeMap<&'static str, [usize; 2]>,
    /// Escaped lines about what is not equal.
    pub lines: String,
}

impl Comparison {
    pub(super) fn add(&mut self, kind: &'static str, item: impl Display, presence: Presence) {
        let [n_there, n_equal] = self.counts.entry(kind).or_default();
        *n_there += 1;
        match presence {
            Presence::Equal => *n_equal += 1,
            Presence::Missing => self.note("missing here", item),
            Presence::Different => self.note("differs here", item),
        }
    }

    pub(super) fn note(&mut self, label: &str, item: impl Display) {
        self.lines += &format!("{label}: {}\n", Printable(item));
    }

    pub(super) fn is_equal(&self) -> bool {
        self.counts.values().all(|[n_there, n_equal]| n_there == n_equal)
    }
}

impl Display for Comparison {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rows = self
            .counts
            .iter()
            .map(|(kind, [n_there, n_equal])| vec![cell(kind), cell(n_there), cell(n_equal)]);
        write!(
            out,
            "{}{}",
            Table::new("DATA NACOS EQUAL", rows).render(false),
            self.lines
        )
    }
}
