//! Handlers for the session, the cluster, namespaces, users, the audit log and backups.

mod backup;
mod namespaces;
mod session;
mod users;

use crate::native::Row;

/// The rows of this area.
pub(super) fn rows() -> Vec<Row> {
    let tables = [session::rows(), namespaces::rows(), users::rows(), backup::rows()];
    tables.into_iter().flatten().collect()
}
