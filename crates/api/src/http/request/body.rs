//! Reads the query and the body of a request, up to a limit of bytes and of time.

use std::borrow::Cow;
use std::time::Duration;

use bytes::Bytes;
use http::StatusCode;
use http::request::Parts;
use http_body_util::{BodyExt, LengthLimitError, Limited};
use rollcall_core::{AboveLimit, Limit};
use rollcall_net::listen::bytes_in_flight::NoRoom;
use rollcall_net::listen::long_queries::QueryTail;
use rollcall_node::NodeError;

use crate::http::app::HttpApp;
use crate::status_codes::HttpFailure;

/// Longest time until the whole body of a request has arrived.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// Longest time for which a body that is too large is read.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(2);

/// The body of a request.
pub trait RequestBody: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send {}

impl<B: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send> RequestBody for B {}

type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// Reads a body without keeping it, for a short time. Most senders look for the answer only after they have sent all.
pub(crate) async fn discard(body: impl RequestBody) {
    let mut body = std::pin::pin!(body);
    let read = async { while let Some(Ok(_)) = body.frame().await {} };
    let _ = tokio::time::timeout(DISCARD_TIMEOUT, read).await;
}

fn long_query(above: AboveLimit) -> HttpFailure {
    let text = match above.limit {
        Limit::QueryBytes => format!("{above}; send the parameters in the body"),
        _ => above.to_string(),
    };
    HttpFailure::text(StatusCode::URI_TOO_LONG, text)
}

impl HttpApp {
    /// The refusal of a request whose query is too long for any path. It names `limit`, that of the path, if that is lower.
    pub(crate) fn refuse_long_query(&self, limit: Limit) -> HttpFailure {
        let limits = self.exec().node().limits();
        let of_path = limits.check(limit, Limit::QueryBytes.row().default).err();
        long_query(of_path.unwrap_or_else(|| limits.refuse(Limit::QueryBytes)))
    }

    /// The whole query of a request, still escaped. `limit` is that of the path for query and form.
    ///
    /// # Errors
    /// 414 for a query above the limit, 400 for one that is not UTF-8, 503 while too many bytes are in flight.
    pub fn read_query<'a>(&self, parts: &'a Parts, limit: Limit) -> Result<Cow<'a, str>, HttpFailure> {
        let start = parts.uri.query().unwrap_or_default();
        match parts.extensions.get::<QueryTail>() {
            None => Ok(Cow::Borrowed(start)),
            Some(QueryTail::Kept(tail)) => match str::from_utf8(tail.bytes()) {
                Ok(tail) => {
                    let limits = self.exec().node().limits();
                    limits
                        .check(limit, start.len() + tail.len())
                        .map_err(long_query)?;
                    Ok(Cow::Owned([start, tail].concat()))
                }
                Err(_) => Err(HttpFailure::invalid("the query holds text that is not UTF-8")),
            },
            Some(QueryTail::NoRoom) => Err(NodeError::Overloaded.into()),
            Some(QueryTail::TooLong) => Err(self.refuse_long_query(limit)),
        }
    }

    /// Reads the whole body, which may be `growth` times as long as a message.
    ///
    /// # Errors
    /// 413 for a body above the limit, 408 for a slow body, 400 for an incomplete body, 503 while too many bytes are in
    /// flight.
    pub async fn read_body(&self, body: impl RequestBody, growth: usize) -> Result<Bytes, HttpFailure> {
        if body.is_end_stream() {
            return Ok(Bytes::new());
        }
        let limit = self.settings().body_limit.saturating_mul(growth);
        let refuse = || {
            let above = self.exec().node().limits().refuse(Limit::Message);
            HttpFailure::text(StatusCode::PAYLOAD_TOO_LARGE, above.to_string())
        };
        if body.size_hint().lower() > limit as u64 {
            let refused = refuse(); // Its sender has said the length.
            discard(body).await;
            return Err(refused);
        }
        let Ok(collected) = tokio::time::timeout(BODY_TIMEOUT, Limited::new(body, limit).collect()).await
        else {
            let text = format!("the body did not come within {} s", BODY_TIMEOUT.as_secs());
            return Err(HttpFailure::text(StatusCode::REQUEST_TIMEOUT, text));
        };
        match collected {
            Ok(collected) => Ok(collected.to_bytes()),
            Err(error) if error.is::<LengthLimitError>() => Err(refuse()),
            Err(error) if error.is::<NoRoom>() => Err(NodeError::Overloaded.into()),
            Err(_) => Err(HttpFailure::text(StatusCode::BAD_REQUEST, "the body broke off")),
        }
    }
}
