//! Starts the tasks of this crate, and is all that other crates see of them.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::StatusCode;
use parking_lot::{Mutex, RwLock};
use rollcall_consensus::{SendError, Sending, Store, Transport};
use rollcall_core::events::Author;
use rollcall_core::{MemberId, Metrics};
use rollcall_distro::message::{Forward, Probe};
use rollcall_net::priority::PriorityTasks;
use rollcall_net::sockets::{Dialer, Listener};
use rollcall_net::tls::options::PeerMode;
use rollcall_node::action::ForwardId;
use rollcall_platform::metrics::Sources;
use rollcall_platform::supervision::SUPERVISOR;
use rollcall_runtime::executor::Executor;
use rollcall_runtime::peer_links::PeerLinks;
use smol_str::SmolStr;
use tokio::sync::SetOnce;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::clock_skew;
use crate::config::PeerConfig;
use crate::dial::{self, Connector};
use crate::discovery::link_sources::LinkSources;
use crate::discovery::{old_releases, own_address};
use crate::error::{AddressTaken, PeerError, RequestError, Unanswered};
use crate::handshake::cluster_secret::Secret;
use crate::handshake::sessions::Sessions;
use crate::link::accepted::InboundLinks;
use crate::link::outbound;
use crate::metrics::PeerCounts;
use crate::peering::{Limits, Peer, Peering, Routes};
use crate::port::listed_members_only::ListedMembersOnly;
use crate::port::serve;
use crate::preferred_tls::PreferredTls;
use crate::probe;
use crate::raft::transport;
use crate::repeated_failures::News;
use crate::requests::{forwarded_writes, questions};

/// The connections of this process to other members. Clones are cheap.
#[derive(Clone)]
pub struct Peers(pub(crate) Arc<Peering>);

impl PeerLinks for Peers {
    fn join(&self, member: MemberId) {
        let mut peers = self.0.node.peers.all().into_iter();
        let Some((_, address)) = peers.find(|(id, _)| *id == member) else {
            return; // The member has left again.
        };
        match self.add(member, address.clone()) {
            Ok(()) => info!(%address, "member joins"),
            Err(error) => warn!(%address, %error, "member cannot be dialed"),
        }
    }

    fn leave(&self, member: MemberId) {
        let former = self.0.peers.write().remove(&member);
        if let Some(peer) = former {
            info!(address = %peer.address, "member leaves");
            peer.gone.cancel();
            self.0.network.forget(&peer.target);
        }
        self.0.sessions.remove(member);
        self.0.inbound.end(member);
    }

    fn link_ready(&self, member: MemberId) {
        if let Some(peer) = self.0.peer(member) {
            peer.ready.notify_one();
        }
    }

    fn replies_ready(&self, member: MemberId) {
        self.0.inbound.replies_ready(member);
    }

    fn redial(&self, member: MemberId) {
        if let Some(peer) = self.0.peer(member) {
            self.0.redial_unless_working(&peer);
            peer.awake.notify_one();
        }
    }

    fn forward(&self, id: ForwardId, to: MemberId, forward: Forward, by: Option<Arc<Author>>) {
        let _workers = self.0.priority.enter_workers();
        forwarded_writes::send(&self.0, id, to, forward, by.as_deref());
    }

    fn probe(&self, to: MemberId, probe: Probe) {
        let asking = probe::ask(self.0.clone(), to, probe);
        self.0
            .priority
            .spawn(SUPERVISOR.job("a probe of a member", asking));
    }

    fn priority_tasks(&self) -> PriorityTasks {
        self.0.priority.clone()
    }
}

impl Peers {
    /// Serves the peer port with `listener`, checks the advertised address, and keeps a link to every other member
    /// over `network`, until `shutdown`. Sets the connections in the executor.
    ///
    /// # Errors
    /// [`PeerError`] when the settings cannot work, or the members are too old. An unreachable member is not an error,
    /// because this can change later.
    pub async fn start(
        executor: Executor,
        store: Store,
        (listener, network): (impl Listener, Arc<dyn Dialer>),
        config: PeerConfig,
        shutdown: CancellationToken,
    ) -> Result<Peers, PeerError> {
        let secret = Secret::new(&config.secret)
            .and_then(|secret| secret.with_second(config.second_secret.as_deref()))
            .map_err(|_| PeerError::Secret)?;
        let mode = config.tls_settings.peer;
        let (tls, encrypted) = config
            .tls
            .map(|tls| tls.ends(Arc::new(secret.clone()), network.clone()))
            .unzip();
        let network = match (mode, encrypted) {
            (PeerMode::Used | PeerMode::Required, Some(encrypted)) => encrypted,
            (PeerMode::Preferred, Some(encrypted)) => Arc::new(PreferredTls {
                encrypted,
                clear: network,
                secret: secret.clone(),
                executor: executor.clone(),
                failed: Mutex::default(),
            }),
            _ => network,
        };
        let network = Arc::new(LinkSources::over(network));
        let routes = Routes {
            port_offset: config.port_offset,
            addresses: config.addresses,
        };
        let node = executor.node().clone();
        let address = SmolStr::new(node.peers.hello().member);
        let target = routes.target(&address)?;
        let priority = listener.priority_tasks();
        let peering = Arc::new(Peering {
            own: Peer::new(MemberId::of(&address), address, target, shutdown.child_token()),
            taken: SetOnce::new(),
            node,
            executor,
            store,
            secret,
            tls_mode: mode,
            answerer: OnceLock::new(),
            limits: Limits {
                probe: config.probe_timeout,
                misses: config.probe_misses.max(1),
                dial: config.dial_timeout,
                forward: config.forward_timeout,
            },
            peers: RwLock::default(),
            routes,
            inbound: InboundLinks::default(),
            sessions: Sessions::default(),
            refused: News::default(),
            priority: priority.clone(),
            http: dial::http_client(Connector(network.clone()), PriorityTasks::default()),
            question_http: dial::http_client(Connector(network.clone()), priority.clone()),
            store_http: dial::http_client(Connector(network.clone()), PriorityTasks::default()),
            network,
            metrics: PeerCounts::default(),
            shutdown,
        });
        let started = Peers(peering.clone());
        peering.executor.set_peers(started.clone());
        let guard = config
            .only_listed_members
            .then(|| ListedMembersOnly::start(&peering));
        priority
            .spawn(SUPERVISOR.service("the peer port", serve::run(peering.clone(), listener, guard, tls)));
        let watch = own_address::Watch::begin(peering.clone()).await?;
        old_releases::check(&peering).await?;
        priority.spawn(SUPERVISOR.job("the advertised address", watch.run()));
        for (member, address) in peering.node.peers.all() {
            started.add(member, address)?;
        }
        Ok(started)
    }

