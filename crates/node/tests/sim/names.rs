//! Members have names, and each process a new address. Name servers keep their former answer for a while.

use super::world::{Event, World};

/// Longest time for which a name server keeps an answer.
const CACHED: u64 = 45_000;
/// A member dials the address from which a link has come within this time.
const BYPASSED: u64 = 3_000;

/// What a node finds that dials a name with an old answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum OldAnswer {
    /// No such name, or an address at which nothing answers.
    Silent,
    /// The address belongs to another program by now.
    Refuses,
    /// A firewall drops all packets to the peer port, also those of open links.
    Filtered,
}

impl World {
    /// A process starts with a new address. Some of the others learn that late.
    pub(super) fn take_new_address(&mut self, n: usize) {
        for from in (0..self.slots.len()).filter(|from| *from != n) {
            let answer = match self.rng.u32(0..8) {
                0 | 1 => continue,
                2 => OldAnswer::Refuses,
                _ => OldAnswer::Silent,
            };
            self.report.old_answers += 1;
            self.set_answer(from, n, Some(answer));
            let kept = self.rng.u64(0..CACHED);
            self.after(kept, Event::NameLeads(from, n, self.slots[n].life));
        }
    }

    /// A link has come, and with it the address of its node.
    pub(super) fn note_link_source(&mut self, from: usize, to: usize) {
        if self
            .network
            .old_answer(to, from)
            .is_some_and(|answer| answer != OldAnswer::Filtered)
        {
            let delay = self.rng.u64(0..BYPASSED);
            self.after(delay, Event::NameLeads(to, from, self.slots[from].life));
        }
    }

    /// One node reaches this process of another from now on. Of a process that has ended, the name leads nowhere.
    pub(super) fn name_leads(&mut self, from: usize, to: usize, life: u64) {
        let is_last = self.slots[to].life == life || self.slots[to].node.is_none();
        if is_last && self.network.old_answer(from, to).is_some() {
            self.set_answer(from, to, None);
        }
    }
}
