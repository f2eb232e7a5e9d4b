//! The rows of one service on one connection.
//!
//! One bad row makes Nacos refuse a whole batch, and its limits are settings that the bridge cannot read. So a refused
//! batch is sent again with half of its new rows, until the bad one is known. Each attempt has all removals.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use rollcall_core::registry::FurtherByRow;
use rollcall_core::{Instance, Metadata, Millis, RowKey};
use smol_str::{SmolStr, format_smolstr};

use crate::message::{Failure, ID_PREFIX, Request, Rows};

/// Time after which a refused row is offered again.
const RETRY_BACKOFF: Millis = Millis::secs(60);

/// A row that Nacos does not take.
#[derive(Debug)]
pub(crate) struct Refusal {
    instance: Arc<Instance>,
    pub(crate) reason: String,
    pub(crate) retry_at: Millis,
}

#[derive(Debug, Default)]
pub(crate) struct Batch {
    /// What Nacos has acknowledged.
    pub(crate) held: Rows,
    /// What waits for its response.
    pub(crate) sent: Option<Rows>,
    /// True after a failure that may have taken effect.
    is_in_doubt: bool,
    /// Most new rows of the next attempt, during the search for a bad one.
    max_new: Option<usize>,
    pub(crate) refused: BTreeMap<RowKey, Refusal>,
}

impl Batch {
    /// The rows to send next; `None` when Nacos has all of `wanted` that it takes.
    pub(crate) fn next(&mut self, wanted: &Rows, now: Millis) -> Option<Rows> {
        self.refused
            .retain(|key, refusal| wanted.get(key) == Some(&refusal.instance));
        let mut room = self.max_new.unwrap_or(usize::MAX);
        let rows = wanted.iter().filter_map(|(key, instance)| {
            let held = self.held.get(key);
            let is_refused = self
                .refused
                .get(key)
                .is_some_and(|refusal| now < refusal.retry_at);
            if held == Some(instance) || is_refused || room == 0 {
                return held.map(|held| (key.clone(), held.clone()));
            }
            room -= 1;
            Some((key.clone(), instance.clone()))
        });
        let rows: Rows = rows.collect();
        if rows == self.held && !self.is_in_doubt {
            self.max_new = None;
            return None;
        }
        Some(rows)
    }

    /// Takes a response. Returns the reason of a failure that no row explains.
    pub(crate) fn responded(&mut self, failure: Option<Failure>, now: Millis) -> Option<String> {
        let sent = self.sent.take()?;
        match failure {
            None => {
                self.refused
                    .retain(|key, refusal| sent.get(key) != Some(&refusal.instance));
                self.max_new = self.max_new.map(|n| n.saturating_mul(2));
                (self.held, self.is_in_doubt) = (sent, false);
            }
            Some(Failure::Unavailable(reason)) => {
                self.is_in_doubt = true;
                return Some(reason);
            }
            Some(Failure::Refused(reason)) => {
                let mut new = sent
                    .into_iter()
                    .filter(|(key, instance)| self.held.get(key) != Some(instance));
                let Some((key, instance)) = new.next() else {
                    self.is_in_doubt = false;
                    return Some(reason);
                };
                let n_others = new.count();
                self.max_new = Some(n_others.div_ceil(2).max(1));
                if n_others == 0 {
                    self.refused.insert(
                        key,
                        Refusal {
                            instance,
                            reason,
                            retry_at: now + RETRY_BACKOFF,
                        },
                    );
                }
            }
        }
        None
    }
}

/// The request for these rows. Nacos shows two copies as one row only if their ids and the orders of their keys are equal.
pub(crate) fn registration(rows: &Rows) -> Request {
    let exported = |(key, instance): (&RowKey, &Arc<Instance>)| {
        let mut pairs: Vec<_> = instance.metadata.iter().cloned().collect();
        pairs.sort_unstable();
        Instance {
            metadata: Metadata::from_pairs(pairs),
            instance_id: Some(id_of(key)),
            ..(**instance).clone()
        }
    };
    Request::Register(rows.iter().map(exported).collect())
}

fn id_of(RowKey { ip, port, cluster }: &RowKey) -> SmolStr {
    format_smolstr!("{ID_PREFIX}{ip}#{port}#{cluster}")
}

/// `rows` and their enabled further entries. Nacos takes or refuses each entry by itself, so each gets a key, and by that an id,
/// of its own: that of its row with a number, as in `10.0.0.1#20880#DEFAULT#2`.
pub(crate) fn with_further_entries<'a>(rows: &'a Rows, further: &FurtherByRow) -> Cow<'a, Rows> {
    let mut all = Cow::Borrowed(rows);
    for (row, entries) in further {
        let Some(first) = rows.get(row) else { continue };
        for (number, entry) in (2..).zip(entries).filter(|(_, it)| it.enabled == first.enabled) {
            let cluster = format_smolstr!("{}#{number}", row.cluster);
            all.to_mut().insert(
                RowKey {
                    cluster,
                    ..row.clone()
                },
                entry.clone(),
            );
        }
    }
    all
}

/// True for the id of a further entry that a bridge has exported at this row.
pub(crate) fn is_further_entry(id: &str, row: &RowKey) -> bool {
    id.strip_prefix(id_of(row).as_str())
        .is_some_and(|rest| rest.starts_with('#'))
}
