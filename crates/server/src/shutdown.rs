//! The end of the process: asks clients to move first.

use std::time::Duration;

use rollcall_node::action::Actions;
use rollcall_runtime::executor::Executor;
use tracing::info;

/// Number of steps in which clients are asked to move.
const DRAIN_STEPS: u32 = 20;
/// Shortest time between the last message to the members and the end, so that this message and the last writes arrive.
const FAREWELL: Duration = Duration::from_millis(200);

/// Time for the members to answer that message. Clients are asked to move to members that have answered.
const ANSWERS: Duration = Duration::from_millis(100);

/// Tells the members that this node leaves, and asks its clients to move, spread over `time`. Returns early when no
/// client is left, or no member could take one.
pub async fn drain(exec: &Executor, time: Duration) {
    let (answers, farewell) = match exec.node().peers.all().is_empty() {
        true => (Duration::ZERO, Duration::ZERO),
        false => (ANSWERS, FAREWELL),
    };
    exec.end_all_polls();
    let farewell = tokio::time::sleep(farewell);
    let began = exec.with_node(|node, turn| {
        node.start_leaving(turn);
        turn.now.mono
    });
    tokio::time::sleep(answers).await;
    // Collect the requests, and send them below, some at a time.
    let Actions(mut resets) = exec.actions_of(|node, turn| {
        node.moves.ask_all(began, turn);
    });
    info!(clients = exec.streams().len(), asked = resets.len(), "leaving");
    // Use half of the time to ask clients, and half to wait for the last ones.
    let step = time / (2 * DRAIN_STEPS);
    let per_step = resets.len().div_ceil(DRAIN_STEPS as usize).max(1);
    // When all members stop, some get their signal later than this one.
    let can_move = || exec.node().moves.has_destination();
    while !resets.is_empty() && can_move() {
        let later = resets.split_off(per_step.min(resets.len()));
        exec.run(Actions(resets));
        resets = later;
        tokio::time::sleep(step).await;
    }
    for _ in 0..DRAIN_STEPS {
        if exec.streams().is_empty() || !can_move() {
            break;
        }
        tokio::time::sleep(step).await;
    }
    farewell.await;
}
