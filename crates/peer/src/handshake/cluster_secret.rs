//! Proofs of the cluster secret, for both sides of a link and of a probe. All functions are pure.
//!
//! ```text
//! dialer                                     acceptor
//!   hello                           ->         LinkHello::check: same cluster, mapper and a common format version
//!                                   <-         challenge: random bytes, the acceptor's address
//!   prove: random bytes, time, MAC  ->         check_proof
//!   check_verdict                   <-         verdict: welcome or refusal, MAC
//! ```
//!
//! Every MAC of a link is HMAC-SHA256 with the cluster secret. It covers a context text, the random bytes of both sides,
//! the address of the acceptor, and the hello. So a proof is valid only for one challenge of one acceptor, and the proof
//! of one side is never valid for the other side. The dialer also knows that the right member has answered. Callers
//! pass in the random bytes. The sockets are in `link/outbound.rs` and `link/inbound.rs`.
//!
//! Probes and forwarded writes have a [`Seal`] in their head. It names the sender, the receiver and the digest of the
//! body, so the receiver knows before it reads the body that a member has sent the request to this member. A probe is
//! sealed with the cluster secret, and its seal has the time. A forward is sealed with the key of a session, which both
//! sides of a link compute and never send, and its seal has a number that is used once. So a recorded request is of no
//! use at another member, and not later.
//!
//! While the members change to another secret, each has two. A member makes all MACs with the first secret, and accepts
//! those of both.
//!
//! These proofs encrypt nothing; TLS between members does.

use hmac::{Hmac, KeyInit, Mac};
use rollcall_core::{MemberId, Millis};
use rollcall_distro::codec::{self, CodecError};
use rollcall_distro::message::{Challenge, LinkRefusal, Proof, Seal, Sealed, Verdict, Welcome, check_clocks};
use rollcall_net::tls::members::SharedSecret;
use sha2::Sha256;

/// Random bytes that are used once.
pub(crate) type Nonce = [u8; 32];

/// The cluster secret as a key for MACs. Has no `Debug`, so that no log shows the secret.
#[derive(Clone)]
pub(crate) struct Secret {
    first: Hmac<Sha256>,
    second: Option<Hmac<Sha256>>,
}

/// Context texts of MACs. A MAC with one context is never valid for another.
const DIALER: &[u8] = b"rollcall distro v1 link dialer";
const ACCEPTOR: &[u8] = b"rollcall distro v1 link acceptor";
const SESSION: &[u8] = b"rollcall distro v1 session";
const PROBE: &[u8] = b"rollcall distro v1 probe";
const FORWARD: &[u8] = b"rollcall distro v1 forward";
const ANSWER: &[u8] = b"rollcall distro v1 probe answer";
const REQUEST: &[u8] = b"rollcall distro v1 request";
const STORE: &[u8] = b"rollcall distro v1 store";

impl Secret {
    /// Makes the key from a text, which may be empty.
    pub(crate) fn new(text: &str) -> Result<Self, hmac::digest::InvalidLength> {
        Ok(Secret::of(Hmac::new_from_slice(text.as_bytes())?))
    }

    /// The same key, which also accepts MACs of the secret `text`.
    pub(crate) fn with_second(self, text: Option<&str>) -> Result<Self, hmac::digest::InvalidLength> {
        let second = text
            .map(|text| Hmac::new_from_slice(text.as_bytes()))
            .transpose()?;
        Ok(Secret { second, ..self })
    }

    /// Makes the key from bytes that nobody can guess.
    pub(crate) fn of_bytes(bytes: [u8; 32]) -> Self {
        let mut key = [0; 64]; // HMAC fills up a shorter key with zeros.
        key.iter_mut().zip(bytes).for_each(|(byte, given)| *byte = given);
        Secret::of(<Hmac<Sha256> as KeyInit>::new(&key.into()))
    }

    fn of(first: Hmac<Sha256>) -> Self {
        Secret { first, second: None }
    }

    /// Dialer: the key of the session that a handshake begins.
    pub(crate) fn session(&self, transcript: &Transcript<'_>) -> Secret {
        Secret::of_bytes(self.sign(SESSION, &transcript.parts()))
    }

