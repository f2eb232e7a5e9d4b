//! What a member needs of the replication to judge the operator data on its disk.

use rollcall_core::Now;
use smol_str::SmolStr;

use crate::engine::Engine;
use crate::turn::Turn;

impl Engine {
    /// The other members that serve, and whose digests have lately agreed with what is held here.
    pub fn members_in_sync(&self, now: Now) -> Vec<SmolStr> {
        let others = self.members.others().into_iter();
        let in_sync =
            others.filter(|member| member.is_serving() && self.quorum_monitor.agrees_with(member, now.mono));
        in_sync.map(|member| member.address).collect()
    }

    /// Keeps a starting member from serving, or lets it go on. It loads the data of the others meanwhile.
    pub fn hold_start(&self, is_held: bool, turn: &mut Turn<'_>) {
        self.start.hold(is_held);
        turn.wake();
    }

    /// True once this member would have begun to serve without [`Engine::hold_start`].
    pub fn has_reached_hold(&self) -> bool {
        self.start.has_reached_hold()
    }
}
