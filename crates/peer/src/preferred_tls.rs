//! `peer_tls = "preferred"`: dials with TLS, and in clear text only a member that proves that it has no TLS.
//!
//! Somebody in the middle can let any handshake fail, so a failure alone must not lead to clear text. The dialer therefore sends
//! a probe that is sealed for [`without_tls`]. A member without TLS answers it like each probe for somebody else, with a MAC of
//! this very question. A member with TLS refuses it.
//!
//! The dialer asks for each connection, and after it has opened that connection. So a member that restarts with TLS has lost all
//! connections that its former answers have allowed.

use std::collections::HashSet;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use rollcall_core::MemberId;
use rollcall_net::priority::PriorityTasks;
use rollcall_net::sockets::{Dialed, Dialer, Dialing};
use rollcall_net::tls::handshake::HANDSHAKE_TIMEOUT;
use rollcall_runtime::executor::Executor;
use tokio::time::timeout;
use tonic::{Code, Status};

use crate::dial::{self, DialError};
use crate::handshake::cluster_secret::Secret;
use crate::probe_call::{Failure, SealedProbe};

/// Largest number of addresses that are remembered to have no TLS.
const REMEMBERED: usize = 1_024;

/// The receiver in the seal of the probe that only members without TLS answer. No member has this address.
pub(crate) fn without_tls() -> MemberId {
    MemberId::of("any member without TLS")
}

/// A network in which connections have TLS wherever the other member has.
pub(crate) struct PreferredTls {
    pub(crate) encrypted: Arc<dyn Dialer>,
    pub(crate) clear: Arc<dyn Dialer>,
    pub(crate) secret: Secret,
    pub(crate) executor: Executor,
    /// Addresses at which the last handshake has failed. They are asked first, which saves two round trips.
    pub(crate) failed: Mutex<HashSet<SocketAddr>>,
}

impl PreferredTls {
    async fn dial(&self, address: SocketAddr) -> io::Result<Dialed> {
        if self.failed.lock().contains(&address) {
            if let Ok(stream) = self.clear_text(address).await? {
                return Ok(stream);
            }
            self.failed.lock().remove(&address);
        }
        match self.encrypted.connect(address).await {
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                self.remember(address);
                self.clear_text(address).await?.map_err(|refusal| {
                    let both = format!("{error}. In clear text, it says: {}", refusal.message());
                    io::Error::new(error.kind(), both)
                })
            }
            dialed => dialed,
        }
    }

    fn remember(&self, address: SocketAddr) {
        let mut failed = self.failed.lock();
        if failed.len() >= REMEMBERED {
            failed.clear();
        }
        failed.insert(address);
    }

    /// A connection in clear text, if the member proves that it has no TLS, or else its refusal.
    async fn clear_text(&self, address: SocketAddr) -> io::Result<Result<Dialed, Status>> {
        let stream = self.clear.connect(address).await?;
        match self.ask(address).await {
            Ok(()) => Ok(Ok(stream)),
            // The member has TLS, or it does not share the secret.
            Err(Failure::Refused(status)) if status.code() == Code::PermissionDenied => Ok(Err(status)),
            Err(Failure::Dial(DialError::Io(error))) => Err(error),
            Err(failure) => Err(io::Error::other(failure)),
        }
    }

    async fn ask(&self, address: SocketAddr) -> Result<(), Failure> {
        let stream = self.clear.connect(address).await.map_err(DialError::Io)?;
        let client = dial::client(stream, PriorityTasks::default()).await?;
        let now = self.executor.now();
        let probe = self.executor.node().peers.own_probe(now);
        let members = (MemberId::of(&probe.member), without_tls());
        let question = SealedProbe::new(&self.secret, members, now.wall, &probe)?;
        question.send(client).await.map(drop)
    }
}

impl Dialer for PreferredTls {
    fn look_up<'a>(&'a self, target: &'a str) -> Dialing<'a, Vec<SocketAddr>> {
        self.clear.look_up(target)
    }

    fn connect(&self, address: SocketAddr) -> Dialing<'_, Dialed> {
        // A pool of connections goes on dialing after its caller has given up.
        Box::pin(async move { timeout(HANDSHAKE_TIMEOUT, self.dial(address)).await? })
    }
}
