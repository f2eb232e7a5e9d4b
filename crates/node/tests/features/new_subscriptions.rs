//! A new subscription gets no changed list for 750 ms, over gRPC and UDP.

#![allow(clippy::unwrap_used)]

use rollcall_core::{Millis, ServiceKey, ServiceView};
use rollcall_node::{Action, ConnectionId, Poll, UdpTarget};

use crate::alone::{Alone, clock};
use crate::applications::{Applications, Hosts, Message};

fn service() -> ServiceKey {
    ServiceKey::new("", "", "s")
}

fn ports(view: &ServiceView) -> Vec<u16> {
    view.instances().map(|i| i.port).collect()
}

fn message(view: &ServiceView, time: Millis) -> Message {
    (Hosts::of(&ports(view)), time.0)
}

/// Subscribes over a connection, or else over UDP.
fn subscribe(alone: &Alone, connection: Option<ConnectionId>) -> Message {
    let list = alone.call(|node, turn| match connection {
        Some(id) => node.pushes.subscribe(id, &service(), None, turn).unwrap(),
        None => {
            let poll = Poll {
                service: &service(),
                clusters: "".into(),
                agent: "".into(),
                app: "".into(),
                identity: Default::default(),
            };
            node.pushes.udp_polled(
                &UdpTarget {
                    ip: "10.2.0.1".into(),
                    port: 7,
                },
                poll,
                turn,
            );
            node.lists.query(&service(), turn.now)
        }
    });
    message(&list.view, list.last_ref_time)
}

/// Ticks after `pause`, and acknowledges the pushes.
fn pushes(alone: &mut Alone, pause: u64) -> Vec<Message> {
    let actions = alone.run_in_steps(pause, pause).into_iter();
    let pushes = actions.filter_map(|action| match action {
        Action::Push(push) => {
            alone.answer(push.connection, push.request_id, true);
            Some(message(&push.view, push.last_ref_time))
        }
        Action::PushUdp(push) => {
            alone
                .node
                .pushes
                .udp_acked(&push.target, push.stamp, clock(alone.now));
            Some(message(&push.view, push.last_ref_time))
        }
        _ => None,
    });
    pushes.collect()
}

/// The service has the port 1, and gets the ports of `changes` at their times. The subscriber repeats its request after each.
fn expect_pushes(changes: &[(u64, u16)], expected: &[(u64, u16)]) {
    for is_grpc in [true, false] {
        let mut alone = Alone::new();
        let (provider, subscriber) = (alone.connect(), is_grpc.then(|| alone.connect()));
        alone.publish(provider, &service(), &[1]);
        let mut applications = Applications::subscribe(subscribe(&alone, subscriber), 0);
        let mut pushed = Vec::new();
        for now in (5..2_000).step_by(5) {
            if let Some(&(_, port)) = changes.iter().find(|(at, _)| *at == now) {
                alone.publish(provider, &service(), &[port]);
                assert_eq!(
                    subscribe(&alone, subscriber).0,
                    Hosts::of(&[port]),
                    "a response is current"
                );
            }
            for push in pushes(&mut alone, 5) {
                applications.push(push, now);
                pushed.push((now, push.0));
            }
        }
        assert_eq!(applications.stale(subscribe(&alone, subscriber).0), [""; 0]);
        assert_eq!(
            pushed,
            Vec::from_iter(expected.iter().map(|&(at, port)| (at, Hosts::of(&[port])))),
            "gRPC: {is_grpc}"
        );
    }
}

#[test]
fn an_unchanged_list_is_pushed_once_after_ten_milliseconds() {
    expect_pushes(&[], &[(10, 1)]);
}

#[test]
fn a_change_before_the_first_push_waits() {
    expect_pushes(&[(5, 2)], &[(750, 2)]);
}

#[test]
fn repeated_requests_do_not_prolong_the_hold() {
    expect_pushes(&[(30, 2), (745, 3), (800, 4)], &[(10, 1), (750, 3), (800, 4)]);
}

#[test]
fn a_change_that_is_undone_is_pushed_too() {
    expect_pushes(&[(30, 2), (60, 1)], &[(10, 1), (750, 1)]);
}

#[test]
fn a_subscription_after_an_unsubscribe_is_new_and_delays_no_other() {
    let mut alone = Alone::new();
    let [provider, settled, returning] = [(); 3].map(|()| alone.connect());
    subscribe(&alone, Some(settled));
    subscribe(&alone, Some(returning));
    assert_eq!(pushes(&mut alone, 10).len(), 2);
    alone.now += 1_000;
    alone
        .call(|node, turn| node.pushes.unsubscribe(returning, &service(), None, turn))
        .unwrap();
    subscribe(&alone, Some(returning));
    alone.publish(provider, &service(), &[1]);
    assert_eq!(
        [1, 748, 1].map(|pause| pushes(&mut alone, pause).len()),
        [1, 0, 1]
    );
}

#[test]
fn the_models_lose_an_early_push_as_the_real_clients_do() {
    let (old, new) = (Hosts::of(&[1]), Hosts::of(&[1, 2]));
    let mut applications = Applications::subscribe((old, 1), 0);
    applications.push((new, 2), 1);
    assert!(applications.stale(new).contains(&"Java24 StoreResponse".into()));
    // A repeated push repairs caches, but no listener.
    applications.push((new, 3), 1_000);
    let stale = [
        "Java14 AddListener",
        "Java14 CallListener",
        "Java22 AddListener",
        "Java22 CallListener",
        "Java24 CallListener",
        "Go AddListener",
        "Go CallListener",
        "Python AddListener",
        "Rust AddListener",
    ];
    assert_eq!(applications.stale(new), stale);
}
