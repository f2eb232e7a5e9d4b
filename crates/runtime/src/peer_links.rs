//! What the node's actions need of the connections to other members.

use std::sync::Arc;

use rollcall_core::MemberId;
use rollcall_core::events::Author;
use rollcall_distro::message::{Forward, Probe};
use rollcall_net::priority::PriorityTasks;
use rollcall_node::action::ForwardId;

/// The connections to other members. No method blocks or waits.
pub trait PeerLinks: Send + Sync + 'static {
    /// Begins to keep a link to a new member of the list.
    fn join(&self, member: MemberId);

    /// Ends both links with a member that has left the list, and ends its sessions.
    fn leave(&self, member: MemberId);

    /// Notes that the node has frames for `member`.
    fn link_ready(&self, member: MemberId);

    /// Notes that the node has replies for `member`.
    fn replies_ready(&self, member: MemberId);

    /// Closes the link to `member`, if there is one, and opens a new link at once. A link of the present epoch stays
    /// while it carries data.
    fn redial(&self, member: MemberId);

    /// Sends a write to `to`, and reports the result to the node.
    fn forward(&self, id: ForwardId, to: MemberId, forward: Forward, by: Option<Arc<Author>>);

    /// Sends a probe to `to`, and reports the result to the node.
    fn probe(&self, to: MemberId, probe: Probe);

    /// The tasks that serve these connections.
    fn priority_tasks(&self) -> PriorityTasks {
        PriorityTasks::default()
    }
}
