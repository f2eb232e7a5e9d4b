// SPDX-License-Identifier: Apache-2.0
//! The rolling deployment of a large service, while its subscribers are replaced too.

use crate::cmds::{Ctx, row, secs};
use crate::grpc::{Conn, ConnOpts, PushCounters, PushSink, Reply};
use crate::history::{History, Removal, SETTLED};
use crate::load::{DEREGISTER, REGISTER, Rng};
use crate::stats::{Hist, Report, Window, num};
use crate::zones::{CLUSTERS, cluster_of, dubbo_metadata, instance, ip_of};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::future::Future;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinHandle;
use tokio::time::{sleep, sleep_until, timeout};

/// For a connection, for a response, and for the right lists.
const PATIENCE: Duration = Duration::from_secs(20);
/// The measurement goes on after all lists are right, because Nacos still owes new subscribers their first push.
const AFTERMATH: Duration = Duration::from_secs(1);
const KEEP_ALIVE: Duration = Duration::from_secs(5);
const MOST_CONNECTING: usize = 32;
/// SDKs repeat requests too. Nacos may accept a connection a moment before its naming module knows it.
const ATTEMPTS: usize = 3;

#[derive(clap::Args, Clone, Copy)]
pub struct DeploymentArgs {
    /// Instances of the service, each on its own connection.
    #[arg(long, default_value_t = 500)]
    instances: usize,
    /// Every second one selects one of the two clusters.
    #[arg(long, default_value_t = 100)]
    subscribers: usize,
    /// Changes a second. In turn a new instance registers, and the oldest one deregisters.
    #[arg(long, default_value_t = 10)]
    changes: usize,
    /// Subscribers that are replaced each second, the oldest first.
    #[arg(long, default_value_t = 5)]
    replaced: usize,
    /// Seconds of changes.
    #[arg(long, default_value_t = 30)]
    duration: usize,
    /// Announce nothing, as the Go client does. Otherwise clients announce gzip, as the Java client does.
    #[arg(long)]
    plain: bool,
}

/// Each step has its own task, so that a slow server gets the same load as a fast one.
type Task<T> = JoinHandle<Result<T>>;

struct Provider {
    number: usize,
    conn: Arc<Conn>,
}

/// Sends the health checks of an idle SDK. Without them Nacos probes the connection, and may miss the response.
async fn keep_alive(conn: Weak<Conn>) -> Option<()> {
    loop {
        sleep(KEEP_ALIVE).await;
        conn.upgrade()?.check_health().await.ok()?;
    }
}

struct Subscriber {
    cluster: Option<&'static str>,
    conn: Conn,
    history: watch::Receiver<History>,
    left: Option<Instant>,
}

impl Subscriber {
    fn lists(&self, live: &Range<usize>) -> bool {
        let is_selected = |number: &usize| self.cluster.is_none_or(|name| name == cluster_of(*number));
        self.history
            .borrow()
            .ends_with(live.clone().filter(is_selected).map(ip_of))
    }

    async fn leave(mut self) -> Result<Self> {
        self.conn.kill();
        self.left = Some(Instant::now());
        Ok(self)
    }
}

struct Service {
    ctx: Ctx,
    counters: Arc<PushCounters>,
    /// Of the responses to subscriptions.
    response_bytes: AtomicU64,
    n_refused: AtomicU64,
    connecting: Semaphore,
}

impl Service {
    async fn connect(&self, number: usize, sink: Option<PushSink>) -> Result<Conn> {
        let _place = self.connecting.acquire().await?;
        let target = &self.ctx.targets[number % self.ctx.targets.len()];
        let opening = Conn::open(target, &self.ctx.opts, &self.counters, sink);
        timeout(PATIENCE, opening)
            .await
            .context("a connection is not accepted")?
    }

    async fn call(&self, conn: &Conn, kind: &str, fields: Value) -> Result<Reply> {
        let body = self.ctx.space.request(&self.ctx.space.service(0), fields);
        let mut attempt = 1;
        loop {
            let reply = timeout(PATIENCE, conn.call(kind, &body)).await;
            let reply = reply.with_context(|| format!("{kind} has no response"))??;
            if reply.ok() {
                return Ok(reply);
            }
            ensure!(attempt < ATTEMPTS, "{kind} is refused: {}", reply.text());
            attempt += 1;
            self.n_refused.fetch_add(1, Relaxed);
            sleep(secs(0.1)).await;
        }
    }

