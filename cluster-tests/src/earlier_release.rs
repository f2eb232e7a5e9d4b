//! The programs of earlier releases. `scripts/test.sh upgrade` builds them.

use std::path::PathBuf;

use anyhow::{Context, Result};

/// A release whose members work beside those of today. For later ones, see [`program_of`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EarlierRelease {
    /// `9fd9bf0`, the oldest one.
    Former,
    /// `9b1b697`.
    Previous,
    /// `e44712bc`, which is 0.2.0.
    Last,
    /// `7d551c8f`, which is 0.3.0.
    V0_3,
    /// `4f144aa3`, which is 0.4.0.
    V0_4,
    /// `9cdebdbd`, which is 0.5.0.
    V0_5,
}

impl EarlierRelease {
    /// The path of its program.
    ///
    /// # Errors
    /// The variable that names it is not set.
    pub fn program(self) -> Result<PathBuf> {
        program_of(match self {
            EarlierRelease::Former => "FORMER",
            EarlierRelease::Previous => "PREVIOUS",
            EarlierRelease::Last => "LAST",
            EarlierRelease::V0_3 => "0_3",
            EarlierRelease::V0_4 => "0_4",
            EarlierRelease::V0_5 => "0_5",
        })
    }
}

/// The program of a release such as `0_6`, which the variable `CLUSTER_TESTS_0_6_PROGRAM` names.
///
/// # Errors
/// The variable is not set.
pub fn program_of(release: &str) -> Result<PathBuf> {
    let variable = format!("CLUSTER_TESTS_{release}_PROGRAM");
    let path = std::env::var_os(&variable).with_context(|| format!("{variable} is not set"))?;
    Ok(path.into())
}
