//! Waits for writes to reach other members.

use std::time::Duration;

use rollcall_api_types::{MissingMember, MissingReason};
use tokio::time::{Instant, sleep};

use crate::application::Application;

/// Longest wait for the other members to confirm a change.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(1);
/// Time between two looks at a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Waits until the members that serve have applied what this node has written so far. Returns all members that have not.
pub(super) async fn unconfirmed(app: &Application) -> Vec<MissingMember> {
    let peers = &app.executor().node().peers;
    let position = peers.log_position();
    let is_confirmed = || !peers.behind(position).iter().any(|member| member.is_trusted());
    comes_within(CONFIRMATION_TIMEOUT, is_confirmed).await;
    let missing = peers.behind(position).into_iter().map(|member| MissingMember {
        node: member.address.into(),
        reason: MissingReason::Silent,
    });
    missing.collect()
}

/// Waits for a condition. Returns false when the time is over first.
pub(super) async fn comes_within(timeout: Duration, holds: impl Fn() -> bool) -> bool {
    let deadline = Instant::now() + timeout;
    while !holds() {
        if Instant::now() >= deadline {
            return false;
        }
        sleep(POLL_INTERVAL).await;
    }
    true
}
