//! The risks for which a write is refused, unless its author allows them by name.

use std::fmt;

/// A harm that is rarely meant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Risk {
    /// Applications cannot read a content.
    InvalidContent,
    /// Applications get a misspelt reference in place of a secret.
    MisspeltReference,
    /// Listeners lose a configuration, because they may not read its secrets.
    CutOffListeners,
    /// A configuration that should be encrypted gets a content without a key.
    ClearText,
    /// A content that a rollout has withdrawn reaches another process.
    WithdrawnContent,
    /// `config apply` changes the configurations of a source that it does not name.
    OtherSource,
    /// `config apply` cannot tell whether its folder is older than the last one.
    NoRevision,
    /// `config apply` removes what a sparse checkout leaves out.
    SparseCheckout,
    /// An import brings a password that everybody knows.
    DefaultPassword,
    /// An import gives the holders of a role rights that they had on neither side.
    MergedRoles,
    /// A new namespace inherits the permissions, the history or the proposals of a removed one.
    ReusedNamespace,
}

impl Risk {
    /// All of them.
    pub const ALL: [Risk; 11] = [
        Risk::InvalidContent,
        Risk::MisspeltReference,
        Risk::CutOffListeners,
        Risk::ClearText,
        Risk::WithdrawnContent,
        Risk::OtherSource,
        Risk::NoRevision,
        Risk::SparseCheckout,
        Risk::DefaultPassword,
        Risk::MergedRoles,
        Risk::ReusedNamespace,
    ];

    /// Its name in the flag `--allow`, and in the header `Rollcall-Allow`.
    pub fn name(self) -> &'static str {
        match self {
            Risk::InvalidContent => "invalid-content",
            Risk::MisspeltReference => "misspelt-reference",
            Risk::CutOffListeners => "cut-off-listeners",
            Risk::ClearText => "clear-text",
            Risk::WithdrawnContent => "withdrawn-content",
            Risk::OtherSource => "other-source",
            Risk::NoRevision => "no-revision",
            Risk::SparseCheckout => "sparse-checkout",
            Risk::DefaultPassword => "default-password",
            Risk::MergedRoles => "merged-roles",
            Risk::ReusedNamespace => "reused-namespace",
        }
    }
}

/// The last sentence of a refusal for the risk with this name.
pub fn way_to_insist(name: &str) -> String {
    format!("To insist, add `--allow {name}`")
}

/// The risks that an author allows. Shown as their names, with commas between them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AllowedRisks(u16);

impl AllowedRisks {
    /// The risks with these names. An unknown name allows nothing; it may be that of a later version.
    pub fn named<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        let known = |name: &str| Risk::ALL.into_iter().find(|risk| risk.name() == name.trim());
        names
            .into_iter()
            .filter_map(known)
            .fold(Self::default(), Self::and)
    }

    /// These risks, and one more.
    #[must_use]
    pub fn and(self, risk: Risk) -> Self {
        AllowedRisks(self.0 | 1 << risk as u16)
    }

    /// Whether this risk is among them.
    pub fn has(self, risk: Risk) -> bool {
        self.and(risk) == self
    }

    /// True when nothing is allowed.
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }
}

impl fmt::Display for AllowedRisks {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let allowed = Risk::ALL.into_iter().filter(|risk| self.has(*risk));
        out.write_str(&Vec::from_iter(allowed.map(Risk::name)).join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_allows_only_its_own_risk() {
        for risk in Risk::ALL {
            let allowed = AllowedRisks::named(["all", "", &format!(" {}", risk.name())]);
            assert_eq!(allowed.to_string(), risk.name());
        }
    }
}
