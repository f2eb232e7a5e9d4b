//! Sizes of rows in messages and files, from the lengths of their texts. Nothing is encoded for this. Records and operations
//! count theirs in the same way.
//!
//! A size is never below the number of encoded bytes, and only a few dozen bytes above it.

use crate::model::instance::{Instance, RowKey};
use crate::model::metadata::Metadata;
use crate::model::service_key::ServiceKey;

/// Bytes of all numbers, flags and kinds of one operation.
pub(super) const NUMBERS: usize = 96;
/// Bytes before each text, for its length.
const LENGTH: usize = 5;

pub(super) fn text_size(text: &str) -> usize {
    LENGTH + text.len()
}

impl Metadata {
    /// Size of all pairs, in bytes.
    pub fn size(&self) -> usize {
        let pairs = self.iter().map(|(key, value)| text_size(key) + text_size(value));
        LENGTH + pairs.sum::<usize>()
    }
}

impl RowKey {
    /// Size of the key, in bytes.
    pub fn size(&self) -> usize {
        text_size(&self.ip) + text_size(&self.cluster) + LENGTH
    }
}

impl ServiceKey {
    /// Size of the key, in bytes.
    pub fn size(&self) -> usize {
        3 * LENGTH + self.as_str().len()
    }
}

impl Instance {
    /// Size of the instance, in bytes.
    pub fn size(&self) -> usize {
        let id = self.instance_id.as_deref().map_or(0, text_size);
        text_size(&self.ip) + text_size(&self.cluster) + id + self.metadata.size() + NUMBERS
    }
}
