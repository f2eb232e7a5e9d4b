//! A client that behaves like official SDKs when it loses its server: it connects to the next server, registers again
//! and subscribes again. A test can have hundreds of them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use crate::applications::{Applications, Hosts, Message};
use crate::client::{Client, ClientOptions};
use crate::model::{Instance, List, Service};
use crate::ports::GRPC_OFFSET;
use crate::speed;

/// Pause after a failed attempt to use a server.
const RETRY: Duration = Duration::from_millis(100);
/// After this silence the client asks whether its server lives. It waits for the answer as long.
const HEALTH_CHECK: Duration = Duration::from_secs(3);

/// A reconnecting client.
#[derive(Debug)]
pub struct SdkClient {
    shared: Arc<Shared>,
    task: JoinHandle<()>,
}

#[derive(Debug)]
struct Shared {
    servers: Vec<SocketAddr>,
    wanted: Mutex<Wanted>,
    lists: Mutex<BTreeMap<Service, List>>,
    applications: Mutex<BTreeMap<Service, Applications>>,
    started: Instant,
    current: watch::Sender<Option<Session>>,
    sessions: AtomicU64,
    lost: Mutex<BTreeSet<String>>,
    last_end: Mutex<Option<String>>,
    habits: Habits,
}

#[derive(Debug)]
struct Habits {
    /// After the end of a session.
    pause: Duration,
    /// After each round through all servers.
    backoff: Duration,
    health_timeout: Duration,
    token: Option<String>,
    /// The address that the client states.
    ip: String,
    takes_gzip: bool,
}

impl Habits {
    fn patient(token: Option<&str>) -> Self {
        Habits {
            pause: Duration::ZERO,
            backoff: RETRY,
            health_timeout: speed::deadline(HEALTH_CHECK),
            token: token.map(str::to_owned),
            ip: "127.0.0.1".into(),
            takes_gzip: false,
        }
    }
}

#[derive(Debug, Default)]
struct Wanted {
    rows: BTreeMap<Service, Vec<Instance>>,
    subscriptions: BTreeSet<Service>,
    /// The filter of all subscriptions.
    clusters: String,
}

#[derive(Clone, Debug)]
struct Session {
    number: u64,
    server: SocketAddr,
    client: Arc<Client>,
}

impl SdkClient {
    /// Connects to the server at position `first`. When a connection ends, it connects to the next server at once.
    pub async fn start(servers: Vec<SocketAddr>, first: usize) -> Self {
        Self::with_pause(servers, first, Duration::ZERO).await
    }

    /// As [`SdkClient::start`], with a pause before it connects to the next server. Official SDKs need up to some
    /// seconds until they have registered again.
    pub async fn with_pause(servers: Vec<SocketAddr>, first: usize, pause: Duration) -> Self {
        let habits = Habits {
            pause,
            health_timeout: HEALTH_CHECK,
            ..Habits::patient(None)
        };
        Self::connect(servers, first, habits).await
    }

    /// As [`SdkClient::start`], for tests in which no server hangs. A slow machine does not make this client close its
    /// connection, which would end its instances.
    pub async fn patient(servers: Vec<SocketAddr>, first: usize) -> Self {
        Self::connect(servers, first, Habits::patient(None)).await
    }

    /// As [`SdkClient::patient`], for a cluster with logins.
    pub async fn with_token(servers: Vec<SocketAddr>, first: usize, token: &str) -> Self {
        Self::connect(servers, first, Habits::patient(Some(token))).await
    }

    /// The same for a client that says that it is at `ip`, and pauses for `backoff` after each round through all servers.
    pub async fn start_as(servers: Vec<SocketAddr>, ip: &str, token: &str, backoff: Duration) -> Self {
        let habits = Habits {
            backoff,
            ip: ip.into(),
            ..Habits::patient(Some(token))
        };
        Self::connect(servers, 0, habits).await
    }

    /// As [`SdkClient::start_as`], for a client that announces gzip.
    pub async fn start_with_gzip(servers: Vec<SocketAddr>, ip: &str, token: &str, backoff: Duration) -> Self {
        let habits = Habits {
            backoff,
            ip: ip.into(),
            takes_gzip: true,
            ..Habits::patient(Some(token))
        };
        Self::connect(servers, 0, habits).await
    }

