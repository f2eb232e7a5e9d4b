//! Records of operator data that carry a text as the settings of a cluster, which every release replicates and stores.

use rollcall_core::Metadata;
use rollcall_core::registry::{ClusterSettings, Record};
use sha2::{Digest, Sha256};

/// The record with this text.
pub(crate) fn with(text: String) -> Record {
    let settings = ClusterSettings {
        health_checker: text.into(),
        check_port: 0,
        uses_instance_port: true,
        metadata: Metadata::default(),
    };
    Record::Cluster(settings.into())
}

/// 128 bits of SHA-256 in hexadecimal digits. It is stored, so it never changes.
pub(crate) fn digest(text: &str) -> String {
    let hash = Sha256::digest(text.as_bytes());
    let first = hash
        .iter()
        .take(16)
        .fold(0_u128, |number, byte| number << 8 | u128::from(*byte));
    format!("{first:032x}")
}
