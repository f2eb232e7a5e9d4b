//! Causes in English.

use rollcall_api_types::Time;
use rollcall_api_types::rollouts::{RolloutCause as Cause, RolloutFinding};
use rollcall_core::model::audience;

/// A finding with its message.
pub fn finding(cause: Cause, subject: Option<&str>, time: Time) -> RolloutFinding {
    let it = subject.unwrap_or("an operator");
    let message = match cause {
        Cause::ConnectionClosed => format!("{it} has lost its connection; its process has probably ended"),
        Cause::Silent => format!("{it} has stopped responding or sending heartbeats"),
        Cause::Unhealthy => format!("{it} has become unhealthy"),
        Cause::Disabled => format!("{it} has disabled itself"),
        Cause::HealthPath => format!("the health path fails at {it}"),
        Cause::CheckUrl => "the check URL fails".into(),
        Cause::Deregistered => format!("{it} has deregistered, in a deployment or because of the content"),
        Cause::Outage => format!("{it} has failed, but so have addresses without the content, or a node"),
        Cause::Behind => format!("{it} has not fetched the content"),
        Cause::Absent => format!("{it} does not listen any more"),
        Cause::NoSignal => {
            format!("the application at {it} has no health signal, so a person must judge the step")
        }
        Cause::ListenerEnded => format!("a listener at {it} has ended after it had fetched the content"),
        Cause::RestartFailed => format!("{it} has restarted with the content, and has not come back healthy"),
        Cause::OlderMember => format!("the member {it} runs an older version; finish the upgrade"),
        Cause::JournalGap => {
            "the journal lacks events of this step, so a failure may have gone unseen".into()
        }
        Cause::SilentMember => format!("the member {it} does not respond"),
        Cause::NoQuorum => {
            "no leader responds; without a quorum the rollout can neither go on nor be withdrawn".into()
        }
        Cause::Bridge => "a bridge to Nacos has started; resume after it has finished, or abort".into(),
        Cause::Restored => "it has come from a backup".into(),
        Cause::Operator => format!("by {it}"),
        Cause::Other => "for a cause that only a later version knows".into(),
    };
    RolloutFinding {
        cause,
        subject: subject.map(Into::into),
        time,
        message,
    }
}

/// The address of a unit, for people.
pub(crate) fn address_of(entry: &str) -> &str {
    match audience::parts(entry).0 {
        "" => "an unknown address",
        ip => ip,
    }
}
