//! Finds answers that clients do not read. Such answers need memory, so their connections are closed.
//!
//! On HTTP/1, the socket takes no data, and the write timeout of the socket closes the connection. On HTTP/2, the
//! socket may take data while the window of one stream stays closed. So this module sends long answers in parts.
//! hyper asks for the next part only when the window is open. If it asks for no part, the client does not read the
//! answer.
//!
//! Sometimes hyper asks for a part, but the answer has no data yet. An example is the stream of a quiet link
//! between members. Such an answer does not count as unread.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::{Body, Bytes};
use http::Response;
use http_body::{Frame, SizeHint};
use rollcall_wire::document::WrittenWhileSent;
use tokio::sync::Notify;

use crate::listen::bytes_in_flight::{Hold, SharedText};
use crate::listen::unread_bytes::Unsent;

/// Longest part of an answer, in bytes.
const PART: usize = 16 << 10;
/// Length of a period. The time without progress is counted in periods.
pub const PERIOD: Duration = Duration::from_secs(5);
/// Number of periods without progress after which an answer counts as unread.
const MAX_STALLED_PERIODS: usize = 6;

/// Marks a response that lasts as long as its connection. Other code checks whether the client reads it.
#[derive(Clone, Copy, Debug)]
pub struct Lasting;

/// Number of bytes that count for such a text until its end: a piece of the text, and the buffer of the socket.
pub const OF_PIECE: usize = 128 << 10;

/// The unfinished answers of one connection.
#[derive(Clone, Debug, Default)]
pub struct Unread {
    count: Arc<Count>,
}

/// The number of unfinished answers by the period of their last progress.
#[derive(Debug, Default)]
struct Count {
    period: AtomicUsize,
    open: [AtomicUsize; PERIODS],
    left_open: Notify,
}

/// Number of periods in the table.
const PERIODS: usize = MAX_STALLED_PERIODS + 2;

impl Count {
    fn of(&self, period: usize) -> &AtomicUsize {
        &self.open[period % PERIODS]
    }

    /// True when an answer has made no progress for `n_periods` whole periods before this one.
    fn has_rested(&self, now: usize, n_periods: usize) -> bool {
        // No answer is older than the table, because its connection would be closed.
        (n_periods + 1..PERIODS).any(|age| self.of(now + PERIODS - age).load(Ordering::Relaxed) > 0)
    }
}

/// One unfinished answer.
struct Open {
    of: Unread,
    /// Period of the last progress; `None` while the answer has no data to send.
    at: Option<usize>,
    /// Bytes that are not sent yet.
    hold: Arc<Hold>,
    /// The whole text is in memory, so sent bytes free memory.
    is_whole: bool,
    _texts: Vec<SharedText>,
    unsent: Unsent,
}

impl Open {
    fn begin(of: &Unread, hold: &Arc<Hold>, n_bytes: usize, later: Option<WrittenWhileSent>) -> Self {
        let shared: usize = later.iter().flat_map(|later| &later.texts).map(Bytes::len).sum();
        let at = of.count.period.load(Ordering::Relaxed);
        of.count.of(at).fetch_add(1, Ordering::Relaxed);
        Open {
            of: of.clone(),
            at: Some(at),
            hold: hold.clone(),
            unsent: hold.connection().unread_answers.count(n_bytes + shared),
            is_whole: later.is_none(),
            _texts: later
                .into_iter()
                .flat_map(|later| later.texts)
                .map(|text| hold.share(text))
                .collect(),
        }
    }

    fn go_on(&mut self) {
        let now = self.of.count.period.load(Ordering::Relaxed);
        self.count_at(Some(now));
    }

    fn sent(&mut self, n_bytes: usize) {
        if self.is_whole {
            self.hold.shrink(n_bytes);
            self.unsent.sent(n_bytes);
        }
    }

    fn has_nothing_to_give(&mut self) {
        self.count_at(None);
    }

    fn count_at(&mut self, at: Option<usize>) {
        if at == self.at {
            return;
        }
        let count = &self.of.count;
        if let Some(at) = at {
            count.of(at).fetch_add(1, Ordering::Relaxed);
        }
        if let Some(former) = self.at {
            count.of(former).fetch_sub(1, Ordering::Relaxed);
        }
        self.at = at;
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        self.count_at(None);
    }
}

impl Unread {
    /// Watches a response, unless it is [`Lasting`]. The bytes of the response replace those of the request in `hold`.
    /// Returns `None` when too many bytes are in flight.
    pub fn watch(&self, mut response: Response<Body>, hold: &Arc<Hold>) -> Option<Response<Watched>> {
        let extensions = response.extensions_mut();
        if extensions.get::<Lasting>().is_some() {
            hold.answer(0);
            return Some(watched(response, None));
        }
        let later = extensions.remove::<WrittenWhileSent>();
        let n_bytes = http_body::Body::size_hint(response.body()).lower();
        let n_bytes = match &later {
            None => usize::try_from(n_bytes).unwrap_or(usize::MAX),
            Some(later) => OF_PIECE + later.n_bytes,
        };
        let open = hold
            .answer(n_bytes)
            .then(|| Open::begin(self, hold, n_bytes, later))?;
        Some(watched(response, Some(open)))
    }

    /// Each unfinished answer has a clone.
    fn has_open(&self) -> bool {
        Arc::strong_count(&self.count) > 1
    }

    /// Starts the timer if an answer is unfinished. Call this after each poll of the connection. Most answers end within
    /// their poll, so most connections need no timer.
    pub fn end_poll(&self) {
        if self.has_open() {
            self.count.left_open.notify_one();
        }
    }

