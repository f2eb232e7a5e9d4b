//! Keeps the time for which the orphans of each member stay listed: their *grace*.
//!
//! When a member dies, its clients usually live on, and register at another member. Until then the rows of their former
//! connections, the *orphans*, must stay listed. Most clients register again within seconds. The official Python client
//! does so only every 30 s (see [`ClientId::returns_slowly`]). So a grace ends in two parts.
//!
//! For example, node A crashes, and at 0 s B finds that its address refuses connections. With the default settings, B
//! drops the remaining orphans of ordinary clients at 15 s (`orphan_gone`), and the orphans of slow clients at 40 s
//! (`orphan_slow_extra` later). If A were only unreachable, the times would be 30 s and 55 s. The test
//! `a_grace_ends_in_two_parts` plays the first case, with milliseconds for seconds.
//!
//! One deadline for all would be simpler. But a short one would remove living Python providers from the lists, and a
//! long one would keep all dead instances listed for 25 s more.
//!
//! A member may have very many rows, so they are marked and dropped some at a time, and the member may return or die
//! again in the middle of that. If the same process returns, its grace ends and its rows live again. A grace that
//! covers rows of an earlier process, or rows that came from another member or a disk snapshot, does not end that way
//! (`has_former`). A second death begins both parts again, and never shortens a deadline. This file only keeps the
//! state; `orphans.rs` changes the rows.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use rollcall_core::registry::{ClientId, Fleet};
use rollcall_core::sync::Mutex;
use rollcall_core::{MemberId, Millis};

/// The orphans of all members.
#[derive(Debug)]
pub(crate) struct Graces {
    slow_extra: Millis,
    members: Mutex<BTreeMap<MemberId, Orphaned>>,
    /// How often rows of a member have begun to become orphans, or a member has left.
    n_ends: AtomicU64,
}

/// What is under way with the rows of one member.
#[derive(Debug, Default)]
struct Orphaned {
    /// Rows are being marked as orphans or as living, some at a time.
    marking: Option<Marking>,
    /// Rows are orphans, and stay for this time.
    grace: Option<Grace>,
    /// Connections whose orphans are dropped, some at a time.
    dropping: Option<Fleet>,
}

#[derive(Debug)]
enum Marking {
    /// Rows become orphans, with this grace.
    Orphans(Fleet, Grace),
    /// Rows live again.
    Living(Fleet),
}

#[derive(Clone, Copy, Debug, Default)]
struct Grace {
    until: Millis,
    slow_until: Millis,
    /// Only the orphans of slow clients are left.
    is_second_part: bool,
    /// Some of the orphans belong to an earlier process of the member, or were told by another member or a disk
    /// snapshot. They do not live again when the member returns.
    has_former: bool,
}

/// Orphans whose time is over.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Over {
    /// Their member.
    pub(crate) member: MemberId,
    /// True when the orphans of slow clients must go too.
    pub(crate) with_slow: bool,
}

/// Members whose rows are becoming orphans, each with the highest number of a connection whose rows do.
#[derive(Debug)]
pub(crate) struct Doomed(BTreeMap<MemberId, u64>);

impl Doomed {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// True when the rows of the connection are to become orphans, or have become some already.
    pub(crate) fn has(&self, client: ClientId) -> bool {
        let newest = self.0.get(&client.origin);
        newest.is_some_and(|newest| client.number <= *newest)
    }
}

impl Orphaned {
    fn is_over(&self) -> bool {
        self.marking.is_none() && self.grace.is_none() && self.dropping.is_none()
    }

    /// Gives the orphans the grace with which rows become orphans.
    fn grant(&mut self, begun: Grace, slow_extra: Millis) {
        self.hold(begun.until, slow_extra).has_former |= begun.has_former;
    }

    /// Keeps the orphans at least until `until`, and the orphans of slow clients `slow_extra` longer. This also applies
    /// to the member's earlier orphans, and stops a drop that is under way.
    fn hold(&mut self, until: Millis, slow_extra: Millis) -> &mut Grace {
        self.dropping = None;
        let grace = self.grace.get_or_insert_default();
        grace.until = grace.until.max(until);
        grace.slow_until = grace.slow_until.max(until + slow_extra);
        grace.is_second_part = false;
        grace
    }
}

