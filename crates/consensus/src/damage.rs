//! Reasons why the files of the store cannot be used. The messages name the file and the way out.

use std::io;
use std::path::{Path, PathBuf};

/// Reason why the store cannot be opened. Nothing on disk has changed.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// A file cannot be read or written.
    #[error(
        "{path} cannot be used, the node needs room and the right to read and write there (data_dir): {error}"
    )]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// Another process uses the files.
    #[error("{path} is in use by another process; each node needs its own data_dir")]
    Locked {
        /// The file.
        path: PathBuf,
    },
    /// A file is damaged.
    #[error(
        "{path} is damaged: {what}. If most members of the cluster are well, move the directory {} away: the node then \
         gets all data from them. If not, restore a backup",
        path.parent().and_then(top).unwrap_or(path).display()
    )]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        what: String,
    },
    /// An empty node cannot tell whether the list of a name server is complete.
    #[error(
        "expected_members is not set, and this node is empty. With member_dns or address_server it might find only itself, and \
         create a second store. Set it to the size of the cluster, such as `expected_members = 3` or ROLLCALL_EXPECTED_MEMBERS=3"
    )]
    NoExpectedMembers,
    /// openraft does not start.
    #[error("the store does not start: {0}")]
    Raft(String),
}

/// The directory of the whole store.
fn top(dir: &Path) -> Option<&Path> {
    match dir.file_name().is_some_and(|name| name == "log") {
        true => dir.parent(),
        false => Some(dir),
    }
}

impl OpenError {
    pub(crate) fn io(path: &Path, error: io::Error) -> Self {
        let path = path.to_owned();
        OpenError::Io { path, error }
    }

    pub(crate) fn damaged(path: &Path, what: impl ToString) -> Self {
        OpenError::Damaged {
            path: path.to_owned(),
            what: what.to_string(),
        }
    }
}
