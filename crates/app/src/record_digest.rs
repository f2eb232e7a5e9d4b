//! The digest that stands for a long text in a record of operator data. It is stored, so it never changes.

use sha2::{Digest, Sha256};

/// 128 bits of SHA-256 in hexadecimal digits.
pub(crate) fn digest(text: &str) -> String {
    let hash = Sha256::digest(text.as_bytes());
    let first = hash
        .iter()
        .take(16)
        .fold(0_u128, |number, byte| number << 8 | u128::from(*byte));
    format!("{first:032x}")
}
