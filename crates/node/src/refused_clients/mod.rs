//! Clients that are refused for their credentials or permissions: which of them stay locked out, and which must be told to retry.
//!
//! Most SDKs keep a refused token until shortly before its end, which may be hours away.

mod redo;
mod series;

use std::net::IpAddr;
use std::sync::Arc;

use rollcall_core::sync::Mutex;
use rollcall_core::{Count, Metrics, Millis, Now, limits};
use smol_str::{SmolStr, ToSmolStr};

use self::redo::RedoRequests;
use self::series::SeriesTable;
pub use self::series::{LastingRefusal, RefusedClient};
use crate::call::Verb;
use crate::clients::connections::Connections;
use crate::component::Component;
use crate::config::Login;
use crate::context::NodeContext;
use crate::moving::ask_to_move::MoveRequests;
use crate::request::ConnectionId;
use crate::rights::{Denial, Identity};
use crate::turn::Turn;

/// Time between two passes over the refused clients.
const SWEEP_INTERVAL: Millis = Millis::secs(1);
/// Shortest time between two searches of all connections for revoked tokens.
const SEARCH_INTERVAL: Millis = Millis::secs(10);

/// The clients that this node has lately refused.
pub struct RefusedClients {
    context: Arc<NodeContext>,
    connections: Arc<Connections>,
    /// Clients with a revoked token. It is correctly signed, so strangers cannot fill this table.
    revoked: Mutex<SeriesTable>,
    others: Mutex<SeriesTable>,
    redo: RedoRequests,
    sweep: Mutex<Sweep>,
    untracked: Count,
}

#[derive(Default)]
struct Sweep {
    next: Millis,
    next_search: Millis,
    /// The version of the rights at the last search.
    rights_version: u64,
    /// The subscribers whose last token is revoked.
    subscribers: Vec<ConnectionId>,
}

impl RefusedClients {
    pub(crate) fn new(
        context: &Arc<NodeContext>,
        connections: &Arc<Connections>,
        moves: &Arc<MoveRequests>,
    ) -> Self {
        RefusedClients {
            context: context.clone(),
            connections: connections.clone(),
            revoked: Mutex::default(),
            others: Mutex::default(),
            redo: RedoRequests::new(connections, moves),
            sweep: Mutex::default(),
            untracked: Count::default(),
        }
    }

    /// Notes a refused request over a connection.
    pub fn note_grpc(&self, id: ConnectionId, identity: &Identity, verb: Verb, denial: Denial, now: Now) {
        let Some(connection) = self.connections.get(id).filter(|_| self.needs_login()) else {
            return;
        };
        self.redo.schedule(&connection, verb, now.mono);
        let client = RefusedClient {
            denial,
            account: self.account_of(identity),
            address: connection.info.remote_ip.clone(),
            client_ip: limits::clipped(&connection.info.client_ip).into(),
            sdk: limits::clipped(&connection.info.client_version).into(),
        };
        self.note(client, now);
    }

    /// Notes a request to listen that was refused for the state of the node, such as overload.
    pub fn note_failed_listening(&self, id: ConnectionId, now: Now) {
        if let Some(connection) = self.connections.get(id) {
            self.redo.schedule(&connection, Verb::Subscribe, now.mono);
        }
    }

    /// Notes a refused HTTP request. `sdk` is `None` for other callers, such as scanners, which count only with a revoked token.
    pub fn note_http(&self, from: IpAddr, sdk: Option<&str>, identity: &Identity, denial: Denial, now: Now) {
        if !self.needs_login() || (sdk.is_none() && denial != Denial::Revoked) {
            return;
        }
        let client = RefusedClient {
            denial,
            account: self.account_of(identity),
            address: from.to_smolstr(),
            client_ip: SmolStr::default(),
            sdk: limits::clipped(sdk.unwrap_or_default()).into(),
        };
        self.note(client, now);
    }

    /// Asks the clients that wait for a request to retry at once, because the cause has probably gone.
    pub fn redo_now(&self, turn: &mut Turn<'_>) {
        self.redo.send_all(turn);
    }

    /// The clients that have been refused for a minute or more.
    pub fn lasting(&self, now: Now) -> Vec<LastingRefusal> {
        let mut all = self.revoked.lock().lasting(now.mono);
        all.extend(self.others.lock().lasting(now.mono));
        all
    }

    fn needs_login(&self) -> bool {
        self.context.rights.login() == Login::On
    }

    fn account_of(&self, identity: &Identity) -> Option<SmolStr> {
        self.context.rights.knows(identity).then(|| identity.to_smolstr())
    }

    fn note(&self, client: RefusedClient, now: Now) {
        let is_revoked = client.denial == Denial::Revoked && client.account.is_some();
        let table = if is_revoked { &self.revoked } else { &self.others };
        if !table.lock().note(client, now.mono) {
            self.untracked.add();
        }
    }

    /// A subscriber with a revoked token gets no pushes, and sends no request that could be refused.
    fn note_revoked_subscribers(&self, sweep: &mut Sweep, now: Now) {
        let rights = &self.context.rights;
        if sweep.rights_version != rights.version() && now.mono >= sweep.next_search {
            sweep.rights_version = rights.version();
            sweep.next_search = now.mono + SEARCH_INTERVAL;
            sweep.subscribers = self
                .connections
                .all()
                .iter()
                .map(|connection| connection.id)
                .collect();
        }
        sweep.subscribers.retain(|id| {
            let Some(connection) = self.connections.get(*id) else {
                return false;
            };
            let identity = connection.identity();
            let is_frozen = connection.n_subscriptions() > 0
                && rights.scope_with_login(&identity, now).err() == Some(Denial::Revoked);
            if is_frozen {
                self.note_grpc(*id, &identity, Verb::Subscribe, Denial::Revoked, now);
            }
            is_frozen
        });
    }
}

impl Component for RefusedClients {
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        let now = turn.now;
        let mut sweep = self.sweep.lock();
        if now.mono >= sweep.next {
            sweep.next = now.mono + SWEEP_INTERVAL;
            self.revoked.lock().expire(now.mono);
            self.others.lock().expire(now.mono);
            if self.needs_login() {
                self.note_revoked_subscribers(&mut sweep, now);
            }
            self.redo.send_due(now.mono, turn);
        }
        None
    }

    fn metrics(&self, out: &mut Metrics, now: Now) {
        out.gauge(
            "rollcall_auth_revoked_clients",
            "Clients that this node has refused for a minute or more because their token is revoked",
            self.revoked.lock().lasting(now.mono).len(),
        );
        out.gauge(
            "rollcall_auth_refused_clients",
            "SDKs that this node has refused for a minute or more for other faults of their credentials or permissions",
            self.others.lock().lasting(now.mono).len(),
        );
        out.counter(
            "rollcall_auth_refusals_untracked",
            "Refusals whose client is not counted, because the node tracks 1,000 such clients already",
            &self.untracked,
        );
        self.redo.metrics(out);
    }
}