    fn add(&self, member: MemberId, address: SmolStr) -> Result<(), PeerError> {
        let target = self.0.routes.target(&address)?;
        let gone = self.0.shutdown.child_token();
        let peer = Arc::new(Peer::new(member, address, target, gone));
        if let Some(former) = self.0.peers.write().insert(member, peer.clone()) {
            former.gone.cancel();
        }
        self.0
            .priority
            .spawn(SUPERVISOR.job("a link to a member", outbound::run(self.0.clone(), peer)));
        Ok(())
    }

    /// Completes when another process answers at the advertised address, and this process must end.
    #[inline(never)]
    pub fn taken(&self) -> BoxFuture<'_, AddressTaken> {
        Box::pin(async move { self.0.taken.wait().await.clone() })
    }

    /// The current problem with the advertised address of this node, if this node knows one.
    pub fn own_trouble(&self) -> Option<String> {
        self.0.own.trouble.last(own_address::OWN)
    }

    /// The current problem with a member, if there is one: it does not answer probes, it refuses this node, or the
    /// link cannot be opened. For this node, returns [`Peers::own_trouble`].
    pub fn trouble(&self, address: &str) -> Option<String> {
        if address == self.0.own.address {
            return self.own_trouble();
        }
        let peer = self.0.peer(MemberId::of(address))?;
        peer.trouble
            .last(probe::PROBE)
            .or_else(|| peer.trouble.last(outbound::LINK))
    }

    /// The seconds by which the clock of a member is ahead of this node's, while it refuses probes for that.
    pub fn clock_ahead(&self, address: &str) -> Option<i64> {
        clock_skew::seconds_ahead(&self.probe_failure(address)?)
    }

    fn probe_failure(&self, address: &str) -> Option<String> {
        self.0.peer(MemberId::of(address))?.trouble.last(probe::PROBE)
    }

    /// Adds the metrics of the connections to other members.
    pub fn metrics(&self, out: &mut Metrics) {
        self.0.metrics.metrics(out);
    }

    /// Lets `answer` answer the questions of members, by their name and their argument. It returns `None` for a question that it
    /// does not know. It runs with priority, so it must leave all but small answers to the workers.
    pub fn answer_questions_with(
        &self,
        answer: impl Fn(&str, &str) -> BoxFuture<'static, Option<Vec<u8>>> + Send + Sync + 'static,
    ) {
        let _ = self.0.answerer.set(Box::new(answer));
    }

    /// Sends a question, as `name=argument`, to the member with the advertised address `to`. The caller sets the time limit.
    ///
    /// # Errors
    /// [`Unanswered`].
    #[inline(never)]
    pub fn ask<'a>(&'a self, to: &'a str, query: &'a str) -> BoxFuture<'a, Result<Bytes, Unanswered>> {
        Box::pin(async move {
            let answer = questions::ask(&self.0, to, query).await;
            answer.map_err(|error| match error {
                // A failed proof gets 404 too. A wrong clock or secret also fails the probes.
                RequestError::Status(StatusCode::NOT_FOUND) if self.probe_failure(to).is_none() => {
                    Unanswered::NotKnown
                }
                error => Unanswered::Failed(error.to_string()),
            })
        })
    }
}

impl Transport for Peers {
    fn send(&self, address: &str, message: Bytes) -> Sending {
        let (peering, address) = (self.0.clone(), SmolStr::new(address));
        Box::pin(async move {
            transport::send(&peering, &address, message)
                .await
                .map_err(SendError::new)
        })
    }

    fn serves_alone(&self, address: &str) -> BoxFuture<'static, bool> {
        let (peering, address) = (self.0.clone(), SmolStr::new(address));
        Box::pin(async move { transport::serves_alone(&peering, &address).await })
    }
}

/// Adds the metrics of the connections to other members. A single node has only the flag.
pub fn add_metrics(peers: Option<Peers>, sources: &Sources) {
    sources.add(move |_, out| {
        if let Some(peers) = &peers {
            peers.metrics(out);
        }
        out.flag(
            "rollcall_own_address_unreached",
            "1 while the advertised address does not seem to lead to this process",
            peers.as_ref().is_some_and(|peers| peers.own_trouble().is_some()),
        );
    });
}
