//! The two sides of a cut network.

use smol_str::SmolStr;

use crate::members::member::Member;

/// The members on both sides of a cut, by address.
#[derive(Debug, Default)]
pub struct Sides<'a> {
    /// This member, and the members that it reaches and hears.
    pub here: Vec<&'a SmolStr>,
    /// The members that are unreachable, or whose data do not arrive. One that has no clients is on neither side.
    pub beyond: Vec<&'a SmolStr>,
}

impl<'a> Sides<'a> {
    /// The sides as the member `me` sees the other `members`.
    pub fn of(me: &'a SmolStr, members: &'a [Member]) -> Self {
        let listed = || members.iter().filter(|m| m.counts_for_majority());
        let is_cut_off = |m: &&Member| m.is_cut_off();
        let reached = listed().filter(|m| m.is_heard());
        Sides {
            here: reached.map(|m| &m.address).chain([me]).collect(),
            beyond: listed().filter(is_cut_off).map(|m| &m.address).collect(),
        }
    }

    /// True when this side has fewer members. Of two equal sides, the one with the lowest address is the majority.
    pub fn is_minority_here(&self) -> bool {
        match self.here.len().cmp(&self.beyond.len()) {
            std::cmp::Ordering::Less => true,
            std::cmp::Ordering::Equal => self.beyond.iter().min() < self.here.iter().min(),
            std::cmp::Ordering::Greater => false,
        }
    }
}
