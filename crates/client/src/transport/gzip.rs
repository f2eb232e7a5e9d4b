//! Unpacks what a server has compressed. A few bytes may unpack to gigabytes, so the result has a limit.

use std::io::Read;

use bytes::Bytes;
use flate2::bufread::GzDecoder;

use crate::error::{Error, Result};
use crate::transport::network::too_large;

/// Unpacks one gzip member to at most `limit` bytes.
pub(crate) fn unpack(member: &[u8], limit: usize) -> Result<Bytes> {
    let mut text = Vec::new();
    GzDecoder::new(member)
        .take((limit as u64).saturating_add(1))
        .read_to_end(&mut text)
        .map_err(Error::bad_response)?;
    if text.len() > limit {
        return Err(too_large(limit));
    }
    Ok(text.into())
}
