//! Prevents request smuggling: refuses HTTP/1 requests that have both `Content-Length` and `Transfer-Encoding`.
//!
//! A proxy in front may follow one of the headers, and this server the other. Then the end of a body becomes a request
//! that the proxy has never seen. hyper takes such requests and may hide one of the headers. So this file
//! follows the raw bytes of a connection, and spoils the second header. hyper then refuses the request as
//! malformed, and closes the connection.
//!
//! To see whether a newer hyper still needs this module, leave it out and run
//! `a_request_with_two_lengths_is_refused_and_nothing_behind_it_is_read`.

const CONTENT_LENGTH: &[u8] = b"content-length";
const TRANSFER_ENCODING: &[u8] = b"transfer-encoding";
/// Start of a connection that speaks HTTP/2.
const HTTP_2: &[u8] = b"pri * http/2";
/// Starts of all lines that matter here. Each has another first letter.
const STARTS: [&[u8]; 3] = [CONTENT_LENGTH, TRANSFER_ENCODING, HTTP_2];

/// Follows the requests of one connection.
#[derive(Debug)]
pub(super) struct OneLength {
    state: State,
}

#[derive(Debug)]
enum State {
    Head(Head),
    /// In a body, or in a chunk with its line end. The number of bytes left, and what follows.
    Body {
        left: u64,
        is_chunk: bool,
    },
    /// In the line with the size of a chunk.
    ChunkSize {
        size: u64,
        is_read: bool,
    },
    /// In the lines after the last chunk. The length of the current line.
    Trailers {
        line: usize,
    },
    /// Nothing to follow: HTTP/2, or a refused request.
    Done,
}

/// The part of a head that was read.
#[derive(Debug, Default)]
struct Head {
    /// The one of the [`STARTS`] that the current line may have; empty for none.
    start: &'static [u8],
    /// Number of bytes of `start` that the current line has.
    line: usize,
    /// False in the request line, and in empty lines before.
    is_begun: bool,
    field: Field,
    length: Option<u64>,
    is_chunked: bool,
}

/// What the current line is, as far as it matters here.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Field {
    /// The line may still have one of the [`STARTS`].
    #[default]
    Unknown,
    Length,
    Other,
}

impl Default for OneLength {
    fn default() -> Self {
        OneLength {
            state: State::Head(Head::default()),
        }
    }
}

impl OneLength {
    /// True when the next byte belongs to a request line, or to an empty line before it.
    pub(super) fn is_in_request_line(&self) -> bool {
        matches!(&self.state, State::Head(head) if !head.is_begun)
    }

    /// A number of the next `bytes`, at least 1, after whose first no request line begins.
    pub(super) fn n_bytes_alike(&self, bytes: &[u8]) -> usize {
        match self.state {
            State::Body { left, .. } => usize::try_from(left)
                .unwrap_or(usize::MAX)
                .clamp(1, bytes.len().max(1)),
            State::Done => bytes.len(),
            State::Head(_) | State::ChunkSize { .. } | State::Trailers { .. } => {
                memchr::memchr(b'\n', bytes).map_or(bytes.len(), |at| at + 1)
            }
        }
    }

    /// Takes the next bytes of the connection. Returns true when a request in them has both headers. Then the second
    /// header is spoiled.
    pub(super) fn check(&mut self, mut bytes: &mut [u8]) -> bool {
        while !bytes.is_empty() {
            let n_read = match &mut self.state {
                State::Done => return false,
                State::Body { left, is_chunk } => {
                    let n_read = bytes.len().min(usize::try_from(*left).unwrap_or(usize::MAX));
                    *left -= n_read as u64;
                    if *left == 0 {
                        self.state = match is_chunk {
                            true => State::ChunkSize {
                                size: 0,
                                is_read: false,
                            },
                            false => State::Head(Head::default()),
                        };
                    }
                    n_read
                }
                State::Head(head) if head.field == Field::Other && !bytes.starts_with(b"\n") => {
                    memchr::memchr(b'\n', bytes).unwrap_or(bytes.len())
                }
                State::Head(head) => {
                    let Some(byte) = bytes.first_mut() else {
                        return false;
                    };
                    match head.next(*byte) {
                        Step::Go => {}
                        Step::To(state) => self.state = state,
                        Step::TwoLengths => {
                            *byte = 0; // No header has this byte.
                            self.state = State::Done;
                            return true;
                        }
                    }
                    1
                }
                State::ChunkSize { size, is_read } => {
                    let byte = bytes.first().copied().unwrap_or_default();
                    match (byte, char::from(byte).to_digit(16)) {
                        (b'\n', _) if *size == 0 => self.state = State::Trailers { line: 0 },
                        (b'\n', _) => {
                            let left = size.saturating_add(2);
                            self.state = State::Body { left, is_chunk: true };
                        }
                        (_, Some(digit)) if !*is_read => {
                            *size = size.saturating_mul(16).saturating_add(digit.into())
                        }
                        _ => *is_read = true, // An extension follows.
                    }
                    1
                }
                State::Trailers { line } => {
                    match bytes.first() {
                        Some(b'\n') if *line == 0 => self.state = State::Head(Head::default()),
                        Some(b'\n') => *line = 0,
                        Some(b'\r') => {}
                        _ => *line += 1,
                    }
                    1
                }
            };
            bytes = bytes.get_mut(n_read..).unwrap_or_default();
        }
        false
    }
}

