//! Tests that the default run skips.

mod partition_scripts;
