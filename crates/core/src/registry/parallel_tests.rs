//! Many threads use one registry at the same time. They must not wait for each other for ever, and readers must get its
//! lists in order.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::mpsc::channel;
use std::thread;
use std::time::Duration;

use smol_str::SmolStr;

use super::*;
use crate::clock::{Millis, Now};
use crate::events::{Cause, Provenance};
use crate::member_id::MemberId;
use crate::model::instance::Instance;
use crate::model::metadata::Metadata;
use crate::model::service_key::ServiceKey;

/// A replication log that keeps nothing.
struct Nothing(MemberId);

impl ReplicationLog for Nothing {
    fn record(&self, _: RowOp, _: Provenance, digests: &Digests, bucket: usize, delta: u64) {
        digests.add(self.0, bucket, delta);
    }
}

const ME: MemberId = MemberId(1);
const NOW: Now = Now::at(Millis(1_000), Millis(1_700_000_000_000));
/// Longest time for all threads. They need far less than a second.
const TIMEOUT: Duration = Duration::from_mins(2);

/// What a thread does again and again. `round` says with which data.
type Work = fn(&Registry, round: u64, &mut Turn<'_>);

const WORK: [Work; 7] = [
    |registry, round, turn| {
        let client = ClientId::new(ME, round);
        registry.open_client(client);
        let _ = registry.publish(client, &service(round), vec![instance(round)], turn);
        registry.close_client(client, Cause::ConnectionClosed, turn);
    },
    |registry, round, turn| {
        let _ = registry.register_beat_row(&service(round), instance(round), None, turn);
    },
    |registry, round, turn| registry.put_persistent(&service(round), instance(round), round, turn),
    |registry, round, turn| {
        registry.remove_persistent(&service(round), &instance(round).row_key(), turn);
    },
    |registry, round, turn| {
        let health = RecordKey::Health(service(round), instance(round).row_key());
        registry.set_record(&health, Some(Record::Health(round % 3 == 0)), turn);
        let settings = RecordKey::Service(service(round));
        let content = (round % 2 == 0).then(|| Record::Service(Arc::new(no_settings())));
        registry.set_record(&settings, content, turn);
    },
    |registry, _, turn| registry.clean_records(Millis::secs(600), &|_| true, turn),
    |registry, round, _| {
        registry.census(&|_| true);
        registry.services().publications(&service(round));
        registry.records().all();
    },
];

fn no_settings() -> ServiceSettings {
    ServiceSettings {
        protect_threshold: 0.0,
        metadata: Metadata::default(),
        selector: SmolStr::default(),
        is_ephemeral: true,
    }
}

fn service(round: u64) -> ServiceKey {
    ServiceKey::new("", "", &format!("s{}", round % 3))
}

fn instance(round: u64) -> Instance {
    Instance::at("10.0.0.1", 1 + (round % 5) as u16)
}

#[test]
fn threads_never_wait_for_each_other_for_ever() {
    let registry = Arc::new(Registry::new(ME, 1, 1 << 20, NOW.mono));
    registry.persistent_complete();
    let (done, all_done) = channel();
    for work in WORK {
        let (registry, done) = (registry.clone(), done.clone());
        thread::spawn(move || {
            for round in 0..3_000 {
                work(&registry, round, &mut Turn::new(NOW, &Nothing(ME)));
            }
            let _ = done.send(());
        });
    }
    for _ in WORK {
        all_done
            .recv_timeout(TIMEOUT)
            .expect("threads wait for each other");
    }
}

/// Runs `write` for many rounds. Returns the different results that other threads got from `read` meanwhile.
fn read_during<T: Ord + Send>(registry: &Registry, write: Work, read: impl Fn() -> T + Sync) -> BTreeSet<T> {
    thread::scope(|scope| {
        let writer = scope.spawn(|| {
            for round in 0..3_000 {
                write(registry, round, &mut Turn::new(NOW, &Nothing(ME)));
            }
        });
        let reader = || {
            let mut seen = BTreeSet::from([read()]);
            while !writer.is_finished() {
                seen.insert(read());
            }
            seen
        };
        thread::scope(|scope| {
            let readers = [(); 3].map(|()| scope.spawn(reader));
            readers
                .into_iter()
                .flat_map(|reader| reader.join().unwrap())
                .collect()
        })
    })
}

/// A client registers the only instance of the first service, and loses its connection.
fn come_and_go(registry: &Registry, round: u64, turn: &mut Turn<'_>) {
    let client = ClientId::new(ME, round);
    registry.open_client(client);
    registry
        .publish(client, &service(0), vec![instance(round)], turn)
        .unwrap();
    registry.close_client(client, Cause::ConnectionClosed, turn);
}

#[test]
fn a_newer_list_has_a_later_time_for_all_readers() {
    let registry = Registry::new(ME, 1, 1 << 20, NOW.mono);
    let key = service(0);
    let seen = read_during(&registry, come_and_go, || {
        let (view, time) = registry.read(&key, NOW);
        (view.version(), time)
    });
    for (older, newer) in seen.iter().zip(seen.iter().skip(1)) {
        assert!(older.1 < newer.1, "versions and times: {older:?}, {newer:?}");
    }
}

#[test]
fn no_reader_gets_an_empty_list_while_its_guard_begins_or_ends() {
    let registry = Registry::new(ME, 1, 1 << 20, NOW.mono);
    let key = service(0);
    let turn = &mut Turn::new(NOW, &Nothing(ME));
    let guard = RecordKey::ListGuard(Guarded::Service(key.clone()));
    registry.set_record(&guard, Some(Record::ListGuard(GUARD_MAX)), turn);
    come_and_go(&registry, u64::MAX, turn);
    let guarded = registry.service(&key).unwrap();
    let lengths = read_during(&registry, come_and_go, || guarded.shown().len());
    assert_eq!(lengths, BTreeSet::from([1]));
}

/// A thread may wait for a core between its look at the clock and its call.
#[test]
fn the_first_list_of_a_service_is_later_than_the_empty_one_of_a_quicker_thread() {
    let registry = Registry::new(ME, 1, 1 << 20, NOW.mono);
    let later = Now::at(NOW.mono + Millis(20), NOW.wall + Millis(20));
    let (_, empty) = registry.read(&service(0), later);
    let turn = &mut Turn::new(NOW, &Nothing(ME));
    registry
        .register_beat_row(&service(0), instance(0), None, turn)
        .unwrap();
    let (view, first) = registry.read(&service(0), NOW);
    assert_eq!(view.len(), 1);
    assert!(first > empty, "{first:?} after {empty:?}");
}