    /// Acceptor: the key of the same session. It comes from the secret with which the dialer has made its valid `proof`.
    pub(crate) fn accepted_session(&self, transcript: &Transcript<'_>, proof: &Proof) -> Secret {
        let second = self.second.clone().map(Secret::of);
        let used = second.filter(|second| second.verify(DIALER, &transcript.parts(), &proof.mac));
        used.as_ref().unwrap_or(self).session(transcript)
    }

    fn sign(&self, context: &[u8], parts: &[&[u8]]) -> [u8; 32] {
        over(&self.first, context, parts).finalize().into_bytes().into()
    }

    /// Compares in constant time.
    fn verify(&self, context: &[u8], parts: &[&[u8]], mac: &[u8; 32]) -> bool {
        let mut keys = std::iter::once(&self.first).chain(&self.second);
        keys.any(|key| over(key, context, parts).verify_slice(mac).is_ok())
    }
}

impl SharedSecret for Secret {
    fn prove(&self, context: &[u8], connection: &[u8]) -> [u8; 32] {
        self.sign(context, &[connection])
    }

    fn is_proven(&self, context: &[u8], connection: &[u8], mac: &[u8; 32]) -> bool {
        self.verify(context, &[connection], mac)
    }
}

/// A MAC over the context and all parts. Each part has its length before it, so that the borders between parts are clear.
fn over(key: &Hmac<Sha256>, context: &[u8], parts: &[&[u8]]) -> Hmac<Sha256> {
    let mut mac = key.clone();
    for part in std::iter::once(&context).chain(parts) {
        mac.update(&(part.len() as u64).to_le_bytes());
        mac.update(part);
    }
    mac
}

/// Reason why a dialer refuses the answer of an acceptor.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
pub(crate) enum HandshakeError {
    /// The acceptor did not prove the secret.
    #[error("the acceptor's proof of the cluster secret is wrong")]
    Unproven,
    /// Another member answers at the address.
    #[error("dialed {dialed}, but {found} answers there")]
    OtherMember {
        /// Address of the expected member.
        dialed: String,
        /// Address that the acceptor has sent.
        found: String,
    },
    /// A message cannot be decoded.
    #[error(transparent)]
    Codec(#[from] CodecError),
}

/// All data that the proofs cover. Both sides know them after the challenge.
pub(crate) struct Transcript<'a> {
    /// The encoded hello.
    pub(crate) hello: &'a [u8],
    /// The challenge of the acceptor.
    pub(crate) challenge: &'a Challenge,
    /// The random bytes of the dialer.
    pub(crate) nonce: &'a Nonce,
    /// The wall time of the dialer in milliseconds, in little-endian order.
    pub(crate) time: [u8; 8],
}

impl Transcript<'_> {
    fn parts(&self) -> [&[u8]; 5] {
        [
            &self.challenge.nonce,
            self.nonce,
            &self.time,
            self.challenge.member.as_bytes(),
            self.hello,
        ]
    }
}

/// Dialer: checks that the expected member has answered.
pub(crate) fn check_challenge(challenge: &Challenge, dialed: &str) -> Result<(), HandshakeError> {
    if challenge.member == dialed {
        return Ok(());
    }
    Err(HandshakeError::OtherMember {
        dialed: dialed.to_owned(),
        found: challenge.member.clone(),
    })
}

/// Dialer: makes the proof of the secret.
pub(crate) fn prove(secret: &Secret, transcript: &Transcript<'_>) -> Proof {
    Proof {
        nonce: *transcript.nonce,
        time: u64::from_le_bytes(transcript.time),
        mac: secret.sign(DIALER, &transcript.parts()),
    }
}

/// Acceptor: checks the proof of the dialer, and its clock.
pub(crate) fn check_proof(
    secret: &Secret,
    hello: &[u8],
    challenge: &Challenge,
    proof: &Proof,
    now: Millis,
) -> Result<(), LinkRefusal> {
    let transcript = Transcript {
        hello,
        challenge,
        nonce: &proof.nonce,
        time: proof.time.to_le_bytes(),
    };
    match secret.verify(DIALER, &transcript.parts(), &proof.mac) {
        true => check_clocks(Millis(proof.time), now),
        false => Err(LinkRefusal::Secret),
    }
}

