//! Gives any bytes to the decoders of the store, for fuzz tests. Pure.

use crate::messages::{Envelope, RpcResponse, decode};
use crate::tables::{MemoryRows, Tables};
use crate::{Change, Command, frames, log};

/// Reads `bytes` as a message of a member, as a file and a record of the log, and as a command. Applies the command.
/// Returns whether the bytes are one of these.
pub fn read_any_bytes(bytes: &[u8]) -> bool {
    frames::end(bytes, 0);
    let apply = |command: Command| {
        let mut rows = MemoryRows::new();
        // The second time, the command finds its own rows.
        for version in 1..=2 {
            let mut tables = Tables::new(&mut rows, version);
            command.clone().apply(&mut tables);
            tables
                .finish()
                .iter()
                .flatten()
                .for_each(|row| drop(Change::read(row)));
        }
    };
    decode::<Envelope>(bytes).is_ok()
        | decode::<RpcResponse>(bytes).is_ok()
        | frames::read(bytes, 0).is_some()
        | log::is_record(bytes)
        | postcard::from_bytes(bytes).map(apply).is_ok()
}
