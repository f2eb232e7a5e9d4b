//! What a single node does for 1.x clients that poll and name a UDP port, in virtual time.

#![allow(clippy::unwrap_used, clippy::expect_used)]

use rollcall_core::registry::Guarded;
use rollcall_core::{Instance, Limit, Millis, ServiceKey};
use rollcall_node::{Action, Actions, ConnectionId, ConnectionInfo, NodeConfig, Poll, UdpPush, UdpTarget};

use crate::alone::{Alone, HOLD, clock};

/// A node with a provider.
struct Polled {
    alone: Alone,
    provider: ConnectionId,
}

impl Polled {
    fn new() -> Self {
        Polled::with_limit(100)
    }

    fn with_limit(limit: usize) -> Self {
        Polled::with(|config| config.udp_subscriptions = limit)
    }

    fn with(change: impl FnOnce(&mut NodeConfig)) -> Self {
        let alone = Alone::with(change);
        let provider = alone.connect();
        Polled { alone, provider }
    }

    fn publish(&self, ports: &[u16]) {
        self.publish_in("s", ports);
    }

    fn publish_in(&self, name: &str, ports: &[u16]) {
        self.alone.publish(self.provider, &service(name), ports);
    }

    fn poll(&self, port: u16, name: &str, clusters: &str) {
        self.poll_as("", port, name, clusters);
    }

    fn poll_as(&self, agent: &str, port: u16, name: &str, clusters: &str) {
        let poll = Poll {
            app: Default::default(),
            identity: Default::default(),
            service: &service(name),
            clusters: clusters.into(),
            agent: agent.into(),
        };
        self.alone
            .call(|node, turn| node.pushes.udp_polled(&target(port), poll, turn));
    }

    fn ack(&self, push: &UdpPush) {
        let Alone { node, now } = &self.alone;
        node.pushes.udp_acked(&push.target, push.stamp, clock(*now));
    }

    /// Lets time pass; the provider shows life. What was pushed, and when.
    fn run(&mut self, ms: u64) -> Vec<(u64, UdpPush)> {
        let mut pushes = Vec::new();
        for _ in 0..ms {
            let now = self.alone.now + 1;
            self.alone.node.clients.touch(self.provider, clock(now)).unwrap();
            pushes.extend(self.alone.tick().into_iter().filter_map(|action| match action {
                Action::PushUdp(push) => Some((now, push)),
                _ => None,
            }));
        }
        pushes
    }

    /// Subscribes a port and acknowledges the push that follows.
    fn settled(&mut self, port: u16) {
        self.poll(port, "s", "");
        let first = self.run(HOLD);
        assert_eq!(first.len(), 1, "{first:?}");
        self.ack(&first[0].1);
    }
}

fn service(name: &str) -> ServiceKey {
    ServiceKey::new("", "", name)
}

fn target(port: u16) -> UdpTarget {
    UdpTarget {
        ip: "10.2.0.1".into(),
        port,
    }
}

fn ports(push: &UdpPush) -> Vec<u16> {
    push.view.instances().map(|i| i.port).collect()
}

#[test]
fn the_first_poll_is_followed_by_one_push_and_a_repeated_one_by_none() {
    let mut polled = Polled::new();
    polled.publish(&[1]);
    polled.poll(7, "s", "");
    let first = polled.run(100);
    assert_eq!(first.iter().map(|p| ports(&p.1)).collect::<Vec<_>>(), [[1]]);
    polled.ack(&first[0].1);
    polled.poll(7, "s", "");
    assert!(polled.run(1_000).is_empty());
    // Also for a service that nobody knows.
    polled.poll(7, "unknown", "");
    let unknown = polled.run(100);
    assert_eq!((unknown.len(), ports(&unknown[0].1)), (1, vec![]));
}

