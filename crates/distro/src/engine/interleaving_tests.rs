//! Another thread may ask the gate in the middle of a call that changes the members, or opens the gate. The simulations make one
//! call at a time, so these tests stop such a call halfway.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;

use rollcall_core::member_ranking::ModuloMapper;
use rollcall_core::registry::{ClientId, RowOp};
use rollcall_core::sync::interleave;
use rollcall_core::{Instance, MemberId, Millis, Now, Registry, ServiceKey, Stamp, clock};

use crate::codec::FORMAT;
use crate::disk_format::DiskSnapshotPart;
use crate::message::Op;
use crate::{DiskSnapshotTime, DistroConfig, Effect, Engine, Faults, LinkId, ProbeResult, Report};

const STARTING: &str = "10.0.0.1:8848";
const SERVING: &str = "10.0.0.2:8848";
const FROZEN: &str = "10.0.0.3:8848";
const STEP: Millis = Millis(100);
const GATE_TIMEOUT: Millis = Millis::secs(20);

fn at(mono: Millis) -> Now {
    Now::at(mono, Millis(1_700_000_000_000) + mono)
}

fn engine(address: &str, gate_limit: Millis, copy_period: Millis, now: Now) -> Engine {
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
        copy_period,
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

    /// Ticks `from`, and delivers what it sends to `to`. Its probes of the third member end with `third`.
    fn carry(&self, from: &Engine, to: &Engine, third: &ProbeResult, now: Now) {
        let mut turn = from.turn(now);
        from.tick(&mut turn);
        while let Some(effect) = turn.effects.pop() {
            let Effect::Probe(id, probe) = effect else {
                continue;
            };
            let answer = (id == to.me()).then(|| to.on_probe(&probe, &mut to.turn(now)).unwrap());
            let result = answer.map_or(third.clone(), |said| ProbeResult::Answer(Box::new(said)));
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

/// A member that starts, and one that serves.
struct Cluster {
    starting: Engine,
    serving: Engine,
    to_serving: Link,
    to_starting: Link,
    /// What probes of the third member come to.
    third: ProbeResult,
    now: Now,
}

impl Cluster {
    fn new(copy_period: Millis, third: ProbeResult) -> Self {
        let now = at(Millis(1));
        let (starting, serving) = (
            engine(STARTING, GATE_TIMEOUT, copy_period, now),
            engine(SERVING, Millis(0), copy_period, now),
        );
        serving.disk_snapshot_loaded(false, &mut serving.turn(now));
        Cluster {
            to_serving: Link::dial(&starting, &serving, now),
            to_starting: Link::dial(&serving, &starting, now),
            starting,
            serving,
            third,
            now,
        }
    }

    /// The starting member has loaded, and waits only for the frozen one.
    fn loaded() -> Self {
        let mut cluster = Cluster::new(Millis(0), ProbeResult::Missed);
        while cluster.now.mono < Millis(1_500) {
            cluster.exchange();
        }
        assert_eq!(cluster.starting.gate_wait(), Some(crate::GateWait::Contact));
        cluster
    }

    /// All have lost power, and the serving member its disk snapshot. That of the starting one has a connection to it, and is
    /// read up to its end.
    fn with_only_snapshot() -> Self {
        let mut cluster = Cluster::new(Millis::secs(1), ProbeResult::Refused);
        while cluster.starting.gate_wait() != Some(crate::GateWait::DiskSnapshot) {
            cluster.exchange();
        }
        let (member, written) = (MemberId::of(SERVING), at(Millis(0)).wall - Millis::secs(1));
        let time = clock::ticks(written);
        let row = RowOp::Publish {
            client: ClientId::new(member, time),
            service: ServiceKey::new("public", "g", "s"),
            instance: Arc::new(Instance::at("10.1.0.1", 80)),
            stamp: Stamp { time, member },
        };
        let part = DiskSnapshotPart::Connections {
            origin: member.0,
            rows: vec![Op::from(&row)],
        };
        let begun = DiskSnapshotTime {
            wall: written,
            hybrid: written,
        };
        let Cluster { starting, now, .. } = &cluster;
        assert!(starting.open_disk_snapshot(begun, *now));
        starting.load_disk_snapshot_part(part, &mut starting.turn(*now));
        cluster
    }

    /// Returns whether that has opened the gate.
    fn end_snapshot(&self) -> bool {
        let mut turn = self.starting.turn(self.now);
        self.starting.disk_snapshot_loaded(false, &mut turn);
        let is_opening = |effect: &Effect| matches!(effect, Effect::Report(Report::Ready { .. }));
        turn.effects.iter().any(is_opening)
    }

    /// Whether the starting member serves, and its orphans.
    fn outcome(&self) -> (bool, usize) {
        (self.starting.is_ready(), self.starting.this.registry.n_orphans())
    }

    fn exchange(&mut self) {
        self.to_serving
            .carry(&self.starting, &self.serving, &self.third, self.now);
        self.to_starting
            .carry(&self.serving, &self.starting, &self.third, self.now);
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

#[test]
fn of_two_threads_one_opens_the_gate() {
    for lock in 0..usize::MAX {
        let cluster = Rc::new(Cluster::with_only_snapshot());
        let (mut has_first, has_second) = (false, Rc::new(Cell::new(false)));
        let (shared, second) = (cluster.clone(), has_second.clone());
        let was_interrupted = interleave(
            lock,
            || has_first = cluster.end_snapshot(),
            move || second.set(shared.end_snapshot()),
        );
        assert_eq!(cluster.outcome(), (true, 1), "at lock {lock}");
        assert_ne!(has_first, has_second.get(), "at lock {lock}");
        if !was_interrupted {
            assert!(lock > 0);
            break;
        }
    }
}

#[test]
fn a_pause_right_after_a_cold_start_drops_nothing_of_the_disk_snapshot() {
    let mut cluster = Cluster::with_only_snapshot();
    assert!(cluster.end_snapshot());
    cluster.starting.start.catch_up(cluster.now.mono);
    cluster.to_starting = Link::dial(&cluster.serving, &cluster.starting, cluster.now);
    while !cluster.starting.is_ready() {
        cluster.exchange();
    }
    assert_eq!(cluster.outcome(), (true, 1));
}
