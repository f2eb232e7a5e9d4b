//! Many threads use one registry at the same time. They must not wait for each other for ever.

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

/// A journal that keeps nothing.
struct Nothing(MemberId);

impl Journal for Nothing {
    fn record(&self, _: RowOp, _: Provenance, digests: &Digests, bucket: usize, delta: u64) {
        digests.add(self.0, bucket, delta);
    }
}

const ME: MemberId = MemberId(1);
/// Longest time for all threads. They need far less than a second.
const PATIENCE: Duration = Duration::from_secs(120);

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
    |registry, _, turn| registry.clean_records(Millis(0), &|_| true, turn),
    |registry, round, _| {
        registry.census(&|_| true);
        registry.publications(&service(round));
        registry.all_records();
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
    let now = Now::at(Millis(1_000), Millis(1_700_000_000_000));
    let registry = Arc::new(Registry::new(ME, 1, 1 << 20, now.mono));
    registry.persistent_complete();
    let (done, all_done) = channel();
    for work in WORK {
        let (registry, done) = (registry.clone(), done.clone());
        thread::spawn(move || {
            for round in 0..3_000 {
                work(&registry, round, &mut Turn::new(now, &Nothing(ME)));
            }
            let _ = done.send(());
        });
    }
    for _ in WORK {
        all_done
            .recv_timeout(PATIENCE)
            .expect("threads wait for each other");
    }
}
