//! The task that feeds the state machine and carries out its actions, on the application's runtime. It decides nothing.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep_until, timeout};

use crate::disk::Disk;
use crate::error::{Error, Result};
use crate::handle::{Caller, DISK_TIMEOUT, Handle, Message, Reply};
use crate::machine::{
    Action, CallId, Command, Input, LinkId, Machine, RequestId, Response, Settings, Topic, Value,
};
use crate::model::config::Config;
use crate::model::list::InstanceList;
use crate::model::status::{ConnectionState, Status};
use crate::servers::ParsedServers;
use crate::slot::Writer;
use crate::transport::{Link, LinkSettings};

/// Most pushes that wait for the driver. Then the transports stop reading.
const PUSH_QUEUE: usize = 256;
/// Longest sleep. It keeps far deadlines within the range of `Instant`.
const MAX_SLEEP: Duration = Duration::from_hours(1);

/// The result of a task.
enum Finished {
    Input(Input),
    Opened(LinkId, Result<Arc<Link>>),
    Saved,
}

enum Shown {
    List(Writer<InstanceList>),
    Config(Writer<Option<Config>>),
}

pub(crate) struct Driver {
    machine: Machine,
    started: Instant,
    source: ParsedServers,
    resolve_timeout: Duration,
    link_settings: Arc<LinkSettings>,
    status: Arc<Mutex<Status>>,
    pushes: mpsc::Sender<Input>,
    tasks: JoinSet<Finished>,
    opening: BTreeMap<LinkId, AbortHandle>,
    links: BTreeMap<LinkId, Arc<Link>>,
    requests: BTreeMap<RequestId, AbortHandle>,
    /// Each with its topic, if it waits for a watch.
    callers: BTreeMap<CallId, (Caller, Option<Topic>)>,
    shown: HashMap<Topic, Shown>,
    disk: Arc<Disk>,
    /// The newest value of each topic that waits for the disk.
    unsaved: HashMap<Topic, Value>,
    is_saving: bool,
    is_stopped: bool,
}

impl Driver {
    pub(crate) fn spawn(
        runtime: &tokio::runtime::Handle,
        settings: Settings,
        source: ParsedServers,
        links: LinkSettings,
        disk: Disk,
    ) -> Handle {
        let (messages, inbox) = mpsc::unbounded_channel();
        let (pushes, pushed) = mpsc::channel(PUSH_QUEUE);
        let driver = Driver {
            resolve_timeout: settings.request_timeout * 2,
            machine: Machine::new(settings),
            started: Instant::now(),
            source,
            link_settings: Arc::new(links),
            status: Arc::default(),
            pushes,
            tasks: JoinSet::new(),
            opening: BTreeMap::new(),
            links: BTreeMap::new(),
            requests: BTreeMap::new(),
            callers: BTreeMap::new(),
            shown: HashMap::new(),
            disk: Arc::new(disk),
            unsaved: HashMap::new(),
            is_saving: false,
            is_stopped: false,
        };
        let handle = Handle::new(messages, driver.status.clone(), driver.disk.clone());
        runtime.spawn(driver.run(inbox, pushed));
        handle
    }

    async fn run(mut self, mut inbox: mpsc::UnboundedReceiver<Message>, mut pushed: mpsc::Receiver<Input>) {
        let mut has_handles = true;
        let mut timer = Box::pin(sleep_until(self.started));
        while !self.is_stopped {
            let input = tokio::select! {
                message = inbox.recv(), if has_handles => {
                    has_handles = message.is_some();
                    Some(self.accept(message.unwrap_or((Command::Shutdown(None), None))))
                }
                Some(input) = pushed.recv() => Some(input),
                Some(finished) = self.tasks.join_next() => finished.ok().and_then(|finished| self.finish(finished)),
                () = &mut timer => Some(Input::Timeout),
            };
            let Some(input) = input else { continue };
            let now = self.started.elapsed();
            self.machine.handle(now, input);
            // Before the actions, so that a caller that gets its result also sees the status that goes with it.
            self.publish_status();
            while let Some(action) = self.machine.poll_action() {
                self.act(action);
            }
            self.status.lock().counters.pending_calls = self.callers.len() as u64;
            let deadline = self.started
                + self
                    .machine
                    .next_timeout()
                    .unwrap_or(Duration::MAX)
                    .min(now + MAX_SLEEP);
            if timer.deadline() != deadline || timer.is_elapsed() {
                timer.as_mut().reset(deadline);
            }
        }
        self.callers.clear();
        self.shown.clear();
        std::mem::take(&mut self.requests)
            .into_values()
            .for_each(|task| task.abort());
        let flush = async {
            while self.is_saving
                && let Some(finished) = self.tasks.join_next().await
            {
                finished.ok().and_then(|finished| self.finish(finished));
            }
        };
        timeout(DISK_TIMEOUT, flush).await.ok();
        // The closed inbox tells `Client::shutdown` that all is released.
        drop(self);
        drop(inbox);
    }

