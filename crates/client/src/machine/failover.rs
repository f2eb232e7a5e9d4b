//! Which server the client works with, and when it tries another.

use std::time::Duration;

use tracing::{debug, info, warn};

use crate::error::{Error, Result};
use crate::machine::context::{Alarm, Context};
use crate::machine::message::{Action, LinkId};
use crate::model::server::Server;
use crate::model::status::ConnectionState;

/// Time between two lookups of the servers.
const RESOLVE_INTERVAL: Duration = Duration::from_secs(30);
/// Longest pause between two attempts to connect.
const MAX_PAUSE: Duration = Duration::from_secs(5);
/// A link that ends sooner counts as a failed attempt, so that a server that drops each link is not flooded.
const STABLE_AFTER: Duration = Duration::from_secs(10);
/// Longest time for which a former connection keeps the instances listed.
const MAX_OVERLAP: Duration = Duration::from_secs(15);
/// So many "unavailable" responses, each within [`STABLE_AFTER`] of the last, make the client try another server.
const MAX_UNAVAILABLE: u32 = 5;

#[derive(Debug)]
struct Link {
    id: LinkId,
    server: Server,
    up_since: Duration,
}

impl Link {
    fn is_stable(&self, now: Duration) -> bool {
        now >= self.up_since + STABLE_AFTER
    }
}

/// The servers, and the link to one of them.
#[derive(Debug, Default)]
pub(crate) struct Failover {
    servers: Vec<Server>,
    /// Index of the next server to try, modulo their number.
    next: usize,
    link: Option<Link>,
    /// The link that is being opened.
    attempt: Option<(LinkId, Server)>,
    /// True while the client looks for another link, and goes on working with the present one.
    is_moving: bool,
    /// A former gRPC connection that stays open until the new one has all instances.
    retiring: Option<LinkId>,
    n_links: u64,
    /// Failed attempts and short links in a row.
    n_failures: usize,
    /// Failed attempts since the last link.
    n_failed_attempts: usize,
    n_unavailable: u32,
    last_unavailable: Duration,
    is_resolving: bool,
}

impl Failover {
    pub(crate) fn new(cx: &mut Context) -> Self {
        let servers = cx.settings.servers.clone();
        cx.alarm(
            if servers.is_empty() {
                Alarm::Resolve
            } else {
                Alarm::Connect
            },
            Duration::ZERO,
        );
        Failover {
            servers,
            next: usize::from(cx.random.u16(..)),
            ..Failover::default()
        }
    }

    /// The link, if it is up.
    pub(crate) fn link(&self) -> Option<LinkId> {
        self.link.as_ref().map(|link| link.id)
    }

    pub(crate) fn state(&self, cx: &Context) -> ConnectionState {
        match &self.link {
            Some(Link { server, .. }) => ConnectionState::Connected {
                server: server.to_string(),
            },
            _ if cx.is_offline => ConnectionState::Offline {
                reason: cx.deadline_error().to_string(),
            },
            _ => ConnectionState::Connecting,
        }
    }

    pub(crate) fn resolve(&mut self, cx: &mut Context) {
        if !std::mem::replace(&mut self.is_resolving, true) {
            cx.act(Action::Resolve);
        }
    }

    /// Takes new servers. A failed lookup keeps the former ones. The client moves on from a server that is no longer listed.
    pub(crate) fn resolved(&mut self, cx: &mut Context, result: Result<Vec<Server>>) {
        self.is_resolving = false;
        cx.alarm(Alarm::Resolve, RESOLVE_INTERVAL);
        let error = match result {
            Ok(servers) if !servers.is_empty() => {
                if std::mem::replace(&mut self.servers, servers).is_empty() {
                    self.n_failures = 0;
                    cx.alarm(Alarm::Connect, Duration::ZERO);
                }
                if self
                    .link
                    .as_ref()
                    .is_some_and(|link| !self.servers.contains(&link.server))
                {
                    self.move_on(cx);
                }
                return;
            }
            Ok(_) => Error::unreachable("the list of servers is empty"),
            Err(error) => error,
        };
        warn!(%error, "cannot look up the servers");
        cx.counters.failed_connects += 1;
        if self.servers.is_empty() {
            self.n_failures += 1;
            cx.is_offline = true;
            cx.last_error = Some(Error::unreachable(reason(&error)));
            let pause = self.pause(cx);
            cx.alarm(Alarm::Resolve, pause);
        }
    }

    /// Begins the next attempt, or ends one that has taken too long.
    pub(crate) fn connect(&mut self, cx: &mut Context) {
        if let Some((id, _)) = self.attempt {
            return self.attempt_failed(cx, id, &Error::Timeout);
        }
        if self.link.is_some() && self.retiring.is_some() {
            return; // No third link: the move goes on when the former connection is closed.
        }
        let Some(server) = self.servers.get(self.next % self.servers.len().max(1)).cloned() else {
            return;
        };
        self.next += 1;
        self.n_links += 1;
        let id = LinkId(self.n_links);
        cx.act(Action::Connect(id, server.clone()));
        // Opening a link takes several round trips.
        cx.alarm(Alarm::Connect, cx.settings.request_timeout * 2);
        self.attempt = Some((id, server));
    }

