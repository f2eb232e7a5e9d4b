//! The store in this test: who writes to it, and who checks it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use rollcall_consensus::parts::instances::{Command as Instances, Key};
use rollcall_consensus::{
    Change, Command, ConfiguredMembers, OpenError, SendError, Sending, Settings, Store, Transport, Update,
};

use crate::publication::{publication, texts};
use crate::recording::ACKNOWLEDGED;

/// The directory of the store, in the directory of the process.
pub(crate) const DIR: &str = "store";
/// Number of writes that are checked.
const N_WRITES: u32 = 240;
/// Number of writes at the same time.
const AT_ONCE: u32 = 4;
/// Number of the write that fills the log. Each time it has the same name, so the state stays small.
const FILLER: u32 = u32::MAX;
/// Size of the filler, in bytes. All fillers together begin a second file of the log.
const FILLER_SIZE: usize = 300_000;
/// Number of the write that shows that a store still takes writes.
const LATER: u32 = u32::MAX - 1;
/// Number of configurations, and the size of each, in bytes.
const N_TEXTS: u32 = 16;
const TEXT_SIZE: usize = 30_000;

struct Alone;

impl Transport for Alone {
    fn send(&self, _: &str, _: bytes::Bytes) -> Sending {
        Box::pin(async { Err(SendError::new("nobody")) })
    }
}

/// Runs `work` in a runtime whose time passes only while all tasks wait.
pub(crate) fn in_runtime<T>(work: impl Future<Output = T>) -> T {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().start_paused(true).build().unwrap();
    runtime.block_on(work)
}

async fn open(dir: &Path) -> Result<Store, OpenError> {
    let address = String::from("node:1");
    let settings = Settings {
        dir: dir.to_owned(),
        listed: ConfiguredMembers {
            members: BTreeSet::from([address.clone()]),
            is_binding: true,
            without_self: None,
        },
        address,
        cluster: "production".into(),
        expected_members: None,
        list_lag: Duration::ZERO,
        log_growth: 3 << 20,
        seed: 1,
    };
    let store = Store::unopened();
    store.start(settings, Arc::new(Alone)).await.map(|()| store)
}

fn value(number: u32) -> Vec<u8> {
    let size = match number {
        FILLER => FILLER_SIZE,
        number => 1 + number as usize * 37 % 3_000,
    };
    vec![number as u8; size]
}

/// Writes until the store takes the write.
pub(crate) async fn put(store: &Store, number: u32) {
    let key = Key {
        namespace: "public".into(),
        group: "DEFAULT_GROUP".into(),
        service: number.to_string().into(),
        ip: "10.0.0.1".into(),
        port: 80,
    };
    let value = value(number);
    write(store, Command::Instances(Instances::Put { key, value })).await;
}

pub(crate) async fn write(store: &Store, command: Command) {
    while let Err(error) = store.write(command.clone()).await {
        assert!(error.is_retryable(), "{error}");
    }
}

/// Writes to the store in `dir`, and notes each acknowledged write in a file beside it.
pub(crate) async fn write_all(dir: &Path) {
    let store = open(&dir.join(DIR)).await.unwrap();
    let acknowledged = &File::create(dir.join(ACKNOWLEDGED)).unwrap();
    let store = &store;
    for first in (0..N_WRITES).step_by(AT_ONCE as usize) {
        // Texts move to their own file, and those that are replaced leave it.
        let name = (first / AT_ONCE % N_TEXTS).to_string();
        write(store, publication(&name, vec![first as u8; TEXT_SIZE])).await;
        tokio::time::advance(Duration::from_millis(100)).await;
        let writes = (first..first + AT_ONCE).map(|number| async move {
            put(store, number).await;
            let mut file = acknowledged;
            file.write_all(&number.to_le_bytes()).unwrap();
        });
        join_all(writes).await;
        put(store, FILLER).await;
    }
    // After a fault of the disk, texts move some seconds later.
    let moved = async {
        while !dir.join(DIR).join("texts.redb").exists() {
            tokio::time::sleep(Duration::from_secs(5)).await;
            put(store, FILLER).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(1_000), moved)
        .await
        .unwrap();
    store.stop().await;
}

/// All instances, by the number in their names.
pub(crate) async fn read(store: &Store) -> BTreeMap<u32, Vec<u8>> {
    let (mut changes, mut found) = (store.changes(), BTreeMap::new());
    loop {
        match changes.next().await {
            Some(Update::Reload) => found.clear(),
            Some(Update::Complete) | None => return found,
            Some(Update::Changes(changes)) => {
                for change in changes {
                    if let Change::Instance(change) = change {
                        let row = change.now.unwrap();
                        found.insert(change.key.service.parse().unwrap(), row.value);
                    }
                }
            }
        }
    }
}

/// Opens the store in `dir` twice, with a write in between. All `acknowledged` writes must be there each time.
///
/// # Errors
/// The store refuses to start, and says which file is damaged.
pub(crate) fn check(dir: &Path, acknowledged: &[u32]) -> Result<(), String> {
    in_runtime(async {
        for is_first in [true, false] {
            let store = match open(dir).await {
                Ok(store) => store,
                Err(OpenError::Damaged { path, what }) if is_first => {
                    assert!(path.starts_with(dir), "{}", path.display());
                    return Err(format!("{}: {what}", path.display()));
                }
                Err(error) => panic!("{error}"),
            };
            // The files of a log may have more than the state. A node serves only after this call.
            while let Err(error) = store.catch_up().await {
                assert!(error.is_retryable(), "{error}");
            }
            let rows = read(&store).await;
            for number in acknowledged {
                assert!(
                    rows.contains_key(number),
                    "write {number} is lost, {} are there",
                    rows.len()
                );
            }
            for (number, found) in rows {
                assert!(found == value(number), "write {number} has changed");
            }
            let texts = texts(&store).await;
            for number in acknowledged
                .iter()
                .filter(|number| number.is_multiple_of(AT_ONCE))
            {
                let text = texts[&(number / AT_ONCE % N_TEXTS).to_string()].as_ref().unwrap();
                assert!(u32::from(text[0]) >= *number, "text {number} is lost");
                assert!(*text == vec![text[0]; TEXT_SIZE], "text {number} has changed");
            }
            put(&store, LATER).await;
            store.stop().await;
        }
        Ok(())
    })
}
