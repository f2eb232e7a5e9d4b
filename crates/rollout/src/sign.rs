//! Which events of instances say something about a content.

use rollcall_api_types::Time;
use rollcall_api_types::events::{Cause, Event, EventKind, EventSubject, EventValues};
use rollcall_api_types::rollouts::RolloutCause;
use smol_str::SmolStr;

/// The kinds of events that [`Watch::note`](crate::Watch::note) needs.
pub const EVENT_KINDS: [EventKind; 4] = [
    EventKind::Down,
    EventKind::Unhealthy,
    EventKind::Changed,
    EventKind::MemberDown,
];

/// A failure or a deregistration of an instance.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sign {
    pub(crate) cause: RolloutCause,
    pub(crate) port: u16,
    pub(crate) time: Time,
}

impl Sign {
    /// The sign in an event, with its IP address. What nodes and operators cause is none.
    pub(crate) fn of(event: &Event) -> Option<(SmolStr, Sign)> {
        let EventSubject::Instance { ip, port, .. } = &event.subject else {
            return None;
        };
        let enabled = |values: &Option<EventValues>| values.as_ref()?.enabled;
        let cause = match (event.kind, event.cause) {
            // An operator may have taken it out of service in order to stop it.
            _ if enabled(&event.before) == Some(false) => return None,
            (EventKind::Down, Cause::Deregistered) => RolloutCause::Deregistered,
            (EventKind::Down, Cause::ConnectionClosed) => RolloutCause::ConnectionClosed,
            // It has failed earlier, perhaps before it had the content.
            (EventKind::Down, _)
                if event
                    .before
                    .as_ref()
                    .is_some_and(|before| before.healthy == Some(false)) =>
            {
                return None;
            }
            (EventKind::Down | EventKind::Unhealthy, Cause::ConnectionSilent | Cause::BeatsStopped) => {
                RolloutCause::Silent
            }
            (EventKind::Unhealthy, Cause::Registered | Cause::Probe) => RolloutCause::Unhealthy,
            (EventKind::Changed, Cause::Registered) if enabled(&event.after) == Some(false) => {
                RolloutCause::Disabled
            }
            _ => return None,
        };
        Some((
            ip.into(),
            Sign {
                cause,
                port: *port,
                time: event.time,
            },
        ))
    }
}
