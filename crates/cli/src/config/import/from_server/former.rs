//! A running Nacos server as the source of an import.

use std::path::Path;

use rollcall_client::Tls;
use rollcall_migration::Nacos;
use rollcall_migration::nacos::{AdminClient, ErrorKind, Login, NacosError};
use rollcall_net::tls::options::CommandTls;
use rollcall_net::tls::trust::command_config;
use rollcall_platform::files::saved_file;
use rollcall_transfer::import::protocol::{ImportKind, Options, Policy};

use crate::config::import::ImportError;
use crate::connection::LONG_RETRY;

/// Where to take configurations from, and how.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FormerServer {
    /// Address of the Nacos server, such as `http://10.0.0.1:8848/nacos`.
    pub url: String,
    /// User and file with the password.
    pub login: Option<(String, String)>,
    /// Replace also texts that were changed here.
    pub overwrites: bool,
    /// Only say what differs.
    pub is_check: bool,
}

impl FormerServer {
    pub(crate) fn options(&self) -> Options {
        Options {
            policy: if self.overwrites {
                Policy::Overwrite
            } else {
                Policy::Update
            },
            origin: Some(ImportKind::Server),
            check: self.is_check,
        }
    }
}

/// The main port and the gRPC port of the server.
pub(crate) struct Former {
    pub(crate) admin: AdminClient,
    pub(crate) nacos: Nacos,
}

impl Former {
    /// Finds the context path and the version of the server, and logs in.
    pub(crate) async fn connect(source: &FormerServer, tls: &CommandTls) -> Result<Self, ImportError> {
        let login = match &source.login {
            Some((user, file)) => Some(Login {
                user: user.clone(),
                password: saved_file::read_secret(Path::new(file))?,
            }),
            None => None,
        };
        let admin = AdminClient::new(&source.url, login, tls)?.with_patience(LONG_RETRY.patience);
        admin.token().await?;
        let unusable = |cause: String| NacosError {
            url: admin.url().into(),
            kind: ErrorKind::Unreachable(cause),
        };
        let trusted = (admin.address().scheme() == "https").then(|| command_config(tls));
        let trusted = trusted.transpose().map_err(|error| unusable(error.to_string()))?;
        let nacos = Nacos::new(
            vec![admin.clone()],
            "rollcall-import",
            trusted.map(Tls::from_rustls),
        );
        let nacos = nacos.map_err(|error| unusable(error.to_string()))?;
        Ok(Former { admin, nacos })
    }
}
