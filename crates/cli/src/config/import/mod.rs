//! `rollcall config import`: the way of all sources into the cluster.
//!
//! | files | contents |
//! |---|---|
//! | `pipeline.rs` | sends the configurations of any source in batches |
//! | `batch.rs` | writes one batch, and finds out what it has done |
//! | `report.rs` | what the command prints, and whether it has succeeded |
//! | `file.rs` | zip files and dumps as sources |
//! | `from_server/` | a running Nacos server as the source |
//! | `namespaces.rs`, `accounts.rs` | create namespaces; users, roles and permissions |
//! | `present_accounts.rs` | compares accounts with those of this cluster |

pub(crate) mod accounts;
mod batch;
pub(crate) mod file;
pub(crate) mod from_server;
pub(crate) mod namespaces;
pub(crate) mod pipeline;
pub(crate) mod present_accounts;
pub(crate) mod report;

use rollcall_migration::nacos::{ErrorKind, NacosError};
use rollcall_platform::files::saved_file::UnreadableFile;
use rollcall_platform::printable::Printable;
use rollcall_transfer::import::archive::Fault;

use crate::connection::Refusal;

/// Why an import ends with the exit code 1.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ImportError {
    #[error(transparent)]
    File(#[from] UnreadableFile),
    #[error("cannot read {}: {}", .0, Printable(.1))]
    Zip(String, Fault),
    /// The file, and the problems of its rows.
    #[error(
        "{} is neither a zip file nor an SQL dump with rows of the tables config_info, tenant_info, users, roles or \
         permissions{}", Printable(.0), Printable(.1)
    )]
    UnknownFormat(String, String),
    #[error("{} has no configuration; want one file GROUP/DATA_ID for each", Printable(.0))]
    EmptyZip(String),
    #[error("{0} is an archive of pg_dump. Make SQL of it: pg_restore -f - {0} | rollcall config import -")]
    PostgresArchive(String),
    #[error("a dump has its own namespaces, so remove --namespace")]
    NamespaceWithDump,
    #[error("the policy is abort, skip or overwrite, not {0}")]
    Policy(String),
    #[error(
        "the node is older than this command, or is no Rollcall. Run the program of that node, or upgrade it"
    )]
    OldNode,
    #[error("the node has not sent all its settings, users and instances: {0}")]
    Holdings(#[from] rollcall_transfer::backup::whole_file::Fault),
    /// This cluster refuses a request.
    #[error("{}", Printable(.0))]
    Node(#[from] Refusal),
    /// The former server refuses a request, or does not answer.
    #[error("{}{}", Printable(.0), advice(.0))]
    FormerServer(#[from] NacosError),
    #[error("{} is a node of Rollcall, not a Nacos server. `rollcall backup` and `restore` copy a cluster", Printable(.0))]
    NotNacos(String),
    #[error(
        "{} has no configuration. Check the address; if there is nothing to bring, run `rollcall config complete`",
        Printable(.0)
    )]
    EmptyServer(String),
    #[error("{} exists already. Say with --policy what to do with such ones", Printable(.0))]
    Exists(String),
    /// The harm of the accounts, and the way to insist.
    #[error("nothing is imported: {}", Printable(.0))]
    Risk(String),
    /// The report of an import that has left something out.
    #[error("{0}")]
    Incomplete(String),
}

fn advice(error: &NacosError) -> &'static str {
    match error.kind {
        ErrorKind::NeedsLogin | ErrorKind::LoginInAddress => ". Add --user NAME --password-file FILE",
        ErrorKind::OldVersion(_) => {
            ". Upgrade it, or bring a dump or its configurations with `rollcall config import`"
        }
        _ => "",
    }
}