impl Graces {
    /// `slow_extra`: how much longer the orphans of slow clients stay.
    pub(crate) fn new(slow_extra: Millis) -> Self {
        Graces {
            slow_extra,
            members: Mutex::default(),
            n_ends: AtomicU64::new(0),
        }
    }

    /// Changes what is under way with the rows of a member.
    fn change<R>(&self, id: MemberId, change: impl FnOnce(&mut Orphaned) -> R) -> R {
        let mut members = self.members.lock();
        let orphaned = members.entry(id).or_default();
        let result = change(orphaned);
        if orphaned.is_over() {
            members.remove(&id);
        }
        result
    }

    /// Reads what is under way with the rows of a member.
    fn read<R: Default>(&self, id: MemberId, read: impl FnOnce(&Orphaned) -> R) -> R {
        self.members.lock().get(&id).map(read).unwrap_or_default()
    }

    /// Notes that a member leaves, before its links are taken out.
    pub(crate) fn note_end(&self) {
        self.n_ends.fetch_add(1, Ordering::Relaxed);
    }

    /// Changes whenever rows begin to become orphans, and whenever a member leaves. Whoever reads all orphans in
    /// several steps has missed some if this number has changed meanwhile.
    pub(crate) fn n_ends(&self) -> u64 {
        self.n_ends.load(Ordering::Relaxed)
    }

    // === becoming orphans, living again ===

    /// Lets the rows of these connections become orphans, some at a time, which then stay until `until`. `former`: the
    /// connections belong to an earlier process of the member.
    ///
    /// Until that is done, [`Graces::is_marking`] says that the rows of the member cannot be counted.
    pub(crate) fn begin_orphans(&self, id: MemberId, fleet: Fleet, until: Millis, former: bool) {
        if fleet.is_empty() {
            return;
        }
        self.note_end();
        self.change(id, |orphaned| {
            let mut grace = match &orphaned.marking {
                // All connections of that fleet are in this one too.
                Some(Marking::Orphans(_, begun)) => *begun,
                _ => Grace::default(),
            };
            grace.until = grace.until.max(until);
            grace.has_former |= former;
            if let Some(Marking::Living(_)) = orphaned.marking {
                // Rows that have not lived again yet will not change, and their grace has ended.
                orphaned.grant(grace, self.slow_extra);
            }
            orphaned.marking = Some(Marking::Orphans(fleet, grace));
        });
    }

    /// Lets the rows of these connections live again, some at a time.
    pub(crate) fn begin_living(&self, id: MemberId, fleet: Fleet) {
        if !fleet.is_empty() {
            self.change(id, |orphaned| orphaned.marking = Some(Marking::Living(fleet)));
        }
    }

    /// Marks some rows of one member as orphans or as living, if there are any to mark. `set_orphans` does so and
    /// returns how many rows have changed. New orphans have their grace at once.
    pub(crate) fn step_marking(&self, set_orphans: impl FnOnce(&mut Fleet, bool) -> usize) {
        // Locked until the rows are marked, so that whoever ends the grace afterwards knows which ones are.
        let mut members = self.members.lock();
        let Some((id, orphaned)) = members.iter_mut().find(|(_, o)| o.marking.is_some()) else {
            return;
        };
        let id = *id;
        let mut begun = None;
        let is_done = match &mut orphaned.marking {
            Some(Marking::Orphans(fleet, grace)) => {
                begun = (set_orphans(fleet, true) > 0).then_some(*grace);
                fleet.is_empty()
            }
            Some(Marking::Living(fleet)) => {
                set_orphans(fleet, false);
                fleet.is_empty()
            }
            None => true,
        };
        if let Some(begun) = begun {
            orphaned.grant(begun, self.slow_extra);
        }
        if is_done {
            orphaned.marking = None;
        }
        if orphaned.is_over() {
            members.remove(&id);
        }
    }

    /// True while some rows of the member are still to become orphans or to live again.
    pub(crate) fn is_marking(&self, id: MemberId) -> bool {
        self.read(id, |orphaned| orphaned.marking.is_some())
    }

    /// True while some rows of any member are still to become orphans or to live again.
    pub(crate) fn is_any_marking(&self) -> bool {
        self.members.lock().values().any(|o| o.marking.is_some())
    }

    /// Whose rows are becoming orphans at this moment.
    pub(crate) fn doomed(&self) -> Doomed {
        let members = self.members.lock();
        let newest = |(id, orphaned): (&MemberId, &Orphaned)| match &orphaned.marking {
            Some(Marking::Orphans(fleet, _)) => Some((*id, fleet.newest())),
            _ => None,
        };
        Doomed(members.iter().filter_map(newest).collect())
    }

