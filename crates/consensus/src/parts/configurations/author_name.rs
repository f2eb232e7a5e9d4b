//! The two facts that released formats keep in the name of an author: an approver, and the mark of an import. Store any new
//! fact as a field.

use smol_str::{SmolStr, format_smolstr};

const APPROVED_BY: &str = ", approved by ";

/// A name such as `ann`, `ann, approved by bob` or `ann (import)`. No name of an account has a blank.
#[derive(Clone, Copy, Debug)]
pub struct AuthorName<'a>(pub &'a str);

impl<'a> AuthorName<'a> {
    /// The name for an approved proposal.
    pub fn approved(proposer: &str, approver: &str) -> SmolStr {
        format_smolstr!("{proposer}{APPROVED_BY}{approver}")
    }

    /// The name for a change that a tool has made for a user.
    pub fn marked(user: Option<&str>, mark: &str) -> SmolStr {
        match user {
            Some(user) => format_smolstr!("{user} ({mark})"),
            None => mark.into(),
        }
    }

    /// The name without an approver.
    pub fn proposer(self) -> &'a str {
        self.0
            .split_once(APPROVED_BY)
            .map_or(self.0, |(proposer, _)| proposer)
    }

    /// True when the name has an approver.
    pub fn is_approved(self) -> bool {
        self.0.contains(APPROVED_BY)
    }

    /// True when [`AuthorName::marked`] has made the name with this mark.
    pub fn has_mark(self, mark: &str) -> bool {
        let in_brackets = self.0.strip_suffix(')').and_then(|rest| rest.rsplit_once(" ("));
        in_brackets.map_or(self.0, |(_, own)| own) == mark
    }
}