#[test]
fn subscribers_of_a_guarded_service_see_its_empty_list_only_when_it_lasts() {
    let mut polled = Polled::new();
    let guarded = Guarded::Namespace("public".into());
    let actions = &mut Actions::default();
    let time = Some(Millis(3_000));
    polled.alone.node.run(clock(polled.alone.now), actions, |turn| {
        polled.alone.node.records.set_guard(guarded, time, turn).unwrap();
    });
    let info = ConnectionInfo {
        is_naming: true,
        ..ConnectionInfo::default()
    };
    let dying = polled
        .alone
        .node
        .run(clock(polled.alone.now), actions, |turn| {
            polled.alone.node.open_connection(info, turn)
        })
        .unwrap();
    let instances = vec![Instance::at("10.1.0.1", 1)];
    polled
        .alone
        .node
        .run(clock(polled.alone.now), actions, |turn| {
            polled
                .alone
                .node
                .clients
                .register(dying, &service("s"), instances, turn)
        })
        .unwrap();
    polled.settled(7);
    polled.alone.node.run(clock(polled.alone.now), actions, |turn| {
        polled.alone.node.close_connection(dying, turn)
    });
    assert!(polled.run(2_900).is_empty());
    let last = polled.run(200);
    assert_eq!(last.iter().map(|p| ports(&p.1)).collect::<Vec<_>>(), [[0u16; 0]]);
}

#[test]
fn a_change_goes_to_every_subscriber_with_one_stamp() {
    let mut polled = Polled::new();
    polled.settled(7);
    polled.settled(8);
    polled.publish(&[1]);
    let pushes = polled.run(1_000);
    let to: Vec<_> = pushes.iter().map(|p| (p.1.target.port, ports(&p.1))).collect();
    assert_eq!(to, [(7, vec![1]), (8, vec![1])]);
    assert_eq!(pushes[0].1.stamp, pushes[1].1.stamp);
}

#[test]
fn another_clusters_text_replaces_the_former_and_sends_nothing() {
    let mut polled = Polled::new();
    polled.settled(7);
    polled.poll(7, "s", "c1");
    assert!(polled.run(1_000).is_empty());
    polled.publish(&[1]);
    let pushes = polled.run(1_000);
    assert_eq!(
        (pushes.len(), pushes[0].1.clusters.as_str()),
        (1, "c1"),
        "{pushes:?}"
    );
}

#[test]
fn a_push_without_acknowledgement_is_sent_once_more_and_given_up() {
    let mut polled = Polled::new();
    polled.poll(7, "s", "");
    let start = polled.alone.now;
    let pushes = polled.run(28_000);
    let at: Vec<_> = pushes.iter().map(|p| (p.0 - start) / 1_000).collect();
    assert_eq!(at, [0, 10]);
    let (first, again) = (&pushes[0].1, &pushes[1].1);
    assert_eq!(
        (first.stamp, first.last_ref_time, first.view.version()),
        (again.stamp, again.last_ref_time, again.view.version())
    );
    assert_eq!(polled.alone.metric("rollcall_udp_pushes_repeated"), 1);
    assert_eq!(polled.alone.metric("rollcall_udp_pushes_timed_out"), 1);
    // The next change is pushed all the same.
    polled.publish(&[1]);
    assert_eq!(polled.run(100).len(), 1);
}

#[test]
fn an_acknowledgement_that_is_late_or_comes_after_the_repetition_counts() {
    let mut polled = Polled::new();
    polled.poll(7, "s", "");
    let pushes = polled.run(12_000);
    assert_eq!(pushes.len(), 2);
    polled.ack(&pushes[0].1);
    polled.run(10_000);
    assert_eq!(polled.alone.metric("rollcall_udp_pushes_acked"), 1);
    assert_eq!(polled.alone.metric("rollcall_udp_pushes_timed_out"), 0);
}

