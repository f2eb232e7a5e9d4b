//! Links to other members. One task for each member keeps a link open, and sends the frames of the node.
//!
//! The task asks the node for one frame at a time, when the stream has room. Meanwhile the node merges new changes.
//! `peers.rs` starts the tasks. Other code reaches a task through [`Peer`].

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use rollcall_distro::LinkError;
use rollcall_distro::codec::{self, CodecError};
use rollcall_distro::message::{Challenge, LinkRefusal, Reply, Verdict, Welcome};
use rollcall_node::LinkId;
use rollcall_wire::peer_pb::Envelope;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};
use tracing::{debug, info, warn};

use crate::dial::{self, DialError};
use crate::handshake::cluster_secret::{self, HandshakeError, Transcript};
use crate::handshake::random;
use crate::handshake::sessions::OwnSession;
use crate::link::linger::Linger;
use crate::peering::{Peer, Peering};
use crate::protocol::{ONLY_TLS, STALL, STREAM_DEPTH, envelope};

/// Longest time for the handshake.
const HANDSHAKE_LIMIT: Duration = Duration::from_secs(3);
/// Shortest and longest pause between two attempts.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(1));

/// Subject of [`Peer::trouble`].
pub(crate) const LINK: &str = "link";

/// Result of a link, or of the attempt to open one.
enum End {
    /// The process stops, or the member has left the list.
    Gone,
    /// The node or the probes want a new link.
    Redial,
    Failed(Failure),
}

