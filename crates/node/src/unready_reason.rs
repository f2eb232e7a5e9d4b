//! Why a node is unready. `docs/operate/recovery.md` has the remedy for each reason.

use std::fmt;

use rollcall_distro::GateWait;

/// One reason why a node fails its readiness check.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UnreadyReason {
    /// The node shuts down.
    Leaving,
    /// Other members do not list this node.
    Unlisted,
    /// Other members do not answer.
    MembersSilent,
    /// A member has other cluster settings, or its clock differs.
    SettingsDiffer,
    /// The instances of other members have not arrived.
    LoadingInstances,
    /// The newest disk snapshot is not loaded.
    LoadingSnapshot,
    /// The store is not open, or has not caught up.
    LoadingStore,
    /// After a long absence, this node checks whether its operator settings are out of date.
    LongAbsence,
    /// This node has no vote in the store yet.
    AwaitsVote,
    /// This node has no data of the store, and a ready member has them.
    EmptyStore,
    /// The member list may lack members, so this node creates no store.
    AwaitsMemberList,
    /// This node runs on a copy of another node's data directory.
    ClonedDirectory,
    /// The data directory has a store under another name.
    UnreadStore,
    /// This node lacks an encryption key that another member may have.
    MissingKey,
    /// This node has no copy of the users and permissions.
    PermissionsUnknown,
    /// A ready member has newer data of the store.
    StoreOutdated,
    /// The switch `overriddenServerStatus` refuses reads.
    SwitchedOff,
}

impl UnreadyReason {
    /// The stable name, for programs and the manual.
    pub fn code(self) -> &'static str {
        self.code_and_message().0
    }

    /// The reason in words. Callers without a login see it, so it names no address or path.
    pub fn message(self) -> &'static str {
        self.code_and_message().1
    }

    fn code_and_message(self) -> (&'static str, &'static str) {
        match self {
            Self::Leaving => ("leaving", "the node shuts down"),
            Self::Unlisted => ("unlisted", "other members do not list this node"),
            Self::MembersSilent => ("membersSilent", "other members do not answer"),
            Self::SettingsDiffer => (
                "settingsDiffer",
                "a member has other cluster settings, or its clock differs",
            ),
            Self::LoadingInstances => (
                "loadingInstances",
                "the instances of other members have not arrived",
            ),
            Self::LoadingSnapshot => ("loadingSnapshot", "the newest disk snapshot is not loaded"),
            Self::LoadingStore => ("loadingStore", "the store is not open, or has not caught up"),
            Self::LongAbsence => (
                "longAbsence",
                "this node checks whether its operator settings are out of date",
            ),
            Self::AwaitsVote => ("awaitsVote", "this node has no vote in the store yet"),
            Self::EmptyStore => (
                "emptyStore",
                "this node has no data of the store, and a ready member has them",
            ),
            Self::AwaitsMemberList => (
                "awaitsMemberList",
                "the member list may lack members, so this node creates no store",
            ),
            Self::ClonedDirectory => (
                "clonedDirectory",
                "this node runs on a copy of another node's data directory",
            ),
            Self::UnreadStore => ("unreadStore", "the data directory has a store under another name"),
            Self::MissingKey => (
                "missingKey",
                "this node lacks an encryption key that another member may have",
            ),
            Self::PermissionsUnknown => (
                "permissionsUnknown",
                "this node has no copy of the users and permissions",
            ),
            Self::StoreOutdated => ("storeOutdated", "another member has newer data of the store"),
            Self::SwitchedOff => ("switchedOff", "the switch overriddenServerStatus refuses reads"),
        }
    }

    /// Several reasons in one line of ASCII.
    pub fn join(reasons: &[Self]) -> String {
        Vec::from_iter(reasons.iter().map(Self::to_string)).join(", and ")
    }
}

impl fmt::Display for UnreadyReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.message(), self.code())
    }
}

impl From<GateWait> for UnreadyReason {
    fn from(wait: GateWait) -> Self {
        match wait {
            GateWait::Rows => Self::LoadingInstances,
            GateWait::Contact => Self::MembersSilent,
            GateWait::Agreement => Self::SettingsDiffer,
            GateWait::Listing => Self::Unlisted,
            GateWait::OperatorData => Self::LongAbsence,
            GateWait::EmptyStore => Self::EmptyStore,
            GateWait::Store => Self::LoadingStore,
            GateWait::DiskSnapshot => Self::LoadingSnapshot,
        }
    }
}
