//! The application's end of the channel to the driver. Clients, guards and watches each hold it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};

use crate::disk::Disk;
use crate::error::{Error, Result};
use crate::machine::{CallId, Command, LocalCopies, Response, Topic};
use crate::model::config::Config;
use crate::model::list::InstanceList;
use crate::model::status::Status;
use crate::slot::Reader;

/// Most calls that the driver has at a time. Further ones wait in their callers.
const MAX_PENDING_CALLS: usize = 4096;
/// Time after which a call goes on without its local copies, because the disk hangs.
pub(crate) const DISK_TIMEOUT: Duration = Duration::from_secs(5);

/// The result of a call that has succeeded.
#[derive(Debug)]
pub(crate) enum Reply {
    Response(Response),
    List(Reader<InstanceList>),
    Config(Reader<Option<Config>>),
}

impl Reply {
    /// The error for a reply of another call, which only a fault of this library can cause.
    pub(crate) fn unexpected(&self) -> Error {
        Error::bad_response(format!("unexpected result {self:?}"))
    }
}

/// Who waits for the result of a call.
#[derive(Debug)]
pub(crate) struct Caller {
    pub(crate) id: CallId,
    pub(crate) reply: oneshot::Sender<Result<Reply>>,
    /// Stays with the driver, so that a cancelled call keeps its place until it has ended.
    _permit: Option<OwnedSemaphorePermit>,
}

pub(crate) type Message = (Command, Option<Caller>);

/// The result of a call to come.
#[derive(Debug)]
pub(crate) struct Pending(oneshot::Receiver<Result<Reply>>);

impl Pending {
    /// Cancel safe. Must not be called again after it has returned.
    pub(crate) async fn result(&mut self) -> Result<Reply> {
        (&mut self.0).await.unwrap_or(Err(Error::Closed))
    }
}

/// The driver shuts down when the last one is dropped.
#[derive(Debug)]
pub(crate) struct Handle {
    /// Unbounded, because `Drop` cannot wait. Permits bound the calls, and each other message belongs to a guard or a watch.
    messages: mpsc::UnboundedSender<Message>,
    permits: Arc<Semaphore>,
    n_ids: AtomicU64,
    status: Arc<Mutex<Status>>,
    disk: Arc<Disk>,
}

impl Handle {
    pub(crate) fn new(
        messages: mpsc::UnboundedSender<Message>,
        status: Arc<Mutex<Status>>,
        disk: Arc<Disk>,
    ) -> Self {
        Handle {
            messages,
            permits: Arc::new(Semaphore::new(MAX_PENDING_CALLS)),
            n_ids: AtomicU64::new(0),
            status,
            disk,
        }
    }

    pub(crate) fn next_id(&self) -> u64 {
        self.n_ids.fetch_add(1, Ordering::Relaxed)
    }

    /// Waits until the driver has room for another call.
    pub(crate) async fn admit(&self) -> Option<OwnedSemaphorePermit> {
        self.permits.clone().acquire_owned().await.ok()
    }

    pub(crate) fn submit(
        &self,
        permit: Option<OwnedSemaphorePermit>,
        command: impl FnOnce(CallId) -> Command,
    ) -> Pending {
        let (id, (reply, pending)) = (CallId(self.next_id()), oneshot::channel());
        self.messages
            .send((
                command(id),
                Some(Caller {
                    id,
                    reply,
                    _permit: permit,
                }),
            ))
            .ok();
        Pending(pending)
    }

    pub(crate) fn notify(&self, command: Command) {
        self.messages.send((command, None)).ok();
    }

    pub(crate) async fn local_copies(&self, topic: &Topic) -> LocalCopies {
        if !self.disk.has_snapshots() && !self.disk.has_failover() {
            return LocalCopies::default();
        }
        let (disk, topic) = (self.disk.clone(), topic.clone());
        let loaded = tokio::time::timeout(
            DISK_TIMEOUT,
            tokio::task::spawn_blocking(move || disk.load(&topic)),
        )
        .await;
        loaded.ok().and_then(Result::ok).unwrap_or_default()
    }

    /// Adds to the error of a read why no local copy has stood in.
    pub(crate) fn explain(&self, topic: &Topic, error: Error) -> Error {
        self.disk.explain(topic, error)
    }

    pub(crate) fn status(&self) -> Status {
        let mut status = self.status.lock().clone();
        status.counters.file_errors = self.disk.n_errors();
        status
    }

    /// Waits until the driver has ended.
    pub(crate) async fn closed(&self) {
        self.messages.closed().await;
    }
}

/// One watcher of a topic. Dropping it tells the driver.
#[derive(Debug)]
pub(crate) struct Lease {
    pub(crate) handle: Arc<Handle>,
    pub(crate) topic: Topic,
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.handle.notify(Command::Unwatch(self.topic.clone()));
    }
}
