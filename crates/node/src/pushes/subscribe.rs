//! Subscriptions of clients with a connection.

use std::sync::atomic::Ordering;

use rollcall_core::registry::ReadOver;
use rollcall_core::{ClusterFilter, Millis, Now, ServiceKey};

use crate::clients::connection::Connection;
use crate::error::NodeError;
use crate::lists::ServiceAnswer;
use crate::pushes::Pushes;
use crate::pushes::subscriber_progress::Progress;
use crate::pushes::subscribers::Subscriber;
use crate::request::ConnectionId;
use crate::turn::Turn;

/// Time between the answer to a new subscription and the push that follows it, so that the answer arrives first.
pub(super) const FIRST_PUSH_DELAY: Millis = Millis(10);

impl Pushes {
    /// Subscribes a client to a service, and returns the current list. Each new subscription also gets one push, because
    /// SDKs discard the response after a reconnection. Changes are held back from it until it has settled.
    ///
    /// # Errors
    /// [`NodeError::UnknownConnection`], [`NodeError::NotNaming`], [`NodeError::AboveLimit`]. After an error of
    /// [`Lists::serve`](crate::lists::Lists::serve) the client is subscribed all the same, because it may not ask again.
    pub fn subscribe(
        &self,
        id: ConnectionId,
        service: &ServiceKey,
        clusters: Option<ClusterFilter>,
        turn: &mut Turn<'_>,
    ) -> Result<ServiceAnswer, NodeError> {
        let connection = self.connections.naming(id, turn.now)?;
        self.add(&connection, service, clusters, turn)
            .inspect_err(|_| self.topics.drop_if_empty(service))
    }

    fn add(
        &self,
        connection: &Connection,
        service: &ServiceKey,
        clusters: Option<ClusterFilter>,
        turn: &mut Turn<'_>,
    ) -> Result<ServiceAnswer, NodeError> {
        let id = connection.id;
        self.note_read(connection, service, turn.now);
        let mut topic = self.topics.get_or_new(service);
        // Read under the lock of the topic, so that each later change finds the subscription.
        let answer = self.lists.serve(service, turn.now);
        let now = turn.now.mono;
        let respond = |progress: &mut Progress| {
            if let Ok(answer) = &answer {
                progress.responded(answer.view.version(), now);
            }
        };
        if let Some(repeating) = topic.subscribers.get_mut(id, &clusters) {
            respond(&mut repeating.progress);
            return answer;
        }
        connection.add_subscription(service, &self.context.limits)?;
        let mut progress = Progress::new();
        respond(&mut progress);
        topic.subscribers.add(Subscriber {
            connection: id,
            clusters,
            progress,
            outstanding: None,
        });
        self.n_subscriptions.fetch_add(1, Ordering::Relaxed);
        let at = now + FIRST_PUSH_DELAY;
        self.topics.schedule(service, &mut topic, at);
        turn.wake_at(at);
        answer
    }

    /// Ends the subscription with this clusters text, if there is one, and returns the current list.
    ///
    /// # Errors
    /// [`NodeError::UnknownConnection`], [`NodeError::NotNaming`].
    pub fn unsubscribe(
        &self,
        id: ConnectionId,
        service: &ServiceKey,
        clusters: Option<ClusterFilter>,
        turn: &mut Turn<'_>,
    ) -> Result<ServiceAnswer, NodeError> {
        let connection = self.connections.naming(id, turn.now)?;
        self.note_read(&connection, service, turn.now);
        self.remove(id, service, Some(&connection), |s| s.clusters == clusters);
        Ok(self.lists.query(service, turn.now))
    }

    /// The services that have a subscriber at this node and no instance, sorted.
    pub fn awaited_services(&self) -> Vec<ServiceKey> {
        let mut services = self.topics.services();
        services.retain(|key| {
            self.context
                .registry
                .service(key)
                .is_none_or(|service| service.view().is_empty())
        });
        services.sort_unstable();
        services
    }

    /// Ends every subscription of a closed connection to a service.
    pub(crate) fn forget(&self, connection: &Connection, service: &ServiceKey, now: Now) {
        self.note_read(connection, service, now);
        self.remove(connection.id, service, None, |_| true);
    }

    /// SDKs subscribe also for a single read, so a job that has ended leaves no other trace.
    fn note_read(&self, connection: &Connection, service: &ServiceKey, now: Now) {
        if let Ok(from) = connection.info.remote_ip.parse() {
            self.context
                .registry
                .note_read(service, ReadOver::Grpc, from, now);
        }
    }

    /// Removes subscriptions. `connection` is the one that they belong to, if it is open.
    fn remove(
        &self,
        id: ConnectionId,
        service: &ServiceKey,
        connection: Option<&Connection>,
        is_it: impl Fn(&Subscriber) -> bool,
    ) {
        if let Some(topic) = self.topics.get(service) {
            let mut topic = topic.lock();
            let removed = topic.subscribers.remove(id, is_it);
            let n_unacked = removed.iter().filter(|s| s.outstanding.is_some()).count();
            self.n_subscriptions.fetch_sub(removed.len(), Ordering::Relaxed);
            self.n_unacked.fetch_sub(n_unacked, Ordering::Relaxed);
            if let Some(connection) = connection {
                connection.end_subscriptions(service, removed.len());
            }
        }
        self.topics.drop_if_empty(service);
    }
}
