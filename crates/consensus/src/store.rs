//! What the rest of the program calls.

mod disk;
mod starting;

use std::borrow::Borrow;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use rollcall_os::files::absolute;
use tokio::sync::SetOnce;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tracing::info;

use crate::catching_up::CatchingUp;
use crate::condition::{self, Condition};
use crate::configured_members::ConfiguredMembers;
use crate::damage::OpenError;
use crate::error::{Failure, ReadError, StoreError};
use crate::local_faults::LocalFaults;
use crate::membership::MembershipError;
use crate::messages::{IdentityState, RpcRequest, RpcResponse, decode, encode};
use crate::parts::conditions::{self, Subject};
use crate::parts::{Command, Outcome, PartCommand, bridge, secrets, users};
use crate::progress::Progress;
use crate::raft_node::{RaftNode, StoredParts, raft_config};
use crate::raft_peers::{IsSender, RaftPeers, Transport};
use crate::raft_types::{NodeId, address_in};
use crate::replication::Replication;
use crate::settings::Settings;
use crate::state::{Contents, Raft, Reader};
use crate::status::{self, Status};
use crate::tables::{ReadRows, RowsError};
use crate::writes::Writes;
use crate::{
    directory, elections, log_conflict, membership, newer_users, restart, rpc_handler, stopping, tasks,
};

/// Longest time for the leader to remove a member.
const REMOVE_TIMEOUT: Duration = Duration::from_secs(20);

/// Longest time for which a write waits until the files are open.
const OPEN_TIMEOUT: Duration = Duration::from_millis(100);

/// The replicated store of this node. Clones are cheap.
#[derive(Clone)]
pub struct Store(Arc<Shared>);

struct Shared {
    /// Unset until the files are open. `None`: this node keeps nothing on disk.
    running: SetOnce<Option<Running>>,
    /// See [`Store::set_unread_store`].
    unread_store: Mutex<Option<PathBuf>>,
    listed: Arc<ArcSwap<ConfiguredMembers>>,
    /// Why the last attempt to open the files has failed.
    open_error: Mutex<Option<String>>,
}

struct Running {
    node: Arc<RaftNode>,
    catching_up: Arc<CatchingUp>,
    writes: Writes,
    tasks: Mutex<JoinSet<()>>,
}

impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let id = self.running().map(|running| running.node.id());
        f.debug_tuple("Store").field(&id).finish()
    }
}

impl Store {
    /// The store of a node that keeps nothing on disk. Refuses every write, and is empty.
    pub fn off() -> Store {
        Store::new(SetOnce::new_with(Some(None)))
    }

    /// A store that waits for [`Store::start`].
    pub fn unopened() -> Store {
        Store::new(SetOnce::new())
    }

    fn new(running: SetOnce<Option<Running>>) -> Store {
        let listed = Arc::default();
        Store(Arc::new(Shared {
            running,
            unread_store: Mutex::default(),
            listed,
            open_error: Mutex::default(),
        }))
    }

    fn why_unopened(&self) -> String {
        let error = self.0.open_error.lock().clone();
        error.unwrap_or_else(|| ReadError::Opening.to_string())
    }