    // === dropping ===

    /// Drops the orphans of these connections, some at a time.
    pub(crate) fn begin_drop(&self, id: MemberId, fleet: Fleet) {
        if !fleet.is_empty() {
            self.change(id, |orphaned| orphaned.dropping = Some(fleet));
        }
    }

    /// Goes on with the orphans of one member, if there are any to drop. Returns whose, and what `drop` returned.
    pub(crate) fn step_dropping(&self, drop: impl FnOnce(&mut Fleet) -> usize) -> Option<(MemberId, usize)> {
        let mut members = self.members.lock();
        let (id, orphaned) = members.iter_mut().find(|(_, o)| o.dropping.is_some())?;
        let id = *id;
        let fleet = orphaned.dropping.as_mut()?;
        let n_dropped = drop(fleet);
        if fleet.is_empty() {
            orphaned.dropping = None;
        }
        if orphaned.is_over() {
            members.remove(&id);
        }
        Some((id, n_dropped))
    }

    /// True when no orphans of the member are left to be dropped, now or later.
    pub(crate) fn is_over(&self, id: MemberId) -> bool {
        !self.members.lock().contains_key(&id)
    }

    /// True while orphans are being dropped.
    pub(crate) fn is_dropping(&self) -> bool {
        self.members.lock().values().any(|o| o.dropping.is_some())
    }

    // === graces ===

    /// Notes that some orphans of a member, if it has any, belong to an earlier process.
    pub(crate) fn are_former(&self, id: MemberId) {
        if let Some(grace) = self.members.lock().get_mut(&id).and_then(|o| o.grace.as_mut()) {
            grace.has_former = true;
        }
    }

    /// Lets the orphans of a member stay until then at least, unless some of them have been dropped already.
    pub(crate) fn prolong(&self, id: MemberId, until: Millis) {
        let mut members = self.members.lock();
        let Some(orphaned) = members.get_mut(&id) else {
            return;
        };
        if let Some(Marking::Orphans(_, grace)) = &mut orphaned.marking
            && !grace.has_former
        {
            grace.until = grace.until.max(until);
        }
        if let Some(grace) = &mut orphaned.grace
            && !grace.has_former
            && !grace.is_second_part
        {
            grace.until = grace.until.max(until);
            grace.slow_until = grace.slow_until.max(until + self.slow_extra);
        }
    }

    /// Keeps the orphans of all members whose grace still runs at least until `until`.
    pub(crate) fn hold_all(&self, until: Millis) {
        for orphaned in self.members.lock().values_mut() {
            if orphaned.grace.is_some() {
                orphaned.hold(until, self.slow_extra);
            }
        }
    }

    /// Lets the orphans of a member stay for `rest`, that of slow clients included, as another member or a disk snapshot tells.
    pub(crate) fn grant_rest(&self, id: MemberId, rest: Millis, now: Millis) {
        self.change(id, |Orphaned { grace, dropping, .. }| {
            let until = now + (rest - self.slow_extra);
            *dropping = None;
            let grace = grace.get_or_insert_default();
            grace.until = grace.until.max(until);
            grace.slow_until = grace.slow_until.max(now + rest);
            grace.is_second_part = false;
            grace.has_former = true;
        });
    }

    /// How much longer the last orphans of a member stay.
    pub(crate) fn rest(&self, id: MemberId, now: Millis) -> Millis {
        self.read(id, |orphaned| match orphaned.grace {
            Some(grace) => grace.slow_until.since(now),
            None => Millis(0),
        })
    }

    /// How much longer the last orphans of a member stay, counting also its rows that are still to become orphans.
    pub(crate) fn rest_to_come(&self, id: MemberId, now: Millis) -> Millis {
        let to_come = self.read(id, |orphaned| match orphaned.marking {
            Some(Marking::Orphans(_, grace)) => (grace.until + self.slow_extra).since(now),
            _ => Millis(0),
        });
        to_come.max(self.rest(id, now))
    }