    async fn change(&self, provider: &Provider, op: &str) -> Result<Reply> {
        let fields =
            json!({"type": op, "instance": instance(provider.number, dubbo_metadata(provider.number))});
        self.call(&provider.conn, "InstanceRequest", fields).await
    }

    async fn register(self: Arc<Self>, number: usize) -> Result<Provider> {
        let conn = Arc::new(self.connect(number, None).await?);
        tokio::spawn(keep_alive(Arc::downgrade(&conn)));
        let provider = Provider { number, conn };
        self.change(&provider, REGISTER).await?;
        Ok(provider)
    }

    async fn deregister(self: Arc<Self>, provider: Provider) -> Result<Removal> {
        let removal = Removal {
            ip: ip_of(provider.number),
            at: Instant::now(),
        };
        self.change(&provider, DEREGISTER).await?;
        Ok(removal)
    }

    async fn subscribe(self: Arc<Self>, number: usize) -> Result<Subscriber> {
        let (responses, history) = watch::channel(History::default());
        let pushes = responses.clone();
        let sink: PushSink = Arc::new(move |kind, body| {
            if kind == "NotifySubscriberRequest" {
                pushes.send_modify(|history| history.add_push(body, Instant::now()));
            }
        });
        let conn = self.connect(number, Some(sink)).await?;
        let cluster = (number % 2 == 1).then_some(CLUSTERS[0]);
        let fields = json!({"subscribe": true, "clusters": cluster.unwrap_or_default()});
        let reply = self.call(&conn, "SubscribeServiceRequest", fields).await?;
        self.response_bytes.fetch_add(reply.n_bytes as u64, Relaxed);
        responses.send_modify(|history| history.add_response(reply.body(), Instant::now()));
        Ok(Subscriber {
            cluster,
            conn,
            history,
            left: None,
        })
    }

    /// The bytes of all lists since the last call.
    fn take_bytes(&self) -> u64 {
        self.counters.notify_bytes.swap(0, Relaxed) + self.response_bytes.swap(0, Relaxed)
    }
}

async fn finish<T>(tasks: impl IntoIterator<Item = Task<T>>) -> Result<Vec<T>> {
    let mut results = Vec::new();
    for task in Vec::from_iter(tasks) {
        results.push(task.await??);
    }
    Ok(results)
}

/// Each step has a random place in its share of the second, so that steps do not match a timer of the server.
fn schedule(per_second: usize, seconds: usize, mut random: Rng) -> Vec<Instant> {
    let start = Instant::now();
    (0..per_second * seconds)
        .map(|step| step as f64 + (random.next() % 1000) as f64 / 1000.0)
        .map(|place| start + secs(place / per_second as f64))
        .collect()
}

struct Rolled<Client, Stopped> {
    running: Vec<Client>,
    stopped: Vec<Stopped>,
}

/// At the given times, in turn starts a client with the next number, and stops the oldest.
async fn roll<Client, Stopped, Starting, Stopping>(
    clients: Vec<Client>,
    times: Vec<Instant>,
    start: impl Fn(usize) -> Starting,
    stop: impl FnOnce(Client) -> Stopping + Clone + Send + 'static,
) -> Result<Rolled<Client, Stopped>>
where
    Client: Send + 'static,
    Stopped: Send + 'static,
    Starting: Future<Output = Result<Client>> + Send + 'static,
    Stopping: Future<Output = Result<Stopped>> + Send,
{
    let mut running: VecDeque<Task<Client>> = clients
        .into_iter()
        .map(|client| tokio::spawn(async { Ok(client) }))
        .collect();
    let mut stopped = Vec::new();
    for (step, time) in times.into_iter().enumerate() {
        sleep_until(time.into()).await;
        if step % 2 == 0 {
            running.push_back(tokio::spawn(start(stopped.len() + running.len())));
        } else if let Some(oldest) = running.pop_front() {
            let stop = stop.clone();
            stopped.push(tokio::spawn(async { stop(oldest.await??).await }));
        }
    }
    Ok(Rolled {
        running: finish(running).await?,
        stopped: finish(stopped).await?,
    })
}

