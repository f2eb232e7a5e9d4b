//! Keeps a node from starting beside members that are older than the previous release.
//!
//! Suppose that a rolling upgrade skips a release. The first new node asks the others before it opens its store, and ends, so
//! that an earlier release can run on its data again. But if a member runs that works with this one, an old node
//! must not keep others from restarting. That node is then only refused.

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use rollcall_consensus::OldRelease;
use rollcall_distro::message::Probe;
use smol_str::SmolStr;
use tokio::time::timeout;

use crate::peering::{Peer, Peering};
use crate::probe::exchange;

/// Asks all other members. A silent one does not count.
///
/// # Errors
/// One of them runs an old release, and none a later one.
pub(crate) async fn check(peering: &Peering) -> Result<(), OldRelease> {
    let members = peering.node.peers.all().into_iter();
    let mut answers: FuturesUnordered<_> = members.map(|(_, address)| ask(peering, address)).collect();
    let mut verdict = Ok(());
    while let Some(answer) = answers.next().await {
        match answer {
            Some(said) if said.is_of_old_release() => verdict = Err(OldRelease(said.member)),
            Some(_) => return Ok(()),
            None => {}
        }
    }
    verdict
}

/// What the member of this cluster at an address says of itself.
async fn ask(peering: &Peering, address: SmolStr) -> Option<Probe> {
    let target = peering.routes.target(&address).ok()?;
    // A probe that is sealed for another member has no effect on its receiver.
    let peer = Peer::new(peering.own.member, address, target, peering.shutdown.clone());
    let probe = peering.node.peers.own_probe(peering.now());
    let answer = timeout(peering.limits.probe, exchange(peering, &peer, &probe)).await;
    answer.ok()?.ok().filter(|said| said.cluster == probe.cluster)
}