    /// True for the link that the client waits for.
    pub(crate) fn awaits(&self, id: LinkId) -> bool {
        self.attempt.as_ref().is_some_and(|(awaited, _)| *awaited == id)
    }

    /// Makes the awaited link the one to work with. [`Failover::leave`] the former one first.
    pub(crate) fn connected(&mut self, cx: &mut Context) {
        let Some((id, server)) = self.attempt.take() else {
            return;
        };
        info!(%server, "connected");
        self.link = Some(Link {
            id,
            server,
            up_since: cx.now,
        });
        (self.n_failed_attempts, self.n_unavailable) = (0, 0);
        (cx.is_offline, cx.last_error) = (false, None);
        cx.alarms.remove(&Alarm::Connect);
        cx.counters.connects += 1;
    }

    /// Notes the end of a link that is not up.
    pub(crate) fn attempt_failed(&mut self, cx: &mut Context, id: LinkId, error: &Error) {
        if self.retiring == Some(id) {
            return self.retire(cx);
        }
        let Some((_, server)) = self.attempt.take_if(|(awaited, _)| *awaited == id) else {
            return;
        };
        debug!(%server, %error, "cannot connect");
        cx.act(Action::Close(id));
        cx.counters.failed_connects += 1;
        if self.link.is_none() {
            cx.last_error = Some(Error::unreachable(format!("{server}: {}", reason(error))));
            self.n_failed_attempts += 1;
        }
        if self.n_failed_attempts >= self.servers.len() {
            if !std::mem::replace(&mut cx.is_offline, true) {
                warn!(%server, %error, "no server responds");
            }
            if cx.settings.servers.is_empty() {
                cx.alarm(Alarm::Resolve, Duration::from_secs(1));
            }
        }
        self.n_failures += 1;
        self.try_next(cx);
    }

    /// Looks for another link. The present one stays until there is one, because no other server may take this client.
    pub(crate) fn move_on(&mut self, cx: &mut Context) {
        let Some(link) = self.link.as_ref().filter(|_| !self.is_moving) else {
            return;
        };
        if link.is_stable(cx.now) {
            self.n_failures = 0;
        }
        self.is_moving = true;
        self.try_next(cx);
    }

    /// Gives up the link that is up. With `overlaps` it stays open for a while.
    pub(crate) fn leave(&mut self, cx: &mut Context, error: &Error, overlaps: bool) {
        let Some(link) = self.link.take() else { return };
        warn!(server = %link.server, %error, "leaving the server");
        if overlaps && self.retiring.is_none() {
            self.retiring = Some(link.id);
            cx.alarm(Alarm::Retire, MAX_OVERLAP);
        } else {
            cx.act(Action::Close(link.id));
        }
        self.n_failures = if link.is_stable(cx.now) {
            0
        } else {
            self.n_failures + 1
        };
        self.is_moving = false;
        if self.attempt.is_none() {
            self.try_next(cx);
        }
    }

    /// Tries this server next, if it is one of the known ones. Credentials never go to another.
    pub(crate) fn prefer(&mut self, host: &str, port: u16) {
        let exact = self
            .servers
            .iter()
            .position(|server| server.host == host && server.port == port);
        let found = exact.or_else(|| self.servers.iter().position(|server| server.host == host));
        self.next = found.unwrap_or(self.next);
    }

    /// Counts an "unavailable" response. Returns whether another server should be tried.
    pub(crate) fn is_too_often_unavailable(&mut self, cx: &Context) -> bool {
        let is_in_a_row = cx.now < self.last_unavailable + STABLE_AFTER;
        self.n_unavailable = if is_in_a_row {
            self.n_unavailable.saturating_add(1)
        } else {
            1
        };
        self.last_unavailable = cx.now;
        self.n_unavailable >= MAX_UNAVAILABLE
            && self.servers.len() > 1
            && self.link.as_ref().is_some_and(|link| link.is_stable(cx.now))
    }

    pub(crate) fn is_retiring(&self) -> bool {
        self.retiring.is_some()
    }

    /// Closes the former connection.
    pub(crate) fn retire(&mut self, cx: &mut Context) {
        cx.alarms.remove(&Alarm::Retire);
        cx.actions.extend(self.retiring.take().map(Action::Close));
        if self.is_moving && self.attempt.is_none() {
            self.try_next(cx);
        }
    }

    pub(crate) fn close(&mut self, cx: &mut Context) {
        self.retire(cx);
        cx.actions
            .extend(self.link.take().map(|link| Action::Close(link.id)));
        cx.actions
            .extend(self.attempt.take().map(|(id, _)| Action::Close(id)));
    }

    fn try_next(&mut self, cx: &mut Context) {
        let pause = self.pause(cx);
        cx.alarms.remove(&Alarm::Connect);
        cx.alarm(Alarm::Connect, pause);
    }

    /// No pause in the first round through the servers, and a longer one in each further round.
    fn pause(&self, cx: &mut Context) -> Duration {
        match self.n_failures / self.servers.len().max(1) {
            0 => Duration::ZERO,
            n_rounds => cx.backoff(u32::try_from(n_rounds).unwrap_or(u32::MAX), MAX_PAUSE),
        }
    }
}

fn reason(error: &Error) -> String {
    match error {
        Error::Unreachable { reason } => reason.clone(),
        other => other.to_string(),
    }
}