    fn accept(&mut self, (command, caller): Message) -> Input {
        if let Some(caller) = caller {
            let topic = if let Command::Watch(_, topic, _) = &command {
                Some(topic.clone())
            } else {
                None
            };
            self.callers.insert(caller.id, (caller, topic));
        }
        Input::Command(command)
    }

    fn finish(&mut self, finished: Finished) -> Option<Input> {
        match finished {
            Finished::Input(input) => {
                if let Input::Response(id, _) = &input {
                    self.requests.remove(id);
                }
                Some(input)
            }
            Finished::Opened(id, result) => {
                self.opening.remove(&id)?;
                Some(match result {
                    Ok(link) => {
                        self.links.insert(id, link);
                        Input::Connected(id)
                    }
                    Err(error) => Input::Disconnected(id, error),
                })
            }
            Finished::Saved => {
                self.is_saving = false;
                self.save();
                None
            }
        }
    }

    fn act(&mut self, action: Action) {
        match action {
            Action::Resolve => {
                let (source, settings, limit) = (
                    self.source.clone(),
                    self.link_settings.clone(),
                    self.resolve_timeout,
                );
                self.tasks.spawn(async move {
                    let servers = timeout(limit, source.look_up(&settings.network)).await;
                    Finished::Input(Input::Resolved(servers.unwrap_or(Err(Error::Timeout))))
                });
            }
            Action::Connect(id, server) => {
                let open = Box::pin(Link::open(
                    self.link_settings.clone(),
                    id,
                    server,
                    self.pushes.clone(),
                ));
                let task = self
                    .tasks
                    .spawn(async move { Finished::Opened(id, open.await.map(Arc::new)) });
                self.opening.insert(id, task);
            }
            Action::Close(id) => {
                self.opening.remove(&id).inspect(AbortHandle::abort);
                self.links.remove(&id);
            }
            Action::Send(link, id, request) => {
                // Without its link the request times out.
                let Some(link) = self.links.get(&link).cloned() else {
                    return;
                };
                let send = async move { Finished::Input(Input::Response(id, link.send(&request).await)) };
                // Tokio aligns tasks to cache lines, and glibc before 2.38 does not reuse the hole of an aligned block for the
                // next. So the 4 KiB of this future, if inline, would stay resident for each watched service.
                self.requests.insert(id, self.tasks.spawn(Box::pin(send)));
            }
            Action::Cancel(id) => {
                self.requests.remove(&id).inspect(AbortHandle::abort);
            }
            Action::Done(id, result) => self.reply(id, result),
            Action::Show(topic, value) => self.show(topic, value),
            Action::Forget(topic) => {
                self.shown.remove(&topic);
            }
            Action::Save(topic, value) => {
                if self.disk.has_snapshots() {
                    self.unsaved.insert(topic, value);
                    self.save();
                }
            }
            Action::ScanFailover(topics) => {
                let disk = self.disk.clone();
                self.tasks
                    .spawn_blocking(move || Finished::Input(Input::Scanned(disk.scan(topics))));
            }
            Action::Stop => self.is_stopped = true,
        }
    }

    fn reply(&mut self, id: CallId, result: Result<Response>) {
        let Some((caller, topic)) = self.callers.remove(&id) else {
            return;
        };
        let reply = result.map(|response| match topic.and_then(|topic| self.shown.get(&topic)) {
            Some(Shown::List(writer)) => Reply::List(writer.reader()),
            Some(Shown::Config(writer)) => Reply::Config(writer.reader()),
            None => Reply::Response(response),
        });
        caller.reply.send(reply).ok();
    }

    fn show(&mut self, topic: Topic, value: Value) {
        let new = match (self.shown.get(&topic), value) {
            (Some(Shown::List(writer)), Value::List(list)) => return writer.set(list),
            (Some(Shown::Config(writer)), Value::Content(config)) => return writer.set(Arc::new(config)),
            (_, Value::List(list)) => Shown::List(Writer::new(list)),
            (_, Value::Content(config)) => Shown::Config(Writer::new(Arc::new(config))),
        };
        self.shown.insert(topic, new);
    }

    /// Writes one batch of snapshots at a time, so that an older value never replaces a newer one.
    fn save(&mut self) {
        if self.is_saving || self.unsaved.is_empty() {
            return;
        }
        self.is_saving = true;
        let (disk, batch) = (self.disk.clone(), std::mem::take(&mut self.unsaved));
        self.tasks.spawn_blocking(move || {
            batch.iter().for_each(|(topic, value)| disk.save(topic, value));
            Finished::Saved
        });
    }

    fn publish_status(&self) {
        let mut counters = self.machine.counters();
        counters.pending_calls = self.callers.len() as u64;
        *self.status.lock() = Status {
            connection: self.machine.connection(),
            counters,
        };
    }
}

impl Drop for Driver {
    /// Also runs when the runtime ends.
    fn drop(&mut self) {
        self.status.lock().connection = ConnectionState::Closed;
    }
}
