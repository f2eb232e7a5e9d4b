//! Reasons why the process cannot start or go on.

use std::io;
use std::net::SocketAddr;

use rollcall_app::configs::initial::InitialError;
use rollcall_net::tls::files::TlsError;
use rollcall_peer::{AddressTaken, PeerError, StoreStartError};
use rollcall_platform::supervision::TaskFailure;
use rollcall_runtime::disk::OperatorDataError;
use rollcall_settings::ConfigError;
use rollcall_settings::operator_token::TokenError;

/// Reason why the process cannot start or go on. The texts do not contain the source, because `main` prints it after
/// them.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// A port cannot be bound.
    #[error("cannot bind {address}, {role}: {error}")]
    Bind {
        /// The address.
        address: SocketAddr,
        /// Purpose of the port, and its key in the settings.
        role: &'static str,
        /// The cause.
        error: io::Error,
    },
    /// The process cannot listen for signals.
    #[error("cannot listen for signals: {0}")]
    Signals(io::Error),
    /// The system starts no further thread.
    #[error("cannot start a thread: {0}")]
    Thread(io::Error),
    /// The address server or the DNS name has no usable member list.
    #[error(transparent)]
    Members(#[from] ConfigError),
    /// A new store would hide or lose data.
    #[error("wrong setting: {0}")]
    FirstStart(ConfigError),
    /// The store of operator data cannot be opened.
    #[error(transparent)]
    Store(#[from] OperatorDataError),
    /// The replicated store cannot be opened, or has stopped. The process may find this out at any time.
    #[error(transparent)]
    Replicated(#[from] StoreStartError),
    /// The folder for a new store cannot be published.
    #[error("cannot publish initial_configurations: {0}")]
    Initial(InitialError),
    /// There is no usable token of operators.
    #[error(transparent)]
    Token(#[from] TokenError),
    /// A certificate, a key or an authority cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// A setting of LDAP or OIDC cannot be used.
    #[error(transparent)]
    Provider(#[from] rollcall_logins::start_check::SettingError),
    /// The connections to other members cannot start.
    #[error("cannot start the peer side")]
    Peers(#[source] PeerError),
    /// Another process answers at the advertised address. The process may find this out at any time.
    #[error(transparent)]
    Taken(#[from] AddressTaken),
    /// A task or thread that the node cannot do without is lost.
    #[error(transparent)]
    Task(#[from] TaskFailure),
}

impl From<PeerError> for StartError {
    fn from(error: PeerError) -> Self {
        match error {
            PeerError::Taken(taken) => StartError::Taken(taken),
            error => StartError::Peers(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    #[test]
    fn a_reason_for_not_starting_is_printed_once() {
        let path = PathBuf::from("data/operator-a_1.redb");
        let io = || io::Error::other("broken");
        let address = SocketAddr::from(([127, 0, 0, 1], 1));
        let role = "the main port (port)";
        for (error, text) in [
            (
                StartError::Store(OperatorDataError::Locked { path }),
                "data/operator-a_1.redb is in use by another process (data_dir)",
            ),
            (
                StartError::Peers(PeerError::Random(io())),
                "cannot start the peer side: no random bytes: broken",
            ),
            (
                StartError::Peers(PeerError::Address("a".into())),
                "cannot start the peer side: member a has no usable port, want host:port",
            ),
            (StartError::Signals(io()), "cannot listen for signals: broken"),
            (
                StartError::Bind {
                    address,
                    role,
                    error: io(),
                },
                "cannot bind 127.0.0.1:1, the main port (port): broken",
            ),
        ] {
            // Format the error like `main`.
            assert_eq!(format!("{:#}", anyhow::Error::from(error)), text);
        }
    }
}
