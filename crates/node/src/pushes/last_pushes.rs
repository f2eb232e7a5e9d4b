//! Tells operators who subscribes, and whether each subscriber has the current list.

use crate::clients::application_name::ApplicationName;
use rollcall_core::{Now, ServiceKey};
use smol_str::SmolStr;

use crate::pushes::Pushes;
use crate::pushes::merging::Topic;
use crate::pushes::subscriber_progress::LastPush;
use crate::request::{ConnectionId, UdpTarget};

/// Who gets the pushes of a subscription.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Recipient {
    Connection(ConnectionId),
    Udp(UdpTarget),
}

/// The subscriptions to one service at this node.
#[derive(Clone, Copy, Debug)]
pub struct Subscriptions<'a>(&'a Topic);

impl Subscriptions<'_> {
    /// The number of all of them.
    pub fn total(self) -> usize {
        self.0.subscribers.len() + self.0.udp.len()
    }

    /// The number of those whose last push has failed. Reads each subscription.
    pub fn failing(self) -> usize {
        let connected = self.0.subscribers.iter().map(|s| &s.progress);
        let all = connected.chain(self.0.udp.values().map(|s| &s.progress));
        all.filter(|progress| progress.is_failing()).count()
    }
}

impl Pushes {
    /// The subscriptions to a service, each with its clusters text and its last push.
    pub(crate) fn last_pushes(&self, service: &ServiceKey, now: Now) -> Vec<(Recipient, SmolStr, LastPush)> {
        let Some(topic) = self.topics.get(service) else {
            return Vec::new();
        };
        let version = self.lists.query(service, now).view.version();
        let topic = topic.lock();
        let connected = topic.subscribers.iter().map(|s| {
            let clusters = s.clusters.as_ref().map_or("", |clusters| clusters.as_str());
            let last = s.progress.last_push(version, s.outstanding.is_some(), now);
            (Recipient::Connection(s.connection), clusters.into(), last)
        });
        let polling = topic.udp.iter().map(|(target, s)| {
            let last = s.progress.last_push(version, s.unacked.is_some(), now);
            (Recipient::Udp(target.clone()), s.clusters.as_str().into(), last)
        });
        connected.chain(polling).collect()
    }

    /// The name of the application at an address that subscribes over UDP.
    pub(crate) fn udp_application(&self, target: &UdpTarget) -> Option<ApplicationName> {
        self.udp.application(target)
    }

    /// Calls `visit` with each subscribed service, in no order. `visit` must not call the node.
    pub fn each_subscribed(&self, mut visit: impl FnMut(&ServiceKey, Subscriptions<'_>)) {
        self.topics
            .each(|service, topic| visit(service, Subscriptions(topic)));
    }

    /// The number of subscriptions to a service.
    pub fn n_subscriptions_to(&self, service: &ServiceKey) -> usize {
        let topic = self.topics.get(service);
        topic.map_or(0, |topic| Subscriptions(&topic.lock()).total())
    }
}
