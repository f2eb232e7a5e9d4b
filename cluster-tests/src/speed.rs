//! Whether tests judge the speed of nodes, and so of the machine.
//!
//! Tests state the bounds that an optimised node keeps on an idle machine. With `CLUSTER_TESTS_JUDGE_SPEED=false` a deadline
//! only ends a hang, and bounds on latency and memory are not checked.

use std::sync::LazyLock;
use std::time::Duration;

use anyhow::{Result, ensure};

/// Environment variable that turns the bounds off with the value `false`.
pub const JUDGE_SPEED: &str = "CLUSTER_TESTS_JUDGE_SPEED";

/// Time in which a change must reach all nodes, on a machine that is busy with other tests.
pub const SOON: Duration = Duration::from_secs(10);

/// Time after which a test hangs, on any machine.
const HANG: Duration = Duration::from_mins(1);

/// False when a slow machine must fail no test.
pub fn is_judged() -> bool {
    static IS_JUDGED: LazyLock<bool> =
        LazyLock::new(|| std::env::var_os(JUDGE_SPEED).is_none_or(|value| value != "false"));
    *IS_JUDGED
}

/// The time to wait for something that must happen within `bound`.
pub fn deadline(bound: Duration) -> Duration {
    if is_judged() { bound } else { bound.max(HANG) }
}

/// As [`deadline`], for waits that may also show that something does not happen. Those are shorter than [`SOON`].
pub(crate) fn deadline_unless_short(wait: Duration) -> Duration {
    if wait < SOON { wait } else { deadline(wait) }
}

/// Checks that `what` took less than its [`deadline`].
///
/// # Errors
/// It took longer.
pub fn ensure_within(what: &str, took: Duration, bound: Duration) -> Result<()> {
    let allowed = deadline(bound);
    ensure!(took < allowed, "{what} took {took:?}; {allowed:?} are allowed");
    Ok(())
}
