//! A Bloom filter over the addresses of a service, so that a search by address reads the rows of few services.
//!
//! The filters need far less memory than an index. Lists, searches, `why` and changes by one address check all filters, and read
//! only the services that may match. A search also reads the services with an override, or with any address in their metadata. A
//! network or a part of an address still needs a scan.

use std::net::IpAddr;

use xxhash_rust::xxh3::xxh3_64;

use crate::model::host;
use crate::model::instance::Instance;

/// Least number of words. Most services never need more.
const MIN_WORDS: usize = 2;
/// Number of addresses for each word at which a filter is full. About 3 % of its answers are false positives then.
const FULL_LOAD: usize = 8;

/// The same for all texts that [`host::is_same`] takes for one address.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AddressHash {
    /// Chooses the word of a filter.
    position: u32,
    /// Its bits in that word.
    bits: u64,
}

impl AddressHash {
    pub(crate) fn of(address: &str) -> Self {
        let ipv6 = address.contains(':').then(|| host::ip_of(address)).flatten();
        let hash = match ipv6 {
            Some(IpAddr::V6(ip)) => xxh3_64(&ip.octets()),
            Some(IpAddr::V4(mapped)) => xxh3_64(mapped.to_string().as_bytes()),
            None => xxh3_64(address.as_bytes()),
        };
        let bit = |shift: u32| 1 << ((hash >> shift) & 63);
        AddressHash {
            position: (hash >> 32) as u32,
            bits: bit(0) | bit(6) | bit(12) | bit(18),
        }
    }

    /// Its word among `n_words`, and its bits in that word.
    fn place(self, n_words: usize) -> (usize, u64) {
        let word = (u64::from(self.position) * n_words as u64) >> 32;
        (word as usize, self.bits)
    }
}

/// The addresses of the instances that were added. It cannot forget one, so its owner replaces it when it is full.
#[derive(Debug)]
pub(crate) struct AddressFilter {
    words: Box<[u64]>,
    n_addresses: u32,
    has_address_in_metadata: bool,
}

impl AddressFilter {
    /// An empty filter with room for about twice this number of rows.
    pub(crate) fn for_rows(n_rows: usize) -> Self {
        AddressFilter {
            words: vec![0; (2 * n_rows / FULL_LOAD).max(MIN_WORDS)].into(),
            n_addresses: 0,
            has_address_in_metadata: false,
        }
    }

    pub(crate) fn add(&mut self, instance: &Instance) {
        let (at, bits) = AddressHash::of(&instance.ip).place(self.words.len());
        if let Some(word) = self.words.get_mut(at) {
            self.n_addresses += u32::from(*word & bits != bits);
            *word |= bits;
        }
        let mut pairs = instance.metadata.iter();
        self.has_address_in_metadata = self.has_address_in_metadata
            || pairs.any(|(key, value)| may_contain_ip(key) || may_contain_ip(value));
    }

    pub(crate) fn is_full(&self) -> bool {
        self.n_addresses as usize > FULL_LOAD * self.words.len()
    }

    /// False when no instance has this address.
    pub(crate) fn may_have(&self, address: AddressHash) -> bool {
        let (at, bits) = address.place(self.words.len());
        self.words.get(at).is_some_and(|word| word & bits == bits)
    }

    /// False when no key and no value of metadata contains an IP address.
    pub(crate) fn may_have_address_in_metadata(&self) -> bool {
        self.has_address_in_metadata
    }
}

/// Each IPv4 address has three dots before digits, and each IPv6 address has two colons.
fn may_contain_ip(text: &str) -> bool {
    let bytes = text.as_bytes();
    let dots = || {
        bytes
            .windows(2)
            .filter(|pair| matches!(pair, [b'.', b'0'..=b'9']))
    };
    dots().nth(2).is_some() || text.matches(':').nth(1).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_filter_has_few_false_positives() {
        let ip = |n: u32| std::net::Ipv4Addr::from(0x0a00_0000 + n).to_string();
        let (mut filter, mut n_added) = (AddressFilter::for_rows(1_000), 0);
        while !filter.is_full() {
            filter.add(&Instance::at(&ip(n_added), 80));
            n_added += 1;
        }
        let has = |n: &u32| filter.may_have(AddressHash::of(&ip(*n)));
        assert!(n_added > 2_000 && (0..n_added).all(|n| has(&n)));
        assert!((10_000..20_000).filter(has).count() < 500);
    }

    #[test]
    fn usual_metadata_have_no_address() {
        for text in ["preserved.heart.beat.interval", "2.7.18", "host:80", ""] {
            assert!(!may_contain_ip(text), "{text}");
        }
        for text in ["1.2.3.4", "http://10.0.0.1/a", "::", "fd00::1"] {
            assert!(may_contain_ip(text), "{text}");
        }
    }
}