    /// Ends the grace of a member that lives and holds its connections. Returns false when there was none, or the
    /// member does not hold all of them.
    pub(crate) fn end(&self, id: MemberId) -> bool {
        self.change(id, |orphaned| {
            let becoming = match &orphaned.marking {
                Some(Marking::Orphans(_, grace)) => Some(*grace),
                _ => None,
            };
            let mut graces = becoming.iter().chain(&orphaned.grace).peekable();
            let ends = graces.peek().is_some() && graces.all(|grace| !grace.has_former);
            if ends {
                orphaned.grace = None;
                orphaned.dropping = None;
                if becoming.is_some() {
                    orphaned.marking = None;
                }
            }
            ends
        })
    }

    /// Returns the members whose orphans must be dropped now. Each part of a grace is returned only once.
    pub(crate) fn take_over(&self, now: Millis) -> Vec<Over> {
        let mut over = Vec::new();
        self.members.lock().retain(|member, orphaned| {
            if let Some(grace) = &mut orphaned.grace {
                let with_slow = grace.slow_until <= now;
                if with_slow || (grace.until <= now && !grace.is_second_part) {
                    grace.is_second_part = true;
                    over.push(Over {
                        member: *member,
                        with_slow,
                    });
                }
                if with_slow {
                    orphaned.grace = None;
                }
            }
            !orphaned.is_over()
        });
        over
    }

    /// The members whose orphans have some of their grace left.
    pub(crate) fn running(&self, now: Millis) -> Vec<MemberId> {
        let members = self.members.lock();
        let runs = |orphaned: &Orphaned| orphaned.grace.is_some_and(|grace| grace.slow_until > now);
        members
            .iter()
            .filter(|(_, orphaned)| runs(orphaned))
            .map(|(id, _)| *id)
            .collect()
    }

