//! What an entry of the log changes. Pure: the same entries in the same order give the same rows and outcomes everywhere.

use super::{COUNTS, once, parcels};
use crate::parts::{Command, Outcome};
use crate::raft_types::{Proposal, Write};
use crate::tables::{RowChange, Rows, RowsError, Tables, full_key};

/// Key of the number of the last command.
const VERSION: &[u8] = b"version";

/// Does what `proposal` says. Returns the outcomes of its writes and the changed rows of all parts.
///
/// # Errors
/// The rows cannot be read or written, or this version does not know a command. Then the caller must undo all changes.
pub(crate) fn apply(
    rows: &mut dyn Rows,
    proposal: Proposal,
) -> Result<(Vec<Outcome>, Vec<RowChange>), RowsError> {
    let writes = match proposal {
        Proposal::Writes(writes) => writes,
        Proposal::Piece(piece) => parcels::add(rows, piece)?.into_iter().collect(),
    };
    let key = full_key(COUNTS, VERSION);
    let mut version = rows.get(&key)?.and_then(|bytes| read_number(&bytes)).unwrap_or(0);
    let (mut outcomes, mut changes) = (Vec::new(), Vec::new());
    for write in writes {
        if let Some(outcome) = once::find(rows, write.id)? {
            outcomes.push(outcome);
            continue;
        }
        version += 1;
        let command = read_command(&write)?;
        let mut tables = Tables::new(rows, version);
        let outcome = command.apply(&mut tables);
        let last = tables.version();
        changes.extend(tables.finish()?);
        (version..last).try_for_each(|passed| once::forget_oldest(rows, passed))?;
        version = last;
        once::note(rows, version, write.id, &outcome)?;
        outcomes.push(outcome);
    }
    rows.set(&key, Some(&version.to_be_bytes()))?;
    Ok((outcomes, changes))
}

fn read_command(write: &Write) -> Result<Command, RowsError> {
    let command = postcard::from_bytes(&write.command);
    command.map_err(|error| {
        format!("a newer version has written a command that this one does not know: {error}").into()
    })
}

/// A number in a row.
pub(super) fn read_number(bytes: &[u8]) -> Option<u64> {
    Some(u64::from_be_bytes(bytes.try_into().ok()?))
}
