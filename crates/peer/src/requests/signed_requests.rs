//! Proofs for the HTTP requests of members.
//!
//! The token of operators may differ from member to member. So the member that an operator asks checks the token, and
//! sends this proof to the others. Members send to the peer port, which replaces the proof by one of this process before the HTTP
//! service gets the request.

use rollcall_core::{MemberId, Millis};
use rollcall_distro::message::check_clocks;

use crate::handshake::cluster_secret::{self, Secret, Sent};
use crate::handshake::seal_header;
use crate::peering::Peering;

/// Header with the proof.
pub const PROOF: &str = "x-rollcall-proof";

impl Peering {
    pub(crate) fn sign_request(&self, secret: &Secret, to: &str, request: &str) -> String {
        let (members, time) = ((self.own.member, MemberId::of(to)), self.now().wall.0);
        let seal = cluster_secret::seal(secret, Sent::Request, members, time, request.as_bytes());
        seal_header::to_text(&seal).unwrap_or_default()
    }

    pub(crate) fn is_signed(&self, secret: &Secret, proof: &str, request: &str) -> bool {
        seal_header::from_text(proof.as_bytes()).is_some_and(|seal| {
            seal.to == self.own.member.0
                && cluster_secret::check_seal(secret, Sent::Request, &seal)
                && check_clocks(Millis(seal.number), self.now().wall).is_ok()
                && cluster_secret::is_sealed(&seal, request.as_bytes())
        })
    }
}
