//! How many lists the subscribers of a busy service get, and how soon.

#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;

use rollcall_core::{Instance, Metadata, Millis, ServiceKey};
use rollcall_node::{Action, ConnectionId, Poll, UdpTarget};

use crate::alone::{Alone, HOLD, clock};

fn service() -> ServiceKey {
    ServiceKey::new("", "", "s")
}

/// 500 instances of about 900 bytes, as Dubbo registers them.
fn large() -> Vec<Instance> {
    let pairs = (0..21).map(|n| (format!("dubbo.key{n:02}").into(), "some.value".into()));
    let metadata = Metadata::from_pairs(pairs);
    let mut instances = small(500);
    for instance in &mut instances {
        instance.metadata = metadata.clone();
    }
    instances
}

fn small(n_instances: u16) -> Vec<Instance> {
    (1..=n_instances)
        .map(|port| Instance::at("10.2.0.1", port))
        .collect()
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Subscriber {
    Grpc(ConnectionId),
    Udp,
}

struct Pushed {
    at: u64,
    version: u64,
}

struct Deployment {
    alone: Alone,
    provider: ConnectionId,
    port: u16,
    /// They have subscribed long ago.
    settled: Vec<Subscriber>,
    pushed: BTreeMap<Subscriber, Vec<Pushed>>,
}

impl Deployment {
    fn new(push_delay: Option<Millis>, instances: Vec<Instance>, n_subscribers: usize) -> Self {
        let alone = Alone::with(|config| config.push_delay = push_delay);
        let (fleet, provider) = (alone.connect(), alone.connect());
        alone.call(|node, turn| {
            node.clients.register(fleet, &service(), instances, turn).unwrap();
        });
        alone.call(|node, turn| {
            let target = UdpTarget {
                ip: "10.3.0.1".into(),
                port: 7,
            };
            let poll = Poll {
                service: &service(),
                clusters: "".into(),
                agent: "".into(),
                app: "".into(),
                identity: Default::default(),
            };
            node.pushes.udp_polled(&target, poll, turn);
        });
        let mut this = Deployment {
            alone,
            provider,
            port: 0,
            settled: Vec::new(),
            pushed: BTreeMap::new(),
        };
        this.settled = (0..n_subscribers)
            .map(|_| this.subscribe())
            .chain([Subscriber::Udp])
            .collect();
        this.run(HOLD);
        this.pushed.clear();
        this
    }

    fn subscribe(&self) -> Subscriber {
        self.subscribe_on(self.alone.connect())
    }

    fn subscribe_on(&self, id: ConnectionId) -> Subscriber {
        self.alone
            .call(|node, turn| node.pushes.subscribe(id, &service(), None, turn))
            .unwrap();
        Subscriber::Grpc(id)
    }

    fn change(&mut self) {
        self.port += 1;
        self.alone.publish(self.provider, &service(), &[self.port]);
    }

    /// Lets time pass, and acknowledges each push at once.
    fn run(&mut self, ms: u64) {
        for _ in 0..ms {
            for action in self.alone.tick() {
                let at = self.alone.now;
                let (subscriber, view) = match action {
                    Action::Push(push) => {
                        self.alone.answer(push.connection, push.request_id, true);
                        (Subscriber::Grpc(push.connection), push.view)
                    }
                    Action::PushUdp(push) => {
                        self.alone
                            .node
                            .pushes
                            .udp_acked(&push.target, push.stamp, clock(at));
                        (Subscriber::Udp, push.view)
                    }
                    _ => continue,
                };
                self.pushed.entry(subscriber).or_default().push(Pushed {
                    at,
                    version: view.version(),
                });
            }
        }
    }

    fn is_current(&self, subscriber: &Subscriber) -> bool {
        let list = self.alone.node.lists.query(&service(), clock(self.alone.now));
        let last = self.pushed.get(subscriber).and_then(|pushed| pushed.last());
        last.is_some_and(|last| last.version == list.view.version())
    }

    /// Makes ten changes a second for 8 s. Returns the most lists that a settled subscriber has got.
    fn roll(&mut self, has_newcomers: bool) -> usize {
        for _ in 0..80 {
            self.change();
            self.run(40);
            let newcomer = has_newcomers.then(|| self.subscribe());
            self.run(10);
            assert!(
                newcomer.is_none_or(|newcomer| self.is_current(&newcomer)),
                "no first push"
            );
            self.run(50);
        }
        self.run(HOLD + 500);
        assert!(self.pushed.keys().all(|subscriber| self.is_current(subscriber)));
        let of_settled = || self.settled.iter().map(|subscriber| &self.pushed[subscriber]);
        let pauses = of_settled().flat_map(|pushed| pushed.windows(2).map(|two| two[1].at - two[0].at));
        assert!(pauses.max().unwrap() <= 600, "newcomers have put a change off");
        of_settled().map(Vec::len).max().unwrap()
    }
}

#[test]
fn new_subscriptions_do_not_end_the_merge_window_of_the_others() {
    let roll = |has_newcomers| Deployment::new(Some(Millis(500)), small(60), 20).roll(has_newcomers);
    assert_eq!([false, true].map(roll), [16, 16]);
}

#[test]
fn a_large_list_is_pushed_about_twice_a_second_also_to_few_subscribers() {
    let roll = |has_newcomers| Deployment::new(None, large(), 2).roll(has_newcomers);
    assert_eq!([false, true].map(roll), [19, 19]);
}

#[test]
fn each_change_of_a_small_list_is_pushed_at_once() {
    let mut deployment = Deployment::new(None, small(10), 2);
    for _ in 0..20 {
        deployment.change();
        deployment.run(1);
        assert!(deployment.settled.iter().all(|s| deployment.is_current(s)));
        deployment.run(4);
    }
}

#[test]
fn a_change_of_a_quiet_large_service_is_pushed_at_once_also_after_a_first_push() {
    let mut deployment = Deployment::new(None, large(), 2);
    deployment.subscribe();
    deployment.run(20);
    deployment.change();
    deployment.run(1);
    assert!(deployment.settled.iter().all(|s| deployment.is_current(s)));
}

#[test]
fn a_fan_out_of_several_ticks_misses_nobody_while_subscribers_come_and_go() {
    let mut deployment = Deployment::new(None, large(), 1_200);
    deployment.change();
    deployment.run(1);
    assert_eq!(deployment.pushed.len(), 512);
    for subscriber in deployment.settled.drain(..100) {
        if let Subscriber::Grpc(id) = subscriber {
            deployment.alone.close(&[id]);
        }
    }
    // The fan-out has passed this old connection.
    let newcomer = deployment.subscribe_on(deployment.provider);
    deployment.run(10);
    assert!(deployment.is_current(&newcomer));
    assert!(deployment.settled.iter().all(|s| deployment.is_current(s)));
}
