//! The rows of connections as operations.

use std::sync::Arc;

use crate::registry::client_id::ClientId;
use crate::registry::entry_ops::OpWithEntries;
use crate::registry::operation::RowOp;
use crate::registry::service::Service;

/// The rows of connections in these services, sorted within each service. `is_meant` gets the connection of each, and
/// whether the row is an orphan.
pub fn connection_rows(
    services: &[Arc<Service>],
    is_meant: impl Fn(ClientId, bool) -> bool,
) -> Vec<(ClientId, RowOp)> {
    let (mut found, mut of_service) = (Vec::new(), Vec::new());
    for service in services {
        let rows = service.rows.lock();
        let publications = rows
            .iter()
            .flat_map(|row| row.publications.iter().map(|p| (row.hash, p)));
        let meant = publications.filter_map(|(hash, p)| {
            let client = p
                .publisher
                .connection()
                .filter(|client| is_meant(*client, p.is_orphan))?;
            let further = rows.further.of(hash, p.publisher).to_vec();
            Some((client, p.instance.clone(), p.stamp, further))
        });
        of_service.extend(meant);
        drop(rows);
        of_service.sort_unstable_by(|(a, x, ..), (b, y, ..)| (x.row(), a).cmp(&(y.row(), b)));
        for (client, instance, stamp, further) in of_service.drain(..) {
            let op = RowOp::Publish {
                client,
                service: service.key.clone(),
                instance,
                stamp,
            };
            found.extend(OpWithEntries { op, further }.into_run().map(|op| (client, op)));
        }
    }
    found
}
