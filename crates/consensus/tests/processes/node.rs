//! One node as a process. Members and the test reach it by a socket in its directory.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use rollcall_consensus::{
    Change, ConfiguredMembers, LOG_GROWTH, SendError, Sending, Settings, Store, Transport, Update,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::watch;

use crate::clients::CONTESTED;

/// First byte of a question: from a member, a write, or all data.
pub(crate) const MEMBER: u8 = 0;
pub(crate) const WRITE: u8 = 1;
pub(crate) const READ: u8 = 2;
/// Who leads.
pub(crate) const LEADER: u8 = 3;
/// The newest version that readers see.
pub(crate) const NEWEST: u8 = 4;
/// One byte for each member of the group: 1 if it votes, else 0.
pub(crate) const VOTES: u8 = 5;

/// Sends a question to the node in `dir`.
pub(crate) async fn ask(dir: &Path, kind: u8, body: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut stream = UnixStream::connect(dir.join("socket")).await?;
    stream.write_all(&[&[kind], body].concat()).await?;
    stream.shutdown().await?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await?;
    match answer.is_empty() {
        true => Err(std::io::ErrorKind::UnexpectedEof.into()),
        false => Ok(answer),
    }
}

/// Addresses of members are names of their directories.
struct Sockets(PathBuf);

impl Transport for Sockets {
    fn send(&self, address: &str, message: Bytes) -> Sending {
        let dir = self.0.join(address);
        Box::pin(async move {
            let answer = ask(&dir, MEMBER, &message).await;
            answer.map(Bytes::from).map_err(SendError::new)
        })
    }
}

/// Runs the node in `dir`, whose members are in the directories beside it.
pub(crate) async fn run(dir: &Path) {
    let all = dir.parent().unwrap();
    let members: BTreeSet<String> = ["0", "1", "2"].map(String::from).into();
    let settings = Settings {
        dir: dir.join("store"),
        address: dir.file_name().unwrap().to_str().unwrap().into(),
        listed: ConfiguredMembers {
            members,
            is_binding: true,
            without_self: None,
        },
        cluster: "production".into(),
        expected_members: None,
        list_lag: std::time::Duration::ZERO,
        log_growth: LOG_GROWTH,
        seed: fastrand::u64(..),
    };
    let store = Store::unopened();
    let _ = std::fs::remove_file(dir.join("socket"));
    let listener = UnixListener::bind(dir.join("socket")).unwrap();
    store
        .start(settings, Arc::new(Sockets(all.to_owned())))
        .await
        .unwrap();
    let (shown, newest) = watch::channel(None);
    tokio::spawn(follow(store.clone(), shown));
    loop {
        let (stream, _) = listener.accept().await.unwrap();
        tokio::spawn(serve(store.clone(), *newest.borrow(), stream));
    }
}

async fn serve(store: Store, newest: Option<u64>, mut stream: UnixStream) -> std::io::Result<()> {
    let mut question = Vec::new();
    stream.read_to_end(&mut question).await?;
    let Some((kind, body)) = question.split_first() else {
        return Ok(());
    };
    let answer = match *kind {
        MEMBER => store.receive(body, &|_| true).await.to_vec(),
        WRITE => write(&store, body).await,
        NEWEST => newest.map_or(Vec::new(), |version| version.to_le_bytes().into()),
        VOTES => Vec::from_iter(store.status().members.iter().map(|it| u8::from(it.votes))),
        LEADER => store
            .status()
            .leader
            .unwrap_or_else(|| "none".into())
            .into_bytes(),
        _ => read(&store).await,
    };
    stream.write_all(&answer).await
}

/// Does a command. Answers nothing when the write fails.
async fn write(store: &Store, command: &[u8]) -> Vec<u8> {
    let done = store
        .write(postcard::from_bytes::<rollcall_consensus::Command>(command).unwrap())
        .await;
    done.map_or(Vec::new(), |outcome| postcard::to_vec(&outcome).unwrap())
}

/// Follows the store as a server does. Shows the newest version among the instances that nobody deletes.
async fn follow(store: Store, shown: watch::Sender<Option<u64>>) {
    let (mut changes, mut newest, mut is_complete) = (store.changes(), 0, false);
    while let Some(update) = changes.next().await {
        match update {
            Update::Reload => (newest, is_complete) = (0, false),
            Update::Complete => is_complete = true,
            Update::Changes(changes) => {
                for change in changes {
                    if let Change::Instance(change) = change
                        && !change.key.service.starts_with(CONTESTED)
                    {
                        newest = newest.max(change.now.unwrap().version);
                    }
                }
            }
        }
        if is_complete {
            shown.send_replace(Some(newest));
        }
    }
}

/// All names with their versions, one in each line.
async fn read(store: &Store) -> Vec<u8> {
    let (mut changes, mut found) = (store.changes(), String::from("\n"));
    loop {
        match changes.next().await {
            Some(Update::Changes(changes)) => {
                for change in changes {
                    let Change::Instance(change) = change else {
                        continue;
                    };
                    let version = change.now.map_or(0, |row| row.version);
                    found += &format!("{} {version}\n", change.key.service);
                }
            }
            Some(Update::Complete) | None => return found.into_bytes(),
            Some(Update::Reload) => {}
        }
    }
}
