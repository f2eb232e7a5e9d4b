//! Why a command for users fails.

use crate::connection::Refusal;
use crate::password::PasswordError;
use std::path::PathBuf;

/// Why a command is not done.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UsersError {
    #[error(
        "name the file with the new password: --password-file FILE or --hash-file FILE, with - for standard input"
    )]
    NoFile,
    #[error("there is no command {0}")]
    Unknown(String),
    #[error("give only one of --password-file and --hash-file")]
    TwoFiles,
    #[error("no namespace has the id or name {0}; `rollcall namespaces add {0}` creates one")]
    NoNamespace(String),
    #[error(
        "the token {token} exists without the role {role}, so nothing is changed. Give the new one another name with --token-name"
    )]
    OtherToken { token: String, role: String },
    #[error("{} exists, so nothing is changed. Remove it, or save the new token to another file", .0.display())]
    FileExists(PathBuf),
    #[error(transparent)]
    Arguments(clap::Error),
    #[error(transparent)]
    Password(#[from] PasswordError),
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error(transparent)]
    BrokenOff(#[from] reqwest::Error),
    #[error("not an answer of a node: {0}")]
    NotANode(serde_json::Error),
}
