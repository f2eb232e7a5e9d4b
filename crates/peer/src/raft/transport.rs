//! Messages of the replicated store between members: `POST /store` on the peer port.
//!
//! Uses HTTP/1.1 with several connections, so that a large message delays no sign of life. A message is sealed with the
//! cluster secret and has the time, and its answer has a proof for just this message. It needs no session, because the
//! members of the store must reach each other before the links are up, and after a member is off the list. A recorded
//! message that comes again within a minute changes nothing: the store takes each write once. The seal names the sender's
//! advertised address, by which the store decides whether the sender belongs.

use std::sync::Arc;

use axum::body::{Body, Bytes, to_bytes};
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, Request, StatusCode};
use http_body_util::{BodyExt, Full, Limited};
use rollcall_core::{MemberId, Millis};
use rollcall_distro::message::{Seal, Sealed, check_clocks};
use rollcall_net::sockets::Tcp;
use smol_str::SmolStr;

use crate::dial::{self, DialError};
use crate::error::RequestError;
use crate::handshake::cluster_secret::{self, Sent};
use crate::handshake::seal_header::{SEAL, from_headers, to_header};
use crate::peering::Peering;

/// Path of the messages.
pub(crate) const PATH: &str = "/store";
/// Largest message or answer, in bytes. The store keeps its messages below 1 MiB.
const LIMIT: usize = 2 << 20;
/// Length of the proof before an answer, in bytes.
const PROOF: usize = 32;

/// Sends a message to the member with this advertised address, and returns its response.
pub(crate) async fn send(
    peering: &Peering,
    address: &SmolStr,
    message: Bytes,
) -> Result<Bytes, RequestError> {
    let target = peering.routes.target(address)?;
    let (members, time) = ((peering.own.member, MemberId::of(address)), peering.now().wall.0);
    let seal = cluster_secret::seal(&peering.secret, Sent::Store, members, time, &message);
    let header = to_header(&seal)?;
    let request = Request::post(format!("http://{target}{PATH}")).header(SEAL, header);
    let request = request.body(Full::from(message))?;
    let (answer, connection) = dial::send(&peering.store_http, request).await?;
    if answer.status() != StatusCode::OK {
        return Err(RequestError::Status(answer.status()));
    }
    let body = Limited::new(answer.into_body(), LIMIT).collect().await;
    let body = body.map_err(RequestError::Broken)?.to_bytes();
    let sealed = body.split_first_chunk::<PROOF>().map(|(mac, answer)| Sealed {
        mac: *mac,
        body: answer.to_vec(),
    });
    match sealed {
        Some(sealed) if cluster_secret::check_answer(&peering.secret, &seal, &sealed) => {
            Ok(body.slice(PROOF..))
        }
        _ => {
            connection.discard();
            Err(RequestError::Unproven)
        }
    }
}

/// True when the main port at this advertised address takes a connection, and then the peer port refuses one. A member of a
/// cluster opens both together, and closes its main port first.
pub(crate) async fn serves_alone(peering: &Peering, address: &SmolStr) -> bool {
    let Ok(target) = peering.routes.target(address) else {
        return false;
    };
    dial::connect(&Tcp, address).await.is_ok()
        && matches!(dial::connect(&Tcp, &target).await, Err(DialError::Refused))
}

/// Serves a message of another member.
pub(crate) async fn receive(peering: Arc<Peering>, headers: HeaderMap, body: Body) -> Response {
    let is_good = |seal: &Seal| {
        seal.to == peering.own.member.0
            && cluster_secret::check_seal(&peering.secret, Sent::Store, seal)
            && check_clocks(Millis(seal.number), peering.now().wall).is_ok()
    };
    let Some(seal) = from_headers(&headers).filter(is_good) else {
        peering.metrics.store_messages_denied.add();
        return StatusCode::UNAUTHORIZED.into_response();
    };
    let Ok(message) = to_bytes(body, LIMIT).await else {
        return StatusCode::PAYLOAD_TOO_LARGE.into_response();
    };
    if !cluster_secret::is_sealed(&seal, &message) {
        peering.metrics.store_messages_denied.add();
        return StatusCode::UNAUTHORIZED.into_response();
    }
    peering.metrics.store_messages_received.add();
    let is_sender = |address: &str| MemberId::of(address).0 == seal.from;
    let answer = peering.store.receive(&message, &is_sender).await;
    let Sealed { mac, body } = cluster_secret::seal_answer(&peering.secret, &seal, answer.to_vec());
    [&mac[..], &body].concat().into_response()
}
