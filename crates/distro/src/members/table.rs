//! The member list, and all other members that this one follows.

use rollcall_core::{MemberId, Metrics};
use smol_str::SmolStr;

use crate::codec::FIRST_FORMAT;
use crate::members::member::{KnownList, Member};
use crate::members::watch::{Death, Detector, Pace, Steps};
use crate::message::hash_of;

/// Most members of a cluster, guests included.
pub const MAX_MEMBERS: usize = 256;

/// The member list, all other members, and what probes say of them.
///
/// While lists differ, as when an operator edits one file after the other, a member follows *guests* too: members that
/// a listed member or another guest lists. So a member takes part from the first list that names it until the last list
/// has dropped it, and nobody loses rows meanwhile. Guests own no services here.
#[derive(Debug)]
pub(crate) struct MemberTable {
    pub(super) me: SmolStr,
    /// Random number of this process.
    pub(super) boot: u64,
    /// The member list, sorted, this member included.
    pub(super) list: KnownList,
    /// All other members, sorted by address.
    pub(super) peers: Vec<Member>,
    pub(super) detector: Detector,
    /// True from when the source of the list names this member again, until the others are found to list or to drop it.
    pub(super) is_listed_anew: bool,
}

/// Members that have come and gone.
#[derive(Debug, Default)]
pub(crate) struct PeerChanges {
    pub(crate) joined: Vec<MemberId>,
    pub(crate) left: Vec<Member>,
}

impl PeerChanges {
    pub(crate) fn is_empty(&self) -> bool {
        self.joined.is_empty() && self.left.is_empty()
    }
}

impl MemberTable {
    /// The table of the process `boot` of the member `me`, which is in the list in any case.
    pub(crate) fn new(me: &SmolStr, boot: u64, list: &[SmolStr], pace: Pace) -> Self {
        let mut table = MemberTable {
            me: me.clone(),
            boot,
            list: KnownList::of(&[]),
            peers: Vec::new(),
            detector: Detector::new(pace),
            is_listed_anew: false,
        };
        table.set_list(list);
        table.renew_peers();
        table
    }

    // === the list ===

    /// Takes another list. [`renew_peers`](Self::renew_peers) then takes in new members and lets others go.
    pub(crate) fn set_list(&mut self, list: &[SmolStr]) {
        let mut list = list.to_vec();
        list.push(self.me.clone());
        list.sort();
        list.dedup();
        self.list = KnownList::of(&list);
        for at in 0..self.peers.len() {
            self.match_list(at);
        }
    }

    /// Makes the peers those of the list and the guests.
    pub(crate) fn renew_peers(&mut self) -> PeerChanges {
        let others = |address: &&SmolStr| **address != self.me;
        let listed: Vec<SmolStr> = self.list().iter().filter(others).cloned().collect();
        let n_listed = listed.len();
        let wanted = self.with_guests(listed);
        let mut changes = PeerChanges::default();
        for mut member in std::mem::take(&mut self.peers) {
            match wanted.iter().position(|address| *address == member.address) {
                Some(at) => {
                    member.is_listed = at < n_listed;
                    self.peers.push(member);
                }
                None => {
                    self.detector.forget(member.id);
                    changes.left.push(member);
                }
            }
        }
        for (at, address) in wanted.iter().enumerate() {
            if self.peers.iter().all(|m| m.address != *address) {
                let member = Member::new(address, at < n_listed);
                changes.joined.push(member.id);
                self.peers.push(member);
            }
        }
        self.peers.sort_by(|a, b| a.address.cmp(&b.address));
        changes
    }

