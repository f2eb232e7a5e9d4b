//! The settings of a client, and their checks.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use crate::client::Client;
use crate::direct::Connector;
use crate::disk::Disk;
use crate::driver::Driver;
use crate::error::{Error, Result};
use crate::machine::Settings;
use crate::model::names::{PUBLIC, check_word};
use crate::model::status::{EmptyProtection, Transport};
use crate::servers::{ParsedServers, Servers};
use crate::tls::Tls;
use crate::transport::LinkSettings;
use crate::transport::host_lookup::{HostLookup, LookupFn};
use crate::transport::login::{Credentials, Login, trimmed};
use crate::transport::network::Network;

const MAX_TIME: Duration = Duration::from_hours(24);

/// The settings of a [`Client`]. [`ClientBuilder::build`] checks them.
/// The client reads no environment variables of its own.
///
/// ```
/// # #[tokio::main] async fn main() -> rollcall_client::Result<()> {
/// use rollcall_client::{Client, Error, Transport};
///
/// let builder = Client::builder("127.0.0.1:8848").transport(Transport::Http).login("orders", "secret");
/// let error = builder.namespace("my shop").build().unwrap_err();
/// std::assert_matches!(error, Error::Invalid { item: "namespace", .. });
/// assert!(!error.is_retryable());
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct ClientBuilder {
    servers: Servers,
    transport: Transport,
    namespace: String,
    app_name: String,
    client_ip: Option<IpAddr>,
    host_lookup: HostLookup,
    credentials: Credentials,
    tls: Option<Tls>,
    snapshot_dir: Option<PathBuf>,
    failover_dir: Option<PathBuf>,
    empty_protection: EmptyProtection,
    request_timeout: Duration,
    call_timeout: Duration,
    max_response_bytes: usize,
    grpc_port_offset: u16,
    wants_udp: bool,
}

impl Client {
    /// A client with the default settings. See [`ClientBuilder::build`].
    ///
    /// # Errors
    /// An address is malformed, or there is no Tokio runtime.
    pub fn new(servers: impl Into<Servers>) -> Result<Client> {
        Client::builder(servers).build()
    }

    /// The default settings for these servers.
    pub fn builder(servers: impl Into<Servers>) -> ClientBuilder {
        ClientBuilder {
            servers: servers.into(),
            transport: Transport::default(),
            namespace: PUBLIC.into(),
            app_name: "unknown".into(),
            client_ip: None,
            host_lookup: HostLookup::default(),
            credentials: Credentials::None,
            tls: None,
            snapshot_dir: None,
            failover_dir: None,
            empty_protection: EmptyProtection::default(),
            request_timeout: Duration::from_secs(3),
            call_timeout: Duration::from_secs(10),
            max_response_bytes: 16 << 20,
            grpc_port_offset: 1000,
            wants_udp: true,
        }
    }
}

impl ClientBuilder {
    /// The protocol. Default: gRPC.
    pub fn transport(mut self, transport: Transport) -> Self {
        self.transport = transport;
        self
    }

    /// The id of the namespace of all services and configurations. Default: `public`, for which an empty text also stands.
    pub fn namespace(mut self, namespace: &str) -> Self {
        self.namespace = if namespace.is_empty() { PUBLIC } else { namespace }.into();
        self
    }

    /// The name of the application, which operators see in lists of clients. Default: `unknown`.
    pub fn app_name(mut self, name: &str) -> Self {
        self.app_name = name.into();
        self
    }

    /// The address that the client gives as its own over gRPC. Gray releases and rollouts go by it, so set it if the instance is
    /// registered at another address. The default is that of its socket.
    pub fn client_ip(mut self, ip: IpAddr) -> Self {
        self.client_ip = Some(ip);
        self
    }

    /// Logs in as a user, and renews the token after half of its life. Replaces [`ClientBuilder::token`].
    ///
    /// The client also logs in again when a server refuses the token. A login uses the main port and may take 30 s, even if the
    /// call that began it has timed out.
    pub fn login(mut self, username: &str, password: &str) -> Self {
        self.credentials = Credentials::Password {
            username: username.into(),
            password: password.into(),
        };
        self
    }