/// Acceptor: makes the answer to a valid proof, with the decision and a proof of its own. The proof also covers the
/// format version of the link, which is in the head of the decision.
pub(crate) fn verdict(
    secret: &Secret,
    transcript: &Transcript<'_>,
    decision: &Result<Welcome, LinkRefusal>,
    format: u8,
) -> Result<Verdict, CodecError> {
    let body = codec::encode_as(format, decision)?;
    let [a, b, time, member, hello] = transcript.parts();
    let mac = secret.sign(ACCEPTOR, &[a, b, time, member, hello, &body]);
    Ok(Verdict { body, mac })
}

/// Dialer: checks the proof of the acceptor, and reads its decision and the format version of the link.
pub(crate) fn check_verdict(
    secret: &Secret,
    transcript: &Transcript<'_>,
    verdict: &Verdict,
) -> Result<(u8, Result<Welcome, LinkRefusal>), HandshakeError> {
    let [a, b, time, member, hello] = transcript.parts();
    let parts: [&[u8]; 6] = [a, b, time, member, hello, &verdict.body];
    if !secret.verify(ACCEPTOR, &parts, &verdict.mac) {
        return Err(HandshakeError::Unproven);
    }
    Ok((codec::format_of(&verdict.body)?, codec::decode(&verdict.body)?))
}

/// The kind of a request with a seal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Sent {
    /// A question whether a member lives. The key is the cluster secret.
    Probe,
    /// A write of a client. The key is the one of a session.
    Forward,
    /// A request to the main port. The key is the cluster secret, and the body is method, path and query.
    Request,
    /// A message of the replicated store. The key is the cluster secret.
    Store,
}

impl Sent {
    fn context(self) -> &'static [u8] {
        match self {
            Sent::Probe => PROBE,
            Sent::Forward => FORWARD,
            Sent::Request => REQUEST,
            Sent::Store => STORE,
        }
    }
}

/// Sender of a request: makes the proof for its head. `number` is as in [`Seal::number`].
pub(crate) fn seal(
    key: &Secret,
    sent: Sent,
    (from, to): (MemberId, MemberId),
    number: u64,
    body: &[u8],
) -> Seal {
    let mut seal = Seal {
        from: from.0,
        to: to.0,
        number,
        digest: digest(body),
        mac: [0; 32],
    };
    seal.mac = with_parts(&seal, |parts| key.sign(sent.context(), parts));
    seal
}

/// Receiver of a request: returns true when a member has made the seal. Does not compare the names and the number in it.
pub(crate) fn check_seal(key: &Secret, sent: Sent, seal: &Seal) -> bool {
    with_parts(seal, |parts| key.verify(sent.context(), parts, &seal.mac))
}

/// Calls `work` with all that the MAC of a seal covers.
fn with_parts<T>(seal: &Seal, work: impl FnOnce(&[&[u8]]) -> T) -> T {
    let numbers = [seal.from, seal.to, seal.number].map(u64::to_le_bytes);
    let [from, to, number] = &numbers;
    work(&[from, to, number, &seal.digest])
}

/// Receiver of a request: returns true when the body is the one that the sender has sealed.
pub(crate) fn is_sealed(seal: &Seal, body: &[u8]) -> bool {
    seal.digest == digest(body)
}

/// SHA-256 of a body. On processors without SHA instructions, `ring` is faster than `sha2`.
fn digest(body: &[u8]) -> [u8; 32] {
    let mut bytes = [0; 32];
    bytes.copy_from_slice(ring::digest::digest(&ring::digest::SHA256, body).as_ref());
    bytes
}

/// Receiver of a probe: adds a proof to the encoded answer.
pub(crate) fn seal_answer(secret: &Secret, question: &Seal, body: Vec<u8>) -> Sealed {
    let mac = secret.sign(ANSWER, &[&question.mac, &body]);
    Sealed { mac, body }
}

/// Sender of a probe: returns true when the answer belongs to this question and its sender knows the secret. No two
/// questions have the same seal, because each process counts its questions in their bodies.
pub(crate) fn check_answer(secret: &Secret, question: &Seal, sealed: &Sealed) -> bool {
    secret.verify(ANSWER, &[&question.mac, &sealed.body], &sealed.mac)
}

#[cfg(test)]
mod tests {
    use rollcall_distro::message::{LinkHello, Resume};

    use super::*;

    const TIME: Millis = Millis(1_800_000_000_000);

    fn secret(text: &str) -> Secret {
        Secret::new(text).unwrap()
    }

