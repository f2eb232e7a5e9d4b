//! Makes DNS labels of the names of services, groups, namespaces and clusters.
//!
//! Users write these labels into their settings, so the rules must never change.

use rollcall_core::ServiceKey;
pub(crate) use rollcall_core::model::dns_label::{MAX_LABEL, fold, folded};
use sha2::{Digest, Sha256};

/// Longest part of a hashed label that shows the name, in bytes.
const MAX_PREFIX: usize = 24;
/// Stands between prefix and hash. `--` would be mistaken for the mark of an internationalised label.
const HASH_MARK: &str = "-h";

/// The first 80 bits of the SHA-256 of a key. Nobody can find a name that has the hash of another service.
pub(crate) type KeyHash = [u8; 10];

/// True when the name is its own label.
pub(crate) fn is_folded(name: &str) -> bool {
    name.bytes().all(|byte| fold(byte) == byte)
}

/// True when a label can stand for the name.
pub(crate) fn fits_a_label(name: &str) -> bool {
    (1..=MAX_LABEL).contains(&name.len()) && name.is_ascii()
}

/// How well a name matches the label of a query, from the worst match to the best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Closeness {
    /// The label lacks the ends of the name that no host name may have. Only for clusters, which have no hashed label.
    Trimmed,
    /// They differ in characters that fold to `-`.
    Folded,
    /// They are spelled alike, and the name has capitals.
    Capitals,
    /// They are spelled alike, and the name has no capitals.
    Same,
    /// The name is the default group or the default namespace.
    Default,
}

/// How well `name` matches `label`; `None` if they do not fold alike. The case of the label never counts, because resolvers
/// randomise it.
pub(crate) fn closeness(name: &str, label: &[u8]) -> Option<Closeness> {
    let name = name.as_bytes();
    if name.eq_ignore_ascii_case(label) {
        return name
            .is_ascii()
            .then(|| match name.iter().any(u8::is_ascii_uppercase) {
                true => Closeness::Capitals,
                false => Closeness::Same,
            });
    }
    let fold_alike = |(a, b): (&u8, &u8)| a.is_ascii() && b.is_ascii() && fold(*a) == fold(*b);
    (name.len() == label.len() && name.iter().zip(label).all(fold_alike)).then_some(Closeness::Folded)
}

/// The candidate with the highest rank; `None` if different ones share that rank.
pub(crate) fn only_best<R: Ord, T: PartialEq>(mut candidates: impl Iterator<Item = (R, T)>) -> Option<T> {
    let (mut best, mut is_alone) = (candidates.next()?, true);
    for candidate in candidates {
        if candidate.0 > best.0 {
            (best, is_alone) = (candidate, true);
        } else if candidate.0 == best.0 && candidate.1 != best.1 {
            is_alone = false;
        }
    }
    is_alone.then_some(best.1)
}

/// The hash in the hashed label of a service.
pub(crate) fn hash_of(key: &ServiceKey) -> KeyHash {
    let mut digest = Sha256::new();
    for part in [key.namespace(), key.group(), key.name()] {
        digest.update(part);
        digest.update([0]); // No name has a control character.
    }
    let (digest, mut hash) = (digest.finalize(), KeyHash::default());
    hash.iter_mut()
        .zip(digest.iter())
        .for_each(|(to, from)| *to = *from);
    hash
}

/// The part of a hashed label that helps people: the first letters and digits of the name.
pub(crate) fn prefix_of(name: &str) -> String {
    let mut prefix = String::with_capacity(MAX_PREFIX);
    for byte in name.bytes().map(fold) {
        if prefix.len() == MAX_PREFIX {
            break;
        }
        if byte != b'-' || !(prefix.is_empty() || prefix.ends_with('-')) {
            prefix.push(char::from(byte));
        }
    }
    match prefix.trim_end_matches('-') {
        "" => "service".into(),
        prefix => prefix.into(),
    }
}

/// The label that stands for this service and no other, whatever its group and namespace.
pub(crate) fn hashed(key: &ServiceKey) -> String {
    let digits = data_encoding::HEXLOWER.encode(&hash_of(key));
    format!("{}{HASH_MARK}{digits}", prefix_of(key.name()))
}

/// Prefix and hash of a label that has the form of a hashed one. Such a label never stands for a name.
pub(crate) fn split_hashed(label: &[u8]) -> Option<(&[u8], KeyHash)> {
    let mut hash = KeyHash::default();
    let (head, digits) = label.split_at_checked(label.len().checked_sub(2 * hash.len())?)?;
    let (prefix, mark) = head.split_at_checked(head.len().checked_sub(HASH_MARK.len())?)?;
    if !mark.eq_ignore_ascii_case(HASH_MARK.as_bytes()) {
        return None;
    }
    for (byte, [high, low]) in hash.iter_mut().zip(digits.as_chunks().0) {
        *byte = (char::from(*high).to_digit(16)? << 4 | char::from(*low).to_digit(16)?) as u8;
    }
    Some((prefix, hash))
}