    /// Presents a machine token, without white space around it. Replaces [`ClientBuilder::login`].
    pub fn token(mut self, token: &str) -> Self {
        self.credentials = Credentials::Token(trimmed(token));
        self
    }

    /// As [`ClientBuilder::token`], for a token that changes. `source` is asked for each request, and must not block.
    pub fn token_with(mut self, source: impl Fn() -> String + Send + Sync + 'static) -> Self {
        self.credentials = Credentials::TokenSource(Arc::new(source));
        self
    }

    /// Encrypts all connections to servers. Without this, only addresses with `https://` have TLS, with the system's CAs.
    pub fn tls(mut self, tls: Tls) -> Self {
        self.tls = Some(tls);
        self
    }

    /// Keeps a snapshot of each list and configuration in this folder, for times when no server responds. Default: none.
    ///
    /// Files are written atomically, and only their user can read them. The client uses them when all servers have failed or a
    /// call times out, also at the start of the application. A damaged file is logged, ignored and later replaced. Snapshots are
    /// not encrypted, and never deleted.
    pub fn snapshot_dir(mut self, dir: impl AsRef<Path>) -> Self {
        self.snapshot_dir = Some(dir.as_ref().into());
        self
    }

    /// Lets the files in this folder override the server. The folder is scanned every 2 s. Default: none.
    ///
    /// | file | content |
    /// | --- | --- |
    /// | `NAMESPACE/services/GROUP@@NAME.json` | `{"hosts": [{"ip": "10.0.0.7", "port": 8080}]}`. Further fields are `weight`, `healthy`, `clusterName` and `metadata`. You can use a snapshot file, or the response of `/nacos/v1/ns/instance/list` |
    /// | `NAMESPACE/configs/GROUP@@DATA_ID` | the content |
    ///
    /// In file names, characters other than ASCII letters, digits and `._-@` are percent-encoded: `a:b` is `a%3Ab`. A name above 200 bytes
    /// is cut and gets a hash, so take it from the snapshot folder.
    ///
    /// Files may be UTF-8 or UTF-16, with or without a byte order mark. A damaged or empty file is logged, and changes nothing.
    /// If a read then fails for lack of a server, its error names the file and the fault, as for a damaged snapshot.
    pub fn failover_dir(mut self, dir: impl AsRef<Path>) -> Self {
        self.failover_dir = Some(dir.as_ref().into());
        self
    }

    /// What watches do with empty lists. Default: hold them back for 30 s after a reconnect.
    /// [`Client::instances`] always returns what the server says.
    pub fn empty_protection(mut self, protection: EmptyProtection) -> Self {
        self.empty_protection = protection;
        self
    }

    /// The time for one request, from 1 ms to a day. Setting up a connection may take twice as long. Default: 3 s.
    pub fn request_timeout(mut self, timeout: Duration) -> Self {
        self.request_timeout = timeout;
        self
    }

    /// The time for one call with all its retries and failovers, from 1 ms to a day. Default: 10 s.
    pub fn call_timeout(mut self, timeout: Duration) -> Self {
        self.call_timeout = timeout;
        self
    }

    /// The size of the largest response or push, from 1 KiB to 512 MiB. Default: 16 MiB.
    /// A larger response is an error, and a larger push is skipped. A compressed one counts with its unpacked size.
    pub fn max_response_bytes(mut self, n_bytes: usize) -> Self {
        self.max_response_bytes = n_bytes;
        self
    }

    /// The gRPC port of each server minus its main port. Default: 1000.
    pub fn grpc_port_offset(mut self, offset: u16) -> Self {
        self.grpc_port_offset = offset;
        self
    }

    /// Resolves the host names of servers with this function, whose addresses have port 0. By default the system looks a name
    /// up for each connection, within the time for connecting.
    pub fn host_lookup(mut self, lookup: LookupFn) -> Self {
        self.host_lookup = HostLookup(lookup);
        self
    }

