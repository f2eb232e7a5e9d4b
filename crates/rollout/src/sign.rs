//! What the leader hears of single processes: events of instances that say something about a content, and traces.

use rollcall_api_types::Time;
use rollcall_api_types::events::{Cause, Event, EventKind, EventSubject, EventValues};
use rollcall_api_types::rollouts::RolloutCause;
use rollcall_core::ServiceKey;
use rollcall_core::model::audience::Channel;
use smol_str::SmolStr;

use crate::survey::Endpoint;
use crate::watched_services::WatchedServices;

/// The kinds of events that [`Watch::note`](crate::Watch::note) needs.
pub const EVENT_KINDS: [EventKind; 3] = [EventKind::Down, EventKind::Unhealthy, EventKind::Changed];

/// A client has fetched the content, or has ended with it although its node was up and had not sent it away.
#[derive(Clone, Debug)]
pub struct Trace {
    /// True for an end.
    pub has_ended: bool,
    /// The address that it states.
    pub ip: SmolStr,
    /// How it reads.
    pub channel: Channel,
    /// When, by the clock of the leader. Rather too early than too late, so that no fetch seems to follow its effect.
    pub time: Time,
}

/// A failure or a deregistration of an instance.
#[derive(Clone, Debug)]
pub(crate) struct Sign {
    pub(crate) cause: RolloutCause,
    pub(crate) endpoint: Endpoint,
}

impl Sign {
    /// The sign in an event. What nodes and operators cause is none.
    pub(crate) fn of(event: &Event, services: &WatchedServices) -> Option<Sign> {
        let EventSubject::Instance {
            namespace,
            group,
            name,
            ip,
            port,
            ..
        } = &event.subject
        else {
            return None;
        };
        let none = EventValues::default();
        let before = event.before.as_ref().unwrap_or(&none);
        let is_out_of_service = before.enabled == Some(false) || before.quarantined == Some(true);
        let cause = match (event.kind, event.cause) {
            // An operator may have taken it out of service in order to stop it.
            (EventKind::Down, Cause::ConnectionClosed) if is_out_of_service => RolloutCause::Deregistered,
            (EventKind::Down, Cause::Deregistered) => RolloutCause::Deregistered,
            _ if is_out_of_service => return None,
            (EventKind::Down, Cause::ConnectionClosed) => RolloutCause::ConnectionClosed,
            // It has failed earlier, perhaps before it had the content.
            (EventKind::Down, _) if before.healthy == Some(false) => return None,
            (EventKind::Down | EventKind::Unhealthy, Cause::ConnectionSilent | Cause::BeatsStopped) => {
                RolloutCause::Silent
            }
            (EventKind::Unhealthy, Cause::Registered | Cause::Probe) => RolloutCause::Unhealthy,
            (EventKind::Changed, Cause::Registered) if event.after.as_ref()?.enabled == Some(false) => {
                RolloutCause::Disabled
            }
            _ => return None,
        };
        services
            .has(&ServiceKey::new(namespace, group, name))
            .then(|| Sign {
                cause,
                endpoint: Endpoint::new(ip, *port),
            })
    }
}
