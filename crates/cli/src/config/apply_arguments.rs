//! The arguments of `rollcall config apply`.

use std::path::PathBuf;

use clap::builder::NonEmptyStringValueParser;
use clap::{ArgGroup, Args, ValueHint};

use super::shared_arguments::Why;
use crate::common_flags::{allow, json};

/// Publishes the files of a folder, such as a git checkout
#[derive(Args)]
#[command(arg = json().conflicts_with("check"), arg = allow().hide(true), group = ArgGroup::new("by_name"))]
pub(crate) struct Apply {
    /// the folder, with files NAMESPACE/GROUP/DATA_ID
    #[arg(value_hint = ValueHint::DirPath)]
    pub dir: PathBuf,
    /// for --overwrite and --forget: a file, or [[NAMESPACE/]GROUP/]DATA_ID with *
    #[arg(value_name = "name", requires = "by_name")]
    pub names: Vec<String>,
    /// the folder has GROUP/DATA_ID of this namespace, by id or name
    #[arg(short, long, value_name = "id")]
    pub namespace: Option<String>,
    /// the folder has only the files of this group
    #[arg(short, long, value_name = "name", value_parser = NonEmptyStringValueParser::new())]
    pub group: Option<String>,
    /// a name for this folder; leave what other sources have applied
    #[arg(long, value_name = "name", value_parser = NonEmptyStringValueParser::new())]
    pub source: Option<String>,
    /// refuse to run after a higher number of this source
    #[arg(long, value_name = "number", requires = "source")]
    pub revision: Option<u64>,
    /// only check names and syntax; needs no node
    #[arg(long, conflicts_with = "dry_run")]
    pub check: bool,
    /// only show the differences, and who listens
    #[arg(long)]
    pub dry_run: bool,
    /// exit with 1 if something differs, and with 2 for an error
    #[arg(long, requires = "dry_run")]
    pub exit_code: bool,
    /// make all changes or none, with one proposal and one undo
    #[arg(long, conflicts_with = "forget")]
    pub together: bool,
    /// also remove applied configurations whose file is gone
    #[arg(long)]
    pub prune: bool,
    /// also replace what somebody else has changed; all, or the names
    #[arg(long, group = "by_name")]
    pub overwrite: bool,
    /// only give up the baselines of the names; they stay published
    #[arg(long, group = "by_name", requires = "names", conflicts_with_all = ["check", "prune", "exit_code", "revision"])]
    pub forget: bool,
    #[command(flatten)]
    pub why: Why,
}
