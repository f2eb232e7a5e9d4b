//! What `rollcall config apply` has left in each configuration. By it the next run tells its own work from that of others.
//!
//! The history cannot say this: it is trimmed, no backup has it, and a run that finds the right content writes nothing there.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};

use crate::parts::configurations::Key;
use crate::parts::table_numbers::BASELINES;
use crate::tables::{ReadRows, RowsError, Tables, full_key};

/// Key of the row with the number of baselines. No name has this byte, so the row follows all of them.
const COUNT: [u8; 1] = [u8::MAX];

/// The last change that a run has made or begun. The default is that of a configuration that no run has seen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Baseline {
    /// Fingerprint of the content before the change; `None` for no content.
    pub before: Option<String>,
    /// The same after the change. Equal to `before` once a run has seen the change in effect.
    pub after: Option<String>,
    /// True when a proposal or a rollout was opened for the change.
    pub submitted: bool,
}

/// A change of baselines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Replaces all of these, or none. The default baseline takes no row.
    Set {
        /// The new baselines.
        baselines: BTreeMap<Key, Baseline>,
        /// Largest number of rows afterwards, if the command adds any.
        limit: u64,
    },
}

/// What a command has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// All baselines are set.
    Done,
    /// Nothing has changed, because of the limit.
    TooMany,
}

impl Command {
    /// Does what the command says.
    pub(super) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        let Command::Set { baselines, limit } = self;
        let stored = tables.get(BASELINES, &COUNT).and_then(|row| row.try_into().ok());
        let n_before = stored.map_or(0, u64::from_be_bytes);
        let (mut n_after, mut rows) = (n_before, Vec::new());
        for (key, baseline) in baselines {
            let row = postcard::to_stdvec(&(&key, &baseline)).ok();
            let (key, row) = (row_key(&key), row.filter(|_| baseline != Baseline::default()));
            let existed = tables.get(BASELINES, &key).is_some();
            n_after = (n_after + u64::from(row.is_some())).saturating_sub(existed.into());
            rows.push((key, row));
        }
        if n_after > limit.max(n_before) {
            return Outcome::TooMany;
        }
        for (key, row) in rows {
            match row {
                Some(row) => tables.put(BASELINES, &key, row),
                None => tables.remove(BASELINES, &key),
            }
        }
        tables.put(BASELINES, &COUNT, n_after.to_be_bytes().to_vec());
        Outcome::Done
    }
}

/// Sorts as the names do, because no name has a zero byte.
fn row_key(key: &Key) -> Vec<u8> {
    format!("{}\0{}\0{}", key.namespace, key.group, key.data_id).into_bytes()
}

/// At most `limit` baselines that `picks` wants, of one namespace or of all, in descending order of their keys. Begins below
/// the key `below`.
///
/// # Errors
/// The disk does not answer, or its answer is damaged.
pub fn page(
    rows: &dyn ReadRows,
    namespace: Option<&str>,
    below: Option<&Key>,
    limit: usize,
    picks: &dyn Fn(&Key) -> bool,
) -> Result<Vec<(Key, Baseline)>, RowsError> {
    let first = namespace.map_or_else(Vec::new, |namespace| format!("{namespace}\0").into_bytes());
    let last = [&first[..], &COUNT[..]].concat();
    let end = below.map_or_else(
        || last.clone(),
        |key| row_key(key).clamp(first.clone(), last.clone()),
    );
    let [first, end] = [first, end].map(|key| full_key(BASELINES, &key));
    let mut found = Vec::new();
    rows.scan_back(first.as_slice()..end.as_slice(), &mut |_, row| {
        let read = postcard::from_bytes::<(Key, Baseline)>(row);
        if read.as_ref().ok().is_none_or(|(key, _)| picks(key)) {
            found.push(read);
        }
        match found.len() < limit {
            true => ControlFlow::Continue(()),
            false => ControlFlow::Break(()),
        }
    })?;
    Ok(found.into_iter().collect::<Result<_, _>>()?)
}
