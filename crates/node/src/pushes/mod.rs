//! Pushes the lists of services to their subscribers.
//!
//! A change of a quiet service is pushed at once. Further changes are merged for a time, the merge window. It grows
//! with the number of changes in the last second, the size of the list and the number of subscribers. Each
//! subscription has at most one unacknowledged push. After the acknowledgement, all changes made meanwhile are sent as
//! one list. So only the newest list waits, and a subscriber that does not answer does not delay the others.
//! A new subscription gets its first push also within the window, and changes only when it has settled (`subscriber_progress.rs`).

pub(crate) mod acknowledgements;
mod borrowers;
mod fan_out;
pub(crate) mod last_pushes;
pub(crate) mod latencies;
mod merging;
mod metrics;
mod subscribe;
mod subscriber_progress;
mod subscribers;
mod udp;
mod udp_subscribers;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use rollcall_core::sync::Mutex;
use rollcall_core::{ClusterFilter, Count, Metrics, Micros, Millis, Now, Selection, ServiceKey, ServiceView};
use rollcall_distro::Fault;

use crate::clients::connections::Connections;
use crate::component::Component;
use crate::context::NodeContext;
use crate::fallbacks::Fallbacks;
use crate::lists::Lists;
use crate::operators::switches::Switches;
pub use crate::pushes::last_pushes::Subscriptions;
use crate::pushes::latencies::{PushCosts, PushWay, RecentCosts};
use crate::pushes::merging::Topics;
pub use crate::pushes::subscriber_progress::{LastPush, PushState};
pub use crate::pushes::udp_subscribers::Poll;
use crate::pushes::udp_subscribers::{UdpCounts, UdpTargets};
use crate::request::{ConnectionId, UdpTarget};
use crate::turn::Turn;

/// Subscriptions, and the pushes to subscribers.
pub struct Pushes {
    context: Arc<NodeContext>,
    connections: Arc<Connections>,
    switches: Arc<Switches>,
    lists: Arc<Lists>,
    fallbacks: Arc<Fallbacks>,
    topics: Topics,
    /// Deadlines of unacknowledged pushes, oldest first. All pushes have the same time limit.
    timeouts: Mutex<VecDeque<(Millis, ConnectionId, u64)>>,
    udp: UdpTargets,
    costs: PushCosts,
    /// Number of subscriptions of connections. Changes under the lock of their topic.
    n_subscriptions: AtomicUsize,
    /// Number of those with an unacknowledged push.
    n_unacked: AtomicUsize,
    sent: Count,
    acked: Count,
    refused: Count,
    timed_out: Count,
    empty: Count,
    udp_counts: UdpCounts,
}

impl Pushes {
    pub(crate) fn new(
        context: &Arc<NodeContext>,
        connections: &Arc<Connections>,
        switches: &Arc<Switches>,
        lists: &Arc<Lists>,
        fallbacks: &Arc<Fallbacks>,
    ) -> Self {
        Pushes {
            context: context.clone(),
            connections: connections.clone(),
            switches: switches.clone(),
            lists: lists.clone(),
            fallbacks: fallbacks.clone(),
            topics: Topics::new(&context.config),
            timeouts: Mutex::default(),
            udp: UdpTargets::new(&context.config),
            costs: PushCosts::default(),
            n_subscriptions: AtomicUsize::new(0),
            n_unacked: AtomicUsize::new(0),
            sent: Count::default(),
            acked: Count::default(),
            refused: Count::default(),
            timed_out: Count::default(),
            empty: Count::default(),
            udp_counts: UdpCounts::default(),
        }
    }

    /// Notes changed lists. `changes` has a service once for each change of its list.
    pub(crate) fn lists_changed(&self, mut changes: Vec<ServiceKey>, turn: &mut Turn<'_>) {
        if self.context.config.faults.has(Fault::LostPush) {
            return;
        }
        changes.sort();
        for changes in changes.chunk_by(|a, b| a == b) {
            let Some(changed) = changes.first() else { continue };
            for service in std::iter::once(changed).chain(&self.borrowers_of(changed)) {
                if let Some(at) = self.topics.changed(service, changes.len(), turn.now) {
                    turn.wake_at(at);
                }
            }
        }
    }

    /// Notes that the stream has taken a push, or that its datagram was sent. `changed` is the field of the push.
    pub fn left(&self, way: PushWay, changed: Option<Micros>, now: Now) {
        self.costs.sent(way, changed, now);
    }

    /// Latencies of the pushes that were acknowledged in this minute and the one before.
    pub fn recent_costs(&self, now: Now) -> RecentCosts {
        self.costs.recent(now)
    }

    /// The subscribed services whose plain name contains `part`, in no order.
    pub fn subscribed_with_name_part(&self, part: &str) -> Vec<ServiceKey> {
        self.topics.with_name_part(part)
    }

    /// The connections and the addresses that subscribe to a service, sorted.
    pub(crate) fn subscribers(&self, service: &ServiceKey) -> (Vec<ConnectionId>, Vec<UdpTarget>) {
        let Some(topic) = self.topics.get(service) else {
            return (Vec::new(), Vec::new());
        };
        let topic = topic.lock();
        let mut connected: Vec<_> = topic.subscribers.iter().map(|s| s.connection).collect();
        connected.dedup();
        (connected, topic.udp.keys().cloned().collect())
    }

    /// True while the connection subscribes to the service.
    pub(crate) fn has(&self, id: ConnectionId, service: &ServiceKey) -> bool {
        let topic = self.topics.get(service);
        topic.is_some_and(|topic| topic.lock().subscribers.has(id))
    }
}

impl Component for Pushes {
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        self.end_overdue(turn);
        self.costs.tick(turn.now);
        self.tick_udp(turn);
        let timeout = self.timeouts.lock().front().map(|t| t.0);
        let mut due = [timeout, self.udp.next_due(), None];
        // A node that is catching up pushes nothing, because its lists may lack recent changes.
        if crate::admission::can_read(self.context.engine.stage(turn.now)) && self.switches.has_push() {
            self.push_due(turn);
            due[2] = self.topics.next_due();
        }
        due.into_iter().flatten().min()
    }

    fn metrics(&self, out: &mut Metrics, _: Now) {
        self.add_metrics(out);
    }
}

/// True when a list has no instance for a subscriber to these clusters.
fn is_empty(view: &ServiceView, clusters: Option<&ClusterFilter>) -> bool {
    let selection = Selection {
        clusters,
        healthy_only: false,
    };
    !view.instances().any(|instance| selection.takes(instance))
}
