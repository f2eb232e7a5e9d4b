//! A new member gets a snapshot, and loses power at each moment of that.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use fastrand::Rng;
use parking_lot::Mutex;
use rollcall_consensus::parts::configurations as part;
use rollcall_consensus::{Command, ConfiguredMembers, SendError, Sending, Settings, Store, Transport};
use tokio::time::{sleep, timeout};

use crate::disk::Disk;
use crate::publication::publication;
use crate::recording::{Event, Recording};
use crate::store::{DIR, in_runtime, put, read, write};
use crate::{copy_of, directory};

/// Variable with the directory of the leader, whose disk is not recorded.
pub(crate) const LEADER: &str = "STORE_TEST_LEADER";
/// Number of writes: more than the log keeps after a snapshot.
const N_WRITES: u32 = 230;
/// Number of versions of a configuration.
const N_TEXTS: u8 = 8;

/// The running nodes, by address.
#[derive(Clone, Default)]
struct Net(Arc<Mutex<BTreeMap<String, Store>>>);

impl Transport for Net {
    fn send(&self, address: &str, message: bytes::Bytes) -> Sending {
        let store = self.0.lock().get(address).cloned();
        Box::pin(async move {
            Ok(store
                .ok_or(SendError::new("nobody"))?
                .receive(&message, &|_| true)
                .await)
        })
    }
}

impl Net {
    async fn start(&self, address: &str, dir: &Path, members: &[&str]) -> Store {
        let settings = Settings {
            dir: dir.to_owned(),
            address: address.into(),
            listed: ConfiguredMembers {
                members: members.iter().map(ToString::to_string).collect(),
                is_binding: true,
                without_self: None,
            },
            cluster: "production".into(),
            expected_members: None,
            list_lag: Duration::ZERO,
            log_growth: 100_000,
            seed: address.len() as u64,
        };
        let store = Store::unopened();
        store.start(settings, Arc::new(self.clone())).await.unwrap();
        self.0.lock().insert(address.into(), store.clone());
        store
    }
}

async fn until(what: &str, condition: impl Fn() -> bool) {
    let waiting = async {
        while !condition() {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(Duration::from_mins(1), waiting).await.expect(what);
}

/// Makes a store whose log lacks its first entries.
async fn prepare(dir: &Path) {
    let leader = Net::default().start("leader:1", dir, &["leader:1"]).await;
    // A history that is too large for the first step of an installation.
    for byte in 1..=N_TEXTS {
        let mut command = publication("history", vec![byte; 6_000]);
        if let Command::Configurations(part::Command::Publish(_, origin)) = &mut command {
            origin.kept.bytes = u64::MAX;
        }
        write(&leader, command).await;
    }
    for number in 0..N_WRITES {
        put(&leader, number).await;
    }
    let snapshot = || std::fs::read(dir.join("snapshot")).ok();
    let before = snapshot();
    while snapshot() == before {
        put(&leader, 80).await;
        sleep(Duration::from_millis(20)).await;
    }
    put(&leader, 0).await;
    leader.stop().await;
}

/// Runs the leader and the new member until both have the same data.
pub(crate) async fn join(leader: &Path, member: &Path) {
    let (net, members) = (Net::default(), ["leader:1", "new:1"]);
    let leader = net.start(members[0], leader, &members).await;
    let member = net.start(members[1], member, &members).await;
    until("the member votes", || {
        let members = member.status().members;
        members.iter().filter(|member| member.votes).count() == 2
    })
    .await;
    put(&member, 1).await;
    assert!(read(&member).await == read(&leader).await, "the data differ");
    for byte in 1..=N_TEXTS {
        let text = member.read(move |rows| part::text(rows, byte.into())).await;
        assert!(text.unwrap() == Some(vec![byte; 6_000]), "the history differs");
    }
    member.stop().await;
    leader.stop().await;
}

/// Cuts the power of the member after each sync and each renaming, from the first piece of the snapshot on until the log is
/// in line with it. Each time the member must start, and get all data.
pub(crate) fn cut_power(random: &mut Rng) {
    let prepared = directory();
    in_runtime(prepare(prepared.path()));
    let leader = directory();
    copy_of(prepared.path(), &leader);
    let recording = Recording::with(&[(LEADER, leader.path().as_os_str())]);
    let events = recording.events();
    let is_received = |path: &str| path.ends_with("snapshot.received");
    let first = events
        .iter()
        .position(|event| matches!(event, Event::Write { path, .. } if is_received(path)));
    let kept = events
        .iter()
        .position(|event| matches!(event, Event::Rename { from, .. } if is_received(from)));
    let (first, kept) = (first.expect("no snapshot came"), kept.expect("it was not kept"));
    let is_log = |event: &Event| matches!(event, Event::Sync { path, .. } if path.ends_with(".log"));
    let last = kept + events[kept..].iter().position(is_log).unwrap();
    let (mut disk, mut n_cuts) = (Disk::default(), 0);
    for (at, event) in events[..=last].iter().enumerate() {
        disk.apply(event, random);
        if at == first || at > first && matches!(event, Event::Sync { .. } | Event::Rename { .. }) {
            let (after, leader) = (directory(), directory());
            disk.write_to(after.path(), random);
            copy_of(prepared.path(), &leader);
            in_runtime(join(leader.path(), &after.path().join(DIR)));
            n_cuts += 1;
        }
    }
    println!("{n_cuts} power cuts during the installation of a snapshot");
    assert!(n_cuts > 4, "too few moments were tested");
}
