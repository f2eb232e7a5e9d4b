//! Why a command fails.

use std::io;
use std::path::PathBuf;

use rollcall_api_types::{ErrorCode, Name};
use rollcall_outbound::RequestError;
use rollcall_platform::files::saved_file::TextError;
use rollcall_platform::printable::Printable;
use rollcall_platform::root_cause::root_cause;
use rollcall_settings::ConfigError;
use rollcall_transfer::import::folder::Faults;

use crate::backup::BackupError;
use crate::config::import::ImportError;
use crate::connection::{ClientError, Refusal};
use crate::exit_code::{BAD_SETTINGS, FAILURE, NO_SUCH_PROGRAM, NOT_EXECUTABLE};
use crate::restore::RestoreError;
use crate::users::error::UsersError;

/// Why a command fails. The text is what it prints; [`Printable`] keeps a reason on one line.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CommandError {
    #[error("wrong setting: {0}")]
    Settings(#[from] ConfigError),
    /// The system gives no async runtime.
    #[error(transparent)]
    Runtime(io::Error),
    #[error("cannot listen for signals: {0}")]
    Signals(io::Error),
    #[error("cannot write standard output: {0}")]
    Output(io::Error),
    /// The arguments do not fit together.
    #[error("{}", Printable(.0))]
    Usage(String),
    /// A failure that only one command has, in its words.
    #[error("{}", Printable(.0))]
    Failed(String),
    #[error("cannot run {}: {}", Printable(.0), .1)]
    Program(String, io::Error),
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error("{}", Printable(.0))]
    Library(#[from] rollcall_client::Error),
    #[error("{}", Printable(.0))]
    Refused(#[from] Refusal),
    #[error(transparent)]
    Response(#[from] RequestError),
    #[error("{}", Printable(.0))]
    Backup(#[from] BackupError),
    #[error("{}", Printable(.0))]
    Restore(#[from] RestoreError),
    #[error("{}", Printable(.0))]
    Users(#[from] UsersError),
    #[error(transparent)]
    Import(#[from] ImportError),
    #[error(transparent)]
    Folder(#[from] Faults),
    #[error("{}: {rule}", Printable(.data_id))]
    InvalidName { data_id: String, rule: String },
    #[error(
        "there is no namespace {0}. Check the id or the name, or create it with `rollcall namespaces add {0}`"
    )]
    NoNamespace(String),
    #[error("several namespaces have the name {}. Give one of their ids: {}", Printable(.0), Printable(.1.join(", ")))]
    SeveralNamespaces(String, Vec<String>),
    #[error("there is no configuration {} in group {} of namespace {}", .0.name, .0.group, .0.namespace)]
    NoConfiguration(Name),
    #[error("there is no history, name a file to compare with")]
    NoHistory,
    #[error("--from takes over all namespaces, so remove --namespace")]
    NamespaceWithFrom,
    #[error("cannot publish {data_id}: {rule}. A configuration cannot be empty")]
    EmptyContent { data_id: String, rule: String },
    #[error("the text is encrypted. Publish it with a client that has the plug-in for encryption")]
    Encrypted,
    #[error("cannot write a file for the editor: {0}")]
    NoDraft(io::Error),
    #[error("cannot edit {}: {}", .0.display(), .1)]
    Editor(PathBuf, io::Error),
    #[error("{reason}; your text is in {draft}")]
    DraftKept {
        reason: Box<CommandError>,
        draft: String,
    },
    #[error("the export broke off: {}", root_cause(.0))]
    ExportBrokeOff(reqwest::Error),
    #[error("cannot read {0}: {1}")]
    Read(String, TextError),
    #[error("cannot write {0}: {1}")]
    Write(String, io::Error),
}

impl CommandError {
    /// True when something that the command names does not exist.
    pub(crate) fn is_not_found(&self) -> bool {
        match self {
            CommandError::Refused(refusal) => refusal.status == Some(http::StatusCode::NOT_FOUND),
            other => matches!(other, CommandError::NoConfiguration(_)),
        }
    }

    /// True when the server may lack the path of the request, and so be another program.
    pub(crate) fn may_lack_path(&self) -> bool {
        match self {
            CommandError::Refused(refusal)
            | CommandError::Users(UsersError::Refused(refusal))
            | CommandError::Backup(BackupError::Refused(refusal))
            | CommandError::Restore(RestoreError::Refused(refusal))
            | CommandError::Import(ImportError::Node(refusal)) => {
                refusal.status.is_some() && matches!(refusal.code, None | Some(ErrorCode::UnknownPath))
            }
            other => matches!(other, CommandError::Import(ImportError::OldNode)),
        }
    }

    /// The exit code.
    pub(crate) fn exit_code(&self) -> u8 {
        match self {
            CommandError::Settings(_)
            | CommandError::Usage(_)
            | CommandError::Library(rollcall_client::Error::Invalid { .. }) => BAD_SETTINGS,
            CommandError::Client(error) if error.is_usage() => BAD_SETTINGS,
            CommandError::Program(_, error) if error.kind() == io::ErrorKind::NotFound => NO_SUCH_PROGRAM,
            CommandError::Program(..) => NOT_EXECUTABLE,
            _ => FAILURE,
        }
    }
}
