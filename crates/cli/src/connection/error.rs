//! Why a command cannot begin to ask a node.

use rollcall_net::tls::files::TlsError;
use rollcall_platform::files::saved_file::UnreadableFile;
use rollcall_platform::root_cause::root_cause;
use rollcall_settings::ConfigError;

use super::node_url::NodeUrlError;
use super::profile::ProfileError;
use crate::password::PasswordError;

/// Why no request can be made.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ClientError {
    #[error("wrong setting: {0}")]
    Settings(#[from] ConfigError),
    #[error("{0}: {1}")]
    Node(&'static str, NodeUrlError),
    #[error("port 0 names no node. Give the address that the node has printed to --node")]
    PortZero,
    #[error("ROLLCALL_TOKEN has no token, want one line of visible ASCII characters")]
    TokenVariable,
    #[error(transparent)]
    Profile(#[from] ProfileError),
    #[error(transparent)]
    Password(#[from] PasswordError),
    #[error("operator_token_file: {0}")]
    TokenFile(UnreadableFile),
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error("{}", root_cause(.0))]
    Http(reqwest::Error),
}

impl ClientError {
    /// True when the command line or the settings are wrong.
    pub(crate) fn is_usage(&self) -> bool {
        use ClientError::{Node, PortZero, Profile, Settings, TokenVariable};
        matches!(
            self,
            Settings(_)
                | Node(..)
                | PortZero
                | TokenVariable
                | Profile(ProfileError::Name(_) | ProfileError::Missing(_))
        )
    }
}
