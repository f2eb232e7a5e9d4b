//! Pushes to clients of the 1.x protocol. They poll a list over HTTP, and name a UDP port for pushes.
//!
//! These clients share the queue and the merge window with all other subscribers of a service. There are two
//! differences: a subscription lasts as long as its client polls the service, and an unacknowledged push is repeated only once. A
//! newer list replaces an unacknowledged one, so at most one push waits for each address and service.

use std::ops::Bound;

use rollcall_core::registry::needs_distinct_addresses;
use rollcall_core::{Limit, Millis, Now, ServiceKey, ServiceView};
use smol_str::SmolStr;

use crate::action::{Action, UdpPush};
use crate::pushes::fan_out::{CurrentList, PERMISSION_CHECK_INTERVAL, Round};
use crate::pushes::latencies::PushWay;
use crate::pushes::merging::{Cut, Topic, TopicGuard};
use crate::pushes::subscribe::FIRST_PUSH_DELAY;
use crate::pushes::subscriber_progress::{Due, Progress};
use crate::pushes::udp_subscribers::{
    EMPTY_SUBSCRIPTION_TTL, Poll, Rates, SUBSCRIPTION_TTL, UdpSubscriber, Unacked,
};
use crate::pushes::{Pushes, is_empty};
use crate::request::UdpTarget;
use crate::turn::Turn;

/// Longest wait for an acknowledgement, after the first push and again after its repetition.
const ACK_TIMEOUT: Millis = Millis(10_000);
/// Number of different stamps within one millisecond.
const STAMPS_PER_MS: u64 = 1_000_000;

impl Pushes {
    /// Takes the poll of a 1.x client that names a port for pushes. Subscribes the client, or prolongs its
    /// subscription. After the first poll, the client gets one push, as after a new subscription of a connection.
    /// A new clusters text replaces the old one without a push, because the answer to the poll has the new list.
    /// `view` is the list in that answer.
    pub fn udp_served(&self, target: &UdpTarget, poll: Poll<'_>, view: &ServiceView, turn: &mut Turn<'_>) {
        if !self.switches.has_push() {
            return; // Begins and prolongs no subscription, as recorded of Nacos 2.5.1.
        }
        let life = match is_empty(view, Some(&poll.clusters)) {
            true => EMPTY_SUBSCRIPTION_TTL,
            false => SUBSCRIPTION_TTL,
        };
        let end = turn.now.mono + life.max(self.switches.push_cache());
        // Keep this lock until the topic has the subscription too, so that the subscription cannot expire before.
        let mut targets = self.udp.targets.lock();
        let former = targets.taken_over(target, &poll.agent);
        self.end_udp(target, former);
        if !targets.polled(target, &poll, end, turn.now.mono) {
            self.udp_counts.refused.add();
            return;
        }
        let Poll {
            service,
            clusters,
            identity,
            agent,
            ..
        } = poll;
        let mut topic = self.topics.get_or_new(service);
        if let Some(subscriber) = topic.udp.get_mut(target) {
            subscriber.identity = identity;
            if subscriber.clusters != clusters {
                subscriber.clusters = clusters;
                if let Some(unacked) = subscriber.unacked.take() {
                    self.udp.waits.lock().remove(target, unacked.push.stamp);
                }
            }
            if let Some(at) = subscriber.progress.responded(view.version(), turn.now.mono) {
                self.topics.schedule(service, &mut topic, at);
                turn.wake_at(at);
            }
            return;
        }
        let mut progress = Progress::new();
        progress.responded(view.version(), turn.now.mono);
        let subscriber = UdpSubscriber {
            clusters,
            identity,
            progress,
            unacked: None,
            needs_distinct_addresses: needs_distinct_addresses(&agent),
        };
        topic.udp.insert(target.clone(), subscriber);
        let at = turn.now.mono + FIRST_PUSH_DELAY;
        self.topics.schedule(service, &mut topic, at);
        turn.wake_at(at);
    }

