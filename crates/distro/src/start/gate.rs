//! The *gate*: decides whether a starting member holds enough data to serve.
//!
//! Serving too early gives clients short lists, but waiting for a member that never answers gives them none. The gate
//! opens when the data of every living member is here. In a cold cluster, where nobody serves yet, a majority must also
//! answer. If some members stay silent, it opens after a limit (`gate_limit`, by default 20 s) with what this member
//! has.
//!
//! For example, node A restarts at 0 s. B serves, and sends its own rows, the versioned rows and the orphans. C has not
//! answered, and is not yet known to be dead, so it may have clients. A waits. If nothing changes, it serves at 20 s,
//! with the verdict `OpenByLimit`. If the address of C refused connections, no process would run there, and A would not
//! wait for it. The tests `a_silent_member_holds_the_gate_until_the_limit` and
//! `a_restarted_member_waits_for_every_live_member_and_for_the_versioned_rows` play this.
//!
//! Once C is declared dead, A does not wait for it either, because B then sends the rows of C as orphans. But if B is
//! starting too, nobody has those rows, and A waits for an unreachable C until the limit. The test
//! `a_member_that_is_out_of_reach_of_all_holds_nobody_up_beside_one_that_serves` plays both cases.
//!
//! A plain time-out would be simpler, but would open the gate in four cases in which the lists of this member are
//! probably wrong. In these the gate stays closed beyond the limit, unless the limit is 0:
//!
//! - Another member serves, and the load from it is not complete. This member might show nothing while the other has
//!   everything. This wait has no end.
//! - At least as many members refuse this one, for other settings or because they do not list it, as agree with it,
//!   counting itself. This wait has no end either.
//! - One member does not list this one, and no other has sent the load. It will probably list this member soon, and may
//!   be the only one with data, as when a single node grows to three. This wait ends 300 s after the limit
//!   (`UNHEARD_LIMIT`).
//! - Snapshots are still arriving, and a member that answers has not sent all its rows. So the limit need not grow with
//!   the amount of data. This wait also ends 300 s after the limit.

use rollcall_core::{MemberId, Millis};

use crate::message::ColdStart;

/// Longest time after the limit of the gate for which a member counts on data that it has not got. Longer than name servers
/// keep old answers, and than a container waits for its restart or for a new member list.
pub const UNHEARD_LIMIT: Millis = Millis::secs(300);

/// Time without a further part of a snapshot after which it no longer counts as arriving.
pub(super) const SNAPSHOT_IDLE_TIMEOUT: Millis = Millis::secs(10);

/// What a starting member knows of one peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct PeerProgress {
    /// The peer.
    pub(super) id: MemberId,
    /// How it looks from here.
    pub(super) contact: Contact,
    /// Its own rows are complete here, and it has taken this member's link.
    pub(super) is_loaded: bool,
    /// A part of its snapshot came within [`SNAPSHOT_IDLE_TIMEOUT`].
    pub(super) has_sent_lately: bool,
    /// What it says of its disk snapshot.
    pub(super) cold: ColdStart,
}

impl PeerProgress {
    fn is_reachable(&self) -> bool {
        matches!(self.contact, Contact::Loading | Contact::Ready)
    }

    /// True when it says that its data begins with a cold start.
    pub(super) fn has_started_cold(&self) -> bool {
        self.cold.is_read()
    }

    /// The rank of the disk snapshot that it has read.
    pub(super) fn snapshot_rank(&self) -> Option<Millis> {
        self.cold.snapshot_rank()
    }
}

/// How a peer looks to a starting member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Contact {
    /// Not heard of, or silent.
    Unknown,
    /// Its address refuses connections. There is no process, so nothing to wait for.
    Refused,
    /// It answers none of the members that answer this one. If another member serves, there is nothing to wait for:
    /// that one sends the rows as orphans.
    Lost,
    /// It answers, and does not serve yet.
    Loading,
    /// It answers and serves.
    Ready,
    /// It answers that it belongs to another cluster, or follows other rules.
    Differs,
    /// It answers that it does not list this member, and so sends nothing.
    Disowns,
}

