//! The program of the previous release, beside which today's must work. `scripts/test.sh upgrade` builds it.

use std::path::PathBuf;

use anyhow::{Context, Result};

const VARIABLE: &str = "CLUSTER_TESTS_PREVIOUS_PROGRAM";

/// The absolute path of the program of 0.9.0, which `CLUSTER_TESTS_PREVIOUS_PROGRAM` names.
///
/// # Errors
/// The variable is not set, or names no file.
pub fn program() -> Result<PathBuf> {
    let path = PathBuf::from(std::env::var_os(VARIABLE).with_context(|| format!("{VARIABLE} is not set"))?);
    path.canonicalize()
        .with_context(|| format!("{VARIABLE} names {}", path.display()))
}