    /// Does the same as [`Pushes::udp_served`] for a poll that gets the current list.
    pub fn udp_polled(&self, target: &UdpTarget, poll: Poll<'_>, turn: &mut Turn<'_>) {
        let view = self.lists.query(poll.service, turn.now).view;
        self.udp_served(target, poll, &view, turn);
    }

    /// Sends a list to subscribers over UDP. Returns false when `round` has too few pushes left for all. Then `cut`
    /// has the address of the next subscriber.
    pub(super) fn send_over_udp(
        &self,
        topic: &mut Topic,
        cut: &mut Cut,
        list: &CurrentList<'_>,
        round: &mut Round,
        turn: &mut Turn<'_>,
    ) -> bool {
        let (now, version) = (turn.now.mono, list.view.version());
        let mut stamp = None;
        let from = cut.udp_at.take().map_or(Bound::Unbounded, Bound::Included);
        for (target, subscriber) in topic.udp.range_mut((from, Bound::Unbounded)) {
            if !cut.serves(&subscriber.progress) {
                continue;
            }
            match subscriber.progress.look(version, list.changed, now) {
                Due::No => continue,
                Due::At(at) => {
                    round.retry(at);
                    continue;
                }
                Due::Now => {}
            }
            if round.room == 0 {
                cut.udp_at = Some(target.clone());
                return false;
            }
            if !self
                .context
                .rights
                .scope(&subscriber.identity, turn.now)
                .shows(list.service)
            {
                round.retry(now + PERMISSION_CHECK_INTERVAL);
                continue;
            }
            if !self.may_send(target, now) {
                round.retry(Rates::next(now));
                continue;
            }
            // All pushes of a list have the same stamp, so subscribers with the same clusters text get the same bytes.
            let stamp = *stamp.get_or_insert_with(|| {
                now.0.saturating_mul(STAMPS_PER_MS) + self.udp_counts.sent.get() % STAMPS_PER_MS
            });
            let changed = subscriber.progress.sent(version, turn.now);
            let push = UdpPush {
                target: target.clone(),
                stamp,
                service: list.service.clone(),
                clusters: subscriber.clusters.clone(),
                view: subscriber.readable(&list.view),
                last_ref_time: list.last_ref_time,
                changed,
                cache: list.cache,
            };
            let mut waits = self.udp.waits.lock();
            if let Some(former) = subscriber.unacked.take() {
                waits.remove(target, former.push.stamp);
            }
            waits.add(now + ACK_TIMEOUT, &push);
            subscriber.unacked = Some(Unacked {
                push: UdpPush {
                    changed: None,
                    ..push.clone()
                },
                changed,
                is_repeated: false,
            });
            turn.ask(Action::PushUdp(push));
            self.udp_counts.sent.add();
            round.room -= 1;
        }
        true
    }

    /// Counts a datagram to an address. Returns false when the address has got enough in this second.
    fn may_send(&self, target: &UdpTarget, now: Millis) -> bool {
        let limits = &self.context.limits;
        let max = limits.max(Limit::UdpDatagrams);
        let may_send = self.udp.rates.lock().take(&target.ip, max, now);
        if !may_send {
            limits.refuse(Limit::UdpDatagrams);
        }
        may_send
    }

    /// Takes the acknowledgement of a push from `target`. Ignores an acknowledgement that nobody waits for.
    pub fn udp_acked(&self, target: &UdpTarget, stamp: u64, now: Now) {
        if let Some((_, mut topic, unacked)) = self.udp_ended(target, stamp) {
            if let Some(subscriber) = topic.udp.get_mut(target) {
                subscriber.progress.arrived(now);
            }
            self.udp_counts.acked.add();
            self.costs.acked(PushWay::Udp, unacked.changed, now);
            if is_empty(&unacked.push.view, Some(&unacked.push.clusters)) {
                self.empty.add();
            }
        }
    }

