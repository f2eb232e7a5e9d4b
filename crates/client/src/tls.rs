//! The TLS settings of a client.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};

use crate::error::{Error, Result};
use crate::saved_file;

const MAX_PEM_BYTES: usize = 4 << 20;

#[derive(Clone)]
enum Pem {
    Text(String),
    File(PathBuf),
}

impl Pem {
    /// The PEM with plain line ends, whatever an editor or a YAML block has made of them.
    fn read(&self, item: &'static str) -> Result<String> {
        let text = match self {
            Pem::Text(text) => text.clone(),
            Pem::File(path) => {
                saved_file::read(path, MAX_PEM_BYTES).map_err(|error| self.invalid(item, error))?
            }
        };
        Ok(text
            .split(['\r', '\n'])
            .flat_map(|line| [line.trim(), "\n"])
            .collect())
    }

    fn certificates(&self, item: &'static str) -> Result<Vec<CertificateDer<'static>>> {
        match CertificateDer::pem_slice_iter(self.read(item)?.as_bytes()).collect::<Result<Vec<_>, _>>() {
            Ok(certificates) if !certificates.is_empty() => Ok(certificates),
            _ => Err(self.invalid(item, "must have at least one certificate in PEM")),
        }
    }

    fn invalid(&self, item: &'static str, rule: impl ToString) -> Error {
        match self {
            Pem::Text(_) => Error::invalid(item, "", rule.to_string()),
            Pem::File(path) => Error::invalid(item, path.display(), rule.to_string()),
        }
    }
}

/// TLS for all connections to servers, the login included. Files are read once, when the client is built.
#[derive(Clone, Default)]
pub struct Tls {
    authorities: Vec<Pem>,
    identity: Option<(Pem, Pem)>,
    server_name: Option<String>,
    rustls: Option<Arc<ClientConfig>>,
}

impl Tls {
    /// TLS that trusts the CAs of the system.
    pub fn new() -> Self {
        Self::default()
    }

    /// TLS with your own settings of rustls 0.23, such as another verifier or certificates that rotate. The client sets
    /// ALPN. Of the other methods, only [`Tls::server_name`] may be added.
    pub fn from_rustls(config: ClientConfig) -> Self {
        Tls {
            rustls: Some(Arc::new(config)),
            ..Tls::default()
        }
    }

    /// Trusts the CAs in this PEM file, and no longer those of the system.
    #[must_use]
    pub fn ca_file(mut self, path: impl AsRef<Path>) -> Self {
        self.authorities.push(Pem::File(path.as_ref().into()));
        self
    }

    /// Trusts the CAs in this PEM text, and no longer those of the system.
    #[must_use]
    pub fn ca_pem(mut self, pem: &str) -> Self {
        self.authorities.push(Pem::Text(pem.into()));
        self
    }

    /// Presents the certificate chain and key in these PEM files (mutual TLS).
    #[must_use]
    pub fn identity_files(mut self, certificate: impl AsRef<Path>, key: impl AsRef<Path>) -> Self {
        self.identity = Some((
            Pem::File(certificate.as_ref().into()),
            Pem::File(key.as_ref().into()),
        ));
        self
    }

    /// Presents the certificate chain and key in these PEM texts (mutual TLS).
    #[must_use]
    pub fn identity_pem(mut self, certificate: &str, key: &str) -> Self {
        self.identity = Some((Pem::Text(certificate.into()), Pem::Text(key.into())));
        self
    }

    /// Expects this name in the certificate of each server, instead of the host in its address.
    #[must_use]
    pub fn server_name(mut self, name: &str) -> Self {
        self.server_name = Some(name.into());
        self
    }

    pub(crate) fn expected_name(&self) -> Result<Option<ServerName<'static>>> {
        let parse = |name: &String| {
            let invalid = |_| Error::invalid("TLS server name", name, "must be a host name or an IP address");
            ServerName::try_from(name.clone()).map_err(invalid)
        };
        self.server_name.as_ref().map(parse).transpose()
    }

    pub(crate) fn client_config(&self) -> Result<ClientConfig> {
        if let Some(config) = &self.rustls {
            if !self.authorities.is_empty() || self.identity.is_some() {
                let rule = "`Tls::from_rustls` takes no further CA and no identity";
                return Err(Error::invalid("TLS settings", "", rule));
            }
            return Ok(ClientConfig::clone(config));
        }
        let mut roots = RootCertStore::empty();
        if self.authorities.is_empty() {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
        for pem in &self.authorities {
            for certificate in pem.certificates("TLS CA")? {
                roots
                    .add(certificate)
                    .map_err(|error| pem.invalid("TLS CA", error))?;
            }
        }
        #[expect(
            deprecated,
            reason = "ring has no post-quantum key exchange, but builds for all our targets"
        )]
        let builder = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
            .with_safe_default_protocol_versions()
            .map_err(|error| Error::invalid("TLS settings", "", error.to_string()))?
            .with_root_certificates(roots);
        let Some((certificate, key)) = &self.identity else {
            return Ok(builder.with_no_client_auth());
        };
        let secret = PrivateKeyDer::from_pem_slice(key.read("TLS key")?.as_bytes())
            .map_err(|_| key.invalid("TLS key", "must have a private key in PEM, without a password"))?;
        builder
            .with_client_auth_cert(certificate.certificates("TLS certificate")?, secret)
            .map_err(|error| key.invalid("TLS key", error))
    }
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tls")
            .field("server_name", &self.server_name)
            .finish_non_exhaustive()
    }
}
