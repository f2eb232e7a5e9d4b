//! Checks that the advertised address leads to this process. Sends a probe to this address, like other members do.
//!
//! The process that answers at the address is the member, because all others connect there. If two processes advertise
//! the same address, the process that is not reached there must end. A process checks this before it sends any other
//! message. Otherwise both processes would act as one member, and take each other's links and rows away. If nobody
//! answers at the address, this proves nothing, because some networks do not lead a process to itself. Then the log
//! has a warning, and the node still serves.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};
use tracing::{debug, error, info, warn};

use crate::discovery::link_sources::is_name;
use crate::error::AddressTaken;
use crate::peering::Peering;
use crate::probe::exchange;
use crate::probe_call::Failure;
use crate::protocol::NO_SECRET;

/// Subject of [`Peer::trouble`](crate::peering::Peer::trouble).
pub(crate) const OWN: &str = "own address";
/// Time between two checks: while the node does not serve, and while it serves.
const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(10));
/// Number of checks in a row that must find another process before a serving node ends. A name may have a wrong
/// address for a moment.
const LOOKS_WHILE_SERVING: u32 = 3;
/// Time after the start of a process for which name servers may give an old answer for its name.
const OLD_ANSWERS: Duration = Duration::from_mins(1);

/// Result of a check.
enum Found {
    /// This process.
    Own,
    Other(AddressTaken),
    /// No process that could be this member, with the reason.
    Nobody(Failure),
    /// Not this process, but name servers may not know its address yet.
    NotYet,
}

/// The checks of one process.
pub(crate) struct Watch {
    peering: Arc<Peering>,
    /// Until then the advertised name may lead to the address of an earlier process. `None` once it has led here, and for an
    /// IP address.
    old_answers_until: Option<Instant>,
}

impl Watch {
    /// Does the first check, before this process connects to any member.
    ///
    /// # Errors
    /// [`AddressTaken`].
    pub(crate) async fn begin(peering: Arc<Peering>) -> Result<Self, AddressTaken> {
        let old_answers_until = is_name(&peering.own.target).then(|| Instant::now() + OLD_ANSWERS);
        let mut watch = Watch {
            peering,
            old_answers_until,
        };
        match watch.look().await {
            Found::Other(taken) => Err(taken),
            found => {
                note(&watch.peering, found);
                Ok(watch)
            }
        }
    }

    /// Checks regularly, until shutdown or until this process must end.
    pub(crate) async fn run(mut self) {
        let peering = self.peering.clone();
        let mut n_others = 0; // Number of checks in a row that found another process.
        loop {
            let is_ready = peering.node.is_ready();
            tokio::select! {
                () = peering.shutdown.cancelled() => return,
                () = sleep(if is_ready { PAUSES.1 } else { PAUSES.0 }) => {}
            }
            let found = self.look().await;
            n_others = match &found {
                Found::Other(AddressTaken::OtherProcess { .. }) => n_others + 1,
                _ => 0,
            };
            match found {
                Found::Other(taken) if must_give_way(peering.node.is_ready(), n_others) => {
                    let _ = peering.taken.set(taken);
                    return;
                }
                found => note(&peering, found),
            }
        }
    }

    /// Does one check. What an old answer of a name server explains does not count.
    async fn look(&mut self) -> Found {
        let found = look(&self.peering).await;
        let may_be_old = self.old_answers_until.is_some_and(|until| Instant::now() < until);
        match found {
            // Another member may have got the former address of this one.
            Found::Nobody(_) | Found::Other(AddressTaken::OtherMember { .. }) if may_be_old => Found::NotYet,
            Found::Own => {
                self.old_answers_until = None;
                found
            }
            found => found,
        }
    }
}

/// True when this process must end because another process answers at the address. `n_others` is the number of checks
/// in a row that found a process with the same advertised address. A serving node ends only because of such a process.
/// Another wrong address does not disturb its clients.
fn must_give_way(is_ready: bool, n_others: u32) -> bool {
    !is_ready || n_others >= LOOKS_WHILE_SERVING
}

/// Does one check. Uses a new connection, because the address may lead to another process than before.
async fn look(peering: &Peering) -> Found {
    let own = &peering.own;
    let boots = || peering.node.peers.hello().boot;
    let asked = boots();
    let probe = peering.node.peers.own_probe(peering.now());
    let answer = timeout(peering.limits.probe, exchange(peering, own, &probe)).await;
    *own.probe_client.lock() = None;
    let (address, target) = (own.address.clone(), own.target.clone());
    match answer.unwrap_or(Err(Failure::Late)) {
        // Compare with both numbers, because the number of this process changes when the member is listed again.
        Ok(said) if [asked, boots()].contains(&said.state.boot) => Found::Own,
        Ok(said) => Found::Other(AddressTaken::OtherProcess {
            address,
            target,
            is_ready: said.state.ready,
        }),
        Err(Failure::OtherMember(found)) => Found::Other(AddressTaken::OtherMember {
            address,
            target,
            found: found.into(),
        }),
        Err(failure) => Found::Nobody(failure),
    }
}

/// Logs the result of a check, if it is new.
fn note(peering: &Peering, found: Found) {
    let own = &peering.own;
    let is_new = |text: &str| own.trouble.is_new(OWN, text, peering.now().mono);
    match found {
        Found::Own => {
            if own.trouble.last(OWN).is_some() {
                info!(address = %own.address, "the advertised address leads to this process now");
            }
            own.trouble.clear(OWN);
        }
        Found::NotYet => {
            debug!(address = %own.address, "the advertised name does not lead to this process yet")
        }
        Found::Other(taken) => {
            let text = taken.to_string();
            if is_new(&text) {
                error!("{text}");
            }
        }
        Found::Nobody(Failure::Refused(status)) if status.message().starts_with(NO_SECRET) => {
            if is_new(status.message()) {
                info!(address = %own.address, "the advertised address cannot be checked: {}", status.message());
            }
        }
        Found::Nobody(failure) => {
            let text = format!(
                "the advertised address does not lead to this process: {failure} (asked at {})",
                own.target
            );
            match is_new(&text) {
                true => {
                    warn!(address = %own.address, "{text}; if other members do not reach it either, correct `advertise`")
                }
                false => debug!(address = %own.address, "{text}"),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_serves_gives_way_to_another_process_that_is_found_again_and_again() {
        assert!(must_give_way(false, 0), "to another member");
        assert!(must_give_way(false, 1));
        assert!(!must_give_way(true, 0), "never to another member");
        assert!(!must_give_way(true, LOOKS_WHILE_SERVING - 1));
        assert!(must_give_way(true, LOOKS_WHILE_SERVING));
    }
}