/// Reason why a link failed.
#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error("cannot connect: {0}")]
    Dial(#[from] DialError),
    #[error("no {0} in time")]
    Late(&'static str),
    #[error("the stream broke: {}", .0.message())]
    Broken(#[from] Status),
    #[error("the acceptor ended the stream")]
    Ended,
    #[error("{0}")]
    Handshake(#[from] HandshakeError),
    #[error("refused: {0}")]
    Refused(LinkRefusal),
    #[error("nothing could be written for {STALL:?}")]
    Stalled,
    #[error("bad message: {0}")]
    Codec(#[from] CodecError),
    #[error("bad reply: {0}")]
    Reply(LinkError),
    #[error("no random bytes: {0}")]
    Random(#[from] io::Error),
}

impl Failure {
    /// True when the member runs, and its settings of TLS do not fit those of this node.
    fn is_about_tls(&self) -> bool {
        match self {
            Failure::Broken(status) => status.message() == ONLY_TLS,
            failure => matches!(failure, Failure::Dial(DialError::Tls(_))),
        }
    }
}

impl From<Failure> for End {
    fn from(failure: Failure) -> Self {
        End::Failed(failure)
    }
}

/// A stream whose other end has proven the secret.
struct Open {
    frames: mpsc::Sender<Envelope>,
    replies: Streaming<Envelope>,
    welcome: Welcome,
    session: OwnSession,
}

/// Keeps a link to `peer` until the member has left the list or the process stops.
pub(crate) async fn run(peering: Arc<Peering>, peer: Arc<Peer>) {
    let mut pauses = Pauses::new();
    loop {
        let started = Instant::now();
        let pause = match one_link(&peering, &peer).await {
            End::Gone => return,
            End::Redial => {
                info!(member = %peer.address, "link is dialed anew");
                Duration::ZERO
            }
            End::Failed(failure) => {
                report(&peering, &peer, &failure);
                if started.elapsed() > BACKOFF.1 * 5 {
                    pauses.restart();
                }
                pauses.next()
            }
        };
        tokio::select! {
            () = peer.gone.cancelled() => return,
            () = peer.awake.notified() => pauses.restart(),
            () = sleep(pause) => {}
        }
        // Wait between two attempts in any case, so that two members do not wake each other again and again.
        sleep_until(started + BACKOFF.0).await;
    }
}

/// Opens one link, and serves it until it ends.
async fn one_link(peering: &Peering, peer: &Peer) -> End {
    // Subscribe before the hello is made, so that a later request for a new link ends this attempt.
    let mut redial = peer.redial.subscribe();
    let opened = tokio::select! {
        () = peer.gone.cancelled() => return End::Gone,
        _ = redial.changed() => return End::Redial,
        opened = open(peering, peer) => opened,
    };
    let Open {
        frames,
        replies,
        welcome,
        session,
    } = match opened {
        Ok(open) => open,
        Err(failure) => return failure.into(),
    };
    let format = session.format;
    *peer.session.lock() = Some(session);
    peer.trouble.clear(LINK);
    peering.metrics.links_opened.add();
    info!(member = %peer.address, resume = ?welcome.resume, format, "link is up");
    let link = peering.with_node(|node, turn| node.peers.link_up(peer.member, format, welcome, turn));
    let end = serve(peering, peer, (link, format), frames, replies, &mut redial).await;
    *peer.last_reply.lock() = None;
    peering.node.peers.link_down(link, peering.now());
    end
}

/// Connects, and does the handshake.
async fn open(peering: &Peering, peer: &Peer) -> Result<Open, Failure> {
    let client = timeout(peering.limits.dial, peering.connect(peer))
        .await
        .map_err(|_| Failure::Late("connection"))??;
    match timeout(HANDSHAKE_LIMIT, shake_hands(peering, peer, client)).await {
        Ok(opened) => opened,
        Err(_) => Err(Failure::Late("handshake")),
    }
}

async fn shake_hands(peering: &Peering, peer: &Peer, mut client: dial::Client) -> Result<Open, Failure> {
    let hello = peering.node.peers.hello();
    peer.link_epoch.store(hello.epoch, Ordering::SeqCst);
    // Use the first format version, because the versions of the acceptor are not known yet.
    let hello = codec::encode_as(codec::FIRST_FORMAT, &hello)?;
    let (frames, outgoing) = mpsc::channel(STREAM_DEPTH);
    send(&frames, hello.clone()).await?;
    let mut replies = client.link(ReceiverStream::new(outgoing)).await?.into_inner();

    let bytes = next(&mut replies).await?;
    let challenge = match codec::decode_unproven::<Challenge>(&bytes) {
        Err(CodecError::Kind { .. }) => return Err(bare_refusal(&bytes)),
        challenge => challenge?,
    };
    cluster_secret::check_challenge(&challenge, &peer.address)?;
    let nonce = random::bytes()?;
    let transcript = Transcript {
        hello: &hello,
        challenge: &challenge,
        nonce: &nonce,
        time: peering.now().wall.0.to_le_bytes(),
    };
    let proof = cluster_secret::prove(&peering.secret, &transcript);
    send(&frames, codec::encode_as(codec::FIRST_FORMAT, &proof)?).await?;

    let bytes = next(&mut replies).await?;
    let verdict = match codec::decode_unproven::<Verdict>(&bytes) {
        Err(CodecError::Kind { .. }) => return Err(bare_refusal(&bytes)),
        verdict => verdict?,
    };
    match cluster_secret::check_verdict(&peering.secret, &transcript, &verdict)? {
        (format, Ok(welcome)) => Ok(Open {
            frames,
            replies,
            welcome,
            session: OwnSession::new(peering.secret.session(&transcript), format),
        }),
        (_, Err(refusal)) => Err(Failure::Refused(refusal)),
    }
}

/// Reads a refusal without a proof. Ignores reasons that only a member may send.
fn bare_refusal(bytes: &[u8]) -> Failure {
    match codec::decode_unproven::<Result<Welcome, LinkRefusal>>(bytes) {
        Ok(Err(LinkRefusal::EpochUsed { .. } | LinkRefusal::NotAMember { .. }) | Ok(_)) => {
            HandshakeError::Unproven.into()
        }
        Ok(Err(refusal)) => Failure::Refused(refusal),
        Err(error) => error.into(),
    }
}

/// Sends frames and receives replies until the link ends.
async fn serve(
    peering: &Peering,
    peer: &Peer,
    (link, format): (LinkId, u8),
    frames: mpsc::Sender<Envelope>,
    mut replies: Streaming<Envelope>,
    redial: &mut watch::Receiver<u64>,
) -> End {
    let mut is_waiting = true; // Frames may wait at the node.
    let mut linger = Linger::default();
    let stall = sleep(STALL);
    tokio::pin!(stall);
    loop {
        tokio::select! {
            () = peer.gone.cancelled() => return End::Gone,
            _ = redial.changed() => return End::Redial,
            reply = next(&mut replies) => {
                if let Err(failure) = reply.and_then(|bytes| apply(peering, link, &bytes, &mut linger)) {
                    return failure.into();
                }
                *peer.last_reply.lock() = Some(peering.now().mono);
            }
            room = frames.reserve(), if is_waiting => {
                let Ok(room) = room else { return Failure::Ended.into() };
                stall.as_mut().reset(Instant::now() + STALL);
                let frame = peering.node.peers.poll_link(link, peering.now()).inspect(|frame| linger.sent(frame));
                match frame.map(|frame| codec::encode_as(format, &frame)) {
                    Some(Ok(body)) => {
                        peering.metrics.frames_sent.add();
                        peering.metrics.frame_bytes_sent.add_many(body.len());
                        room.send(envelope(body));
                    }
                    Some(Err(error)) => return Failure::Codec(error).into(),
                    None => is_waiting = false,
                }
            }
            () = linger.until_due(&peer.ready), if !is_waiting => {
                stall.as_mut().reset(Instant::now() + STALL);
                is_waiting = true;
            }
            () = &mut stall, if is_waiting => {
                peering.metrics.links_stalled.add();
                return Failure::Stalled.into();
            }
        }
    }
}

/// Passes one reply to the node.
fn apply(peering: &Peering, link: LinkId, bytes: &Bytes, linger: &mut Linger) -> Result<(), Failure> {
    peering.metrics.replies_received.add();
    peering.metrics.reply_bytes_received.add_many(bytes.len());
    let reply = codec::decode::<Reply>(bytes).inspect_err(|_| peering.metrics.bad_messages.add())?;
    linger.received(&reply);
    let applied = peering.with_node(|node, turn| node.peers.on_reply(link, reply, turn));
    applied.map_err(|error| match error {
        LinkError::Closed => Failure::Ended,
        LinkError::Protocol(_) => {
            peering.metrics.bad_messages.add();
            Failure::Reply(error)
        }
    })
}

/// Logs a failure if it differs from the last one. Tells the node about a refusal.
fn report(peering: &Peering, peer: &Peer, failure: &Failure) {
    let text = failure.to_string();
    let is_new = peer.trouble.is_new(LINK, &text, peering.now().mono);
    match failure {
        Failure::Refused(refusal) => {
            peering.metrics.handshakes_failed.add();
            if is_new {
                warn!(member = %peer.address, %refusal, "link refused, will be tried again");
            }
            peering.with_node(|node, turn| node.peers.link_refused(peer.member, refusal, turn));
        }
        _ if failure.is_about_tls() => {
            peering.metrics.handshakes_failed.add();
            if is_new {
                warn!(member = %peer.address, refusal = %text, "link refused, will be tried again");
            }
            // Like a node with a wrong secret, this one must not serve empty lists beside the cluster.
            peering.with_node(|node, turn| node.peers.link_refused(peer.member, &LinkRefusal::Secret, turn));
        }
        Failure::Handshake(error) => {
            peering.metrics.handshakes_failed.add();
            if is_new {
                warn!(member = %peer.address, %error, "handshake failed, will be tried again");
            }
        }
        Failure::Codec(_) | Failure::Reply(_) | Failure::Stalled | Failure::Random(_) if is_new => {
            warn!(member = %peer.address, error = %text, "link dropped, will be dialed again");
        }
        _ if is_new => info!(member = %peer.address, error = %text, "no link, will be dialed again"),
        _ => debug!(member = %peer.address, error = %text, "still no link"),
    }
}

async fn send(frames: &mpsc::Sender<Envelope>, body: Vec<u8>) -> Result<(), Failure> {
    frames.send(envelope(body)).await.map_err(|_| Failure::Ended)
}

/// The next body of the stream. No data are lost if this future is dropped before it completes.
async fn next(replies: &mut Streaming<Envelope>) -> Result<Bytes, Failure> {
    Ok(replies.message().await?.ok_or(Failure::Ended)?.body)
}

/// Growing pauses between attempts. Each is a little random, so that members do not connect at the same moments.
struct Pauses {
    next: Duration,
    random: fastrand::Rng,
}

impl Pauses {
    fn new() -> Self {
        Pauses {
            next: BACKOFF.0,
            random: fastrand::Rng::new(),
        }
    }

    fn next(&mut self) -> Duration {
        let pause = self.next;
        self.next = (pause * 2).min(BACKOFF.1);
        pause.mul_f64(0.75 + self.random.f64() / 4.0)
    }

    fn restart(&mut self) {
        self.next = BACKOFF.0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_to_a_second() {
        let mut pauses = Pauses::new();
        let first: Vec<_> = (0..6).map(|_| pauses.next().as_millis()).collect();
        for (pause, most) in first.iter().zip([100, 200, 400, 800, 1000, 1000]) {
            assert!((most * 3 / 4..=most).contains(pause), "{first:?}");
        }
        pauses.restart();
        assert!(pauses.next().as_millis() <= 100);
    }

    #[test]
    fn what_only_a_member_may_say_needs_a_proof() {
        let bare = |refusal| bare_refusal(&codec::encode(&Err::<Welcome, _>(refusal)).unwrap());
        std::assert_matches!(bare(LinkRefusal::Secret), Failure::Refused(LinkRefusal::Secret));
        std::assert_matches!(
            bare(LinkRefusal::EpochUsed { at_least: u64::MAX }),
            Failure::Handshake(HandshakeError::Unproven)
        );
    }
}