/// What the replicated store says about the first opening of the gate.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum StoreGate {
    /// The gate stays closed, also after its limit.
    Closed,
    /// The store has no objection.
    #[default]
    Open,
    /// This member has run alone so far, so a peer that does not run has nothing to wait for.
    OpenAlone,
}

/// What a member waits for while its gate is closed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum GateWait {
    /// The rows of members that answer.
    #[default]
    Rows,
    /// An answer of further members.
    Contact,
    /// A member with other settings, or another time.
    Agreement,
    /// A member that does not list this one.
    Listing,
    /// The replicated store.
    Store,
    /// Its disk snapshot, or a member that may have a newer one.
    DiskSnapshot,
    /// The decision about the operator data on its disk, after a long absence.
    OperatorData,
    /// The first data of the replicated store, which a ready member has.
    EmptyStore,
}

/// Whether the member may serve.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Verdict {
    /// Wait.
    Closed,
    /// Wait, and load all versioned rows and orphans from this member.
    LoadAllFrom(MemberId),
    /// Serve: everything is here.
    Open,
    /// Serve, as the limit is reached. Something may be missing.
    OpenByLimit,
}

/// Judges the progress of a start. `all_loaded`: all versioned rows and orphans are here. With a limit of 0 every
/// member serves at once.
pub(crate) fn judge(peers: &[PeerProgress], all_loaded: bool, waited: Millis, limit: Millis) -> Verdict {
    let verdict = judge_progress(peers, all_loaded);
    let awaits_list = || {
        !all_loaded && waited < limit + UNHEARD_LIMIT && peers.iter().any(|p| p.contact == Contact::Disowns)
    };
    let awaits_rows = || waited < limit + UNHEARD_LIMIT && makes_progress(peers);
    match verdict {
        Verdict::Open => verdict,
        _ if waited < limit => verdict,
        Verdict::Closed if limit > Millis(0) && (is_stranger(peers) || awaits_list() || awaits_rows()) => {
            verdict
        }
        Verdict::LoadAllFrom(_) if limit > Millis(0) => verdict,
        _ => Verdict::OpenByLimit,
    }
}

/// Names the reason for [`Verdict::Closed`]. Of several reasons, it prefers one that only an operator can remove.
pub(super) fn why_closed(peers: &[PeerProgress]) -> GateWait {
    let has = |contact| peers.iter().any(|p| p.contact == contact);
    if has(Contact::Differs) {
        GateWait::Agreement
    } else if has(Contact::Disowns) {
        GateWait::Listing
    } else if peers.iter().any(|p| p.is_reachable() && !p.is_loaded) {
        GateWait::Rows
    } else {
        GateWait::Contact
    }
}

/// True when the member waits, and no data comes.
pub(super) fn is_stalled(verdict: Verdict, peers: &[PeerProgress]) -> bool {
    matches!(verdict, Verdict::Closed | Verdict::LoadAllFrom(_)) && !peers.iter().any(|p| p.has_sent_lately)
}

/// True while snapshots arrive, and while this member catches up with the logs after them.
fn makes_progress(peers: &[PeerProgress]) -> bool {
    peers.iter().any(|p| p.has_sent_lately) && peers.iter().any(|p| p.is_reachable() && !p.is_loaded)
}

/// True when the members that differ from this one, or do not list it, are at least as many as the members that agree
/// with it. This member counts as one that agrees.
fn is_stranger(peers: &[PeerProgress]) -> bool {
    let count = |is_so: fn(Contact) -> bool| peers.iter().filter(|p| is_so(p.contact)).count();
    let n_agree = count(|contact| matches!(contact, Contact::Loading | Contact::Ready));
    count(|contact| matches!(contact, Contact::Differs | Contact::Disowns)) > n_agree
}

