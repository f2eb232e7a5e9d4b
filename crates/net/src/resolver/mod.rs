//! Resolves the host names of all outgoing calls, with the system's lookup.
//!
//! The system waits seconds for a dead name server before it asks the next, which is longer than most calls may take. So each
//! name has at most one running lookup, which outlives its callers, and they get the last answer while it is late. A prompt
//! answer always wins, so a changed record counts at once. Callers check the addresses that they get.

mod error;
mod system_lookup;
#[cfg(test)]
mod tests;

use std::collections::{HashMap, VecDeque};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use futures_util::TryFutureExt;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use quick_cache::unsync::Cache;
use rollcall_core::model::host::without_brackets;
use rollcall_platform::clock::Clock;
use rollcall_platform::metrics::{Sources, counters};
use smol_str::SmolStr;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tracing::{info, warn};

use self::error::Cause;
pub use self::error::LookupError;
use crate::log_pause::LogPause;

/// Duration of a lookup from which the log warns of it. It is the shortest wait of glibc for a dead name server.
const WARNING_THRESHOLD: Duration = Duration::from_secs(1);

counters! {
    /// Counters of all lookups of the process.
    struct Counts {
        /// Host names that the node has looked up for its own calls
        lookups = "rollcall_resolver_lookups",
        /// Lookups that took longer than 250 ms, as with a dead name server
        slow = "rollcall_resolver_slow_lookups",
        /// Lookups that found no address
        failed = "rollcall_resolver_failed_lookups",
        /// Lookups that were not started because too many were pending
        refused = "rollcall_resolver_refused_lookups",
    }
}

static COUNTS: LazyLock<Counts> = LazyLock::new(Counts::default);

#[derive(Clone, Copy)]
struct Limits {
    /// Age of a running lookup from which its callers get the last answer. Well below the time for a probe of a member.
    prompt: Duration,
    /// Longest wait for an answer.
    wait: Duration,
    /// Age up to which an answer is enough for [`Resolver::prepare`].
    recent: Duration,
    /// Time for which the last addresses outlast a failure of all name servers. Then the name counts as missing.
    outage: Duration,
    /// Lookups at a time. Each takes a thread.
    n_threads: usize,
    /// Pending lookups, and also kept answers.
    n_names: usize,
}

const LIMITS: Limits = Limits {
    prompt: Duration::from_millis(250),
    wait: Duration::from_secs(30),
    recent: Duration::from_mins(5),
    outage: Duration::from_hours(1),
    n_threads: 64,
    n_names: 10_000,
};

type Answer = Result<Vec<SocketAddr>, Cause>;
type BlockingLookup = dyn Fn(&str) -> io::Result<Vec<SocketAddr>> + Send + Sync;

struct LastAnswer {
    answer: Answer,
    at: Instant,
    /// Since when no name server has confirmed its addresses.
    outage_since: Option<Instant>,
}

struct PendingLookup {
    since: Instant,
    answer: watch::Sender<Option<Answer>>,
}

struct State {
    last: Cache<SmolStr, LastAnswer>,
    pending: HashMap<SmolStr, PendingLookup>,
    /// The pending names that no thread has taken yet.
    queue: VecDeque<SmolStr>,
    n_threads: usize,
}

struct Shared {
    lookup: Box<BlockingLookup>,
    limits: Limits,
    state: Mutex<State>,
    clock: Clock,
    slow_log: LogPause,
    failure_log: LogPause,
}

/// Resolves host names on threads of its own, so it serves every runtime, and delays the end of none. Clones are cheap.
#[derive(Clone)]
pub struct Resolver(Arc<Shared>);