    async fn connect(servers: Vec<SocketAddr>, first: usize, habits: Habits) -> Self {
        let shared = Arc::new(Shared {
            servers,
            wanted: Mutex::default(),
            lists: Mutex::default(),
            applications: Mutex::default(),
            started: Instant::now(),
            current: watch::channel(None).0,
            sessions: AtomicU64::new(0),
            lost: Mutex::default(),
            last_end: Mutex::default(),
            habits,
        });
        let task = tokio::spawn(Arc::clone(&shared).run(first));
        let client = SdkClient { shared, task };
        client.session().await;
        client
    }

    /// Registers one instance now and after each reconnect.
    ///
    /// # Errors
    /// The server refuses the request.
    pub async fn register(&self, service: &Service, instance: &Instance) -> Result<()> {
        self.batch(service, std::slice::from_ref(instance)).await
    }

    /// Registers a list of instances now and after each reconnect. An empty list registers nothing.
    ///
    /// # Errors
    /// The server refuses the request.
    pub async fn batch(&self, service: &Service, instances: &[Instance]) -> Result<()> {
        self.shared
            .wanted
            .lock()
            .rows
            .insert(service.clone(), instances.to_vec());
        self.until_done(async |client| publish(client, service, instances).await)
            .await
    }

    /// Subscribes now and after each reconnect. See [`SdkClient::latest`].
    ///
    /// # Errors
    /// The server refuses the request.
    pub async fn subscribe(&self, service: &Service) -> Result<()> {
        self.shared.wanted.lock().subscriptions.insert(service.clone());
        self.until_done(async |client| self.shared.follow(client, service).await)
            .await
    }

    /// Lets all later subscriptions ask only for these clusters.
    pub fn filter(&self, clusters: &str) {
        clusters.clone_into(&mut self.shared.wanted.lock().clusters);
    }

    /// The last known list of a subscribed service.
    pub fn latest(&self, service: &Service) -> Option<List> {
        self.shared.lists.lock().get(service).cloned()
    }

    /// Checks that the cache and the listener of each official SDK would have the addresses of `current`.
    ///
    /// # Errors
    /// Names the [`Applications`] that have others.
    pub fn check_applications(&self, service: &Service, current: &List) -> Result<()> {
        let all = self.shared.applications.lock();
        let stale = all
            .get(service)
            .context("not subscribed")?
            .stale(message(current).0);
        ensure!(
            stale.is_empty(),
            "{stale:?} do not hold {:?}",
            current.addresses()
        );
        Ok(())
    }

    /// The number of compressed messages in the current session, if there is one.
    pub fn n_compressed(&self) -> Option<usize> {
        let current = self.shared.current.borrow();
        Some(current.as_ref()?.client.connection().gzip().n_messages())
    }

    /// The server of the current session, if there is one.
    pub fn server(&self) -> Option<SocketAddr> {
        self.shared
            .current
            .borrow()
            .as_ref()
            .map(|session| session.server)
    }

    /// Number of sessions: connections on which everything was registered.
    pub fn sessions(&self) -> u64 {
        self.shared.sessions.load(Ordering::Relaxed)
    }

    /// The addresses that were missing in some list, although the list before had them.
    pub fn lost(&self) -> BTreeSet<String> {
        self.shared.lost.lock().clone()
    }

    /// The reason why the last session ended, or could not begin.
    pub fn last_end(&self) -> Option<String> {
        self.shared.last_end.lock().clone()
    }

    async fn session(&self) -> Option<Session> {
        let mut current = self.shared.current.subscribe();
        current
            .wait_for(Option::is_some)
            .await
            .ok()
            .and_then(|session| session.clone())
    }

    /// Runs an action on the current session. If the session ends during the action, the next session includes the
    /// change when it begins.
    async fn until_done(&self, action: impl AsyncFn(&Client) -> Result<()>) -> Result<()> {
        let Some(session) = self.session().await else {
            bail!("the client has ended")
        };
        let Err(error) = action(&session.client).await else {
            return Ok(());
        };
        let mut current = self.shared.current.subscribe();
        let is_later = |later: &Option<Session>| later.as_ref().is_some_and(|s| s.number > session.number);
        match timeout(speed::deadline(speed::SOON), current.wait_for(is_later)).await {
            Ok(Ok(_)) => Ok(()),
            _ => Err(error),
        }
    }
}

impl Drop for SdkClient {
    fn drop(&mut self) {
        self.task.abort();
        self.shared.current.send_replace(None);
    }
}

/// The server that a `ConnectResetRequest` names by its main port, if any.
fn named(reset: &Value) -> Option<SocketAddr> {
    let ip = reset["serverIp"].as_str()?.parse().ok()?;
    let port: u16 = reset["serverPort"].as_str()?.parse().ok()?;
    Some(SocketAddr::new(ip, port.checked_add(GRPC_OFFSET)?))
}

