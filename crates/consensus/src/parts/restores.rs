//! Which backups this store has restored to their end. Its own backups may then replace those files.

use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};

use crate::parts::table_numbers::RESTORES;
use crate::tables::{ReadRows, RowsError, Tables, encode};

/// The level of the command.
pub const LEVEL: u8 = 13;

/// One moment of one store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StorePosition {
    /// See [`Store::group_number`](crate::Store::group_number).
    pub store: u64,
    /// The number of entries of the log that were applied.
    pub position: u64,
}

/// A change of what the store knows about restores.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Notes that a backup of this moment is restored. The latest position of each store stays.
    Note(StorePosition),
}

/// What a command has done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// What it says.
    Done,
}

impl Command {
    pub(super) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        let Command::Note(new) = self;
        let key = new.store.to_be_bytes();
        let known = tables.get(RESTORES, &key).and_then(|row| read(&row));
        if known.is_none_or(|known| known.position < new.position) {
            tables.put(RESTORES, &key, encode(&new).unwrap_or_default());
        }
        Outcome::Done
    }
}

fn read(row: &[u8]) -> Option<StorePosition> {
    postcard::from_bytes(row).ok()
}

/// For each store of which a backup was restored here, the latest position.
///
/// # Errors
/// The rows cannot be read.
pub fn all(rows: &dyn ReadRows) -> Result<Vec<StorePosition>, RowsError> {
    let mut found = Vec::new();
    rows.scan(&[RESTORES.0], &mut |_, row| {
        found.extend(read(row));
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parts;
    use crate::tables::MemoryRows;

    fn at(store: u64, position: u64) -> StorePosition {
        StorePosition { store, position }
    }

    #[test]
    fn what_is_stored_never_changes() {
        let command = parts::Command::from(Command::Note(at(7, 300)));
        assert_eq!(command.level(), 13);
        assert_eq!(encode(&command).unwrap(), b"\x0c\x00\x07\xac\x02");
        let mut rows = MemoryRows::new();
        command.apply(&mut Tables::new(&mut rows, 1));
        let row = (b"\x1c\0\0\0\0\0\0\0\x07".to_vec(), b"\x07\xac\x02".to_vec());
        assert_eq!(rows, MemoryRows::from([row]));
    }

    #[test]
    fn the_latest_position_of_each_store_stays() {
        let mut rows = MemoryRows::new();
        for restored in [at(1, 5), at(2, 3), at(1, 9), at(1, 7)] {
            Command::Note(restored).apply(&mut Tables::new(&mut rows, 1));
        }
        assert_eq!(all(&rows).unwrap(), [at(1, 9), at(2, 3)]);
    }
}