    /// Whether a client over HTTP opens a UDP port for pushes. Without it, changes wait for the next poll. Default: true.
    pub fn udp_push(mut self, is_on: bool) -> Self {
        self.wants_udp = is_on;
        self
    }

    /// Starts the client on the current Tokio runtime, which needs its I/O and time drivers. Does not wait for a
    /// server: [`Client::ready`] does.
    ///
    /// # Errors
    /// [`Error::Invalid`]: a setting breaks its rule, a file cannot be used, or there is no runtime.
    pub fn build(self) -> Result<Client> {
        let source = self.servers.source()?;
        self.check(&source)?;
        let runtime = tokio::runtime::Handle::try_current()
            .map_err(|_| Error::invalid("runtime", "", "a client must be built within a Tokio runtime"))?;
        let links = self.link_settings()?;
        let (snapshots, failover) = (self.snapshot_dir.as_deref(), self.failover_dir.as_deref());
        let disk = Disk::open(snapshots, failover, &self.namespace, self.max_response_bytes)?;
        let settings = Settings {
            transport: self.transport,
            servers: if let ParsedServers::List(servers) = &source {
                servers.clone()
            } else {
                Vec::new()
            },
            request_timeout: self.request_timeout,
            call_timeout: self.call_timeout,
            empty_protection: self.empty_protection,
            has_failover: disk.has_failover(),
            seed: fastrand::u64(..),
        };
        Ok(Client {
            handle: Driver::spawn(&runtime, settings, source, links, disk).into(),
        })
    }

    /// Single connections in place of a client.
    ///
    /// # Errors
    /// [`Error::Invalid`]: a setting breaks its rule, or the servers are no fixed list.
    #[doc(hidden)]
    pub fn connector(self) -> Result<Connector> {
        let source = self.servers.source()?;
        self.check(&source)?;
        let ParsedServers::List(servers) = source else {
            return Err(Error::invalid("servers", "", "must be a fixed list"));
        };
        Ok(Connector {
            servers,
            settings: self.link_settings()?,
        })
    }

    fn link_settings(&self) -> Result<LinkSettings> {
        Ok(LinkSettings {
            transport: self.transport,
            network: Network::new(
                &self.namespace,
                &self.app_name,
                self.max_response_bytes,
                self.tls.as_ref(),
            )?
            .with_host_lookup(self.host_lookup)
            .with_client_ip(self.client_ip),
            login: Login::new(self.credentials.clone()),
            request_timeout: self.request_timeout,
            grpc_port_offset: self.grpc_port_offset,
            wants_udp: self.wants_udp,
        })
    }

    fn check(&self, source: &ParsedServers) -> Result<()> {
        check_word("namespace", &self.namespace, 64, "_-")?;
        check_word("application name", &self.app_name, 128, "_-.:")?;
        self.credentials.check()?;
        let mut times = vec![
            ("request timeout", self.request_timeout),
            ("call timeout", self.call_timeout),
        ];
        if let EmptyProtection::AfterReconnect(time) = self.empty_protection {
            times.push(("time of the empty protection", time));
        }
        if let Some((item, time)) = times
            .iter()
            .find(|(_, time)| !(Duration::from_millis(1)..=MAX_TIME).contains(time))
        {
            return Err(Error::invalid(
                item,
                format!("{time:?}"),
                "must be from 1 ms to a day",
            ));
        }
        if !(1 << 10..=512 << 20).contains(&self.max_response_bytes) {
            return Err(Error::invalid(
                "response limit",
                self.max_response_bytes,
                "must be from 1 KiB to 512 MiB",
            ));
        }
        let servers = match source {
            ParsedServers::List(servers) => servers.as_slice(),
            ParsedServers::Dns(server) => std::slice::from_ref(server),
            ParsedServers::AddressServer(_) => &[],
        };
        match servers
            .iter()
            .find(|server| server.port.checked_add(self.grpc_port_offset).is_none())
        {
            Some(server) if self.transport == Transport::Grpc => Err(Error::invalid(
                "server address",
                server,
                "its port plus the gRPC port offset must be at most 65535",
            )),
            _ => Ok(()),
        }
    }
}
