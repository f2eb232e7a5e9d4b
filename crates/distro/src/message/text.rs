//! A text in a message about a row.

use std::fmt;
use std::ops::Deref;

use bincode::de::Decoder;
use bincode::de::read::Reader;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use rollcall_core::Metadata;
use smol_str::SmolStr;

/// Longest text that is decoded on the stack, in bytes.
const SHORT: usize = 64;

/// Has the same bytes as a `String`, but shares its memory with the registry. A snapshot has millions of these.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WireText(pub SmolStr);

impl Encode for WireText {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.0.as_str().encode(encoder)
    }
}

impl<Context> Decode<Context> for WireText {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let length = usize::decode(decoder)?;
        decoder.claim_container_read::<u8>(length)?;
        let (mut short, mut long) = ([0; SHORT], Vec::new());
        let bytes = short.get_mut(..length).unwrap_or_else(|| {
            long.resize(length, 0);
            &mut long
        });
        decoder.reader().read(bytes)?;
        let text = str::from_utf8(bytes).map_err(|inner| DecodeError::Utf8 { inner })?;
        Ok(text.into())
    }
}

bincode::impl_borrow_decode!(WireText);

impl From<&str> for WireText {
    fn from(text: &str) -> Self {
        WireText(text.into())
    }
}

impl Deref for WireText {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for WireText {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

pub(super) fn pairs(metadata: &Metadata) -> Vec<(WireText, WireText)> {
    metadata
        .iter()
        .map(|(k, v)| (WireText(k.clone()), WireText(v.clone())))
        .collect()
}

pub(super) fn metadata(pairs: Vec<(WireText, WireText)>) -> Metadata {
    Metadata::from_pairs(pairs.into_iter().map(|(k, v)| (k.0, v.0)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::{self, CodecError};

    #[test]
    fn a_text_has_the_bytes_of_a_string() {
        for length in [0, 23, 24, SHORT - 2, SHORT - 1, 251, 70_000] {
            let text = "x".repeat(length) + "é";
            let bytes = codec::write([1, 1], &text, codec::DEFLATE_FROM).unwrap();
            assert_eq!(
                codec::write([1, 1], &WireText::from(&*text), codec::DEFLATE_FROM).unwrap(),
                bytes
            );
            assert_eq!(&*codec::read::<WireText>(1, &bytes).unwrap(), text);
        }
    }

    #[test]
    fn a_wrong_length_and_bytes_that_are_not_utf_8_are_refused() {
        let huge = [253, 0, 0, 0, 0, 0, 0, 0, 0x40];
        for body in [&[3, b'a'][..], &[2, 0xc3, 0x28], &huge] {
            let read = codec::read::<WireText>(1, &[&[1, 1, 0], body].concat());
            std::assert_matches!(read, Err(CodecError::Body(_)), "{read:?}");
        }
    }
}