    /// Opens the files of this node, and takes part in the group. Its tasks run on the current runtime. Call this once.
    ///
    /// # Errors
    /// [`OpenError`], with the file and the way out.
    #[inline(never)]
    pub fn start(
        &self,
        settings: Settings,
        transport: Arc<dyn Transport>,
    ) -> BoxFuture<'_, Result<(), OpenError>> {
        Box::pin(async move {
            let mut random = fastrand::Rng::with_seed(settings.seed);
            let new_id = random.u64(1..);
            let faults = LocalFaults::default();
            let opened = directory::open(&settings, new_id, &faults).await;
            *self.0.open_error.lock() = opened.as_ref().err().map(OpenError::to_string);
            let (identity, mut log, mut state, levels) = opened?;
            let membership = restart::prepare(&settings, identity.id(), &mut log, &mut state).await;
            let membership = membership.map_err(|error| OpenError::Raft(error.to_string()))?;
            let identity_state = match address_in(membership.membership(), identity.id()) {
                Some(former) if former != settings.address => IdentityState::Checking,
                _ => IdentityState::Original,
            };
            let identity = Arc::new(identity);
            let replication = Replication {
                peers: RaftPeers::new(
                    transport,
                    identity.clone(),
                    settings.cluster.clone(),
                    identity_state,
                ),
                log: log.clone(),
                state: state.clone(),
                faults,
                progress: Progress::default(),
                leaving: Arc::default(),
            };
            let config = Arc::new(raft_config());
            let raft = Raft::new(identity.id(), config, replication.clone(), log.clone(), state).await;
            let raft = raft.map_err(|error| OpenError::Raft(error.to_string()))?;
            replication.state.note_started();
            info!(id = format!("{:016x}", identity.id()), dir = %absolute(&settings.dir).display(), "store");
            self.set_first_listed(settings.listed.clone());
            let node = Arc::new(RaftNode::new(
                &settings,
                self.0.listed.clone(),
                self.0.unread_store.lock().clone(),
                raft,
                replication,
                StoredParts {
                    identity,
                    log,
                    saved_levels: levels,
                    membership_at_start: membership,
                },
            ));
            if log_conflict::is_recorded(&settings.dir).await {
                log_conflict::suspend(&node).await;
            }
            let (writes, writing) = Writes::start(node.clone(), random.u64(..));
            let catching_up = Arc::<CatchingUp>::default();
            let tasks = Mutex::new(tasks::spawn(
                &node,
                writing.boxed(),
                catching_up.clone(),
                settings.log_growth,
                random,
            ));
            let set = self.0.running.set(Some(Running {
                node,
                catching_up,
                writes,
                tasks,
            }));
            set.map_err(|_| OpenError::Raft("it runs already".into()))
        })
    }

    /// Takes the list of the settings, unless a newer one has come while the files were opened.
    fn set_first_listed(&self, first: ConfiguredMembers) {
        let first = Arc::new(first);
        self.0.listed.rcu(|listed| match listed.members.is_empty() {
            true => first.clone(),
            false => listed.clone(),
        });
    }

    /// Completes when the store has stopped by itself, for good. Then the node must stop to serve, because its data get
    /// old. A full or hanging disk is no such failure.
    #[inline(never)]
    pub fn failed(&self) -> BoxFuture<'_, Failure> {
        Box::pin(async move {
            match self.0.running.wait().await {
                Some(running) => running.node.faults.failed().await.clone(),
                None => std::future::pending().await,
            }
        })
    }

    /// Completes when [`Status::behind`] has this value while the store runs.
    #[inline(never)]
    pub fn wait_until_behind(&self, is_behind: bool) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let Some(running) = self.0.running.wait().await else {
                return std::future::pending().await;
            };
            let mut state = running.node.is_behind.subscribe();
            let _ = state.wait_for(|state| *state == is_behind).await; // The sender lives as long as the store.
        })
    }

    /// The term in which this node leads, while a majority follows it.
    pub fn led_term(&self) -> Option<u64> {
        self.running()?.node.led_term()
    }

    /// Completes when this node has won an election, and has heard of no later one. [`Store::led_term`] says whether a
    /// majority still follows it.
    #[inline(never)]
    pub fn wait_until_elected(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            match self.0.running.wait().await {
                Some(running) => running.node.leading().await,
                None => std::future::pending().await,
            }
        })
    }

    /// Does `command` at all nodes. Answers when this node has applied it and all readers of [`Store::changes`] have
    /// taken it in. Waits for 2.5 s at most, unless a write of megabytes makes progress.
    ///
    /// # Errors
    /// [`StoreError`]. After [`StoreError::NoLeader`] the write may still take effect, but only once.
    ///
    /// # Cancellation
    /// The write may still take effect.
    pub async fn write(&self, command: impl Borrow<Command>) -> Result<Outcome, StoreError> {
        self.write_borrowed(command.borrow()).await
    }

    /// Does the command of one part as [`Store::write`] does, and returns the outcome of that part.
    ///
    /// # Errors
    /// As [`Store::write`].
    pub async fn execute<C: PartCommand>(&self, command: C) -> Result<C::Outcome, StoreError> {
        let outcome = self.write_borrowed(&command.into()).await?;
        C::outcome(outcome).ok_or(StoreError::WrongOutcome)
    }

    #[inline(never)]
    fn write_borrowed<'a>(&'a self, command: &'a Command) -> BoxFuture<'a, Result<Outcome, StoreError>> {
        Box::pin(async move {
            match timeout(OPEN_TIMEOUT, self.0.running.wait()).await {
                Ok(Some(running)) => match condition::write(&running.writes, command).await? {
                    Outcome::Changed => Err(StoreError::Changed),
                    Outcome::Bridge(bridge::Outcome::Running) => Err(StoreError::Bridged),
                    Outcome::Secrets(secrets::Outcome::BrokenReference) => Err(StoreError::BrokenReference),
                    Outcome::Secrets(secrets::Outcome::BesideBridge) => Err(StoreError::SecretsBesideBridge),
                    outcome => Ok(outcome),
                },
                Ok(None) => Err(StoreError::Off),
                Err(_) => Err(StoreError::NoLeader(self.why_unopened())),
            }
        })
    }

    /// Waits until this node has applied everything that was acknowledged before, and all readers of
    /// [`Store::changes`] have taken it in. Waits for 2.5 s at most.
    ///
    /// # Errors
    /// [`StoreError`].
    #[inline(never)]
    pub fn catch_up(&self) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(async move {
            match timeout(OPEN_TIMEOUT, self.0.running.wait()).await {
                Ok(Some(running)) => running.catching_up.run(&running.node).await,
                Ok(None) => Err(StoreError::Off),
                Err(_) => Err(StoreError::NoLeader(self.why_unopened())),
            }
        })
    }

    /// Reads rows of this moment, on a thread for blocking work. [`parts`](crate::parts) has the functions for `read`.
    ///
    /// Do no other I/O in `read`: its error would count as a fault of the disk, and its wait can hold up writes. Use
    /// [`Store::contents`] for such work.
    ///
    /// # Errors
    /// The reason why the file cannot be read, or is not open yet.
    pub async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn ReadRows) -> Result<T, RowsError> + Send + 'static,
    ) -> Result<T, StoreError> {
        match self.0.running.get() {
            Some(Some(running)) => running
                .node
                .state
                .read(read)
                .await
                .map_err(|error| StoreError::Unreadable(error.to_string())),
            Some(None) => Err(StoreError::Off),
            None => Err(StoreError::NoLeader(self.why_unopened())),
        }
    }

    /// The present state of a subject, as a condition. The readers of [`Store::changes`] then have at least that state.
    /// `None` while a member does not know conditions.
    ///
    /// # Errors
    /// As [`Store::catch_up`].
    #[inline(never)]
    pub fn condition(&self, subject: Subject) -> BoxFuture<'_, Result<Option<Condition>, StoreError>> {
        Box::pin(async move {
            match self
                .running()
                .filter(|_| self.check_level(conditions::LEVEL).is_ok())
            {
                Some(running) => Condition::read(running.node.clone(), subject).await.map(Some),
                None => Ok(None),
            }
        })
    }

    /// Checks whether this node has a store at all.
    ///
    /// # Errors
    /// [`StoreError::Off`].
    pub fn check(&self) -> Result<(), StoreError> {
        match self.0.running.get() {
            Some(None) => Err(StoreError::Off),
            _ => Ok(()),
        }
    }

    /// Everything that the store of this node holds at this moment, for a backup or an export. Never holds up writes.
    ///
    /// # Errors
    /// The reason why the file cannot be read, or is not open yet.
    #[inline(never)]
    pub fn contents(&self) -> BoxFuture<'_, Result<Contents, ReadError>> {
        Box::pin(async move {
            match self.0.running.get() {
                Some(Some(running)) => running.node.state.contents().await.map_err(ReadError::Rows),
                Some(None) => Ok(Contents::empty()),
                None => Err(ReadError::Opening),
            }
        })
    }

    /// The random number that all members of this store share; `None` while this node is in no group.
    pub fn group_number(&self) -> Option<u64> {
        Some(self.running()?.node.identity.group()?.number)
    }

    /// [`Store::group_number`] in the form by which other clusters know this one.
    pub fn cluster_id(&self) -> Option<String> {
        self.group_number().map(|number| format!("{number:016x}"))
    }

    /// All rows about users of another member, if one has a newer version than `known`. Needs no leader.
    #[inline(never)]
    pub fn newer_users(&self, known: u64) -> BoxFuture<'_, Option<Vec<users::Row>>> {
        Box::pin(async move { newer_users::fetch(&self.running()?.node, known).await })
    }

    /// The levels of commands that the other members have said last, as far as they are on the disk, sorted.
    pub fn saved_levels(&self) -> Vec<u8> {
        let running = self.0.running.get().and_then(Option::as_ref);
        let levels = running.map(|running| running.node.saved_levels.get());
        let mut levels: Vec<_> = levels.unwrap_or_default().into_values().collect();
        levels.sort_unstable();
        levels
    }

    /// Checks that all members know a level, for a value that a command carries as text.
    ///
    /// # Errors
    /// As a write of a command of this level.
    pub fn check_level(&self, level: u8) -> Result<(), StoreError> {
        match self.0.running.get() {
            _ if level <= crate::command_levels::OLDEST => Ok(()),
            Some(Some(running)) => running.node.check_level(level),
            Some(None) => Err(StoreError::Off),
            None => Err(StoreError::NoLeader(self.why_unopened())),
        }
    }

    /// The state of the store, for operators.
    pub fn status(&self) -> Status {
        match self.0.running.get() {
            Some(Some(running)) => status::of(&running.node, running.writes.figures()),
            Some(None) => Status::default(),
            None => Status::unopened(self.why_unopened()),
        }
    }

    /// Sets the members that the settings name now.
    pub fn set_listed(&self, listed: ConfiguredMembers) {
        self.0.listed.store(Arc::new(listed));
    }

    /// Answers a message of another member. See [`Transport::send`].
    #[inline(never)]
    pub fn receive<'a>(&'a self, message: &'a [u8], is_sender: IsSender<'a>) -> BoxFuture<'a, Bytes> {
        Box::pin(async move {
            let response = match (self.running(), decode(message)) {
                (Some(running), Ok(envelope)) => {
                    rpc_handler::handle(&running.node, &running.writes, envelope, is_sender).await
                }
                (None, _) => RpcResponse::Refused("this member has no store, or is still opening it".into()),
                (_, Err(reason)) => RpcResponse::refused(reason),
            };
            encode(&response).unwrap_or_default()
        })
    }

    /// Removes the member with this id from the group, for ever.
    ///
    /// # Errors
    /// [`MembershipError`].
    #[inline(never)]
    pub fn remove(&self, id: NodeId) -> BoxFuture<'_, Result<(), MembershipError>> {
        Box::pin(async move {
            let node = &self.running().ok_or(MembershipError::Off)?.node;
            let leader = node.leader().ok_or(MembershipError::NoLeader)?;
            if leader == node.id() {
                return membership::remove(node, id).await;
            }
            match node
                .ask_leader(leader, RpcRequest::Remove(id), REMOVE_TIMEOUT)
                .await
            {
                Ok(RpcResponse::Yes) => Ok(()),
                Ok(_) => Err(MembershipError::LeaderChanged),
                Err(error) => Err(MembershipError::Unanswered(error)),
            }
        })
    }

    /// Prepares a graceful shutdown. Hands the vote of this node to a learner if one can take it, for at most 20 s. Then gives up
    /// the lead, and waits until another member has it. The node still takes writes.
    #[inline(never)]
    pub fn hand_over(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Some(running) = self.running() {
                stopping::hand_over(&running.node).await;
            }
        })
    }

    /// Lets another member lead, if one can. Unlike after [`Store::hand_over`], this node may be elected again.
    #[inline(never)]
    pub fn step_down(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Some(running) = self.running() {
                elections::step_down(&running.node).await;
            }
        })
    }

    /// Ends all tasks, and closes the files.
    #[inline(never)]
    pub fn stop(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let Some(running) = self.running() else {
                return;
            };
            let mut tasks = std::mem::take(&mut *running.tasks.lock());
            tasks.shutdown().await;
            let _ = running.node.raft.shutdown().await; // Fails only when a task has panicked, which is in the log.
            running.node.log.close().await;
            running.node.state.close().await;
        })
    }

    fn running(&self) -> Option<&Running> {
        self.0.running.get()?.as_ref()
    }

    /// Stops the store for good, because its rows cannot be read.
    pub(crate) fn fail(&self, error: &dyn std::error::Error) {
        if let Some(running) = self.running() {
            running.node.state.fail(error);
        }
    }

    /// A reader of all data, when the files are open. `None`: there are none.
    pub(crate) async fn reader(&self) -> Option<Reader> {
        let running = self.0.running.wait().await.as_ref()?;
        Some(running.node.state.reader())
    }
}