#[test]
fn an_acknowledgement_counts_from_the_address_pushed_to_with_the_right_stamp() {
    let mut polled = Polled::new();
    polled.poll(7, "s", "");
    let push = polled.run(100).remove(0).1;
    polled
        .alone
        .node
        .pushes
        .udp_acked(&target(8), push.stamp, clock(polled.alone.now));
    polled
        .alone
        .node
        .pushes
        .udp_acked(&push.target, push.stamp + 1, clock(polled.alone.now));
    assert_eq!(polled.alone.metric("rollcall_udp_pushes_acked"), 0);
    polled.ack(&push);
    polled.ack(&push);
    assert_eq!(polled.alone.metric("rollcall_udp_pushes_acked"), 1);
}

#[test]
fn a_newer_list_takes_the_place_of_one_that_waits() {
    let mut polled = Polled::new();
    polled.poll(7, "s", "");
    let first = polled.run(100).remove(0).1;
    let mut sent = Vec::new();
    for port in 1..=50 {
        polled.publish(&[port]);
        sent.extend(polled.run(100));
    }
    let newest = sent.last().unwrap().1.clone();
    assert_eq!(ports(&newest), [50]);
    polled.ack(&first);
    assert_eq!(polled.alone.metric("rollcall_udp_pushes_acked"), 0);
    // Only the newest is repeated, never an older one.
    let later = polled.run(12_000);
    assert_eq!(
        later.iter().map(|p| p.1.stamp).collect::<Vec<_>>(),
        [newest.stamp]
    );
}

#[test]
fn a_subscriber_that_does_not_poll_ends_after_half_a_minute() {
    let mut polled = Polled::new();
    polled.publish(&[9]);
    polled.publish_in("other", &[9]);
    polled.settled(7);
    polled.poll(7, "other", "");
    polled.run(100);
    polled.settled(8);
    for step in 0..4 {
        polled.poll(8, "s", "");
        polled.run(8_000);
        assert_eq!(
            polled.alone.metric("rollcall_udp_subscriptions"),
            if step < 3 { 3 } else { 1 }
        );
    }
    polled.publish(&[1]);
    let to: Vec<_> = polled.run(1_000).iter().map(|p| p.1.target.port).collect();
    assert_eq!(to, [8]);
    // Who polls again is new: one push follows.
    polled.poll(7, "s", "");
    let again = polled.run(100);
    assert_eq!((again.len(), again[0].1.target.port), (1, 7));
}

#[test]
fn an_address_gets_a_limited_number_of_datagrams_a_second_and_then_the_rest() {
    let mut polled = Polled::with(|config| config.limits = vec![(Limit::UdpDatagrams, 3)]);
    for port in 1..=8 {
        polled.poll(port, "s", "");
    }
    let pushes = polled.run(5_000);
    let mut by_second = std::collections::BTreeMap::<u64, usize>::new();
    for (at, push) in &pushes {
        polled.ack(push);
        *by_second.entry(at / 1_000).or_default() += 1;
    }
    assert!(by_second.values().all(|n| *n <= 3), "{by_second:?}");
    let mut reached: Vec<_> = pushes.iter().map(|p| p.1.target.port).collect();
    reached.sort_unstable();
    assert_eq!(reached, (1..=8).collect::<Vec<_>>());
}

#[test]
fn what_cannot_be_sent_is_tried_again_with_the_list_of_then() {
    let mut polled = Polled::new();
    polled.poll(7, "s", "");
    let push = polled.run(100).remove(0).1;
    let actions = &mut Actions::default();
    polled.alone.node.run(clock(polled.alone.now), actions, |turn| {
        polled
            .alone
            .node
            .pushes
            .udp_failed(&push.target, push.stamp, turn)
    });
    let failed_at = polled.alone.now;
    polled.publish(&[1]);
    let again = polled.run(5_000);
    assert_eq!((again.len(), ports(&again[0].1)), (1, vec![1]));
    assert!(again[0].0 >= failed_at + 1_000);
    assert_eq!(polled.alone.metric("rollcall_udp_pushes_failed"), 1);
}

#[test]
fn the_subscribers_of_a_service_are_listed() {
    let polled = Polled::new();
    polled.poll(8, "s", "c1");
    polled.poll(7, "s", "");
    let listed = polled.alone.node.pushes.udp_subscribers(&service("s"));
    assert_eq!(listed, [(target(7), "".into()), (target(8), "c1".into())]);
}