    /// When the next part of a grace ends.
    pub(crate) fn next_due(&self) -> Option<Millis> {
        let members = self.members.lock();
        let due = |g: Grace| if g.is_second_part { g.slow_until } else { g.until };
        members.values().filter_map(|o| o.grace.map(due)).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: MemberId = MemberId(1);

    fn client(number: u64) -> ClientId {
        ClientId::new(A, number)
    }

    fn fleet() -> Fleet {
        (1..=3).map(client).collect()
    }

    /// All of a fleet at once.
    fn finish(fleet: &mut Fleet) -> usize {
        *fleet = Fleet::default();
        3
    }

    #[test]
    fn orphans_are_dropped_some_at_a_time_unless_a_new_grace_begins() {
        let graces = Graces::new(Millis(0));
        graces.begin_drop(A, fleet());
        assert_eq!(graces.step_dropping(|_| 2), Some((A, 2)));
        assert_eq!(graces.step_dropping(finish), Some((A, 3)));
        assert!(!graces.is_dropping());
        assert_eq!(graces.step_dropping(|_| 2), None);
        graces.begin_drop(A, fleet());
        grant_to(&graces, Millis(15));
        assert_eq!(graces.step_dropping(|_| 2), None);
    }

    #[test]
    fn what_becomes_an_orphan_has_its_grace_and_what_is_still_to_become_one_is_known() {
        let graces = Graces::new(Millis(25));
        graces.begin_orphans(A, fleet(), Millis(15), false);
        assert!(graces.is_marking(A));
        assert!(graces.doomed().has(client(3)));
        assert!(!graces.doomed().has(client(4)), "it came later");
        assert_eq!(graces.rest_to_come(A, Millis(10)), Millis(30));
        assert_eq!(
            graces.rest(A, Millis(10)),
            Millis(0),
            "orphans from before have no new grace"
        );
        graces.step_marking(|_, is_orphan| {
            assert!(is_orphan);
            0
        });
        assert_eq!(graces.next_due(), None, "no row has become an orphan");
        graces.step_marking(|_, _| 1);
        assert_eq!(graces.next_due(), Some(Millis(15)));
        graces.step_marking(|fleet, _| finish(fleet));
        assert!(!graces.is_any_marking());
        assert!(!graces.is_over(A));
    }

    #[test]
    fn a_member_that_is_back_keeps_what_has_not_become_an_orphan_yet() {
        let graces = Graces::new(Millis(25));
        graces.begin_orphans(A, fleet(), Millis(15), false);
        assert!(graces.end(A), "none had become one");
        graces.begin_orphans(A, fleet(), Millis(15), false);
        graces.step_marking(|_, _| 1);
        assert!(graces.end(A));
        graces.begin_living(A, fleet());
        assert!(!graces.end(A), "it has ended");
        assert!(graces.is_marking(A), "and they still are to live again");
        graces.begin_orphans(A, fleet(), Millis(15), false);
        graces.step_marking(|fleet, is_orphan| {
            assert!(is_orphan, "the second death counts");
            finish(fleet)
        });
        assert!(!graces.is_any_marking());
    }

    #[test]
    fn orphans_have_a_grace_if_their_member_dies_again_before_any_of_them_lives() {
        let graces = Graces::new(Millis(25));
        graces.begin_orphans(A, fleet(), Millis(15), false);
        graces.step_marking(|fleet, _| finish(fleet));
        assert!(graces.end(A));
        graces.begin_living(A, fleet());
        graces.begin_orphans(A, fleet(), Millis(20), false);
        graces.step_marking(|fleet, _| {
            finish(fleet);
            0
        });
        assert_eq!(graces.next_due(), Some(Millis(20)));
        assert!(graces.end(A), "and live when it is back");
    }

    #[test]
    fn rows_of_a_former_process_become_orphans_whoever_dials() {
        let graces = Graces::new(Millis(25));
        graces.begin_orphans(A, fleet(), Millis(15), false);
        graces.begin_orphans(A, fleet(), Millis(10), true);
        assert!(!graces.end(A));
        graces.step_marking(|fleet, _| finish(fleet));
        assert_eq!(graces.next_due(), Some(Millis(15)));
        assert!(!graces.end(A));
    }

    /// Lets some rows become orphans that stay until then.
    fn grant_to(graces: &Graces, until: Millis) {
        graces.change(A, |orphaned| {
            orphaned.hold(until, graces.slow_extra);
        });
    }

    fn over(with_slow: bool) -> Vec<Over> {
        vec![Over { member: A, with_slow }]
    }

    #[test]
    fn a_member_that_is_back_gets_more_time_while_nothing_of_it_was_dropped() {
        let graces = Graces::new(Millis(25));
        graces.prolong(A, Millis(100));
        assert_eq!(graces.next_due(), None, "no grace runs");
        grant_to(&graces, Millis(15));
        graces.prolong(A, Millis(40));
        assert_eq!(graces.take_over(Millis(39)), []);
        assert_eq!(graces.take_over(Millis(40)), over(false));
        graces.prolong(A, Millis(100));
        assert_eq!(graces.take_over(Millis(65)), over(true));
    }

    #[test]
    fn a_grace_ends_in_two_parts() {
        let graces = Graces::new(Millis(25));
        grant_to(&graces, Millis(15));
        assert_eq!(graces.next_due(), Some(Millis(15)));
        assert_eq!(graces.rest(A, Millis(10)), Millis(30));
        assert_eq!(graces.take_over(Millis(14)), []);
        assert_eq!(graces.take_over(Millis(15)), over(false));
        assert_eq!(graces.take_over(Millis(39)), []);
        assert_eq!(graces.next_due(), Some(Millis(40)));
        assert_eq!(graces.take_over(Millis(40)), over(true));
        assert_eq!(graces.next_due(), None);
    }

    #[test]
    fn a_second_death_of_a_member_begins_both_parts_again() {
        let graces = Graces::new(Millis(25));
        grant_to(&graces, Millis(15));
        graces.take_over(Millis(20));
        grant_to(&graces, Millis(50));
        assert_eq!(graces.take_over(Millis(49)), []);
        assert_eq!(graces.take_over(Millis(50)), over(false));
        assert!(graces.end(A));
        assert!(!graces.end(A));
    }

    #[test]
    fn what_is_left_elsewhere_is_granted_here() {
        let (theirs, ours) = (Graces::new(Millis(25)), Graces::new(Millis(25)));
        grant_to(&theirs, Millis(15));
        ours.grant_rest(A, theirs.rest(A, Millis(5)), Millis(1_005));
        assert!(
            !ours.end(A),
            "that it dials again does not make its former connections live"
        );
        assert_eq!(ours.take_over(Millis(1_014)), []);
        assert_eq!(ours.take_over(Millis(1_015)), over(false));
        assert_eq!(ours.take_over(Millis(1_040)), over(true));
        let late = Graces::new(Millis(25));
        late.grant_rest(A, theirs.rest(A, Millis(30)), Millis(1_030));
        assert_eq!(late.take_over(Millis(1_030)), over(false));
        assert_eq!(late.take_over(Millis(1_040)), over(true));
    }
}
