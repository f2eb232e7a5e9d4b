//! The changes of configurations that the listeners of this node have fetched last, for `why`. Other reads are not noted, and
//! so cost nothing.

use std::collections::VecDeque;

use parking_lot::Mutex;
use rollcall_api_types::Time;
use rollcall_consensus::parts::configurations::Release;
use rollcall_core::{ConfigurationKey, Metrics, Now};
use rollcall_node::ConnectionId;
use smol_str::SmolStr;

/// Number of fetches that are kept.
const MAX_FETCHES: usize = 50_000;

/// A listener has got a release.
#[derive(Clone, Debug)]
pub(crate) struct Fetch {
    pub(crate) ip: SmolStr,
    /// The address of its socket. A container states its inner address, and registers this one.
    pub(crate) remote_ip: Option<SmolStr>,
    pub(crate) key: ConfigurationKey,
    pub(crate) version: u64,
    pub(crate) is_gray: bool,
    pub(crate) time: Time,
    pub(crate) listener: FetchingListener,
}

/// What tells the listeners at one address apart.
#[derive(Clone, Debug, Default)]
pub struct FetchingListener {
    /// `None` for a long poll.
    pub connection: Option<ConnectionId>,
    /// The name of its application, if it says one.
    pub application: Option<SmolStr>,
}

impl FetchingListener {
    /// A listener with this connection and application.
    pub fn new(connection: Option<ConnectionId>, application: Option<SmolStr>) -> Self {
        FetchingListener {
            connection,
            application,
        }
    }
}

impl Fetch {
    /// The addresses at which its process may have registered.
    pub(crate) fn ips(&self) -> impl Iterator<Item = &SmolStr> {
        std::iter::once(&self.ip).chain(&self.remote_ip)
    }
}

/// The last fetches, the oldest first.
#[derive(Debug, Default)]
pub struct Fetches(Mutex<VecDeque<Fetch>>);

impl Fetches {
    /// Notes that the listener at `ip` gets a release.
    pub fn note(
        &self,
        ip: &SmolStr,
        remote_ip: Option<SmolStr>,
        key: &ConfigurationKey,
        release: &Release,
        now: Now,
    ) {
        self.note_of(FetchingListener::default(), (ip, remote_ip), key, release, now);
    }

    /// The same for a listener of which more is known.
    pub fn note_of(
        &self,
        listener: FetchingListener,
        (ip, remote_ip): (&SmolStr, Option<SmolStr>),
        key: &ConfigurationKey,
        release: &Release,
        now: Now,
    ) {
        let fetch = Fetch {
            ip: ip.clone(),
            remote_ip,
            key: key.clone(),
            version: release.version,
            is_gray: release.audience.is_some(),
            time: Time(now.wall.0),
            listener,
        };
        let mut all = self.0.lock();
        if all.len() == MAX_FETCHES {
            all.pop_front();
        }
        all.push_back(fetch);
    }

    /// The fetches that `is_wanted` picks, the newest first. It runs under the lock, so it must be quick.
    pub(crate) fn find(&self, is_wanted: impl Fn(&Fetch) -> bool) -> Vec<Fetch> {
        self.0
            .lock()
            .iter()
            .rev()
            .filter(|fetch| is_wanted(fetch))
            .cloned()
            .collect()
    }

    pub(crate) fn metrics(&self, out: &mut Metrics) {
        out.gauge(
            "rollcall_configuration_fetches_kept",
            "Fetches of changed configurations that this node keeps for why, of at most 50,000",
            self.0.lock().len(),
        );
    }
}
