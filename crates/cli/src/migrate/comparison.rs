//! Counts what is equal on both sides after an import, and names the rest.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use rollcall_core::registry::RecordKey;
use rollcall_migration::{Difference, Presence, Subject};
use rollcall_platform::printable::Printable;

use crate::output::table::{Table, cell};

#[derive(Default)]
pub(super) struct Comparison {
    /// For each kind of data, the number at Nacos and the number of equal ones here.
    pub counts: BTreeMap<&'static str, [usize; 2]>,
    /// Escaped lines about what is not equal.
    pub lines: String,
}

impl Comparison {
    pub(super) fn add(&mut self, difference: Difference<'_>) {
        let Difference {
            subject, presence, ..
        } = difference;
        let kind = match (subject, presence) {
            (Subject::Setting(RecordKey::Namespace(_)), Presence::OnlyHere)
            | (Subject::Password(_), Presence::Equal) => return,
            (Subject::Role(user, role), Presence::OnlyHere) => {
                return self.note("only here", format_args!("user {user} in role {role}"));
            }
            (Subject::Permission(it), Presence::OnlyHere) => {
                return self.note(
                    "only here",
                    format_args!("permission {} {} in role {}", it.resource, it.action, it.role),
                );
            }
            (_, Presence::OnlyHere) => return self.note("only here", subject),
            // Two hashes of the same password differ too, so this is no failure.
            (Subject::Password(_), _) => return self.note("not known to be equal", subject),
            (Subject::Setting(RecordKey::Namespace(_)), _) => "namespaces",
            (Subject::Setting(RecordKey::Cluster(..)), _) => "settings of clusters",
            (Subject::Setting(_), _) => "settings of services",
            (Subject::Instance(..), _) => "persistent instances",
            (Subject::User(_), _) => "users",
            (Subject::Role(..), _) => "roles of users",
            (Subject::Permission(_), _) => "permissions",
        };
        let [n_there, n_equal] = self.counts.entry(kind).or_default();
        *n_there += 1;
        match presence {
            Presence::Equal => *n_equal += 1,
            Presence::Different => self.note("differs here", subject),
            _ => self.note("missing here", subject),
        }
    }

    fn note(&mut self, label: &str, item: impl Display) {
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