    /// The listed members, and after them the members that they list. Guests may have guests: otherwise two members
    /// that a third one follows could fail to follow each other.
    fn with_guests(&self, listed: Vec<SmolStr>) -> Vec<SmolStr> {
        let n_listed = listed.len();
        let mut all = listed;
        let mut at = 0;
        while let Some(address) = all.get(at) {
            let mut peers = self.peers.iter();
            let host = peers.find(|m| m.address == *address && m.is_reachable());
            let list = host.and_then(|host| host.list.as_ref());
            let list = list.filter(|list| list.hash != self.list.hash);
            for guest in list.iter().flat_map(|list| list.addresses.iter()) {
                if *guest != self.me && !all.contains(guest) {
                    all.push(guest.clone());
                }
            }
            at += 1;
        }
        all.truncate(n_listed.max(MAX_MEMBERS));
        all
    }

    /// The member list, sorted, this member included.
    pub(crate) fn list(&self) -> &[SmolStr] {
        &self.list.addresses
    }

    /// The hash of the member list.
    pub(crate) fn list_hash(&self) -> u64 {
        self.list.hash
    }

    /// True when every member that is reached has the same list.
    pub(crate) fn lists_agree(&self) -> bool {
        let mut reached = self.peers.iter().filter(|m| m.is_reachable());
        reached.all(|m| m.said.as_ref().is_some_and(|said| said.list == self.list.hash))
    }

    /// True if more of the members that answer have dropped this member from their list than still have it. This member
    /// counts itself, so that members that were dropped together do not go on as a cluster of their own.
    ///
    /// Against members that have never listed it, the last word of dead members counts too: it may be the only one that
    /// has their rows.
    pub(crate) fn is_unlisted(&self) -> bool {
        let drops = |m: &&Member| m.disowns && m.death.is_none();
        let n_drop = self.peers.iter().filter(drops).count();
        let counts_dead = self.peers.iter().filter(drops).all(|m| m.said.is_none());
        let lists = |m: &&Member| m.is_reachable() || (counts_dead && m.said.is_some() && !m.disowns);
        let n_list = self.peers.iter().filter(lists).count();
        n_drop > 0 && (n_list == 0 || n_drop > n_list)
    }

    /// True while no member that answers lists this one, and the last word of another one was that it does not.
    pub(crate) fn awaits_listing(&self) -> bool {
        self.peers.iter().any(|m| m.disowns) && !self.peers.iter().any(Member::is_reachable)
    }

    /// Notes that the source of the list has lacked this member, and names it again.
    pub(crate) fn note_listed_anew(&mut self) {
        self.is_listed_anew = true;
    }

    /// Forgets that dead members have dropped this one, if its list is newer than their last word.
    pub(super) fn outdate_last_words(&mut self) {
        let dead = self.peers.iter_mut().filter(|m| m.death.is_some());
        for member in dead.filter(|_| self.is_listed_anew) {
            member.disowns = false;
        }
    }

    /// Takes the member list that a member sends along.
    pub(super) fn note_list(&mut self, at: usize, members: &[String]) {
        let hash = hash_of(members);
        let known = self.known_list(hash).unwrap_or_else(|| KnownList {
            hash,
            addresses: members.iter().map(SmolStr::from).collect(),
        });
        if let Some(member) = self.peers.get_mut(at) {
            member.list = Some(known);
        }
    }

    /// A list that is known here, whoever has it.
    fn known_list(&self, hash: u64) -> Option<KnownList> {
        let of_others = self.peers.iter().filter_map(|m| m.list.as_ref());
        let mut all = std::iter::once(&self.list).chain(of_others);
        all.find(|list| list.hash == hash).cloned()
    }

    /// Finds the list that a member has named by its hash. If nobody else has the same list, asks the member for it.
    pub(super) fn match_list(&mut self, at: usize) {
        let Some(member) = self.peers.get(at) else { return };
        let id = member.id;
        let Some(hash) = member.said.map(|said| said.list) else {
            return;
        };
        if member.list.as_ref().is_some_and(|list| list.hash == hash) {
            return;
        }
        match self.known_list(hash) {
            Some(list) => {
                if let Some(member) = self.peers.get_mut(at) {
                    member.list = Some(list);
                }
            }
            None => self.doubt(id),
        }
    }

    /// Notes that this process has another random number.
    pub(crate) fn set_boot(&mut self, boot: u64) {
        self.boot = boot;
    }