    /// Completes when an answer has made no progress for 30 s, or up to 5 s more.
    ///
    /// # Cancellation
    /// Nothing is lost.
    pub async fn stalled(&self) {
        loop {
            while !self.has_open() {
                self.count.left_open.notified().await;
            }
            tokio::time::sleep(PERIOD).await;
            let now = self.count.period.fetch_add(1, Ordering::Relaxed) + 1;
            if self.count.has_rested(now, MAX_STALLED_PERIODS) {
                return;
            }
        }
    }
}

/// A response that takes so little memory that it is not counted.
pub fn small(response: Response<Body>) -> Response<Watched> {
    watched(response, None)
}

fn watched(response: Response<Body>, open: Option<Open>) -> Response<Watched> {
    response.map(|body| Watched {
        body,
        rest: Bytes::new(),
        open,
    })
}

/// The body of a watched response.
pub struct Watched {
    body: Body,
    /// Data of the body that is not sent yet.
    rest: Bytes,
    open: Option<Open>,
}

impl http_body::Body for Watched {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let this = self.get_mut();
        if let Some(open) = &mut this.open {
            open.go_on();
        }
        if this.rest.is_empty() {
            let polled = Pin::new(&mut this.body).poll_frame(context)?;
            if polled.is_pending()
                && let Some(open) = &mut this.open
            {
                open.has_nothing_to_give();
            }
            match ready!(polled) {
                None => return Poll::Ready(None),
                Some(frame) => match frame.into_data() {
                    Ok(data) => this.rest = data,
                    Err(frame) => return Poll::Ready(Some(Ok(frame))),
                },
            }
        }
        let length = this.rest.len().min(PART);
        if let Some(open) = &mut this.open {
            open.sent(length);
        }
        Poll::Ready(Some(Ok(Frame::data(this.rest.split_to(length)))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        let mut hint = self.body.size_hint();
        let rest = self.rest.len() as u64;
        if let Some(upper) = hint.upper() {
            hint.set_upper(upper + rest);
        }
        hint.set_lower(hint.lower() + rest);
        hint
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use http_body::Body as _;
    use rollcall_platform::clock::Clock;
    use tokio::sync::mpsc;
    use tokio::time::{Instant, timeout};
    use tokio_stream::wrappers::ReceiverStream;

    use super::*;
    use crate::listen::bytes_in_flight::InFlight;

    const UNREAD_TIMEOUT: Duration = Duration::from_secs(30);

    fn answer(unread: &Unread, body: Body) -> Watched {
        let connection = InFlight::new(None, Clock::start()).connection();
        let hold = Arc::new(Hold::new(&connection, 1));
        let watched = unread.watch(Response::new(body), &hold);
        watched.unwrap().into_body()
    }

    fn long_answer(unread: &Unread) -> Watched {
        answer(unread, Body::from(vec![0; 100 * PART]))
    }

    async fn read_part(answer: &mut Watched) {
        let part = poll_fn(|context| Pin::new(&mut *answer).poll_frame(context)).await;
        std::assert_matches!(part, Some(Ok(_)));
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_that_does_not_go_on_is_found_whatever_else_is_read() {
        let unread = Unread::default();
        let (_never, mut slowly) = (long_answer(&unread), long_answer(&unread));
        let began = Instant::now();
        let read = async {
            loop {
                read_part(&mut slowly).await;
                read_part(&mut long_answer(&unread)).await;
                tokio::time::sleep(UNREAD_TIMEOUT / 2).await;
            }
        };
        tokio::select! {
            () = read => {}
            () = unread.stalled() => {}
        }
        assert_eq!(began.elapsed(), UNREAD_TIMEOUT + PERIOD);
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_that_has_nothing_to_give_is_read_until_it_has() {
        let unread = Unread::default();
        let (sender, receiver) = mpsc::channel(1);
        let body = Body::from_stream(ReceiverStream::new(receiver));
        let mut quiet = answer(&unread, body);
        let next = poll_fn(|context| Pin::new(&mut quiet).poll_frame(context));
        tokio::select! {
            _ = next => panic!("nothing was sent"),
            () = unread.stalled() => panic!("nothing is there to be read"),
            () = tokio::time::sleep(10 * UNREAD_TIMEOUT) => {}
        }
        let began = Instant::now();
        let part = Ok::<_, !>(Bytes::from_static(b"news"));
        sender.send(part).await.unwrap();
        read_part(&mut quiet).await;
        unread.stalled().await;
        let waited = began.elapsed();
        assert!(
            waited > UNREAD_TIMEOUT && waited <= UNREAD_TIMEOUT + PERIOD,
            "{waited:?}"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn answers_that_go_on_slowly_or_are_over_do_not_count() {
        let unread = Unread::default();
        let mut slowly = long_answer(&unread);
        drop(long_answer(&unread));
        let read = async {
            for _ in 0..20 {
                tokio::time::sleep(UNREAD_TIMEOUT - Duration::from_secs(1)).await;
                read_part(&mut slowly).await;
            }
            drop(slowly);
            tokio::time::sleep(5 * UNREAD_TIMEOUT).await;
        };
        tokio::select! {
            () = read => {}
            () = unread.stalled() => panic!("nothing stalls"),
        }
        assert!(timeout(5 * UNREAD_TIMEOUT, unread.stalled()).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn the_timer_begins_with_the_first_unfinished_answer() {
        let unread = Unread::default();
        let mut stalled = std::pin::pin!(unread.stalled());
        assert!(timeout(UNREAD_TIMEOUT + PERIOD / 2, &mut stalled).await.is_err());
        let (_never, began) = (long_answer(&unread), Instant::now());
        unread.end_poll();
        timeout(5 * UNREAD_TIMEOUT, stalled).await.unwrap();
        assert_eq!(began.elapsed(), UNREAD_TIMEOUT + PERIOD);
    }
}
