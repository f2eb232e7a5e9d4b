//! Runs the replicated store beside the node, on a thread of its own, so that neither delays the other.
//!
//! The node does not wait for the store: the files are opened while the node begins to serve.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use rollcall_consensus::{
    Failure, LOG_GROWTH, OpenError, Role, SendError, Sending, Settings, Status, Store, StoreProblemKind,
    Transport,
};
use rollcall_core::Count;
use rollcall_platform::supervision::SUPERVISOR;
use rollcall_runtime::executor::Executor;
use rollcall_settings::Config;
use rollcall_settings::data_dir_names::FileNames;
use smol_str::SmolStr;
use tokio::runtime::{Handle, Runtime};
use tokio::sync::oneshot;
use tokio_util::task::AbortOnDropHandle;
use tracing::error;

use crate::discovery::member_list::{lag, listed};
use crate::peers::Peers;

/// Longest time to end the store.
const STOP_LIMIT: Duration = Duration::from_secs(3);

/// Pause after the files could not be opened.
const RETRY: Duration = Duration::from_secs(1);

/// Reason why the store does not start or go on.
#[derive(Debug, thiserror::Error)]
pub enum StoreStartError {
    /// The files cannot be used.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The operating system gives no thread or no random number.
    #[error("cannot start the replicated store: {0}")]
    System(#[from] std::io::Error),
    /// The store has stopped by itself.
    #[error("the replicated store has stopped: {0}")]
    Stopped(#[from] Failure),
}

/// The running store.
pub struct ReplicatedStore {
    store: Store,
    /// `None` when nothing is kept on disk.
    runtime: Option<Runtime>,
    failed: oneshot::Receiver<StoreStartError>,
}

/// A node without other members.
struct Alone;

impl Transport for Alone {
    fn send(&self, _: &str, _: bytes::Bytes) -> Sending {
        Box::pin(async { Err(SendError::new("this node runs alone")) })
    }
}

/// Sends all messages from the runtime of the store. A connection that the request of a client has opened would stay on the
/// workers, and delay the Raft messages that use it later.
struct StoreTransport {
    peers: Peers,
    runtime: Handle,
    exec: Executor,
}

impl Transport for StoreTransport {
    fn send(&self, address: &str, message: bytes::Bytes) -> Sending {
        let sending = self.peers.send(address, message);
        if Handle::current().id() == self.runtime.id() {
            return sending;
        }
        let task = AbortOnDropHandle::new(self.runtime.spawn(sending));
        Box::pin(async move { task.await.map_err(SendError::new)? })
    }

    fn serves_alone(&self, address: &str) -> BoxFuture<'static, bool> {
        self.peers.serves_alone(address)
    }

    fn is_congested(&self) -> bool {
        self.exec.node().overload.is_congested()
    }
}

impl ReplicatedStore {
    /// Begins to open `store` for the node of `exec`, if the settings have a data directory.
    ///
    /// # Errors
    /// There is no thread or no random number.
    pub fn start(
        config: &Config,
        members: &[SmolStr],
        exec: &Executor,
        store: Store,
        peers: Option<&Peers>,
    ) -> Result<Self, StoreStartError> {
        let (report, failed) = oneshot::channel();
        let Some(dir) = &config.data_dir else {
            return Ok(ReplicatedStore {
                store,
                runtime: None,
                failed,
            });
        };
        let seed = getrandom::u64().map_err(std::io::Error::other)?;
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime
            .worker_threads(1)
            .thread_name("rollcall-store")
            .enable_all()
            .build()?;
        let transport: Arc<dyn Transport> = match peers {
            Some(peers) => Arc::new(StoreTransport {
                peers: peers.clone(),
                runtime: runtime.handle().clone(),
                exec: exec.clone(),
            }),
            None => Arc::new(Alone),
        };
        let names = FileNames::new(dir, config.address(config.port));
        let settings = Settings {
            dir: names.replicated_store(),
            address: config.node.self_address.to_string(),
            cluster: config.node.cluster_name.to_string(),
            listed: listed(members, &config.member_source),
            expected_members: config.expected_members,
            list_lag: lag(&config.member_source),
            log_growth: LOG_GROWTH,
            seed,
        };
        // Single nodes may share a directory without listing each other. `first_start::check` has checked those.
        if config.is_cluster() || config.expected_members > Some(1) {
            let mut strange = names.strange_data(members).into_iter();
            if let Some(unread) = strange.find(|data| data.own == settings.dir) {
                store.set_unread_store(unread.path);
            }
        }
        let opening = store.clone();
        runtime.spawn(SUPERVISOR.job("opening the store", async move {
            let opened = open(&opening, settings, transport).await;
            if let Err(error) = opened {
                let _ = report.send(error); // The process ends already.
            }
        }));
        let status = store.clone();
        exec.sources()
            .add(move |_, out| add_metrics(&status.status(), out));
        Ok(ReplicatedStore {
            store,
            runtime: Some(runtime),
            failed,
        })
    }