impl Shared {
    async fn run(self: Arc<Self>, first: usize) {
        let mut at = first;
        loop {
            let server = self.servers[at % self.servers.len()];
            let (end, named) = match self.serve(server).await {
                Ok(named) => ("the server asked the client to move".to_owned(), named),
                Err(error) => (format!("{error:#}"), None),
            };
            *self.last_end.lock() = Some(format!("{server}: {end}"));
            if self.current.send_replace(None).is_some() {
                sleep(self.habits.pause).await;
            }
            let named = named.and_then(|named| self.servers.iter().position(|server| *server == named));
            at = named.unwrap_or(at + 1);
            if at % self.servers.len() == first % self.servers.len() {
                sleep(self.habits.backoff).await;
            }
        }
    }

    /// Runs one session, from its connection to its end. Returns the next server if the node named one.
    async fn serve(&self, server: SocketAddr) -> Result<Option<SocketAddr>> {
        let (ip, takes_gzip) = (Some(self.habits.ip.as_str()), self.habits.takes_gzip);
        let client =
            Arc::new(Client::connect_in_time(server, ClientOptions::default(), ip, takes_gzip).await?);
        if let Some(token) = &self.habits.token {
            client.connection().use_token(token);
        }
        let (rows, subscriptions) = {
            let wanted = self.wanted.lock();
            (wanted.rows.clone(), wanted.subscriptions.clone())
        };
        for (service, instances) in &rows {
            publish(&client, service, instances).await?;
        }
        for service in &subscriptions {
            self.follow(&client, service).await?;
        }
        let number = self.sessions.fetch_add(1, Ordering::Relaxed) + 1;
        self.current.send_replace(Some(Session {
            number,
            server,
            client: Arc::clone(&client),
        }));
        loop {
            match client.next_push(HEALTH_CHECK).await {
                Ok(push) if push.kind == "ConnectResetRequest" => return Ok(named(&push.json()?)),
                Ok(push) => {
                    if let Ok(list) = push.list() {
                        self.take_push(list);
                    }
                }
                Err(_) if client.is_closed() => bail!("the stream has ended"),
                Err(_) => {
                    let nothing = json!({});
                    let alive = client.send("HealthCheckRequest", &nothing);
                    timeout(self.habits.health_timeout, alive).await??.accepted()?;
                }
            }
        }
    }

    async fn follow(&self, client: &Client, service: &Service) -> Result<()> {
        let (asked_at, clusters) = (self.now(), self.wanted.lock().clusters.clone());
        let list = client.subscribe(service, &clusters).await?;
        self.applications
            .lock()
            .entry(service.clone())
            .and_modify(Applications::finish_start)
            .or_insert_with(|| {
                let mut new = Applications::subscribe(message(&list), asked_at);
                // The first push may have overtaken the response.
                if let Some(pushed) = self.lists.lock().get(service) {
                    new.push(message(pushed), self.now());
                }
                new
            });
        self.learn(service, list);
        Ok(())
    }

    fn now(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    fn take_push(&self, list: List) {
        let service = self
            .wanted
            .lock()
            .subscriptions
            .iter()
            .find(|s| list.is_of(s))
            .cloned();
        if let Some(service) = service {
            let mut all = self.applications.lock();
            if let Some(applications) = all.get_mut(&service) {
                applications.push(message(&list), self.now());
            }
            self.learn(&service, list);
        }
    }

    /// Stores a list unless a newer one is known. An answer and a push may arrive in the wrong order, and some SDKs compare
    /// `lastRefTime`, also between servers.
    fn learn(&self, service: &Service, list: List) {
        let mut lists = self.lists.lock();
        if let Some(known) = lists.get(service) {
            if known.last_ref_time() > list.last_ref_time() {
                return;
            }
            let (listed, mut lost) = (list.addresses(), known.addresses());
            lost.retain(|address| listed.binary_search(address).is_err());
            self.lost.lock().extend(lost);
        }
        lists.insert(service.clone(), list);
    }
}

fn message(list: &List) -> Message {
    (Hosts::of(&list.addresses()), list.last_ref_time())
}

async fn publish(client: &Client, service: &Service, instances: &[Instance]) -> Result<()> {
    match instances {
        [one] => client.register(service, one).await,
        many => client.batch(service, many).await,
    }
}
