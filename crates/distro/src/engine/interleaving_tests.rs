//! Another thread may ask the gate in the middle of a call that changes the members. The simulations make one call at a time,
//! so these tests stop such a call halfway.

use std::sync::Arc;

use rollcall_core::member_ranking::ModuloMapper;
use rollcall_core::{MemberId, Millis, Now, Registry};

use crate::codec::FORMAT;
use crate::{DistroConfig, Effect, Engine, Faults, LinkId, ProbeResult};

const STARTING: &str = "10.0.0.1:8848";
const SERVING: &str = "10.0.0.2:8848";
const FROZEN: &str = "10.0.0.3:8848";
const STEP: Millis = Millis(100);
const GATE_TIMEOUT: Millis = Millis::secs(20);

fn at(mono: Millis) -> Now {
    Now::at(mono, Millis(1_700_000_000_000) + mono)
}

fn engine(address: &str, gate_limit: Millis, now: Now) -> Engine {
    let config = DistroConfig {
        cluster: "rollcall".into(),
        address: address.into(),
        members: vec![STARTING.into(), SERVING.into(), FROZEN.into()],
        mapper: Arc::new(ModuloMapper),
        log_capacity: 16,
        log_bytes: crate::LOG_BYTES,
        probe_interval: Millis::secs(1),
        probe_misses: 3,
        newest_format: FORMAT,
        rows_at_a_time: crate::ROWS_AT_A_TIME,
        copy_period: Millis(0),
        verify_interval: Millis::secs(1),
        gate_limit,
        orphan_gone: Millis::secs(15),
        orphan_unreachable: Millis::secs(30),
        orphan_slow_extra: Millis::secs(25),
        faults: Faults::default(),
    };
    let registry = Registry::new(MemberId::of(address), 1, 0, now.mono);
    Engine::new(config, Arc::new(registry), 1, now)
}

/// The two ends of a link.
struct Link {
    outbound: LinkId,
    inbound: LinkId,
}

impl Link {
    fn dial(from: &Engine, to: &Engine, now: Now) -> Self {
        let (inbound, _, welcome) = to.accept_link(&from.hello(), &mut to.turn(now)).unwrap();
        let outbound = from.link_up(to.me(), FORMAT, &welcome, &mut from.turn(now));
        Link { outbound, inbound }
    }

    /// Ticks `from`, and delivers what it sends to `to`. Its probes of the frozen member fail.
    fn carry(&self, from: &Engine, to: &Engine, now: Now) {
        let mut turn = from.turn(now);
        from.tick(&mut turn);
        while let Some(effect) = turn.effects.pop() {
            let Effect::Probe(id, probe) = effect else {
                continue;
            };
            let answer = (id == to.me()).then(|| to.on_probe(&probe, &mut to.turn(now)).unwrap());
            let result = answer.map_or(ProbeResult::Missed, |said| ProbeResult::Answer(Box::new(said)));
            from.probe_done(id, result, &mut turn);
        }
        while let Some(frame) = from.poll_link(self.outbound, now) {
            to.on_frame(self.inbound, frame, &mut to.turn(now)).unwrap();
        }
        while let Some(reply) = to.poll_reply(self.inbound) {
            from.on_reply(self.outbound, reply, &mut turn).unwrap();
        }
    }
}

/// A member that starts, and one that serves. The third member is frozen.
struct Cluster {
    starting: Engine,
    serving: Engine,
    to_serving: Link,
    to_starting: Link,
    now: Now,
}

impl Cluster {
    /// The starting member has loaded, and waits only for the frozen one.
    fn loaded() -> Self {
        let now = at(Millis(1));
        let (starting, serving) = (
            engine(STARTING, GATE_TIMEOUT, now),
            engine(SERVING, Millis(0), now),
        );
        let mut cluster = Cluster {
            to_serving: Link::dial(&starting, &serving, now),
            to_starting: Link::dial(&serving, &starting, now),
            starting,
            serving,
            now,
        };
        while cluster.now.mono < Millis(1_500) {
            cluster.exchange();
        }
        assert_eq!(cluster.starting.gate_wait(), Some(crate::GateWait::Contact));
        cluster
    }

    fn exchange(&mut self) {
        self.to_serving.carry(&self.starting, &self.serving, self.now);
        self.to_starting.carry(&self.serving, &self.starting, self.now);
        self.now = at(self.now.mono + STEP);
        assert!(self.now.mono < GATE_TIMEOUT, "only the limit would open the gate");
    }

    /// The gate stays closed for another thread now, and opens after another load.
    fn assert_loads_again(mut self) {
        self.starting.start.step(&mut self.starting.turn(self.now));
        assert!(
            !self.starting.is_ready(),
            "it lacks the rows of the frozen member"
        );
        while !self.starting.is_ready() {
            self.exchange();
        }
    }
}

#[test]
fn the_gate_stays_closed_between_a_death_and_the_reaction_to_it() {
    let mut cluster = Cluster::loaded();
    while !cluster.starting.is_dead(MemberId::of(FROZEN)) {
        cluster.exchange();
        cluster.starting.members.tick(cluster.now.mono);
    }
    cluster.assert_loads_again();
}

#[test]
fn the_gate_stays_closed_between_a_shorter_list_and_the_end_of_the_links() {
    let mut cluster = Cluster::loaded();
    let list = [STARTING.into(), SERVING.into()];
    let mut turn = cluster.serving.turn(cluster.now);
    cluster.serving.set_members(&list, &mut turn).unwrap();
    drop(turn);
    for _ in 0..7 {
        cluster.exchange();
    }
    let starting = &cluster.starting;
    starting.members.table().set_list(&list);
    let (changes, ..) = starting
        .members
        .renew_peers(|changes| starting.exchange_peers(changes, cluster.now));
    assert_eq!(changes.left.len(), 1);
    cluster.assert_loads_again();
}
