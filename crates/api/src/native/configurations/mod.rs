//! Handlers for configurations.

use crate::native::Row;

/// The rows of this area.
pub(super) fn rows() -> Vec<Row> {
    Vec::new()
}