mod slow {
    use super::*;

    /// Clients poll a list every ten seconds, and an empty one every minute.
    #[test]
    fn an_empty_service_keeps_its_subscription_for_longer_than_a_minute() {
        let mut polled = Polled::new();
        polled.settled(7);
        polled.run(70_000);
        polled.publish(&[1]);
        assert_eq!(polled.run(100).len(), 1);
    }

    /// A client has ended, and another one has taken its port. The new client polls only its own services.
    #[test]
    fn a_port_gets_no_pushes_for_its_former_owner() {
        let mut polled = Polled::new();
        polled.publish(&[1]);
        for (agent, silence) in [
            ("Nacos-Go-Client:v1.1.4", 0),
            ("Nacos-Java-Client:v1.4.7", 30_000),
        ] {
            polled.poll_as("Nacos-Java-Client:v1.4.7", 7, "s", "");
            let first = polled.run(HOLD);
            assert_eq!(first.len(), 1, "{agent}");
            polled.ack(&first[0].1);
            polled.poll_as(agent, 7, "own", "");
            for _ in 0..silence / 10_000 {
                for (_, push) in polled.run(10_000) {
                    polled.ack(&push);
                }
                polled.poll_as(agent, 7, "own", "");
            }
            polled.publish(&[1, 2]);
            let pushes = polled.run(1_000);
            let of_former: Vec<_> = pushes.iter().filter(|p| p.1.service == service("s")).collect();
            assert!(of_former.is_empty(), "{agent}: {of_former:?}");
            assert_eq!(polled.alone.metric("rollcall_udp_subscriptions"), 1, "{agent}");
            polled.publish(&[1]);
            polled.run(90_000); // Let all subscriptions end.
        }
    }

    #[test]
    fn subscriptions_are_bounded_and_places_become_free() {
        let mut polled = Polled::with_limit(2);
        polled.poll(7, "s", "");
        polled.poll(8, "s", "");
        polled.poll(9, "s", "");
        polled.poll(7, "other", "");
        assert_eq!(polled.alone.metric("rollcall_udp_subscriptions_refused"), 2);
        assert_eq!(polled.run(100).len(), 2);
        polled.run(76_000);
        polled.poll(9, "s", "");
        assert_eq!(polled.run(100).len(), 1);
        assert_eq!(polled.alone.metric("rollcall_udp_subscribers"), 1);
    }

    /// KF-060: of fifty subscribers nobody hears and one that answers, the one has every change within two seconds, while
    /// what is held and sent for the others stays bounded.
    #[test]
    fn kf_060_subscribers_that_cannot_be_reached_cost_the_others_nothing() {
        const UNREACHABLE: u16 = 50;
        let mut polled = Polled::new();
        let polls = |polled: &Polled| {
            for port in 1..=UNREACHABLE {
                polled.poll(port, "s", "");
            }
            polled.poll(99, "s", "");
        };
        let mut n_lost = 0;
        for change in 1..=120u16 {
            if change % 10 == 1 {
                polls(&polled);
            }
            polled.publish(&[change]);
            let mut reached = None;
            for (at, push) in polled.run(1_000) {
                if push.target.port != 99 {
                    n_lost += 1;
                    continue;
                }
                polled.ack(&push);
                if ports(&push) == [change] {
                    reached = Some(at);
                }
            }
            assert!(reached.is_some(), "change {change} has not come within a second");
            assert!(
                polled.alone.metric("rollcall_udp_subscriptions") <= u64::from(UNREACHABLE) + 1,
                "no more than there are"
            );
            assert!(
                polled.alone.metric("rollcall_pushes_waiting") <= 1,
                "one service is due"
            );
        }
        // One for each change and one repetition of what nothing newer has replaced.
        assert!(
            n_lost <= 2 * u64::from(UNREACHABLE) * 120,
            "{n_lost} were sent in vain"
        );
    }
}