    fn hello(cluster: &str) -> LinkHello {
        LinkHello {
            cluster: cluster.into(),
            mapper: "modulo".into(),
            formats: (1, 1),
            member: "127.0.0.1:8848".into(),
            epoch: 7,
            boot: 9,
        }
    }

    fn challenge(n: u8) -> Challenge {
        Challenge {
            nonce: [n; 32],
            member: "127.0.0.1:8858".into(),
        }
    }

    fn welcome() -> Result<Welcome, LinkRefusal> {
        Ok(Welcome {
            resume: Resume::Fresh,
            epoch: 3,
            boot: 4,
        })
    }

    #[test]
    fn the_right_secret_is_accepted_on_both_sides() {
        let secret = secret("s");
        let hello = codec::encode(&hello("a")).unwrap();
        let challenge = challenge(1);
        let transcript = Transcript {
            hello: &hello,
            challenge: &challenge,
            nonce: &[2; 32],
            time: TIME.0.to_le_bytes(),
        };
        let proof = prove(&secret, &transcript);
        assert_eq!(check_proof(&secret, &hello, &challenge, &proof, TIME), Ok(()));
        let verdict = verdict(&secret, &transcript, &welcome(), codec::FORMAT).unwrap();
        assert_eq!(
            check_verdict(&secret, &transcript, &verdict),
            Ok((codec::FORMAT, welcome()))
        );
    }

    #[test]
    fn a_wrong_secret_is_refused_by_either_side() {
        let (ours, theirs) = (secret("s"), secret("t"));
        let hello = codec::encode(&hello("a")).unwrap();
        let challenge = challenge(1);
        let transcript = Transcript {
            hello: &hello,
            challenge: &challenge,
            nonce: &[2; 32],
            time: TIME.0.to_le_bytes(),
        };
        let proof = prove(&theirs, &transcript);
        assert_eq!(
            check_proof(&ours, &hello, &challenge, &proof, TIME),
            Err(LinkRefusal::Secret)
        );
        let verdict = verdict(&theirs, &transcript, &welcome(), codec::FORMAT).unwrap();
        assert_eq!(
            check_verdict(&ours, &transcript, &verdict),
            Err(HandshakeError::Unproven)
        );
    }

    #[test]
    fn a_proof_is_good_for_one_challenge_and_one_hello() {
        let secret = secret("s");
        let first = codec::encode(&hello("a")).unwrap();
        let other = codec::encode(&LinkHello {
            epoch: 8,
            ..hello("a")
        })
        .unwrap();
        let proof = prove(
            &secret,
            &Transcript {
                hello: &first,
                challenge: &challenge(1),
                nonce: &[2; 32],
                time: TIME.0.to_le_bytes(),
            },
        );
        assert_eq!(
            check_proof(&secret, &first, &challenge(3), &proof, TIME),
            Err(LinkRefusal::Secret)
        );
        assert_eq!(
            check_proof(&secret, &other, &challenge(1), &proof, TIME),
            Err(LinkRefusal::Secret)
        );
        let renamed = Challenge {
            member: "127.0.0.1:8868".into(),
            ..challenge(1)
        };
        assert_eq!(
            check_proof(&secret, &first, &renamed, &proof, TIME),
            Err(LinkRefusal::Secret)
        );
        let renonced = Proof {
            nonce: [4; 32],
            ..proof
        };
        assert_eq!(
            check_proof(&secret, &first, &challenge(1), &renonced, TIME),
            Err(LinkRefusal::Secret)
        );
    }

    #[test]
    fn a_dialers_proof_cannot_be_sent_back_as_the_acceptors() {
        let secret = secret("s");
        let hello = codec::encode(&hello("a")).unwrap();
        let challenge = challenge(1);
        let transcript = Transcript {
            hello: &hello,
            challenge: &challenge,
            nonce: &[2; 32],
            time: TIME.0.to_le_bytes(),
        };
        let mac = prove(&secret, &transcript).mac;
        let forged = Verdict {
            body: codec::encode(&welcome()).unwrap(),
            mac,
        };
        assert_eq!(
            check_verdict(&secret, &transcript, &forged),
            Err(HandshakeError::Unproven)
        );
    }

