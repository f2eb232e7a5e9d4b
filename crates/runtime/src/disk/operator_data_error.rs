//! Reasons why operator data cannot be read from the disk or written to it.

use std::io;
use std::path::PathBuf;

use rollcall_distro::codec::CodecError;
use rollcall_platform::files::private_files;

/// Reason why the file of operator data cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum OperatorDataError {
    /// The directory cannot be created.
    #[error(
        "cannot make the data directory {path} (data_dir): {error}{}",
        private_files::way_out(error)
    )]
    Directory {
        /// The directory.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// The file system cannot make the names of new files durable.
    #[error(
        "{path} cannot be used (data_dir): {error}. Use a local disk, or a volume in place of a shared folder"
    )]
    FileSystem {
        /// The directory.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// Another process has the file open.
    #[error("{path} is in use by another process (data_dir)")]
    Locked {
        /// The file.
        path: PathBuf,
    },
    /// The file does not exist and cannot be created.
    #[error("{path} cannot be made, the node needs room and the right to write there (data_dir): {error}")]
    NotMade {
        /// The file.
        path: PathBuf,
        /// The cause.
        error: String,
    },
    /// This process has no right to read and write the file.
    #[error(
        "{path} cannot be opened, the node needs the right to read and write there (data_dir): {error}{}",
        private_files::way_out(error)
    )]
    NoRight {
        /// The file.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// The disk has no room for what opening the file writes.
    #[error("{path} cannot be opened, the node needs room there (data_dir): {error}")]
    Full {
        /// The file.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// The file is damaged.
    #[error("{path} cannot be read, move it away to start without what it holds: {error}")]
    Damaged {
        /// The file.
        path: PathBuf,
        /// The damage.
        error: String,
    },
    /// The file is of an earlier release, and cannot be rewritten.
    #[error(
        "{path} is of an earlier release and cannot be converted, so it stays as it was (data_dir): {error}"
    )]
    NotConverted {
        /// The file.
        path: PathBuf,
        /// The cause.
        error: String,
    },
    /// The thread cannot be started.
    #[error("cannot start the thread of the store: {0}")]
    Thread(io::Error),
}

/// Reason why a read or a write of the database fails.
#[derive(Debug, thiserror::Error)]
pub(super) enum AccessError {
    #[error("redb panicked: {0}")]
    Panicked(String),
    #[error(transparent)]
    Reopen(#[from] OperatorDataError),
    #[error(transparent)]
    Transaction(Box<redb::TransactionError>),
    #[error(transparent)]
    Table(#[from] redb::TableError),
    #[error(transparent)]
    Storage(#[from] redb::StorageError),
    #[error(transparent)]
    Write(Box<redb::Error>),
    #[error("a record of a {kind}: {error}")]
    Record { kind: &'static str, error: RecordError },
}

/// Reason why a record cannot be read.
#[derive(Debug, PartialEq, thiserror::Error)]
pub(super) enum RecordError {
    #[error("the checksum is wrong")]
    Checksum,
    #[error(transparent)]
    Codec(#[from] CodecError),
}
