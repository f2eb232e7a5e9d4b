//! A client of TLS, and a tunnel through which the other clients of the tests reach a port with TLS.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Result;
use cluster_tests::authority::{Authority, Identity};
use cluster_tests::{Http, Node};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore, ServerConfig, SupportedProtocolVersion};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::client::TlsStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

#[derive(Clone)]
pub(crate) struct Caller(pub(crate) ClientConfig);

impl Caller {
    pub(crate) fn new(trusted: &Authority, own: Option<&Identity>) -> Result<Self> {
        Self::of_version(&rustls::version::TLS13, trusted, own)
    }

    pub(crate) fn of_version(
        version: &'static SupportedProtocolVersion,
        trusted: &Authority,
        own: Option<&Identity>,
    ) -> Result<Self> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(trusted.file())?)?;
        #[expect(
            deprecated,
            reason = "ring has no post-quantum key exchange, but builds for all our targets"
        )]
        let builder = ClientConfig::builder_with_provider(rustls::crypto::ring::default_provider().into())
            .with_protocol_versions(&[version])?
            .with_root_certificates(roots);
        Ok(Caller(match own.map(read).transpose()? {
            Some((chain, key)) => builder.with_client_auth_cert(chain, key)?,
            None => builder.with_no_client_auth(),
        }))
    }

    pub(crate) async fn connect(&self, to: SocketAddr) -> Result<TlsStream<TcpStream>> {
        let stream = TcpStream::connect(to).await?;
        stream.set_nodelay(true)?;
        Ok(TlsConnector::from(Arc::new(self.0.clone()))
            .connect(to.ip().into(), stream)
            .await?)
    }

    /// Returns an address that takes clear text and passes it on with TLS, until the test ends.
    pub(crate) async fn tunnel(&self, to: SocketAddr) -> Result<SocketAddr> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let (address, caller) = (listener.local_addr()?, self.clone());
        tokio::spawn(async move {
            while let Ok((mut near, _)) = listener.accept().await {
                if let Ok(mut far) = caller.connect(to).await {
                    tokio::spawn(async move { tokio::io::copy_bidirectional(&mut near, &mut far).await });
                }
            }
        });
        Ok(address)
    }

    pub(crate) async fn http(&self, node: &Node) -> Result<Http> {
        Ok(Http::new(self.tunnel(node.http_address()).await?))
    }

    /// True when the node answers on a new connection.
    pub(crate) async fn is_served(&self, node: &Node) -> Result<bool> {
        Ok(self.http(node).await?.is_ready().await.unwrap_or(false))
    }
}

/// A server of TLS with the defaults of rustls.
#[expect(
    deprecated,
    reason = "ring has no post-quantum key exchange, but builds for all our targets"
)]
pub(crate) fn acceptor(own: &Identity) -> Result<TlsAcceptor> {
    let (chain, key) = read(own)?;
    Ok(Arc::new(
        ServerConfig::builder_with_provider(rustls::crypto::ring::default_provider().into())
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(chain, key)?,
    )
    .into())
}

fn read(own: &Identity) -> Result<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)> {
    Ok((
        vec![CertificateDer::from_pem_file(&own.certificate)?],
        PrivateKeyDer::from_pem_file(&own.key)?,
    ))
}