impl Resolver {
    /// The resolver for names that operators have set.
    pub fn system() -> &'static Resolver {
        static RESOLVER: LazyLock<Resolver> =
            LazyLock::new(|| Resolver::over(Box::new(system_lookup::look_up)));
        &RESOLVER
    }

    /// The same with limits of its own, so that names which clients register cannot crowd out those of members.
    pub fn for_instances() -> &'static Resolver {
        static RESOLVER: LazyLock<Resolver> =
            LazyLock::new(|| Resolver::over(Box::new(system_lookup::look_up)));
        &RESOLVER
    }

    /// A resolver that calls `lookup` in place of the system's.
    pub fn over(lookup: Box<BlockingLookup>) -> Self {
        Resolver::with_limits(lookup, LIMITS)
    }

    fn with_limits(lookup: Box<BlockingLookup>, limits: Limits) -> Self {
        Resolver(Arc::new(Shared {
            lookup,
            limits,
            state: Mutex::new(State {
                last: Cache::new(limits.n_names),
                pending: HashMap::new(),
                queue: VecDeque::new(),
                n_threads: 0,
            }),
            clock: Clock::start(),
            slow_log: LogPause::default(),
            failure_log: LogPause::default(),
        }))
    }

    /// At least one address of a host name or an IP address, in the system's order. Takes up to 250 ms if the name has had an
    /// answer, and else up to 30 s.
    ///
    /// # Errors
    /// [`LookupError`].
    #[inline(never)]
    pub fn look_up(&self, host: &str, port: u16) -> BoxFuture<'static, Result<Vec<SocketAddr>, LookupError>> {
        let (shared, host) = (self.0.clone(), SmolStr::new(without_brackets(host)));
        Box::pin(async move {
            if let Ok(ip) = host.parse() {
                return Ok(vec![SocketAddr::new(ip, port)]);
            }
            let last = shared
                .state
                .lock()
                .last
                .get(&host)
                .map(|last| last.answer.clone());
            let answer = match last {
                Some(last) => shared
                    .next_answer(&host, shared.limits.prompt)
                    .await
                    .unwrap_or(last),
                None => shared.next_answer(&host, shared.limits.wait).await.flatten(),
            };
            let mut addresses = answer.map_err(|cause| LookupError { host, cause })?;
            addresses.iter_mut().for_each(|address| address.set_port(port));
            Ok(addresses)
        })
    }

    /// Waits up to 30 s for an answer, unless the name has a recent one. Await it before the time-out of a call begins: then
    /// [`look_up`](Self::look_up) is quick, and does not fall back on an address that may have a new owner by now.
    #[inline(never)]
    pub fn prepare(&self, host: &str) -> BoxFuture<'static, ()> {
        let (shared, host) = (self.0.clone(), SmolStr::new(without_brackets(host)));
        Box::pin(async move {
            let is_recent = |last: &LastAnswer| last.at.elapsed() < shared.limits.recent;
            if host.parse::<IpAddr>().is_err() && !shared.state.lock().last.get(&host).is_some_and(is_recent)
            {
                let _ = shared.next_answer(&host, shared.limits.wait).await; // `look_up` reports a failure.
            }
        })
    }
}

impl Shared {
    /// The answer of the name's lookup, if it comes before that lookup is `limit` old.
    async fn next_answer(self: &Arc<Self>, host: &SmolStr, limit: Duration) -> Result<Answer, Cause> {
        let (since, mut answers) = {
            let mut state = self.state.lock();
            let pending = self
                .join_or_start(&mut state, host)
                .inspect_err(|_| COUNTS.refused.add())?;
            (pending.since, pending.answer.subscribe())
        };
        let _ = timeout(limit.saturating_sub(since.elapsed()), answers.changed()).await;
        answers.borrow().clone().ok_or(Cause::Late)
    }

