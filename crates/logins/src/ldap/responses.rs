//! Reads the responses of a server within limits.
//!
//! `ldap3` buffers a message of any length, recurses to any depth, and panics on some malformed messages. So it gets only
//! messages that have passed here.

use ldap3::asn1::{PL, StructureTag, TagClass, parse_tag};
use tokio::io::{AsyncRead, AsyncReadExt};

use crate::outcome::{ProviderError, unavailable};

/// Largest size of all responses on one connection, in bytes.
pub(super) const MAX_BYTES: usize = 1 << 20;
/// The values of an entry are at depth 6.
const MAX_DEPTH: usize = 8;
/// The bit of a BER tag whose content is more tags.
const CONSTRUCTED: u8 = 0x20;

/// The numbers of BER types and of LDAP operations (RFC 4511).
mod id {
    pub(super) const INTEGER: u64 = 2;
    pub(super) const ENUMERATED: u64 = 10;
    pub(super) const BIND_RESPONSE: u64 = 1;
    pub(super) const REFERRAL: u64 = 3;
    pub(super) const ENTRY: u64 = 4;
    pub(super) const SEARCH_DONE: u64 = 5;
    pub(super) const REFERENCE: u64 = 19;
    pub(super) const EXTENDED_RESPONSE: u64 = 24;
}

/// An entry, with the values of its attributes.
#[derive(Debug)]
pub(super) struct Entry {
    pub(super) dn: String,
    values: Vec<(String, Vec<Vec<u8>>)>,
}

impl Entry {
    pub(super) fn read(tag: &StructureTag) -> Option<Entry> {
        let [dn, attributes] = parts(tag)? else {
            return None;
        };
        let values = parts(attributes)?.iter().map(|attribute| {
            let [name, values] = parts(attribute)? else {
                return None;
            };
            Some((
                text(name)?,
                parts(values)?.iter().filter_map(octets).map(Vec::from).collect(),
            ))
        });
        Some(Entry {
            dn: text(dn)?,
            values: values.collect::<Option<_>>()?,
        })
    }

    pub(super) fn raw_values(&self, attribute: &str) -> impl Iterator<Item = &[u8]> {
        let found = self
            .values
            .iter()
            .filter(move |(name, _)| name.eq_ignore_ascii_case(attribute));
        found.flat_map(|(_, values)| values).map(Vec::as_slice)
    }

    /// The values that are text.
    pub(super) fn values(&self, attribute: &str) -> impl Iterator<Item = &str> {
        self.raw_values(attribute)
            .filter_map(|value| str::from_utf8(value).ok())
    }

    pub(super) fn has(&self, attribute: &str) -> bool {
        self.raw_values(attribute).next().is_some()
    }

    /// True when the server has sent only a part of the values, as Active Directory does above 1,500.
    pub(super) fn has_only_range_of(&self, attribute: &str) -> bool {
        let start = format!("{attribute};range=").to_ascii_lowercase();
        self.values
            .iter()
            .any(|(name, _)| name.to_ascii_lowercase().starts_with(&start))
    }
}

/// A well-formed response.
pub(super) struct Response {
    pub(super) bytes: Vec<u8>,
    /// True for a result with the code `success`.
    pub(super) is_success: bool,
}

/// Reads exactly one message, and takes its size from `budget`.
pub(super) async fn read(
    stream: &mut (impl AsyncRead + Unpin),
    budget: &mut usize,
) -> Result<Response, ProviderError> {
    let broken = |error| unavailable(format_args!("the connection has ended: {error}"));
    let malformed = || unavailable("the response is not LDAP");
    let mut bytes = Vec::new();
    let (start, length) = loop {
        bytes.push(stream.read_u8().await.map_err(broken)?);
        if bytes[0] != 0x30 || bytes.len() > 6 {
            return Err(malformed());
        }
        if let Some(header) = header(&bytes) {
            break header;
        }
    };
    let too_large = || unavailable(format_args!("the responses have more than {MAX_BYTES} bytes"));
    *budget = budget
        .checked_sub(length.saturating_add(start))
        .ok_or_else(too_large)?;
    bytes.resize(start + length, 0);
    stream.read_exact(&mut bytes[start..]).await.map_err(broken)?;
    let is_success = inspect(&bytes).ok_or_else(malformed)?;
    Ok(Response { bytes, is_success })
}

