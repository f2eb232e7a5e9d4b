//! Tests that the default run skips.

mod large_rows;
