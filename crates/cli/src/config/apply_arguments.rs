//! The arguments of `rollcall config apply`.

use std::path::PathBuf;

use clap::{Args, ValueHint};

use super::shared_arguments::Why;
use crate::common_flags::json;

/// Publishes the files of a folder, such as a git checkout
#[derive(Args)]
#[command(arg = json().conflicts_with("check"))]
pub(crate) struct Apply {
    /// the folder, with files NAMESPACE/GROUP/DATA_ID
    #[arg(value_hint = ValueHint::DirPath)]
    pub dir: PathBuf,
    /// the folder has GROUP/DATA_ID of this namespace, by id or name
    #[arg(short, long, value_name = "id")]
    pub namespace: Option<String>,
    /// only check names and syntax; needs no node
    #[arg(long, conflicts_with = "dry_run")]
    pub check: bool,
    /// only show the differences, and who listens
    #[arg(long)]
    pub dry_run: bool,
    /// exit with 1 if something differs, and with 2 for an error
    #[arg(long, requires = "dry_run")]
    pub exit_code: bool,
    /// also remove applied configurations whose file is gone
    #[arg(long)]
    pub prune: bool,
    /// also replace what somebody else has changed
    #[arg(long)]
    pub overwrite: bool,
    #[command(flatten)]
    pub why: Why,
}
