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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tables::MemoryRows;

    #[test]
    fn a_state_is_set_only_on_its_base_and_its_bytes_never_change() {
        let key = Key {
            namespace: "n".into(),
            group: "g".into(),
            data_id: "d".into(),
        };
        let source = Source {
            nodes: vec!["h".into()],
            login: Some(("u".into(), Secret("p".into()))),
            namespaces: vec!["x".into()],
        };
        let bridge = Some(Box::new(Bridge {
            source,
            started: 2,
            only_here: vec![(key, 3)],
        }));
        let start = Command::Set { base: 0, bridge };
        let bytes = b"\x01\x01\x01h\x01\x01u\x01p\x01\x01x\x02\x01\x01n\x01g\x01d\x03".as_slice();
        assert_eq!(postcard::to_stdvec(&start).unwrap(), [&[0, 0], bytes].concat());
        let (mut rows, running) = (MemoryRows::new(), [&[7], bytes].concat());
        for (version, command, outcome, row) in [
            (7, start.clone(), Outcome::Done, running.clone()),
            (8, start, Outcome::Refused, running),
            (
                9,
                Command::Set {
                    base: 7,
                    bridge: None,
                },
                Outcome::Done,
                vec![9, 0],
            ),
        ] {
            let mut tables = Tables::new(&mut rows, version);
            assert_eq!(
                (command.apply(&mut tables), tables.get(BRIDGE, KEY)),
                (outcome, Some(row))
            );
        }
    }
}