/// The sizes of the header and of the content of a tag.
fn header(bytes: &[u8]) -> Option<(usize, usize)> {
    match usize::from(*bytes.get(1)?) {
        length @ ..=0x7f => Some((2, length)),
        long @ 0x81..=0x84 => {
            let digits = bytes.get(2..2 + long - 0x80)?;
            Some((
                2 + digits.len(),
                digits.iter().fold(0, |sum, digit| sum << 8 | usize::from(*digit)),
            ))
        }
        _ => None,
    }
}

fn check_depth(mut bytes: &[u8], depth: usize) -> Option<()> {
    while let Some(tag) = bytes.first() {
        let (start, length) = header(bytes)?;
        let (content, rest) = bytes[start..].split_at_checked(length)?;
        if tag & CONSTRUCTED != 0 {
            check_depth(content, depth.checked_sub(1)?)?;
        }
        bytes = rest;
    }
    Some(())
}

/// [`Response::is_success`]; `None` for a malformed message.
fn inspect(bytes: &[u8]) -> Option<bool> {
    check_depth(bytes, MAX_DEPTH)?;
    let (_, message) = parse_tag(bytes).ok()?;
    let [number, operation, ..] = parts(&message)? else {
        return None;
    };
    universal(number, id::INTEGER)?;
    let are_texts = |tags: &[StructureTag]| tags.iter().all(|tag| text(tag).is_some());
    match (operation.id, parts(operation)?) {
        (id::ENTRY, _) => Entry::read(operation).map(|_| false),
        (id::REFERENCE, urls) => are_texts(urls).then_some(false),
        (id::BIND_RESPONSE | id::SEARCH_DONE | id::EXTENDED_RESPONSE, [code, dn, reason, rest @ ..]) => {
            text(dn).and(text(reason))?;
            let mut referrals = rest.iter().filter(|tag| tag.id == id::REFERRAL);
            let is_success = universal(code, id::ENUMERATED)? == [0];
            referrals
                .all(|tag| parts(tag).is_some_and(are_texts))
                .then_some(is_success)
        }
        _ => None,
    }
}

/// The digits of a number.
fn universal(tag: &StructureTag, id: u64) -> Option<&[u8]> {
    match &tag.payload {
        PL::P(digits)
            if (tag.class, tag.id) == (TagClass::Universal, id) && (1..=4).contains(&digits.len()) =>
        {
            Some(digits)
        }
        _ => None,
    }
}

fn parts(tag: &StructureTag) -> Option<&[StructureTag]> {
    match &tag.payload {
        PL::C(parts) => Some(parts),
        PL::P(_) => None,
    }
}

fn octets(tag: &StructureTag) -> Option<&[u8]> {
    match &tag.payload {
        PL::P(bytes) => Some(bytes),
        PL::C(_) => None,
    }
}

fn text(tag: &StructureTag) -> Option<String> {
    String::from_utf8(octets(tag)?.into()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENTRY: &[u8] = b"\x30\x16\x02\x01\x02\x64\x11\x04\x03a=b\x30\x0a\x30\x08\x04\x01a\x31\x03\x04\x01b";

    #[tokio::test]
    async fn all_responses_share_one_budget() {
        let mut budget = 2 * ENTRY.len() - 1;
        assert!(read(&mut { ENTRY }, &mut budget).await.is_ok());
        assert!(read(&mut { ENTRY }, &mut budget).await.is_err());
    }

    #[tokio::test]
    async fn no_damaged_byte_causes_a_panic_or_looks_like_a_success() {
        for (at, byte) in (0..ENTRY.len()).flat_map(|at| (0..=255).map(move |byte| (at, byte))) {
            let mut damaged = ENTRY.to_vec();
            damaged[at] = byte;
            let response = read(&mut damaged.as_slice(), &mut { MAX_BYTES }).await;
            assert!(!response.is_ok_and(|response| response.is_success), "{damaged:?}");
        }
    }
}
