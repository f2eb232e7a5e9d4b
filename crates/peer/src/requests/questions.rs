//! Questions of members, sent over the peer port. Each has a proof of the cluster secret for its method, path and query.

use axum::response::IntoResponse;
use bytes::Bytes;
use futures_util::FutureExt;
use http::{Request, StatusCode};
use http_body_util::{BodyExt, Full, Limited};
use rollcall_core::{MemberId, Millis};
use rollcall_distro::message::check_clocks;
use rollcall_net::listen::Answering;
use rollcall_net::listen::bytes_in_flight::RequestBody;

use crate::dial::{self, HttpClient};
use crate::error::RequestError;
use crate::handshake::cluster_secret::{self, Sent};
use crate::handshake::seal_header;
use crate::peering::Peering;
use crate::protocol::MESSAGE_LIMIT;

/// Path of questions. The query is `name=argument`.
pub(crate) const PATH: &str = "/rollcall/question";

/// Header with the proof.
const PROOF: &str = "x-rollcall-proof";

fn sign(peering: &Peering, to: &str, request: &str) -> String {
    let (members, time) = ((peering.own.member, MemberId::of(to)), peering.now().wall.0);
    let seal = cluster_secret::seal(&peering.secret, Sent::Request, members, time, request.as_bytes());
    seal_header::to_text(&seal).unwrap_or_default()
}

/// True when a member has sent `request` to this node a moment ago.
fn is_signed(peering: &Peering, proof: &[u8], request: &str) -> bool {
    seal_header::from_text(proof).is_some_and(|seal| {
        seal.to == peering.own.member.0
            && cluster_secret::check_seal(&peering.secret, Sent::Request, &seal)
            && check_clocks(Millis(seal.number), peering.now().wall).is_ok()
            && cluster_secret::is_sealed(&seal, request.as_bytes())
    })
}

/// Sends `name=argument` to the member with the advertised address `to`. The caller sets the time limit.
pub(crate) async fn ask(peering: &Peering, to: &str, query: &str) -> Result<Bytes, RequestError> {
    let target = peering.routes.target(&to.into())?;
    let request = Request::get(format!("http://{target}{PATH}?{query}"))
        .header(PROOF, sign(peering, to, &format!("GET {PATH}?{query}")))
        .body(Full::default())?;
    let fetching = fetch(peering.question_http.clone(), request).boxed();
    peering
        .priority
        .run(fetching)
        .await
        .ok_or(RequestError::Aborted)?
}

async fn fetch(client: HttpClient, request: Request<Full<Bytes>>) -> Result<Bytes, RequestError> {
    let (answer, _) = dial::send(&client, request).await?;
    if !answer.status().is_success() {
        return Err(RequestError::Status(answer.status()));
    }
    let body = Limited::new(answer.into_body(), MESSAGE_LIMIT).collect().await;
    Ok(body.map_err(RequestError::Broken)?.to_bytes())
}

/// Answers a request that the peer port has let in, if it proves the cluster secret.
pub(crate) fn answer(peering: &Peering, request: Request<RequestBody>) -> Answering {
    let refuse = |status: StatusCode| -> Answering { Box::pin(async move { status.into_response() }) };
    let (path, query) = (request.uri().path(), request.uri().query().unwrap_or_default());
    let asked = format!("{} {path}?{query}", request.method());
    let proof = request.headers().get(PROOF);
    if !proof.is_some_and(|proof| is_signed(peering, proof.as_bytes(), &asked)) {
        return refuse(StatusCode::NOT_FOUND);
    }
    let Some(answerer) = peering.answerer.get() else {
        return refuse(StatusCode::SERVICE_UNAVAILABLE);
    };
    let (name, argument) = query.split_once('=').unwrap_or_default();
    let answering = answerer(name, argument);
    Box::pin(async move { answering.await.ok_or(StatusCode::NOT_FOUND).into_response() })
}
