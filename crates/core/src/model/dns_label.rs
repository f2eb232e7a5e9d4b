//! The DNS label of a name. Users write these labels into their settings, so the rule must never change.

/// The byte that stands for `byte` in a label.
#[inline]
pub fn fold(byte: u8) -> u8 {
    match byte.is_ascii_alphanumeric() {
        true => byte.to_ascii_lowercase(),
        false => b'-',
    }
}

/// The label of a name.
pub fn folded(name: &str) -> String {
    name.bytes().map(|byte| char::from(fold(byte))).collect()
}
