//! Reads the headers of a request. A header that is there never counts as absent, whatever bytes it has.
//!
//! Call these functions only where the answer depends on the header, so that no other header can spoil a request.

use std::borrow::Cow;

use http::HeaderMap;
use http::header::{ACCEPT_ENCODING, AsHeaderName, CONTENT_TYPE, HeaderName, HeaderValue, USER_AGENT};

use crate::status_codes::HttpFailure;

/// The value of a header that says what a request does; `None` if it is missing. `name` is spelled as errors show it.
///
/// # Errors
/// 400 for a value that is not ASCII, and for a header that is repeated with another value.
pub fn ascii<'a>(headers: &'a HeaderMap, name: &str) -> Result<Option<&'a str>, HttpFailure> {
    only_ascii(headers, name, name)
}

/// The same for `Content-Type`, without parsing that name for each request.
///
/// # Errors
/// As [`ascii`].
pub fn content_type(headers: &HeaderMap) -> Result<Option<&str>, HttpFailure> {
    only_ascii(headers, CONTENT_TYPE, "Content-Type")
}

/// True when `Accept-Encoding` allows gzip.
pub fn takes_gzip(request: &HeaderMap) -> bool {
    let is_above_zero = |weight: &[u8]| match weight.trim_ascii() {
        [b'q' | b'Q', b'=', number @ ..] => String::from_utf8_lossy(number)
            .parse()
            .is_ok_and(|q: f32| q > 0.0),
        _ => false,
    };
    let lines = request.get_all(ACCEPT_ENCODING).iter();
    let mut items = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b','));
    items.any(|item| {
        let mut parts = item.splitn(2, |byte| *byte == b';');
        let coding = parts.next().unwrap_or_default().trim_ascii();
        coding.eq_ignore_ascii_case(b"gzip") && parts.next().is_none_or(is_above_zero)
    })
}

fn only_ascii<'a>(
    headers: &'a HeaderMap,
    key: impl AsHeaderName,
    name: &str,
) -> Result<Option<&'a str>, HttpFailure> {
    let refuse = |rule: String| HttpFailure::invalid(format!("Header '{name}' is illegal, {rule}."));
    let mut values = headers.get_all(key).iter();
    let Some(value) = values.next() else {
        return Ok(None);
    };
    if values.any(|other| other != value) {
        return Err(refuse("it is sent twice with different values".to_owned()));
    }
    value.to_str().map(Some).map_err(|_| {
        let text = String::from_utf8_lossy(value.as_bytes());
        let other = text.chars().find(|c| !c.is_ascii()).unwrap_or_default();
        refuse(format!("it must be ASCII, but has U+{:04X}", u32::from(other)))
    })
}

/// The value of a header that is only compared or shown, such as a password or the name of a client. Bytes that are not
/// UTF-8 become U+FFFD, so such a value is there and equals no name that the node knows.
pub fn compared(headers: &HeaderMap, name: impl AsHeaderName) -> Option<Cow<'_, str>> {
    let value = headers.get(name)?.as_bytes();
    // The strict check is several times faster.
    Some(str::from_utf8(value).map_or_else(|_| String::from_utf8_lossy(value), Cow::Borrowed))
}

/// Name and version of the client: `User-Agent`, or else `Client-Version`. Empty without both.
pub fn agent(headers: &HeaderMap) -> &[u8] {
    static CLIENT_VERSION: HeaderName = HeaderName::from_static("client-version");
    let agent = headers.get(USER_AGENT).filter(|agent| !agent.is_empty());
    agent
        .or_else(|| headers.get(&CLIENT_VERSION))
        .map_or(&[], HeaderValue::as_bytes)
}
