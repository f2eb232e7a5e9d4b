//! What `rollcall config apply` has left in each configuration. By it the next run tells its own work from that of others.
//!
//! The history cannot say this: it is trimmed, no backup has it, and a run that finds the right content writes nothing there.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};

use crate::parts::configurations::Key;
use crate::parts::table_numbers::BASELINES;
use crate::tables::{DeserializeError, ReadRows, RowsError, Tables, full_key};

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

/// Where the file of a baseline is. It follows the baseline in its row, where members of level 6 do not look.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owner {
    /// The name that the runs give their folder.
    pub source: Option<String>,
    /// The newest revision of that source; 0 for none.
    pub revision: u64,
    /// What the folder calls the namespace, unless that is its id.
    pub alias: Option<String>,
}

/// A stored baseline.
pub type Row = (Key, Baseline, Owner);

/// A change of baselines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Replaces all of these, or none, and drops their owners. The default baseline takes no row.
    Set {
        /// The new baselines.
        baselines: BTreeMap<Key, Baseline>,
        /// Largest number of rows afterwards, if the command adds any.
        limit: u64,
    },
    /// The same with owners.
    SetOwned {
        /// The new baselines. One without an owner keeps the one that it has.
        baselines: BTreeMap<Key, (Baseline, Option<Owner>)>,
        /// As in [`Command::Set`].
        limit: u64,
        /// True refuses a revision below the stored one of the same source.
        only_forward: bool,
    },
}

/// What a command has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// All baselines are set.
    Done,
    /// Nothing has changed, because of the limit.
    TooMany,
    /// Nothing has changed, because the source has applied this newer revision.
    Superseded(u64),
}

impl Command {
    /// Does what the command says.
    pub(super) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        let (baselines, limit, only_forward) = match self {
            Command::Set { baselines, limit } => {
                let unowned = |(key, baseline)| (key, (baseline, Some(Owner::default())));
                (baselines.into_iter().map(unowned).collect(), limit, false)
            }
            Command::SetOwned {
                baselines,
                limit,
                only_forward,
            } => (baselines, limit, only_forward),
        };
        let stored = tables.get(BASELINES, &COUNT).and_then(|row| row.try_into().ok());
        let n_before = stored.map_or(0, u64::from_be_bytes);
        let (mut n_after, mut rows) = (n_before, Vec::new());
        for (key, (baseline, owner)) in baselines {
            let stored = tables.get(BASELINES, &row_key(&key));
            let former = stored.as_deref().and_then(|row| decode(row).ok());
            let former = former.map(|(.., owner)| owner).unwrap_or_default();
            let owner = owner.as_ref().unwrap_or(&former);
            if only_forward && owner.source == former.source && owner.revision < former.revision {
                return Outcome::Superseded(former.revision);
            }
            let row = match *owner == Owner::default() {
                true => postcard::to_vec(&(&key, &baseline)),
                false => postcard::to_vec(&(&key, &baseline, owner)),
            };
            let row = row.ok().filter(|_| baseline != Baseline::default());
            n_after = (n_after + u64::from(row.is_some())).saturating_sub(stored.is_some().into());
            rows.push((row_key(&key), row));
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

fn decode(row: &[u8]) -> Result<Row, DeserializeError> {
    let ((key, baseline), rest) = postcard::take_from_bytes(row)?;
    let owner = match rest {
        [] => Owner::default(),
        _ => postcard::from_bytes(rest)?,
    };
    Ok((key, baseline, owner))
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
) -> Result<Vec<Row>, RowsError> {
    let first = namespace.map_or_else(Vec::new, |namespace| format!("{namespace}\0").into_bytes());
    let last = [&first[..], &COUNT[..]].concat();
    let end = below.map_or_else(
        || last.clone(),
        |key| row_key(key).clamp(first.clone(), last.clone()),
    );
    let [first, end] = [first, end].map(|key| full_key(BASELINES, &key));
    let mut found = Vec::new();
    rows.scan_back(first.as_slice()..end.as_slice(), &mut |_, row| {
        let read = decode(row);
        if read.as_ref().ok().is_none_or(|(key, ..)| picks(key)) {
            found.push(read);
        }
        match found.len() < limit {
            true => ControlFlow::Continue(()),
            false => ControlFlow::Break(()),
        }
    })?;
    Ok(found.into_iter().collect::<Result<_, _>>()?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tables::MemoryRows;

    #[test]
    fn an_owner_keeps_its_bytes_and_level_6_reads_its_row() {
        let command = b"\x01\x01\x01n\x01g\x01d\x00\x01\x01f\x00\x01\x01\x01s\x07\x01\x01a\x09\x01";
        let command: Command = postcard::from_bytes(command).unwrap();
        let mut rows = MemoryRows::new();
        assert_eq!(command.apply(&mut Tables::new(&mut rows, 1)), Outcome::Done);
        let (key, baseline, owner) = page(&rows, None, None, 1, &|_| true).unwrap().remove(0);
        assert_eq!(
            owner,
            Owner {
                source: Some("s".into()),
                revision: 7,
                alias: Some("a".into())
            }
        );
        let row = &rows[&full_key(BASELINES, &row_key(&key))];
        assert_eq!(postcard::from_bytes(row), Ok((key, baseline)));
    }
}
