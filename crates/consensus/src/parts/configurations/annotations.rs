//! The facts that stored formats keep inside texts: an approver and the tool of an import in the name of an author, and a revert
//! at the start of a note. No other module knows these words. Commands decide by them, so they never change. Store any new fact
//! as a field.

use std::fmt::Display;

use smol_str::{SmolStr, format_smolstr};

const APPROVED_BY: &str = ", approved by ";
const REVERTS: &str = "reverts the last change, which the rule";

/// The parts of a name such as `ann`, `ann, approved by bob` or `ann (import)`. No name of an account has a blank.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AuthorName<'a> {
    /// The name without an approver.
    pub proposer: &'a str,
    /// Who has approved the change.
    pub approver: Option<&'a str>,
    /// The tool that has made the change. Without a user, the tool is the author, so this is the whole name if it has no brackets.
    pub tool: &'a str,
}

impl<'a> AuthorName<'a> {
    /// Decodes a stored name.
    pub fn decode(name: &'a str) -> Self {
        let approval = name.split_once(APPROVED_BY);
        let in_brackets = name.strip_suffix(')').and_then(|rest| rest.rsplit_once(" ("));
        AuthorName {
            proposer: approval.map_or(name, |(proposer, _)| proposer),
            approver: approval.map(|(_, approver)| approver),
            tool: in_brackets.map_or(name, |(_, tool)| tool),
        }
    }

    /// The name for an approved proposal.
    pub fn approved(proposer: &str, approver: &str) -> SmolStr {
        format_smolstr!("{proposer}{APPROVED_BY}{approver}")
    }

    /// The name for a change that a tool has made for a user.
    pub fn of_tool(user: Option<&str>, tool: &str) -> SmolStr {
        match user {
            Some(user) => format_smolstr!("{user} ({tool})"),
            None => tool.into(),
        }
    }
}

/// How a change has passed the rules.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Clearance {
    /// A second user has approved it.
    pub(super) is_approved: bool,
    /// A rule has let it pass as a revert.
    pub(super) is_revert: bool,
}

impl Clearance {
    pub(super) fn decode(author: AuthorName<'_>, note: Option<&str>) -> Self {
        Clearance {
            is_approved: author.approver.is_some(),
            is_revert: note.is_some_and(|note| note.starts_with(REVERTS)),
        }
    }
}

/// The note of a change that passes the rule with this pattern as a revert.
pub(super) fn revert_note(pattern: &impl Display) -> SmolStr {
    format_smolstr!("{REVERTS} {pattern} allows")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_words_never_change() {
        let (approved, note) = (
            "ann, approved by bob",
            "reverts the last change, which the rule a:* allows",
        );
        assert_eq!(AuthorName::approved("ann", "bob"), approved);
        assert_eq!(AuthorName::of_tool(Some("ann"), "import"), "ann (import)");
        assert_eq!(revert_note(&"a:*"), note);

        let name = AuthorName::decode(approved);
        assert_eq!((name.proposer, name.approver), ("ann", Some("bob")));
        assert_eq!(
            ["ann (import)", "import"].map(|name| AuthorName::decode(name).tool),
            ["import"; 2]
        );
        let facts = |name, note| {
            let Clearance {
                is_approved,
                is_revert,
            } = Clearance::decode(AuthorName::decode(name), Some(note));
            (is_approved, is_revert)
        };
        assert_eq!(facts(approved, "faster"), (true, false));
        assert_eq!(facts("ann", note), (false, true));
    }
}
