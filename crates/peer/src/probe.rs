//! Sends probes, which ask whether another member lives, and answers them.
//!
//! Each member has one open connection for probes. If the other process has died, this connection fails at once, and
//! the same probe tries a new one. If the new connection is refused, no process is there. So the node can distinguish
//! this from a member that does not answer.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures_util::future::{OptionFuture, join};
use http::HeaderMap;
use rollcall_consensus::OldRelease;
use rollcall_core::{MemberId, Millis};
use rollcall_distro::codec::{self, CodecError};
use rollcall_distro::message::{Probe, Seal, check_clocks};
use rollcall_net::sockets::Dialer;
use rollcall_net::tls::options::PeerMode;
use rollcall_node::ProbeResult;
use rollcall_wire::peer_pb::Envelope;
use tokio::time::timeout;
use tonic::{Code, Status};
use tracing::{debug, info, warn};

use crate::dial::DialError;
use crate::discovery::link_sources;
use crate::handshake::cluster_secret::{self, Sent};
use crate::handshake::seal_header::from_headers;
use crate::peering::{Peer, Peering};
use crate::preferred_tls::without_tls;
use crate::probe_call::{Failure, SealedProbe};
use crate::protocol::envelope;

/// Subject of [`Peer::trouble`].
pub(crate) const PROBE: &str = "probe";

/// Key in [`Peering::refused`] for other processes that advertise the address of this member.
const NAMESAKE: &str = "namesake";

/// Sends a probe to `to`, and reports the result to the node.
pub(crate) async fn ask(peering: Arc<Peering>, to: MemberId, probe: Probe) {
    let done = |result| peering.with_node(|node, turn| node.peers.probe_done(to, result, turn));
    let Some(peer) = peering.peer(to) else {
        return done(ProbeResult::Missed);
    };
    let was_connected = peer.probe_client.lock().is_some();
    let mut exchanging = Box::pin(exchange(&peering, &peer, &probe));
    let answer = timeout(peering.limits.probe, &mut exchanging).await;
    // The handshakes with a distant member take longer than a probe may. They go on, so that a later probe has the connection.
    let connecting = (answer.is_err() && !was_connected).then_some(exchanging);
    let result = judge(&peering, &peer, answer.unwrap_or(Err(Failure::Late)));
    if matches!(result, ProbeResult::Answer(_)) {
        return done(result);
    }
    if connecting.is_none() {
        *peer.probe_client.lock() = None;
    }
    done(result);
    let connecting = OptionFuture::from(connecting.map(|rest| timeout(peering.limits.dial, rest)));
    join(connecting, try_link_source(&peering, &peer)).await;
}

/// After a failed probe: dials the member at the address from which its link has come, if it answers there, and else by its
/// name.
async fn try_link_source(peering: &Peering, peer: &Peer) {
    let source = peering.inbound.source(peer.member);
    let Some(address) = source.and_then(|source| link_sources::at_source(&peer.target, source)) else {
        return peering.network.forget(&peer.target);
    };
    let there = Peer::new(
        peer.member,
        peer.address.clone(),
        address.to_string().into(),
        peer.gone.clone(),
    );
    let probe = peering.node.peers.own_probe(peering.now());
    let answer = timeout(peering.limits.dial, exchange(peering, &there, &probe)).await;
    if !answer.is_ok_and(|answer| answer.is_ok()) || peer.gone.is_cancelled() {
        return peering.network.forget(&peer.target);
    }
    // A member that was only slow answers at the address of its name.
    let named = timeout(peering.limits.probe, peering.network.look_up(&peer.target)).await;
    if !named.is_ok_and(|named| named.is_ok_and(|named| named.contains(&address))) {
        info!(member = %peer.address, %address, "the name of the member does not lead to it: dialing the address of its link");
        peering.metrics.names_bypassed.add();
        peering.network.replace(&peer.target, address);
        peer.awake.notify_one();
    }
}

fn judge(peering: &Peering, peer: &Peer, answer: Result<Probe, Failure>) -> ProbeResult {
    let failure = match answer {
        Ok(answer) if answer.is_of_old_release() => Failure::OldRelease(OldRelease(answer.member)),
        Ok(answer) => {
            peering.metrics.probes_answered.add();
            peer.trouble.clear(PROBE);
            if peer.missed.swap(0, Ordering::Relaxed) > 0 {
                peer.awake.notify_one();
            }
            return ProbeResult::Answer(Box::new(answer));
        }
        Err(failure) => failure,
    };
    report(peering, peer, &failure);
    let is_refused = matches!(failure, Failure::Dial(DialError::Refused));
    let n_missed = if is_refused { peering.limits.misses } else { 1 };
    let before = peer.missed.fetch_add(n_missed, Ordering::Relaxed);
    if before < peering.limits.misses && before + n_missed >= peering.limits.misses {
        // The member counts as dead now. Open a new link, because the old one may hang for long after the member is
        // back.
        peering.redial_unless_working(peer);
    }
    if is_refused {
        peering.metrics.probes_refused.add();
        return ProbeResult::Refused;
    }
    peering.metrics.probes_missed.add();
    ProbeResult::Missed
}