    /// Completes when the files cannot be used or the store has stopped by itself, and the process must end.
    #[inline(never)]
    pub fn failed(&mut self) -> BoxFuture<'_, StoreStartError> {
        Box::pin(async move {
            tokio::select! {
                Ok(error) = &mut self.failed => error,
                failure = self.store.failed() => failure.into(),
            }
        })
    }

    /// Ends the store, and closes its files.
    #[inline(never)]
    pub fn stop(mut self) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            if let Some(runtime) = self.runtime.take() {
                let store = self.store.clone();
                let ended = runtime.spawn(async move { store.stop().await });
                let _ = tokio::time::timeout(STOP_LIMIT, ended).await; // All acknowledged data are on disk already.
                runtime.shutdown_background();
            }
        })
    }
}

/// Opens the files. Tries again while the disk is full or does not work, because the node serves already.
async fn open(
    store: &Store,
    settings: Settings,
    transport: Arc<dyn Transport>,
) -> Result<(), StoreStartError> {
    let mut is_told = false;
    loop {
        let error = match store.start(settings.clone(), transport.clone()).await {
            Err(error @ OpenError::Io { .. }) => error,
            opened => return Ok(opened?),
        };
        if !is_told {
            error!(%error, "cannot open the replicated store; persistent data are missing until this works");
            is_told = true;
        }
        tokio::time::sleep(RETRY).await;
    }
}

fn add_metrics(status: &Status, out: &mut rollcall_core::Metrics) {
    let size = |number: u64| usize::try_from(number).unwrap_or(usize::MAX);
    out.flag(
        "rollcall_replicated_leads",
        "1 while this node orders the writes of the replicated store",
        status.role == Role::Leader,
    );
    out.flag(
        "rollcall_replicated_has_leader",
        "1 while this node hears a leader of the replicated store; otherwise persistent data cannot change",
        status.leader.is_some(),
    );
    out.gauge(
        "rollcall_replicated_members",
        "Members of the replicated store",
        status.members.len(),
    );
    out.gauge(
        "rollcall_replicated_members_stalled",
        "Members that answer this node as their leader, but have made no progress for 10 s",
        status.members.iter().filter(|member| member.stalled).count(),
    );
    out.gauge(
        "rollcall_replicated_members_compared",
        "Other members whose replicas this node has found equal within five minutes, or different",
        status
            .members
            .iter()
            .filter(|member| member.equal.is_some())
            .count(),
    );
    let mut kinds = status.typed_problems.iter().map(|problem| problem.classify().0);
    out.flag("rollcall_replicated_diverged", "1 while the replica of this node differs from that of another member, or has writes that the leader lacks", kinds.any(|kind| kind == StoreProblemKind::Diverged));
    out.counter(
        "rollcall_replicated_messages_failed",
        "Entries, heartbeats and pieces of snapshots that this node has sent as the leader and a member has not taken",
        &Count::of(size(status.failed_messages)),
    );
    out.counter(
        "rollcall_replicated_messages_rejected",
        "Messages of the store from an unlisted node, from another cluster, or from a copy of a member",
        &Count::of(size(status.rejected_messages)),
    );
    out.gauge(
        "rollcall_replicated_problems",
        "Problems of the replicated store that rollcall store describes",
        status.problems.len(),
    );
    out.gauge(
        "rollcall_replicated_applied",
        "Position in the log up to which this node has applied the replicated store",
        size(status.applied),
    );
    out.gauge(
        "rollcall_replicated_log_bytes",
        "Size of the log of the replicated store on disk",
        size(status.log_bytes),
    );
    out.gauge(
        "rollcall_replicated_writes_waiting",
        "Writes at this node that wait for the replicated store",
        size(status.writes.waiting),
    );
    out.counter(
        "rollcall_replicated_writes",
        "Writes at this node that the replicated store has acknowledged",
        &Count::of(size(status.writes.done)),
    );
    out.counter(
        "rollcall_replicated_writes_failed",
        "Writes at this node that the replicated store has refused or not answered in time",
        &Count::of(size(status.writes.failed)),
    );
}
