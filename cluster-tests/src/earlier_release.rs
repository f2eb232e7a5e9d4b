//! The programs of earlier releases. `scripts/test.sh upgrade` builds them.

use std::path::PathBuf;

use anyhow::{Context, Result};

/// A release whose members work beside those of today.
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
    /// `05d504fe`, which is 0.6.0.
    V0_6,
}

impl EarlierRelease {
    /// The path of its program.
    ///
    /// # Errors
    /// The variable that names it is not set.
    pub fn program(self) -> Result<PathBuf> {
        let variable = match self {
            EarlierRelease::Former => "CLUSTER_TESTS_FORMER_PROGRAM",
            EarlierRelease::Previous => "CLUSTER_TESTS_PREVIOUS_PROGRAM",
            EarlierRelease::Last => "CLUSTER_TESTS_LAST_PROGRAM",
            EarlierRelease::V0_3 => "CLUSTER_TESTS_0_3_PROGRAM",
            EarlierRelease::V0_4 => "CLUSTER_TESTS_0_4_PROGRAM",
            EarlierRelease::V0_5 => "CLUSTER_TESTS_0_5_PROGRAM",
            EarlierRelease::V0_6 => "CLUSTER_TESTS_0_6_PROGRAM",
        };
        let path = std::env::var_os(variable).with_context(|| format!("{variable} is not set"))?;
        Ok(path.into())
    }
}
