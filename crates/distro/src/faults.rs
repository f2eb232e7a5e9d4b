//! Faults that the simulation plants to prove that its checks catch them. Only the feature `planted-faults` can plant
//! one.

/// One fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u32)]
pub enum Fault {
    /// Withdrawals are not sent to other members, nor repaired.
    LostRemoval = 1 << 0,
    /// A snapshot has rows with an outdated content, and nothing corrects them.
    StaleSnapshotRow = 1 << 1,
    /// A member serves at once, whatever the others hold.
    NoGate = 1 << 2,
    /// A member that restarts uses its former epoch, and nobody objects.
    ReusedEpoch = 1 << 3,
    /// Digests that differ are not repaired, and a gap in a log goes unnoticed.
    NoRepair = 1 << 4,
    /// Rows of a dead member are dropped at once.
    NoOrphanGrace = 1 << 5,
    /// Rows of a dead member are never dropped.
    OrphansForEver = 1 << 6,
    /// Members do not pass on the beats that they get.
    NoRelay = 1 << 7,
    /// A change is not pushed.
    LostPush = 1 << 8,
    /// Silent instances are never removed.
    NoExpiry = 1 << 9,
    /// A member that becomes the owner of a service judges by silence from before.
    NoTakeoverGrace = 1 << 10,
    /// Rows of a member that leaves the list are dropped at once.
    NoLeaveGrace = 1 << 11,
    /// Rows of connections from a disk snapshot live.
    CopyLives = 1 << 20,
    /// A disk snapshot is used however old it is.
    OldCopy = 1 << 21,
    /// A member that was out of reach stays dead when it answers again.
    NoReturn = 1 << 22,
    /// A member without a disk snapshot does not wait for others that have one.
    NoCopyOrder = 1 << 23,
    /// A disk snapshot is used beside members that serve.
    CopyBesideLive = 1 << 24,
    /// A deregistration over a connection removes only the rows of this connection.
    OwnRowsOnly = 1 << 25,
    /// Rows of a connection that ends alone stay as long as those of a client that moves.
    LateDeparture = 1 << 26,
    /// A member that reaches nobody does not use its disk snapshot.
    NoCopyAlone = 1 << 27,
    /// The rows of a disk snapshot expire while their member reaches nobody.
    CopyExpiresAlone = 1 << 28,
    /// A member that serves does not load from those that its cold start went without.
    NoLateLoad = 1 << 29,
    /// A member without a majority expires instances.
    MinorityExpires = 1 << 12,
    /// Readers see each step of the backlog of a member that returns.
    NoDeferral = 1 << 13,
    /// A member that is cut off acknowledges heartbeats.
    SwallowedHeartbeats = 1 << 14,
}

/// The faults of one node.
#[cfg(feature = "planted-faults")]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Faults(u32);

#[cfg(feature = "planted-faults")]
impl Faults {
    /// A node with one planted fault.
    pub fn plant(fault: Fault) -> Self {
        Faults(fault as u32)
    }

    /// True when the fault is planted.
    pub const fn has(self, fault: Fault) -> bool {
        self.0 & fault as u32 != 0
    }
}

/// The faults of one node: none, as this build has no way to plant one.
#[cfg(not(feature = "planted-faults"))]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Faults(());

#[cfg(not(feature = "planted-faults"))]
impl Faults {
    /// False. The compiler removes whatever depends on it.
    #[inline(always)]
    pub const fn has(self, _: Fault) -> bool {
        false
    }
}
