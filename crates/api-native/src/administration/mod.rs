//! Handlers for the session, the cluster, namespaces, users, the audit log and backups.

mod audit;
mod backup;
mod callers;
mod cluster;
mod namespaces;
mod providers;
mod redirect_url;
mod session;
mod switches;
mod users;

use crate::Row;

/// The rows of this area.
pub(super) fn rows() -> Vec<Row> {
    let tables = [
        session::rows(),
        cluster::rows(),
        switches::rows(),
        audit::rows(),
        callers::rows(),
        namespaces::rows(),
        users::rows(),
        providers::rows(),
        backup::rows(),
    ];
    tables.into_iter().flatten().collect()
}
