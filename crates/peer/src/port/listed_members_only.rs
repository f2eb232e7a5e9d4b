//! Protects the peer port of a cluster without a secret: only members of the list can use the port, and only from
//! private addresses.

use std::collections::HashSet;
use std::net::IpAddr;
use std::sync::Arc;

use rollcall_core::Millis;
use rollcall_net::sockets::{Dialer, Tcp};
use smol_str::SmolStr;
use tokio::sync::Mutex;
use tracing::warn;

use crate::peering::Peering;
use crate::protocol::NO_SECRET;

/// Time after which the addresses of the members are looked up again. Containers get new addresses.
const FRESH: Millis = Millis(10_000);
/// Shortest time between two look-ups, so that strangers cannot cause many.
const PAUSE: Millis = Millis(500);

/// Decides who may use the peer port.
pub(crate) struct ListedMembersOnly {
    peering: Arc<Peering>,
    known: Mutex<Known>,
}

/// The addresses of all members.
#[derive(Default)]
struct Known {
    addresses: HashSet<IpAddr>,
    looked_up: Option<Millis>,
}

impl ListedMembersOnly {
    /// Starts to protect the port. Warns in the log and in a metric.
    pub(crate) fn start(peering: &Arc<Peering>) -> Arc<Self> {
        warn!(
            "the peer port has no cluster_secret: whoever can take the private address of a member can read and change all \
             data"
        );
        peering.executor.sources().add(|_, out| {
            out.flag(
                "rollcall_peer_port_without_secret",
                "1 while the peer port accepts members without a cluster secret",
                true,
            );
        });
        Arc::new(ListedMembersOnly {
            peering: peering.clone(),
            known: Mutex::default(),
        })
    }

    /// The reason for refusing `remote`, unless it is the private address of a member. Logs it once for each address, but not for
    /// the node's check of its own address: a mapped port translates that connection even where members keep their addresses.
    pub(crate) async fn refusal(&self, remote: IpAddr, is_own_check: bool) -> Option<String> {
        let remote = remote.to_canonical();
        let fault = if !is_private(remote) {
            "is not private"
        } else if !self.is_member(remote).await {
            "is not that of a listed member"
        } else {
            return None;
        };
        self.peering.metrics.handshakes_refused.add();
        let reason = format!(
            "{NO_SECRET}, so a connection from {remote} is refused: that address {fault}. Members behind address translation \
             (NAT) or at public addresses need the same cluster_secret (ROLLCALL_CLUSTER_SECRET)"
        );
        let party = format!("connection from {remote}");
        if !is_own_check
            && self
                .peering
                .refused
                .is_new(&party, &reason, self.peering.now().mono)
        {
            warn!("{reason}");
        }
        Some(reason)
    }

    async fn is_member(&self, remote: IpAddr) -> bool {
        let mut known = self.known.lock().await;
        let now = self.peering.executor.now().mono;
        let age = known.looked_up.map(|at| now.since(at));
        let is_known = known.addresses.contains(&remote);
        if age.is_none_or(|age| age > FRESH || (!is_known && age > PAUSE)) {
            known.addresses = self.look_up().await;
            known.looked_up = Some(now);
        }
        known.addresses.contains(&remote)
    }

    /// The addresses of this node and of all other members. An unknown name has none.
    async fn look_up(&self) -> HashSet<IpAddr> {
        let mut targets: Vec<SmolStr> = vec![self.peering.own.target.clone()];
        targets.extend(self.peering.peers.read().values().map(|peer| peer.target.clone()));
        // A member that the list has just dropped may still belong to the store, until the store has removed it.
        let store = self.peering.store.status();
        let members = store.members.iter().map(|member| SmolStr::new(&member.address));
        targets.extend(members.filter_map(|address| self.peering.routes.target(&address).ok()));
        let found = targets.iter().map(|target| Tcp.look_up(target));
        let found = futures_util::future::join_all(found).await;
        found
            .into_iter()
            .flatten()
            .flatten()
            .map(|address| address.ip().to_canonical())
            .collect()
    }
}

/// True for addresses that the internet does not route.
fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_private() || ip.is_loopback() || ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unique_local() || ip.is_loopback() || ip.is_unicast_link_local(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_of_the_internet_are_not_private() {
        for (ip, expected) in [
            ("10.0.0.1", true),
            ("172.18.0.2", true),
            ("192.168.1.1", true),
            ("127.0.0.1", true),
            ("fd00::1", true),
            ("8.8.8.8", false),
            ("172.32.0.1", false),
            ("2001:db8::1", false),
        ] {
            assert_eq!(is_private(ip.parse().unwrap()), expected, "{ip}");
        }
    }
}
