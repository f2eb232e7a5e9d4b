//! What a node does with files that a crash or a bad disk has changed.

use std::fs::OpenOptions;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rollcall_consensus::{LOG_GROWTH, OpenError, SendError, Sending, Settings, Store, Transport};

use crate::net::{Cluster, copy, put, read};

struct Alone;

impl Transport for Alone {
    fn send(&self, _: &str, _: bytes::Bytes) -> Sending {
        Box::pin(async { Err(SendError::new("nobody")) })
    }
}

pub(crate) async fn open(cluster: &Cluster) -> Result<Store, OpenError> {
    let settings = Settings {
        dir: cluster.dir(0),
        address: "node0:1".into(),
        listed: cluster.listed(),
        cluster: "production".into(),
        expected_members: None,
        list_lag: std::time::Duration::ZERO,
        log_growth: LOG_GROWTH,
        seed: 1,
    };
    let store = Store::unopened();
    store.start(settings, Arc::new(Alone)).await.map(|()| store)
}

/// A stopped node with some data.
async fn stopped() -> Cluster {
    let cluster = Cluster::start(1).await;
    cluster.settled(&[0]).await;
    for name in ["a", "b", "c"] {
        put(&cluster.store(0), name, &[7; 2_000]).await;
    }
    cluster.kill(0).await;
    cluster
}

fn log(cluster: &Cluster) -> PathBuf {
    cluster.dir(0).join("log/0000000000000001.log")
}

pub(crate) fn flip(path: &Path, at: u64) {
    let file = OpenOptions::new().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, at).unwrap();
    file.write_all_at(&[byte[0] ^ 1], at).unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_torn_last_record_is_cut_off() {
    let cluster = stopped().await;
    let file = OpenOptions::new().write(true).open(log(&cluster)).unwrap();
    let length = file.metadata().unwrap().len();
    // What a power cut leaves of a record that was not synced.
    file.set_len(length + 700).unwrap();
    let store = open(&cluster).await.unwrap();
    assert_eq!(read(&store).await.len(), 3);
    put(&store, "d", b"1").await;
    store.stop().await;
    assert_eq!(read(&open(&cluster).await.unwrap()).await.len(), 4);
}

#[tokio::test(start_paused = true)]
async fn any_other_damage_stops_the_start_and_names_the_file_and_the_way_out() {
    for name in ["log", "identity", "state.redb"] {
        let cluster = stopped().await;
        let path = match name {
            "log" => log(&cluster),
            name => cluster.dir(0).join(name),
        };
        let length = path.metadata().unwrap().len();
        match name {
            "state.redb" => {
                let file = OpenOptions::new().write(true).open(&path).unwrap();
                file.write_all_at(&vec![0x5a; length as usize / 2], length / 4)
                    .unwrap();
            }
            _ => flip(&path, length / 2),
        }
        let error = open(&cluster).await.unwrap_err().to_string();
        assert!(error.contains(&path.display().to_string()), "{error}");
        let way_out = format!("move the directory {} away", cluster.dir(0).display());
        assert!(error.contains(&way_out), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_missing_log_is_damage() {
    let cluster = stopped().await;
    std::fs::remove_dir_all(cluster.dir(0).join("log")).unwrap();
    let error = open(&cluster).await.unwrap_err().to_string();
    assert!(error.contains("the files of the log are missing"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_second_process_cannot_use_the_files() {
    let cluster = Cluster::start(1).await;
    let error = open(&cluster).await.unwrap_err().to_string();
    assert!(error.contains("in use by another process"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn files_that_are_lost_or_shortened_after_a_crash_stop_the_start() {
    type Damage = fn(&Path) -> std::io::Result<()>;
    let remove: Damage = |path| std::fs::remove_file(path);
    let shorten: Damage = |path| {
        OpenOptions::new()
            .write(true)
            .open(path)?
            .set_len(path.metadata()?.len() / 2)
    };
    let running = Cluster::start(1).await;
    for name in ["a", "b", "c"] {
        put(&running.store(0), name, &[7; 2_000]).await;
    }
    for (name, damage) in [
        ("log/0000000000000001.log", shorten),
        ("log/0000000000000001.log", remove),
        ("log", |path| std::fs::remove_dir_all(path)),
        ("identity", remove),
    ] {
        let crashed = Cluster::stopped(1, 1, tempfile::tempdir().unwrap());
        copy(&running.dir(0), &crashed.dir(0));
        damage(&crashed.dir(0).join(name)).unwrap();
        for _start in 0..2 {
            let error = open(&crashed).await.unwrap_err().to_string();
            assert!(error.contains(&format!("{name} is damaged")), "{error}");
        }
    }
}
