//! Reads the query and the body of a request, up to a limit of bytes and of time.

use std::borrow::Cow;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::request::Parts;
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use rollcall_core::Limit;
use rollcall_net::listen::bytes_in_flight::{self, NoRoom};
use rollcall_net::listen::long_queries::QueryTail;

use crate::http::app::{HttpApp, UnreadBody};
use crate::http::request::error::HttpError;

/// Longest time until the whole body of a request has arrived.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// Longest time for which a body that is too large is read.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(2);

/// The body of a request, whose bytes may count in the budget of all connections.
pub trait RequestBody: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + Unpin {
    /// Checks the length that the sender announces.
    ///
    /// # Errors
    /// The budget could never hold so many bytes.
    fn check_size(&self, _n_bytes: usize) -> Result<(), NoRoom> {
        Ok(())
    }

    /// Counts further bytes, such as unpacked ones.
    ///
    /// # Errors
    /// They are above the budget.
    fn count(&self, _n_bytes: usize) -> Result<(), NoRoom> {
        Ok(())
    }

    /// From now on no bytes are counted, and so none are refused.
    fn stop_counting(&mut self) {}
}

impl RequestBody for bytes_in_flight::RequestBody {
    fn check_size(&self, n_bytes: usize) -> Result<(), NoRoom> {
        Self::check_size(self, n_bytes)
    }

    fn count(&self, n_bytes: usize) -> Result<(), NoRoom> {
        Self::count(self, n_bytes)
    }

    fn stop_counting(&mut self) {
        Self::stop_counting(self);
    }
}

/// A body that is in memory already, and belongs to no connection.
impl RequestBody for Full<Bytes> {}

type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// Reads a body without keeping it, for a short time. Most senders look for the answer only after they have sent all.
async fn discard(mut body: impl RequestBody) {
    // A refusal by the budget would replace the answer that names the real reason.
    body.stop_counting();
    let read = async { while let Some(Ok(_)) = body.frame().await {} };
    let _ = tokio::time::timeout(DISCARD_TIMEOUT, read).await;
}

impl<B: RequestBody> UnreadBody for B {
    fn read<'a>(self: Box<Self>, app: &'a HttpApp, growth: usize) -> BoxFuture<'a, Result<Bytes, HttpError>>
    where
        Self: 'a,
    {
        Box::pin(app.read_body(*self, growth))
    }

    fn discard<'a>(self: Box<Self>) -> BoxFuture<'a, ()>
    where
        Self: 'a,
    {
        Box::pin(discard(*self))
    }
}

impl HttpApp {
    /// The refusal of a request whose query is too long for any path. It names `limit`, that of the path, if that is lower.
    pub(crate) fn refuse_long_query(&self, limit: Limit) -> HttpError {
        let limits = self.exec().node().limits();
        let of_path = limits.check(limit, Limit::QueryBytes.row().default).err();
        HttpError::LongQuery(of_path.unwrap_or_else(|| limits.refuse(Limit::QueryBytes)))
    }

    /// The whole query of a request, still escaped. `limit` is that of the path for query and form.
    ///
    /// # Errors
    /// 414 for a query above the limit, 400 for one that is not UTF-8, 503 while too many bytes are in flight.
    pub fn read_query<'a>(&self, parts: &'a Parts, limit: Limit) -> Result<Cow<'a, str>, HttpError> {
        let start = parts.uri.query().unwrap_or_default();
        match parts.extensions.get::<QueryTail>() {
            None => Ok(Cow::Borrowed(start)),
            Some(QueryTail::Kept(tail)) => match str::from_utf8(tail.bytes()) {
                Ok(tail) => {
                    let limits = self.exec().node().limits();
                    limits
                        .check(limit, start.len() + tail.len())
                        .map_err(HttpError::LongQuery)?;
                    Ok(Cow::Owned([start, tail].concat()))
                }
                Err(_) => Err(HttpError::Malformed(
                    "the query holds text that is not UTF-8".into(),
                )),
            },
            Some(QueryTail::NoRoom) => Err(HttpError::Busy),
            Some(QueryTail::TooLong) => Err(self.refuse_long_query(limit)),
        }
    }

    /// Reads the whole body, which may be `growth` times as long as a message.
    ///
    /// # Errors
    /// 413 for a body above the limit or above the whole budget of bytes in flight, 408 for a slow body, 400 for an
    /// incomplete body, 503 while too many bytes are in flight.
    pub async fn read_body(&self, mut body: impl RequestBody, growth: usize) -> Result<Bytes, HttpError> {
        if body.is_end_stream() {
            return Ok(Bytes::new());
        }
        let limit = self.settings().body_limit.saturating_mul(growth);
        let above_limit = || self.exec().node().limits().refuse(Limit::Message).to_string();
        let announced = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
        let too_large = if announced > limit {
            above_limit()
        } else if let Err(no_room) = body.check_size(announced) {
            no_room.to_string()
        } else {
            match tokio::time::timeout(BODY_TIMEOUT, Limited::new(&mut body, limit).collect()).await {
                Ok(Ok(collected)) => return Ok(collected.to_bytes()),
                Ok(Err(error)) => match error.downcast_ref::<NoRoom>() {
                    Some(NoRoom::Busy) => return Err(HttpError::Busy),
                    Some(no_room @ NoRoom::TooLarge(_)) => no_room.to_string(),
                    None if error.is::<LengthLimitError>() => above_limit(),
                    None => return Err(HttpError::BrokenBody),
                },
                Err(_) => return Err(HttpError::SlowBody(BODY_TIMEOUT.as_secs())),
            }
        };
        discard(body).await;
        Err(HttpError::LargeBody(too_large))
    }
}
