//! The rows of connections as operations.

use std::sync::Arc;

use crate::registry::client_id::ClientId;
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
        let publications = rows.iter().flat_map(|row| &row.publications);
        let meant = publications.filter_map(|p| {
            let client = p
                .publisher
                .connection()
                .filter(|client| is_meant(*client, p.is_orphan))?;
            Some((client, p.instance.clone(), p.stamp))
        });
        of_service.extend(meant);
        drop(rows);
        of_service.sort_unstable_by(|(a, x, _), (b, y, _)| {
            (&x.ip, x.port, &x.cluster, a).cmp(&(&y.ip, y.port, &y.cluster, b))
        });
        found.extend(of_service.drain(..).map(|(client, instance, stamp)| {
            let op = RowOp::Publish {
                client,
                service: service.key.clone(),
                instance,
                stamp,
            };
            (client, op)
        }));
    }
    found
}
