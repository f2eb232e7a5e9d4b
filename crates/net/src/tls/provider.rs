//! The cryptography of rustls.

use std::sync::{Arc, LazyLock};

use rustls::crypto::CryptoProvider;

/// The algorithms of all connections.
#[expect(
    deprecated,
    reason = "ring has no post-quantum key exchange, but builds for all our targets"
)]
pub(super) static PROVIDER: LazyLock<Arc<CryptoProvider>> =
    LazyLock::new(|| Arc::new(rustls::crypto::ring::default_provider()));
