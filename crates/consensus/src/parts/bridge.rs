//! The bridge to a Nacos server: one row, which all members follow.

use serde::{Deserialize, Serialize};

use crate::parts::configurations::Key;
use crate::parts::table_numbers::BRIDGE;
use crate::parts::users::Secret;
use crate::tables::Tables;

const KEY: &[u8] = b"state";

/// The way to a Nacos cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Source {
    /// The URL of each node.
    pub nodes: Vec<String>,
    /// User and password.
    pub login: Option<(String, Secret)>,
    /// Namespaces beside those that Nacos lists.
    pub namespaces: Vec<String>,
}

/// A running bridge.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bridge {
    /// The other side.
    pub source: Source,
    /// Time of the start, in milliseconds since 1970.
    pub started: u64,
    /// The configurations that Nacos lacked at the start, each with its version here, sorted. Nacos has not removed these.
    pub only_here: Vec<(Key, u64)>,
}

/// The row. There is none before the first bridge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// Number of the last write.
    pub version: u64,
    /// `None` after the end.
    pub bridge: Option<Bridge>,
}

/// A change of the bridge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Starts, changes or ends the bridge.
    Set {
        /// The version that the state must have; 0 if there must be none.
        base: u64,
        /// `None` ends it.
        bridge: Option<Box<Bridge>>,
    },
}

/// What a command has done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The state is set.
    Done,
    /// The state has another version.
    Refused,
}

impl State {
    pub(super) fn read(row: &[u8]) -> Option<Self> {
        postcard::from_bytes(row).ok()
    }
}

impl Command {
    pub(super) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        let Command::Set { base, bridge } = self;
        let present = tables.get(BRIDGE, KEY).and_then(|row| State::read(&row));
        if present.map_or(0, |state| state.version) != base {
            return Outcome::Refused;
        }
        let state = State {
            version: tables.version(),
            bridge: bridge.map(|bridge| *bridge),
        };
        tables.put(BRIDGE, KEY, postcard::to_stdvec(&state).unwrap_or_default());
        Outcome::Done
    }
}