    fn join_or_start<'a>(
        self: &Arc<Self>,
        state: &'a mut State,
        host: &SmolStr,
    ) -> Result<&'a PendingLookup, Cause> {
        if !state.pending.contains_key(host) {
            if state.pending.len() >= self.limits.n_names {
                return Err(Cause::Busy);
            }
            if state.n_threads < self.limits.n_threads {
                let (shared, thread) = (self.clone(), std::thread::Builder::new().name("resolver".into()));
                thread
                    .spawn(move || shared.drain_queue())
                    .map_err(|_| Cause::Busy)?;
                state.n_threads += 1;
            }
            state.queue.push_back(host.clone());
        }
        Ok(state
            .pending
            .entry(host.clone())
            .or_insert_with(|| PendingLookup {
                since: Instant::now(),
                answer: watch::Sender::new(None),
            }))
    }

    fn drain_queue(&self) {
        let mut state = self.state.lock();
        while let Some(host) = state.queue.pop_front() {
            drop(state);
            let began = Instant::now();
            let found = (self.lookup)(&host);
            let took = began.elapsed();
            self.report(&host, found.as_ref().err(), took);
            state = self.state.lock();
            let last = self.judge(found, took, state.last.peek(&host));
            if let Some(pending) = state.pending.remove(&host) {
                pending.answer.send_replace(Some(last.answer.clone()));
            }
            state.last.insert(host, last);
        }
        state.n_threads -= 1;
    }

    /// What callers get for the result of a lookup. A failure of all name servers says nothing about the name.
    fn judge(
        &self,
        found: io::Result<Vec<SocketAddr>>,
        took: Duration,
        former: Option<&LastAnswer>,
    ) -> LastAnswer {
        let at = Instant::now();
        let is_outage = found
            .as_ref()
            .is_err_and(|error| error.kind() == io::ErrorKind::TimedOut);
        let outage_since = is_outage.then(|| former.and_then(|former| former.outage_since).unwrap_or(at));
        let is_open = outage_since.is_some_and(|since| at - since < self.limits.outage);
        let answer = match (found, former.map(|former| &former.answer)) {
            (Ok(addresses), _) if addresses.is_empty() => Err(Cause::Failed("it has no address".into())),
            (Ok(addresses), _) => Ok(addresses),
            (Err(_), Some(Ok(addresses))) if is_open => Ok(addresses.clone()),
            // A machine without name servers fails at once, for every name that is not in its hosts file.
            (Err(_), _) if is_open && took >= self.limits.prompt => Err(Cause::Late),
            (Err(error), _) if is_open => Err(Cause::Outage(error.to_string())),
            (Err(error), _) => Err(Cause::Failed(error.to_string())),
        };
        LastAnswer {
            answer,
            at,
            outage_since,
        }
    }

    fn report(&self, host: &str, error: Option<&io::Error>, took: Duration) {
        let now = self.clock.now().mono;
        COUNTS.lookups.add();
        if took > self.limits.prompt {
            COUNTS.slow.add();
        }
        if took >= WARNING_THRESHOLD && self.slow_log.is_over(now) {
            warn!(
                host,
                ?took,
                "the lookup of a host name is slow: check each name server of this machine"
            );
        }
        if let Some(error) = error {
            COUNTS.failed.add();
            if self.failure_log.is_over(now) {
                info!(host, %error, "cannot resolve a host name");
            }
        }
    }
}

/// Asks [`Resolver::system`], in the form that the connectors of libraries take: with port 0.
///
/// # Errors
/// A [`LookupError`].
pub fn addresses_of(host: &str) -> BoxFuture<'static, io::Result<Vec<SocketAddr>>> {
    Box::pin(Resolver::system().look_up(host, 0).err_into())
}

/// Adds the metrics of all lookups of the process.
pub fn add_metrics(sources: &Sources) {
    sources.add(|_, out| {
        COUNTS.metrics(out);
        let n_pending = |resolver: &Resolver| resolver.0.state.lock().pending.len();
        out.gauge(
            "rollcall_resolver_pending_lookups",
            "Lookups that run or wait for a thread",
            n_pending(Resolver::system()) + n_pending(Resolver::for_instances()),
        );
    });
}
