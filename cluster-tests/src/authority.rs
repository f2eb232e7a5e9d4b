//! A private authority that makes certificates for tests of TLS.

use std::net::IpAddr;
use std::path::Path;

use anyhow::Result;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, KeyUsagePurpose};
use tempfile::TempDir;

use crate::model::unique;

/// The year at whose begin certificates end.
pub const LAST_YEAR: i32 = 2100;

/// An authority, with a directory for its files. Dropping the value removes them.
pub struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
    dir: TempDir,
}

/// The paths of a certificate and of its key.
#[derive(Clone, Debug)]
pub struct Identity {
    /// PEM file with the certificate.
    pub certificate: String,
    /// PEM file with the private key.
    pub key: String,
}

/// A key with P-256. The default of the library is P-384, which is too slow for probes of a debug build.
fn new_key() -> Result<KeyPair> {
    Ok(KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?)
}

impl Authority {
    /// Creates an authority.
    ///
    /// # Errors
    /// Its file cannot be written.
    pub fn new() -> Result<Self> {
        let mut params = CertificateParams::default();
        params
            .distinguished_name
            .push(DnType::CommonName, unique("authority"));
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let authority = Authority {
            issuer: CertifiedIssuer::self_signed(params, new_key()?)?,
            dir: tempfile::tempdir()?,
        };
        std::fs::write(authority.file(), authority.issuer.pem())?;
        Ok(authority)
    }

    /// The directory with `authority.pem`, and with `NAME.pem` and `NAME.key` of each certificate.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// The path of the certificate of the authority.
    pub fn file(&self) -> String {
        format!("{}/authority.pem", self.dir().display())
    }

    /// The paths of the certificate with this common name, which may not exist yet.
    pub fn identity(&self, name: &str) -> Identity {
        let [certificate, key] = ["pem", "key"].map(|end| format!("{}/{name}.{end}", self.dir().display()));
        Identity { certificate, key }
    }

    /// Writes a certificate with this common name for these addresses. Replaces an earlier one of this name.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn issue(&self, name: &str, addresses: &[IpAddr]) -> Result<Identity> {
        self.issue_until(name, addresses, LAST_YEAR)
    }

    /// The same for a certificate that ends when `year` begins.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn issue_until(&self, name: &str, addresses: &[IpAddr], year: i32) -> Result<Identity> {
        let mut params = CertificateParams::new(addresses.iter().map(IpAddr::to_string).collect::<Vec<_>>())?;
        params.distinguished_name.push(DnType::CommonName, name);
        params.not_after = rcgen::date_time_ymd(year, 1, 1);
        params.use_authority_key_identifier_extension = true;
        let (key, identity) = (new_key()?, self.identity(name));
        std::fs::write(&identity.certificate, params.signed_by(&key, &self.issuer)?.pem())?;
        std::fs::write(&identity.key, key.serialize_pem())?;
        Ok(identity)
    }
}
