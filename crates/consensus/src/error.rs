//! Reasons why a write is not done, and why the store stops.

use std::path::PathBuf;

use crate::tables::RowsError;

/// Reason why the store of this node has stopped for good. Its data get old from then on, so the node must not serve them.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// Entries cannot be read from the log, or the state cannot be read or changed, and to try again does not help.
    #[error(
        "{cause}. If the next start fails too and most members of the cluster are well, move the directory {dir} away: the \
         node then gets all data from them. If they are not, restore a backup"
    )]
    Storage {
        /// The directory of the store.
        dir: PathBuf,
        /// What is wrong, with the file.
        cause: String,
    },
    /// A task has ended or panicked.
    #[error("its task for {name} has ended: {cause}")]
    Task {
        /// The job of the task.
        name: &'static str,
        /// How it has ended.
        cause: String,
    },
}

/// Most disks lack the room to send a snapshot of further data to a member. All sizes are in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the store refuses {} so that it can still replace a member: most disks lack {} MiB. Enlarge them, or {}",
    if *.refuses_small { "writes that add data" } else { "uploads and other large writes" },
    .lacking.div_ceil(1 << 20),
    advice(*.present, *.rows, *.awaited)
)]
pub struct DiskShortage {
    pub(crate) lacking: u64,
    /// False while the headroom for small writes lasts.
    pub(crate) refuses_small: bool,
    /// Size of all configurations, prompts and skills.
    pub(crate) present: u64,
    /// Size of all other data that cannot be dropped.
    pub(crate) rows: u64,
    /// Size of the history that webhooks await.
    pub(crate) awaited: u64,
}

/// Names what frees the most.
fn advice(present: u64, rows: u64, awaited: u64) -> String {
    match present.max(rows).max(awaited) {
        size if size >> 20 == 0 => "delete other files there".into(),
        size if size == present => {
            format!(
                "remove skills, prompts or configurations: they have {} MiB",
                size >> 20
            )
        }
        size if size == rows => format!(
            "close proposals, or remove persistent instances or secrets: they have up to {} MiB",
            size >> 20
        ),
        size => format!("see why webhooks still await {} MiB of the history", size >> 20),
    }
}

/// The member with this address is older than the previous release, and is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{0} runs a release before 0.9.0. Upgrade all nodes to 0.9.0 first, or stop all nodes and start them with this release"
)]
pub struct OldRelease(pub String);

/// Reason why a write is not acknowledged.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// This node has no store, because it keeps nothing on disk.
    #[error("this node stores no persistent data, because data_dir is none; set data_dir at every member")]
    Off,
    /// No majority of the members has agreed in time. The write may still take effect later. Tools look for the words
    /// `did not find the Leader node`.
    #[error("the store did not find the Leader node, or had no answer in time ({0}); try again")]
    NoLeader(String),
    /// Too many writes wait already.
    #[error("too many writes wait for the store; try again later")]
    Busy,
    /// The file of this node cannot be read.
    #[error("this node cannot read its persistent data: {0}")]
    Unreadable(String),
    /// The history has dropped a text while it was read.
    #[error("the text has just been removed; try again")]
    JustRemoved,
    /// The member with this address belongs to another group, and may have data that this node never gets.
    #[error("{0} has another store; `rollcall store` says what to do")]
    OtherStore(String),
    /// The outcome of a write is of another part of the store than its command.
    #[error("the answer of the store belongs to another command")]
    WrongOutcome,
    /// The command changes a configuration, and a bridge has started before it was applied. Nothing is written.
    #[error("a bridge to Nacos has just started; try again")]
    Bridged,
    /// The content in the command names a version of a secret that the configuration lacks. Nothing is written.
    #[error(
        "the content has a reference to a secret that is missing or destroyed; see `rollcall secrets list`"
    )]
    BrokenReference,
    /// The command would put secrets beside a bridge. Nothing is written.
    #[error("secrets and a bridge exclude each other")]
    SecretsBesideBridge,
    /// The [`Condition`](crate::Condition) of the write does not hold. Nothing is written.
    #[error("the target has changed since it was read")]
    Changed,
    /// The command is new, and the members with these addresses have not said that they can apply it. Nothing is written.
    #[error(
        "every member must know this kind of write, and {} runs an older version of Rollcall or has never been reached; \
         finish the upgrade, or remove a member that is gone with `rollcall store remove`",
        .0.join(" and ")
    )]
    OlderMembers(Vec<String>),
    /// The command adds data for which the disks have no room. Nothing is written.
    #[error(transparent)]
    NoSpace(#[from] DiskShortage),
    /// The command is larger than [`COMMAND_MAX`](crate::COMMAND_MAX).
    #[error("the command has {size} bytes, the limit is {limit}")]
    TooLarge {
        /// Size of the encoded command, in bytes.
        size: usize,
        /// Largest allowed size, in bytes.
        limit: usize,
    },
}

/// Reason why the [`Contents`](crate::Contents) of the store cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The files are not open yet.
    #[error("this node is still opening its files")]
    Opening,
    /// A file cannot be read, or the reader has given up.
    #[error("{0}")]
    Rows(RowsError),
}

impl From<tokio::task::JoinError> for ReadError {
    fn from(panic: tokio::task::JoinError) -> Self {
        ReadError::Rows(panic.into())
    }
}

impl From<ReadError> for StoreError {
    fn from(error: ReadError) -> Self {
        StoreError::Unreadable(error.to_string())
    }
}

impl StoreError {
    /// True when the same write may succeed later without any change.
    pub fn is_retryable(&self) -> bool {
        matches!(self, StoreError::NoLeader(_) | StoreError::Busy)
    }
}