    /// Notes that a push could not be sent. After a pause, the client gets the list of that moment.
    pub fn udp_failed(&self, target: &UdpTarget, stamp: u64, turn: &mut Turn<'_>) {
        let Some((service, mut topic, unacked)) = self.udp_ended(target, stamp) else {
            return;
        };
        let Some(subscriber) = topic.udp.get_mut(target) else {
            return;
        };
        let at = subscriber.progress.failed(unacked.changed, turn.now.mono);
        self.topics.schedule(&service, &mut topic, at);
        self.udp_counts.failed.add();
        turn.wake_at(at);
    }

    /// Ends the wait for an acknowledgement, and returns the push. `None` when nobody waits for the acknowledgement.
    fn udp_ended(&self, target: &UdpTarget, stamp: u64) -> Option<(ServiceKey, TopicGuard, Unacked)> {
        let service = self.udp.waits.lock().remove(target, stamp)?;
        let mut topic = self.topics.get(&service)?.lock_arc();
        let subscriber = topic.udp.get_mut(target)?;
        let unacked = subscriber
            .unacked
            .take_if(|unacked| unacked.push.stamp == stamp)?;
        Some((service, topic, unacked))
    }

    /// Repeats or gives up unacknowledged pushes. Ends the subscriptions to services that their clients have not polled
    /// for [`SUBSCRIPTION_TTL`], or for the time for which they may use a list if that time is longer.
    pub(super) fn tick_udp(&self, turn: &mut Turn<'_>) {
        let now = turn.now.mono;
        loop {
            let due = self.udp.waits.lock().pop_due(now);
            let Some((target, stamp, service)) = due else {
                break;
            };
            if let Some(topic) = self.topics.get(&service) {
                self.repeat(&mut topic.lock(), &target, stamp, turn);
            }
        }
        let mut targets = self.udp.targets.lock();
        while let Some((target, services)) = targets.expired(now) {
            self.end_udp(&target, services);
        }
    }

    /// Ends the subscriptions of an address to these services.
    fn end_udp(&self, target: &UdpTarget, services: Vec<ServiceKey>) {
        for service in services {
            if let Some(topic) = self.topics.get(&service) {
                let ended = topic.lock().udp.remove(target);
                if let Some(unacked) = ended.and_then(|subscriber| subscriber.unacked) {
                    self.udp.waits.lock().remove(target, unacked.push.stamp);
                }
            }
            self.topics.drop_if_empty(&service);
        }
    }

    /// Repeats an unacknowledged push, or gives it up.
    fn repeat(&self, topic: &mut Topic, target: &UdpTarget, stamp: u64, turn: &mut Turn<'_>) {
        let Some(subscriber) = topic.udp.get_mut(target) else {
            return;
        };
        let Some(mut unacked) = subscriber.unacked.take_if(|u| u.push.stamp == stamp) else {
            return;
        };
        if unacked.is_repeated || !self.may_send(target, turn.now.mono) {
            subscriber.progress.given_up();
            self.udp_counts.timed_out.add();
            return;
        }
        unacked.is_repeated = true;
        let deadline = turn.now.mono + ACK_TIMEOUT;
        self.udp.waits.lock().add(deadline, &unacked.push);
        turn.ask(Action::PushUdp(unacked.push.clone()));
        subscriber.unacked = Some(unacked);
        self.udp_counts.repeated.add();
    }

    /// The addresses that subscribe to a service over UDP at this member, sorted, with their clusters texts.
    pub fn udp_subscribers(&self, service: &ServiceKey) -> Vec<(UdpTarget, SmolStr)> {
        let Some(topic) = self.topics.get(service) else {
            return Vec::new();
        };
        let topic = topic.lock();
        let all = topic.udp.iter();
        all.map(|(target, s)| (target.clone(), s.clusters.as_str().into()))
            .collect()
    }

    /// The addresses that subscribe over UDP, sorted.
    pub(crate) fn udp_targets(&self) -> Vec<UdpTarget> {
        self.udp.all()
    }

    /// The client name, the time of the last poll, and the services of an address that subscribes over UDP.
    pub(crate) fn udp_subscriptions(&self, target: &UdpTarget) -> Option<(SmolStr, Millis, Vec<ServiceKey>)> {
        self.udp.get(target)
    }
}
