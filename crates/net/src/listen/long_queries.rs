//! Takes queries that are longer than the 64 KiB which hyper allows for an address.
//!
//! hyper gets only the start of such a query. This file takes the tail out of the bytes of the connection, counts
//! it in the budget of all connections, and gives it to the request as a [`QueryTail`].
//!
//! To see whether a newer hyper still needs this module, leave it out and run
//! `a_longer_query_is_told_the_limit_and_publishes_nothing`.

use std::collections::VecDeque;
use std::sync::Arc;

use http::Request;
use parking_lot::Mutex;
use rollcall_core::Limit;

use super::bytes_in_flight::{Held, Hold, PARSED};

/// Bytes of a query that hyper gets, up to the end of a character. Each query of this length has a tail.
const START: usize = 32 << 10;
/// Bytes of a refused query that are skipped, so that its sender gets to read the refusal. hyper gets the rest,
/// and ends the connection.
const SKIPPED: usize = 2 << 20;

/// The rest of a long query, in the extensions of its request.
#[derive(Clone)]
pub enum QueryTail {
    /// The rest is here.
    Kept(Arc<Tail>),
    /// The query is above [`Limit::QueryBytes`].
    TooLong,
    /// Too many bytes were in flight.
    NoRoom,
}

/// Bytes that count in the budget until they are dropped.
pub struct Tail {
    bytes: Vec<u8>,
    hold: Hold,
}

impl Tail {
    /// The bytes as sent.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }
}

/// The tails whose requests hyper has not handed over yet. Its buffer has room for the starts of only a few.
#[derive(Clone, Default)]
pub struct Tails(Arc<Mutex<VecDeque<QueryTail>>>);

impl Tails {
    /// Adds its tail to a request with a long query. Call this for each request of the connection, in order.
    pub fn attach<B>(&self, request: &mut Request<B>) {
        if request.uri().query().is_some_and(|query| query.len() >= START) {
            // Without its tail, the start must never pass for the whole query.
            let tail = self.0.lock().pop_front().unwrap_or(QueryTail::TooLong);
            request.extensions_mut().insert(tail);
        }
    }
}

/// Follows the request lines of one connection.
pub struct LongQueries {
    held: Arc<Held>,
    tails: Tails,
    state: State,
}

enum State {
    /// Before the `?`.
    Path,
    /// In the start of a query, after this number of bytes.
    Start(usize),
    /// In the tail, after this number of bytes of the whole query. `None` once the query is refused.
    Tail(usize, Option<Tail>),
    /// After the query, until the end of the line.
    Version,
}

/// True for a byte that cannot be part of a query.
fn ends_query(byte: u8) -> bool {
    byte <= b' ' || byte == b'#' || byte == 0x7f
}

/// The number of bytes before the first one that ends a query.
fn query_length(bytes: &[u8]) -> usize {
    const BLOCK: usize = 16;
    // A test of a whole block, without an early exit, becomes a few vector instructions.
    let is_inside = |block: &&[u8; BLOCK]| !block.iter().fold(false, |ends, byte| ends | ends_query(*byte));
    let n_whole = BLOCK * bytes.as_chunks().0.iter().take_while(is_inside).count();
    n_whole
        + bytes
            .iter()
            .skip(n_whole)
            .take_while(|byte| !ends_query(**byte))
            .count()
}

impl LongQueries {
    /// Counts tails in `held`, and hands them to `tails`.
    pub fn new(held: Arc<Held>, tails: Tails) -> Self {
        let state = State::Path;
        LongQueries { held, tails, state }
    }

    /// Skips the next bytes of a request line that hyper gets and that begin nothing new. Returns their number.
    pub fn pass(&mut self, bytes: &[u8]) -> usize {
        match &mut self.state {
            State::Path => memchr::memchr3(b'?', b'#', b'\n', bytes).unwrap_or(bytes.len()),
            State::Start(length) => {
                let n_bytes = query_length(bytes.get(..START.saturating_sub(*length)).unwrap_or(bytes));
                *length += n_bytes;
                n_bytes
            }
            State::Tail(..) => 0,
            State::Version => memchr::memchr(b'\n', bytes).unwrap_or(bytes.len()),
        }
    }

    /// Looks at the next bytes of a request line. Returns how many of them belong to a tail and must not reach hyper.
    /// 0 means that hyper gets the first byte.
    pub fn take(&mut self, bytes: &[u8]) -> usize {
        let Some(&first) = bytes.first() else {
            return 0;
        };
        let is_in_character = first & 0xc0 == 0x80;
        if let State::Start(length @ START..) = self.state
            && !is_in_character
        {
            let (bytes, hold) = (Vec::new(), Hold::new(&self.held, 0));
            self.state = State::Tail(length, Some(Tail { bytes, hold }));
        }
        match &mut self.state {
            State::Tail(length, tail) if !ends_query(first) && *length < SKIPPED => {
                let part = bytes.get(..query_length(bytes)).unwrap_or_default();
                *length += part.len();
                match tail {
                    Some(tail) if is_allowed(*length) && tail.hold.grow(part.len() * PARSED) => {
                        tail.bytes.extend_from_slice(part);
                    }
                    _ => *tail = None,
                }
                return part.len();
            }
            State::Tail(length, tail) => {
                self.tails.0.lock().push_back(match tail.take() {
                    Some(tail) => QueryTail::Kept(Arc::new(tail)),
                    None if is_allowed(*length) => QueryTail::NoRoom,
                    None => QueryTail::TooLong,
                });
                self.state = State::Version;
            }
            State::Path if first == b'?' => self.state = State::Start(0),
            State::Path if first == b'#' => self.state = State::Version,
            State::Start(_) if ends_query(first) => self.state = State::Version,
            State::Start(length) => *length += 1,
            State::Path | State::Version => {}
        }
        if first == b'\n' {
            self.state = State::Path;
        }
        0
    }
}

fn is_allowed(length: usize) -> bool {
    length <= Limit::QueryBytes.row().default
}