    // === the other members ===

    pub(crate) fn my_id(&self) -> MemberId {
        MemberId::of(&self.me)
    }

    /// The other members, sorted by address.
    pub(crate) fn peers(&self) -> &[Member] {
        &self.peers
    }

    /// One other member.
    pub(crate) fn peer(&self, id: MemberId) -> Option<&Member> {
        self.peers.iter().find(|m| m.id == id)
    }

    pub(super) fn peer_mut(&mut self, id: MemberId) -> Option<&mut Member> {
        self.peers.iter_mut().find(|m| m.id == id)
    }

    pub(super) fn position(&self, id: MemberId) -> Option<usize> {
        self.peers.iter().position(|m| m.id == id)
    }

    /// Notes that a member does not list this one. True if that is news.
    pub(crate) fn note_disowned(&mut self, id: MemberId) -> bool {
        let Some(member) = self.peer_mut(id) else {
            return false;
        };
        // It speaks, so it lives. It does not answer probes of members that it does not list.
        member.watch.clear_doubts();
        let was_dead = member.death.take().is_some();
        !std::mem::replace(&mut member.disowns, true) || was_dead
    }

    /// Notes that a member belongs to another cluster, or follows other rules.
    pub(crate) fn note_differs(&mut self, id: MemberId) {
        let Some(member) = self.peer_mut(id) else { return };
        member.differs = true;
        // The member has answered, so its address no longer refuses connections. A member that starts must not take it
        // for one that is gone: it would serve empty lists beside a cluster with other rules.
        if member.death == Some(Death::Gone) {
            member.death = Some(Death::Unreachable);
        }
    }

    /// Notes that a member has taken this one's link, so it lists this member.
    pub(crate) fn note_owned(&mut self, id: MemberId) {
        if let Some(member) = self.peer_mut(id) {
            member.disowns = false;
            member.differs = false;
        }
    }

    /// Notes whether the data of a member that answers probes fail to arrive.
    pub(crate) fn note_silent(&mut self, id: MemberId, is_silent: bool) {
        if let Some(member) = self.peer_mut(id) {
            member.is_silent = is_silent;
        }
    }

    /// Notes the newest format version that both this member and another one speak.
    pub(crate) fn note_format(&mut self, id: MemberId, format: u8) {
        if let Some(member) = self.peer_mut(id) {
            member.format = Some(format);
        }
    }

    /// The format version in which to probe a member. A member that has not answered may be back with an earlier
    /// version.
    pub(crate) fn format_for(&self, id: MemberId) -> u8 {
        let answers = self.peer(id).filter(|member| member.misses == 0);
        answers.and_then(|member| member.format).unwrap_or(FIRST_FORMAT)
    }

    /// Notes that a request to a member failed: it is not counted on until it answers a probe.
    pub(crate) fn suspect(&mut self, id: MemberId) {
        if let Some(member) = self.peer_mut(id) {
            member.misses = member.misses.max(1);
        }
        self.doubt(id);
    }

    /// Has a member probed without waiting for its turn: a request failed, or its link broke.
    pub(crate) fn doubt(&mut self, id: MemberId) {
        if let Some(member) = self.peer_mut(id) {
            member.watch.is_wanted = true;
        }
    }

    // === the detector ===

    /// What has to be done after the calls since the last time.
    pub(crate) fn take_steps(&mut self) -> Steps {
        std::mem::take(&mut self.detector.steps)
    }

    /// Notes that the engine has acted on the death of a member.
    pub(crate) fn note_death_handled(&mut self, id: MemberId) {
        if let Some(member) = self.peer_mut(id) {
            member.watch.is_death_pending = false;
        }
    }

    /// How often this process has denied that it is dead.
    pub(crate) fn incarnation(&self) -> u32 {
        self.detector.incarnation
    }

    /// Adds what the detector counts.
    pub(crate) fn metrics(&self, out: &mut Metrics) {
        self.detector.counts.metrics(out);
    }
}