/// What follows after a byte of a head.
enum Step {
    Go,
    To(State),
    TwoLengths,
}

impl Head {
    fn next(&mut self, byte: u8) -> Step {
        match byte {
            b'\r' => {}
            b'\n' => return self.end_line(),
            b':' if self.is_begun && self.field == Field::Unknown => {
                let name = self.start.get(..self.line).unwrap_or_default();
                self.field = match name {
                    CONTENT_LENGTH => Field::Length,
                    _ => Field::Other,
                };
                self.is_chunked |= name == TRANSFER_ENCODING;
                if self.field == Field::Length {
                    self.length = Some(0);
                }
                if self.is_chunked && self.length.is_some() {
                    return Step::TwoLengths;
                }
            }
            _ => {
                if self.field == Field::Unknown {
                    self.follow_start(byte.to_ascii_lowercase());
                }
                if let (Field::Length, Some(length), true) =
                    (self.field, &mut self.length, byte.is_ascii_digit())
                {
                    *length = length.saturating_mul(10).saturating_add(u64::from(byte - b'0'));
                }
            }
        }
        Step::Go
    }

    fn follow_start(&mut self, letter: u8) {
        if self.line == 0 {
            let mut starts = STARTS.into_iter();
            self.start = starts
                .find(|start| start.first() == Some(&letter))
                .unwrap_or_default();
        }
        match self.start.get(self.line) == Some(&letter) {
            true => self.line += 1,
            false => self.field = Field::Other,
        }
    }

    fn end_line(&mut self) -> Step {
        if self.line == 0 && self.field == Field::Unknown {
            return match (self.is_begun, self.is_chunked, self.length) {
                (false, ..) => Step::Go, // Empty lines before a request are allowed.
                (true, true, _) => Step::To(State::ChunkSize {
                    size: 0,
                    is_read: false,
                }),
                (true, false, Some(left)) if left > 0 => Step::To(State::Body {
                    left,
                    is_chunk: false,
                }),
                (true, false, _) => Step::To(State::Head(Head::default())),
            };
        }
        if !self.is_begun && self.start.get(..self.line) == Some(HTTP_2) {
            return Step::To(State::Done);
        }
        self.is_begun = true;
        self.line = 0;
        self.field = Field::Unknown;
        Step::Go
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Passes the bytes in parts of this length. Returns the number of requests that were spoiled.
    fn n_refused(text: &str, length: usize) -> usize {
        let (mut follow, mut bytes) = (OneLength::default(), text.as_bytes().to_vec());
        let found = bytes.chunks_mut(length).map(|part| follow.check(part));
        found.filter(|is_found| *is_found).count()
    }

    const BOTH: &str =
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\ncontent-LENGTH: 4\r\n\r\n0\r\n\r\n";

    #[test]
    fn a_request_with_two_lengths_is_found_wherever_it_stands() {
        let get = "GET / HTTP/1.1\r\nHost: a:80\r\n\r\n";
        let body = "Transfer-Encoding: x\r\n\r\n";
        let sized = &format!("POST / HTTP/1.1\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        let chunked = "POST / HTTP/1.1\r\ntransfer-encoding: chunked\r\n\r\n\
            12;x=a\r\nContent-Length: 5\n\r\n1\r\n\n\r\n0\r\nContent-Length: 5\r\n\r\n";
        let other = BOTH.replace(
            "Transfer-Encoding: chunked\r\ncontent-LENGTH: 4",
            "Content-Length: 4\r\nTransfer-Encoding: chunked",
        );
        for before in [
            "",
            "\r\n",
            get,
            sized,
            chunked,
            &[get, sized, chunked, get].concat(),
        ] {
            for length in [1, 2, 7, 1 << 16] {
                assert_eq!(n_refused(before, length), 0, "{before:?} in parts of {length}");
                for both in [BOTH, &other] {
                    let text = format!("{before}{both}");
                    assert_eq!(n_refused(&text, length), 1, "{text:?} in parts of {length}");
                }
            }
        }
    }

    #[test]
    fn http_2_is_left_alone() {
        let text = format!("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n{BOTH}");
        assert_eq!(n_refused(&text, 5), 0);
    }
}
