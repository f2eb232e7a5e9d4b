//! Applies an operation from another member, or from the disk of this member.

use crate::member_id::MemberId;
use crate::registry::operation::{RowOp, Versioned};
use crate::registry::publish_from_members::{Publications, Source};
use crate::registry::state::Registry;
use crate::registry::tombstone_expiry::TombstoneExpiry;
use crate::registry::turn::Turn;

impl Registry {
    /// Applies rows of a snapshot. Publications of one service that follow each other make one change.
    pub fn apply_snapshot(&self, ops: impl Iterator<Item = RowOp>, turn: &mut Turn<'_>) {
        let expiry = TombstoneExpiry::by(&self.clock, turn.now);
        let mut ops = ops.peekable();
        while let Some(op) = ops.next() {
            let RowOp::Publish {
                client,
                service,
                instance,
                stamp,
            } = op
            else {
                // Members before 0.5.0 send all tombstones that they have ever stored.
                if !expiry.covers(&op) || self.known(&op).is_some() {
                    self.apply(op, Source::Log, turn);
                }
                continue;
            };
            let mut rows = Publications::from_iter([(client, instance, stamp)]);
            let belongs = |op: &RowOp| matches!(op, RowOp::Publish { service: next, .. } if *next == service);
            while let Some(RowOp::Publish {
                client,
                instance,
                stamp,
                ..
            }) = ops.next_if(belongs)
            {
                rows.push((client, instance, stamp));
            }
            self.apply_publications(Source::Log, &service, rows, turn);
        }
    }

    /// Applies an operation. `source` matters only for publications.
    pub fn apply(&self, op: RowOp, source: Source, turn: &mut Turn<'_>) {
        match op {
            RowOp::Publish {
                client,
                service,
                instance,
                stamp,
            } => self.apply_publish(source, client, &service, instance, stamp, turn),
            RowOp::Withdraw { client, service, row } => {
                let hash = row.stable_hash(&service);
                match self.clients.get(client) {
                    Some(_) => self.apply_withdraw(client, &service, hash, turn),
                    // See `Registry::evict`. Without a member of this id, nothing happens.
                    None => self.apply_eviction(MemberId(client.number), &service, hash, turn),
                }
            }
            RowOp::ClientGone { client } => self.apply_client_gone(client, turn),
            RowOp::Record { key, stamp, record } => {
                self.apply_record(&key, record, stamp, turn);
            }
            RowOp::Versioned {
                service,
                row,
                stamp,
                value,
            } => {
                self.apply_versioned(&service, &row, Versioned { stamp, value }, turn);
            }
        }
    }
}
