//! One id is one process: whether this process is the member that its data directory names.

use crate::messages::{Hello, Standing};

/// What a process has found out about others with its id.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Findings<'a> {
    /// The address of this process.
    pub(crate) address: &'a str,
    /// The address of its id in the membership, if that is another one.
    pub(crate) former: Option<&'a str>,
    /// True when a process with its id answers there.
    pub(crate) original_answers: bool,
    /// The last introductions of listed nodes with its id, however old.
    pub(crate) namesakes: &'a [Hello],
}

/// The standing that follows `before`.
pub(crate) fn standing(before: &Standing, found: Findings<'_>) -> Standing {
    // Otherwise a copy, which lacks acknowledged writes, would take the vote of its original at each restart of that one.
    if matches!(before, Standing::CopyOf(_)) {
        return before.clone();
    }
    let is_rival = |other: &&Hello| {
        other.lists(found.address)
            && match other.standing() {
                Some(Standing::Original | Standing::RivalOf(_)) => true,
                // One that has come from this address is about to find its original.
                Some(Standing::MovedFrom(former)) => former != found.address,
                Some(Standing::Checking | Standing::CopyOf(_)) | None => false,
            }
    };
    match (found.former, found.namesakes.iter().find(is_rival)) {
        (Some(former), _) if found.original_answers => Standing::CopyOf(former.into()),
        (_, Some(rival)) => Standing::RivalOf(rival.address.clone()),
        (Some(former), None) => Standing::MovedFrom(former.into()),
        (None, None) => Standing::Original,
    }
}
