//! Questions of members, sent over the peer port: typed ones, and requests for paths of the main port.

use std::sync::Arc;

use axum::response::IntoResponse;
use bytes::Bytes;
use futures_util::FutureExt;
use http::{HeaderValue, Method, Request, StatusCode};
use http_body_util::{BodyExt, Full, Limited};
use rollcall_net::client_connection::Transport;
use rollcall_net::listen::Answering;
use rollcall_net::listen::bytes_in_flight::RequestBody;

use crate::dial::{self, HttpClient};
use crate::error::RequestError;
use crate::peering::Peering;
use crate::protocol::MESSAGE_LIMIT;
use crate::requests::signed_requests::PROOF;

/// Begin of all paths that members ask for.
pub(crate) const PATHS: &str = "/rollcall/";

/// Path of typed questions. The main port does not have it, so a release without typed questions answers 404.
pub(crate) const TYPED: &str = "/rollcall/question";

/// Sends a request to the member with the advertised address `to`. `asked` is the path, `?` and the query. The caller
/// sets the time limit.
pub(crate) async fn ask(
    peering: &Peering,
    to: &str,
    method: &Method,
    asked: &str,
) -> Result<Bytes, RequestError> {
    let target = peering.routes.target(&to.into())?;
    let request = Request::builder()
        .method(method)
        .uri(format!("http://{target}{asked}"))
        .header(
            PROOF,
            peering.sign_request(&peering.secret, to, &format!("{method} {asked}")),
        )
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
pub(crate) fn answer(
    peering: &Peering,
    transport: &Arc<Transport>,
    mut request: Request<RequestBody>,
) -> Answering {
    let refuse = |status: StatusCode| -> Answering { Box::pin(async move { status.into_response() }) };
    let (path, query) = (request.uri().path(), request.uri().query().unwrap_or_default());
    let asked = format!("{} {path}?{query}", request.method());
    let proof = request.headers().get(PROOF).and_then(|proof| proof.to_str().ok());
    if !proof.is_some_and(|proof| peering.is_signed(&peering.secret, proof, &asked)) {
        return refuse(StatusCode::NOT_FOUND);
    }
    if path == TYPED {
        let Some(answerer) = peering.questions.typed_answerer.get() else {
            return refuse(StatusCode::SERVICE_UNAVAILABLE);
        };
        let answering = answerer(query.to_owned());
        return Box::pin(async move { answering.await.ok_or(StatusCode::NOT_FOUND).into_response() });
    }
    let proof = peering.sign_request(&peering.questions.believed, &peering.own.address, &asked);
    let (Some(answerer), Ok(proof)) = (peering.questions.answerer.get(), HeaderValue::try_from(proof)) else {
        return refuse(StatusCode::SERVICE_UNAVAILABLE);
    };
    request.headers_mut().insert(PROOF, proof);
    answerer(transport, request)
}
