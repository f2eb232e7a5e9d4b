//! What a new store knows about names that it has no release of: that a listener has a copy, or that it has had the name.
//!
//! Released commands must keep their rows, so neither a publication nor a removal changes a mark. Members that see one write
//! [`Mark::Had`] afterwards.

use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};

use super::{Change, Key, Outcome};
use crate::parts::table_numbers::{CONFIGURATION_HISTORY_OF, CONFIGURATION_STATE, CONFIGURATIONS};
use crate::tables::{RowChange, Tables, encode};

/// The start of the key of each row.
const PREFIX: &[u8] = b"mark";

/// What is known about a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mark {
    /// The store has never had it, but a listener has a copy. With the time of that finding, in milliseconds since 1970.
    Missing(u64),
    /// The store has had it, which the history may not show. This is final.
    Had,
}

/// Sets the marks. A late [`Mark::Missing`] replaces no mark, and contradicts neither a release nor the history.
pub(super) fn set(tables: &mut Tables<'_>, marks: Vec<(Key, Mark)>) -> Outcome {
    for (key, mark) in marks {
        let (Ok(name), Ok(value)) = (encode(&key), encode(&mark)) else {
            continue;
        };
        let row = [PREFIX, &name].concat();
        let mut is_known = tables.get(CONFIGURATION_STATE, &row).is_some();
        for table in [CONFIGURATIONS, CONFIGURATION_HISTORY_OF] {
            tables.scan(table, &name, |_, _| {
                is_known = true;
                ControlFlow::Break(())
            });
        }
        if mark == Mark::Had || !is_known {
            tables.put(CONFIGURATION_STATE, &row, value);
        }
    }
    Outcome::Done
}

/// Reads a changed row, if it is a mark.
pub(super) fn read(row: &RowChange) -> Option<Change> {
    let key = postcard::from_bytes(row.key.strip_prefix(PREFIX)?).ok()?;
    let mark = postcard::from_bytes(row.value.as_deref()?).ok()?;
    Some(Change::Marked(key, mark))
}