/// Waits for the right lists, and counts the subscribers that have another one after a further `pause`.
async fn wrong_lists(subscribers: &[Subscriber], live: Range<usize>, pause: Duration) -> usize {
    let count = || {
        subscribers
            .iter()
            .filter(|subscriber| !subscriber.lists(&live))
            .count()
    };
    let deadline = Instant::now() + PATIENCE;
    while count() > 0 && Instant::now() < deadline {
        sleep(secs(0.05)).await;
    }
    sleep(pause).await;
    count()
}

fn delays<'a>(subscribers: impl Iterator<Item = &'a Subscriber>, removals: &[Removal]) -> Hist {
    let (delays, now) = (Hist::default(), Instant::now());
    for subscriber in subscribers {
        let (history, end) = (subscriber.history.borrow(), subscriber.left.unwrap_or(now));
        for delay in removals.iter().filter_map(|removal| history.delay(*removal, end)) {
            delays.record(delay);
        }
    }
    delays
}

pub async fn deployment(ctx: &Ctx, args: DeploymentArgs) -> Result<Report> {
    ensure!(args.subscribers > 0, "--subscribers must be above 0");
    let opts = ConnOpts {
        gzip: !args.plain,
        ..ctx.opts.clone()
    };
    let service = Arc::new(Service {
        ctx: Ctx { opts, ..ctx.clone() },
        counters: Arc::default(),
        response_bytes: AtomicU64::new(0),
        n_refused: AtomicU64::new(0),
        connecting: Semaphore::new(MOST_CONNECTING),
    });
    let register = |number| service.clone().register(number);
    let subscribe = |number| service.clone().subscribe(number);
    let deregister = {
        let service = service.clone();
        move |provider| service.deregister(provider)
    };
    let providers = finish((0..args.instances).map(register).map(tokio::spawn)).await?;
    let subscribers = finish((0..args.subscribers).map(subscribe).map(tokio::spawn)).await?;
    let n_wrong = wrong_lists(&subscribers, 0..args.instances, SETTLED).await;
    ensure!(
        n_wrong == 0,
        "{n_wrong} subscribers have a wrong list before the deployment"
    );

    service.take_bytes();
    service.counters.notify.store(0, Relaxed);
    let window = Window::open(&ctx.pids);
    let changes = schedule(args.changes, args.duration, Rng(1));
    let replacements = schedule(2 * args.replaced, args.duration, Rng(2));
    let (providers, subscribers) = tokio::try_join!(
        roll(providers, changes, register, deregister),
        roll(subscribers, replacements, subscribe, Subscriber::leave),
    )?;
    let removals = providers.stopped;
    let live = removals.len()..removals.len() + providers.running.len();
    let n_wrong = wrong_lists(&subscribers.running, live, AFTERMATH).await;

    let mut result = row("deployment");
    window.put(&mut result, (args.changes * args.duration) as u64);
    let for_each = |total: u64| num(total as f64 / args.subscribers as f64);
    result.insert("secs".into(), num(window.elapsed().as_secs_f64()));
    result.insert("bytes_per_subscriber".into(), for_each(service.take_bytes()));
    result.insert(
        "pushes_per_subscriber".into(),
        for_each(service.counters.notify.load(Relaxed)),
    );
    result.insert("refused".into(), json!(service.n_refused.load(Relaxed)));
    result.insert("verify_bad".into(), json!(n_wrong));
    result.insert("conns_lost".into(), json!(service.counters.lost.load(Relaxed)));
    let delays = delays(subscribers.stopped.iter().chain(&subscribers.running), &removals);
    result.insert("stale_samples".into(), json!(delays.count()));
    if delays.count() > 0 {
        delays.put_as(&mut result, "stale_");
    }
    let params = json!({"instances": args.instances, "subscribers": args.subscribers, "changes_per_s": args.changes,
        "replaced_per_s": args.replaced, "duration_s": args.duration, "gzip": !args.plain});
    Ok(ctx.report("deployment", params, vec![result]))
}