/// Sends one question and returns the answer. Uses the open connection if it still works, or else a new one.
pub(crate) async fn exchange(peering: &Peering, peer: &Peer, probe: &Probe) -> Result<Probe, Failure> {
    let members = (peering.own.member, peer.member);
    let question = SealedProbe::new(&peering.secret, members, peering.now().wall, probe)?;
    peering.metrics.probe_bytes_sent.add_many(question.body.len());
    let kept = peer.probe_client.lock().clone();
    let kept = match kept {
        Some(client) => Some(question.send(client).await),
        None => None,
    };
    let answer = match kept {
        Some(Err(Failure::Broken(_))) | None => {
            *peer.probe_client.lock() = None;
            let client = peering.connect(peer).await?;
            let answer = question.send(client.clone()).await?;
            *peer.probe_client.lock() = Some(client);
            answer
        }
        Some(answer) => answer?,
    };
    match peer.address == answer.member {
        true => Ok(answer),
        false => Err(Failure::OtherMember(answer.member)),
    }
}

/// Logs a failure if it differs from the last one.
fn report(peering: &Peering, peer: &Peer, failure: &Failure) {
    let text = failure.to_string();
    let is_new = peer.trouble.is_new(PROBE, &text, peering.now().mono);
    if matches!(failure, Failure::Refused(_) | Failure::Unproven) {
        peering.metrics.handshakes_failed.add();
    }
    match failure {
        Failure::Dial(_) | Failure::Late | Failure::Broken(_) if is_new => {
            info!(member = %peer.address, error = %text, "probe without an answer");
        }
        _ if is_new => warn!(member = %peer.address, error = %text, "probe without a valid answer"),
        _ => debug!(member = %peer.address, error = %text, "probe without an answer"),
    }
}

/// Checks the head of a question, before its body is read. Returns its seal.
///
/// # Errors
/// The sender has not proven the cluster secret, or its clock is wrong.
pub(crate) fn admit(peering: &Peering, remote: SocketAddr, headers: &HeaderMap) -> Result<Seal, Status> {
    let is_proven = |seal: &Seal| cluster_secret::check_seal(&peering.secret, Sent::Probe, seal);
    let Some(seal) = from_headers(headers).filter(is_proven) else {
        let reason = "the proof of the cluster secret is wrong";
        return Err(refuse(peering, remote, "", reason, Code::PermissionDenied));
    };
    if let Err(refusal) = check_clocks(Millis(seal.number), peering.now().wall) {
        peering.metrics.clocks_refused.add();
        let member = MemberId(seal.from);
        // An old time may be that of a recorded probe, which must not end any link.
        if seal.number > peering.now().wall.0 {
            peering.end_links(member);
        }
        let name = peering
            .peer(member)
            .map(|peer| peer.address.clone())
            .unwrap_or_default();
        let reason = refusal.to_string();
        return Err(refuse(peering, remote, &name, &reason, Code::FailedPrecondition));
    }
    Ok(seal)
}

/// Answers a question of another member.
pub(crate) fn answer(
    peering: &Peering,
    remote: SocketAddr,
    seal: &Seal,
    question: &Envelope,
) -> Result<Envelope, Status> {
    let bad = |error: CodecError| Status::invalid_argument(error.to_string());
    if !cluster_secret::is_sealed(seal, &question.body) {
        let reason = "the body is not the one that the sender has sealed";
        return Err(refuse(peering, remote, "", reason, Code::PermissionDenied));
    }
    let probe = codec::decode::<Probe>(&question.body).map_err(bad)?;
    if seal.to != peering.own.member.0 {
        if peering.tls_mode != PeerMode::Off && seal.to == without_tls().0 {
            return Err(Status::permission_denied("this member has TLS"));
        }
        // Says who is here, and heeds nothing. The question may be a recorded one for another member.
        let answer = peering.node.peers.own_probe(peering.now());
        return seal_answer(peering, seal, &answer).map_err(bad);
    }
    let answer = peering.with_node(|node, turn| node.peers.on_probe(&probe, turn));
    let answer = answer.map_err(|refusal| {
        // The sender logs this text.
        let reason = match probe.is_of_old_release() {
            true => OldRelease(probe.member.clone()).to_string(),
            false => refusal.to_string(),
        };
        refuse(peering, remote, &probe.member, &reason, Code::FailedPrecondition)
    })?;
    peering.refused.clear(&party(&probe.member));
    if peering.own.address == probe.member && probe.state.boot != peering.node.peers.hello().boot {
        note_namesake(peering, remote, &probe);
    }
    seal_answer(peering, seal, &answer).map_err(bad)
}

fn seal_answer(peering: &Peering, question: &Seal, answer: &Probe) -> Result<Envelope, CodecError> {
    let body = codec::encode_as(answer.format, answer)?;
    let sealed = cluster_secret::seal_answer(&peering.secret, question, body);
    let bytes = codec::encode_as(answer.format, &sealed)?;
    peering.metrics.probe_bytes_sent.add_many(bytes.len());
    Ok(envelope(bytes))
}

fn refuse(peering: &Peering, remote: SocketAddr, member: &str, reason: &str, code: Code) -> Status {
    peering.metrics.handshakes_refused.add();
    let from = remote.ip().to_string();
    if peering.refused.is_new(
        &party(if member.is_empty() { &from } else { member }),
        reason,
        peering.now().mono,
    ) {
        warn!(%from, member, reason, "probe refused");
    }
    Status::new(code, reason)
}

/// Logs that another process advertises the address of this member. That process ends when it gets the answer.
fn note_namesake(peering: &Peering, remote: SocketAddr, probe: &Probe) {
    peering.metrics.namesakes.add();
    let from = remote.ip().to_string();
    let text = format!("{}: {}", from, probe.state.boot);
    if peering.refused.is_new(NAMESAKE, &text, peering.now().mono) {
        warn!(
            %from,
            address = probe.member,
            "another process advertises the address of this one, and is told to give way"
        );
    }
}

/// Key for the sender of a probe. Differs from the key for links of the same member.
fn party(who: &str) -> String {
    format!("probe of {who}")
}