    #[test]
    fn a_changed_verdict_is_noticed() {
        let secret = secret("s");
        let hello = codec::encode(&hello("a")).unwrap();
        let challenge = challenge(1);
        let transcript = Transcript {
            hello: &hello,
            challenge: &challenge,
            nonce: &[2; 32],
            time: TIME.0.to_le_bytes(),
        };
        let good = verdict(&secret, &transcript, &welcome(), codec::FORMAT).unwrap();
        let refusal = Err(LinkRefusal::EpochUsed { at_least: u64::MAX });
        let body = Verdict {
            body: codec::encode(&refusal).unwrap(),
            ..good
        };
        assert_eq!(
            check_verdict(&secret, &transcript, &body),
            Err(HandshakeError::Unproven)
        );
    }

    #[test]
    fn another_member_at_the_address_is_noticed() {
        assert_eq!(check_challenge(&challenge(1), "127.0.0.1:8858"), Ok(()));
        std::assert_matches!(
            check_challenge(&challenge(1), "127.0.0.1:8868"),
            Err(HandshakeError::OtherMember { .. })
        );
    }

    #[test]
    fn a_proof_says_when_it_was_made() {
        let secret = secret("s");
        let hello = codec::encode(&hello("a")).unwrap();
        let challenge = challenge(1);
        let proof = prove(
            &secret,
            &Transcript {
                hello: &hello,
                challenge: &challenge,
                nonce: &[2; 32],
                time: TIME.0.to_le_bytes(),
            },
        );
        let at = |now| check_proof(&secret, &hello, &challenge, &proof, now);
        assert_eq!(at(TIME + Millis::secs(60)), Ok(()));
        std::assert_matches!(at(TIME + Millis::secs(61)), Err(LinkRefusal::Clock { .. }));
        let later = Proof {
            time: proof.time + 61_000,
            ..proof.clone()
        };
        assert_eq!(
            check_proof(&secret, &hello, &challenge, &later, TIME + Millis::secs(61)),
            Err(LinkRefusal::Secret)
        );
    }

    #[test]
    fn a_seal_covers_kind_sender_receiver_number_and_body() {
        let secret = secret("s");
        let (a, b) = (MemberId(1), MemberId(2));
        let good = seal(&secret, Sent::Probe, (a, b), 7, b"body");
        assert!(check_seal(&secret, Sent::Probe, &good));
        assert!(is_sealed(&good, b"body") && !is_sealed(&good, b"bode"));
        assert!(!check_seal(&secret, Sent::Forward, &good));
        assert!(!check_seal(&self::secret("t"), Sent::Probe, &good));
        for changed in [
            Seal {
                from: 3,
                ..good.clone()
            },
            Seal {
                to: 3,
                ..good.clone()
            },
            Seal {
                number: 8,
                ..good.clone()
            },
            Seal {
                digest: [0; 32],
                ..good.clone()
            },
        ] {
            assert!(!check_seal(&secret, Sent::Probe, &changed));
        }
    }

    #[test]
    fn each_handshake_has_a_session_key_of_its_own() {
        let secret = secret("s");
        let key = |n| {
            secret.session(&Transcript {
                hello: b"hello",
                challenge: &challenge(n),
                nonce: &[2; 32],
                time: [0; 8],
            })
        };
        let sealed = seal(&key(1), Sent::Forward, (MemberId(1), MemberId(2)), 1, b"");
        assert!(check_seal(&key(1), Sent::Forward, &sealed));
        assert!(!check_seal(&key(3), Sent::Forward, &sealed));
        assert!(!check_seal(&secret, Sent::Forward, &sealed));
    }

    #[test]
    fn an_answer_belongs_to_its_question() {
        let (ours, theirs) = (secret("s"), secret("t"));
        let question = |number| seal(&ours, Sent::Probe, (MemberId(1), MemberId(2)), number, b"");
        let answer = seal_answer(&ours, &question(1), vec![8]);
        assert!(check_answer(&ours, &question(1), &answer));
        assert!(!check_answer(&ours, &question(2), &answer));
        assert!(!check_answer(&theirs, &question(1), &answer));
    }

    #[test]
    fn the_digest_of_a_body_is_that_of_earlier_releases() {
        let body = [7; 1_000];
        assert_eq!(
            digest(&body),
            <[u8; 32]>::from(<Sha256 as sha2::Digest>::digest(body))
        );
    }
}