fn judge_progress(peers: &[PeerProgress], all_loaded: bool) -> Verdict {
    let reachable = || peers.iter().filter(|p| p.is_reachable());
    if let Some(source) = reachable().find(|p| p.contact == Contact::Ready)
        && !all_loaded
    {
        return Verdict::LoadAllFrom(source.id);
    }
    let has_ready = reachable().any(|p| p.contact == Contact::Ready);
    let is_known = peers.iter().all(|p| match p.contact {
        Contact::Unknown | Contact::Differs | Contact::Disowns => false,
        Contact::Lost => has_ready,
        Contact::Refused | Contact::Loading | Contact::Ready => true,
    });
    let n_members = peers.len() + 1;
    let is_quorum = reachable().count() + 1 > n_members / 2;
    let is_loaded = reachable().all(|p| p.is_loaded);
    if is_known && is_loaded && (has_ready || is_quorum) {
        Verdict::Open
    } else {
        Verdict::Closed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GATE_TIMEOUT: Millis = Millis(20_000);

    fn peer(id: u64, contact: Contact, is_loaded: bool) -> PeerProgress {
        PeerProgress {
            id: MemberId(id),
            contact,
            is_loaded,
            has_sent_lately: false,
            cold: ColdStart::No,
        }
    }

    fn at(peers: &[PeerProgress], all_loaded: bool, waited: u64) -> Verdict {
        judge(peers, all_loaded, Millis(waited), GATE_TIMEOUT)
    }

    #[test]
    fn a_single_member_is_ready_at_once() {
        assert_eq!(at(&[], false, 0), Verdict::Open);
    }

    #[test]
    fn a_restarted_member_waits_for_every_live_member_and_for_the_versioned_rows() {
        let mut peers = [peer(1, Contact::Ready, true), peer(2, Contact::Ready, false)];
        assert_eq!(at(&peers, false, 0), Verdict::LoadAllFrom(MemberId(1)));
        assert_eq!(at(&peers, true, 0), Verdict::Closed);
        peers[1].is_loaded = true;
        assert_eq!(at(&peers, true, 0), Verdict::Open);
        peers[1] = peer(2, Contact::Refused, false);
        assert_eq!(at(&peers, true, 0), Verdict::Open);
    }

    #[test]
    fn a_silent_member_holds_the_gate_until_the_limit() {
        let peers = [peer(1, Contact::Ready, true), peer(2, Contact::Unknown, false)];
        assert_eq!(at(&peers, true, 19_999), Verdict::Closed);
        assert_eq!(at(&peers, true, 20_000), Verdict::OpenByLimit);
    }

    #[test]
    fn a_member_that_is_out_of_reach_of_all_holds_nobody_up_beside_one_that_serves() {
        let peers = [peer(1, Contact::Ready, true), peer(2, Contact::Lost, false)];
        assert_eq!(at(&peers, false, 4_000), Verdict::LoadAllFrom(MemberId(1)));
        assert_eq!(at(&peers, true, 4_000), Verdict::Open);
        let cold = [peer(1, Contact::Loading, true), peer(2, Contact::Lost, false)];
        assert_eq!(
            at(&cold, false, 19_999),
            Verdict::Closed,
            "it may hold what nobody here has"
        );
    }

    #[test]
    fn a_member_that_serves_is_not_passed_by_with_nothing() {
        let peers = [peer(1, Contact::Ready, false), peer(2, Contact::Unknown, false)];
        assert_eq!(at(&peers, false, 19_999), Verdict::LoadAllFrom(MemberId(1)));
        assert_eq!(at(&peers, false, 1_000_000), Verdict::LoadAllFrom(MemberId(1)));
        assert_eq!(at(&peers, true, 20_000), Verdict::OpenByLimit);
        assert_eq!(judge(&peers, false, Millis(0), Millis(0)), Verdict::OpenByLimit);
    }

    #[test]
    fn a_stranger_to_those_that_answer_never_serves_and_one_stranger_bars_nobody() {
        let two = [peer(1, Contact::Differs, false), peer(2, Contact::Differs, false)];
        assert_eq!(at(&two, false, 0), Verdict::Closed);
        assert_eq!(at(&two, false, 1_000_000), Verdict::Closed);
        let of_two = [peer(1, Contact::Differs, false), peer(2, Contact::Refused, false)];
        assert_eq!(
            at(&of_two, false, 1_000_000),
            Verdict::Closed,
            "either may be wrong, and the other one may serve"
        );
        let one = [peer(1, Contact::Loading, true), peer(2, Contact::Differs, false)];
        assert_eq!(at(&one, false, 19_999), Verdict::Closed);
        assert_eq!(at(&one, false, 20_000), Verdict::OpenByLimit);
    }

    #[test]
    fn members_that_do_not_list_this_one_count_like_those_that_differ() {
        let one = [peer(1, Contact::Ready, true), peer(2, Contact::Disowns, false)];
        assert_eq!(at(&one, true, 19_999), Verdict::Closed);
        assert_eq!(at(&one, true, 20_000), Verdict::OpenByLimit, "one bars nobody");
        let two = [peer(1, Contact::Disowns, false), peer(2, Contact::Differs, false)];
        assert_eq!(at(&two, true, 1_000_000), Verdict::Closed);
    }

    /// One member grows to three, and gets the longer list last.
    #[test]
    fn new_members_wait_for_the_only_old_one_to_list_them() {
        let peers = [peer(1, Contact::Loading, true), peer(2, Contact::Disowns, false)];
        assert_eq!(at(&peers, false, 319_999), Verdict::Closed);
        assert_eq!(at(&peers, false, 320_000), Verdict::OpenByLimit);
    }

    #[test]
    fn a_cold_cluster_needs_a_majority_to_agree() {
        let alone = [peer(1, Contact::Refused, false), peer(2, Contact::Refused, false)];
        assert_eq!(at(&alone, false, 0), Verdict::Closed);
        assert_eq!(at(&alone, false, 20_000), Verdict::OpenByLimit);
        let two = [peer(1, Contact::Loading, true), peer(2, Contact::Refused, false)];
        assert_eq!(at(&two, false, 0), Verdict::Open);
    }

    #[test]
    fn a_start_is_not_stalled_while_the_versioned_rows_arrive() {
        let mut peers = [peer(1, Contact::Ready, true)];
        assert!(is_stalled(at(&peers, false, 20_000), &peers));
        peers[0].has_sent_lately = true;
        assert!(!is_stalled(at(&peers, false, 20_000), &peers));
    }

    #[test]
    fn after_a_late_snapshot_the_gate_waits_for_the_logs_but_for_no_silent_member() {
        let mut peers = [peer(1, Contact::Ready, true), peer(2, Contact::Ready, false)];
        peers[0].has_sent_lately = true;
        assert_eq!(at(&peers, true, 20_000), Verdict::Closed);
        peers[1].contact = Contact::Unknown;
        assert_eq!(at(&peers, true, 20_000), Verdict::OpenByLimit);
    }

    #[test]
    fn a_snapshot_that_still_arrives_holds_the_gate_beyond_the_limit() {
        let mut peers = [peer(1, Contact::Ready, true), peer(2, Contact::Ready, false)];
        assert_eq!(at(&peers, true, 20_000), Verdict::OpenByLimit);
        peers[1].has_sent_lately = true;
        assert_eq!(at(&peers, true, 319_999), Verdict::Closed);
        assert_eq!(at(&peers, true, 320_000), Verdict::OpenByLimit);
        assert_eq!(judge(&peers, true, Millis(0), Millis(0)), Verdict::OpenByLimit);
    }
}
