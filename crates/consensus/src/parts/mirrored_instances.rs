//! The copy of the persistent instances that a bridge mirrors from Nacos. It has a table of its own, which readers do not follow.
//!
//! Its commands are conditional ones for instances, which expect a version that no instance ever has. So a release that lacks
//! this part changes no row for them, and never lists a copy as an instance.

use std::ops::ControlFlow;

use crate::parts::instances::{Command, Key, OF_COPY, Versioned};
use crate::parts::table_numbers::MIRRORED_INSTANCES;
use crate::tables::{ReadRows, RowsError, full_key};

/// The command that writes the copy of an instance.
pub fn put(key: Key, value: Vec<u8>) -> Command {
    Command::PutIf {
        key,
        value,
        expected: Some(OF_COPY),
    }
}

/// The command that removes the copy of an instance.
pub fn delete(key: Key) -> Command {
    Command::DeleteIf {
        key,
        expected: OF_COPY,
    }
}

/// All copies.
///
/// # Errors
/// The rows cannot be read.
pub fn all(rows: &dyn ReadRows) -> Result<Vec<(Key, Versioned)>, RowsError> {
    let prefix = full_key(MIRRORED_INSTANCES, &[]);
    let mut found = Vec::new();
    rows.scan(&prefix, &mut |key, row| {
        let key = postcard::from_bytes(key.get(prefix.len()..).unwrap_or_default());
        found.extend(key.ok().zip(postcard::from_bytes(row).ok()));
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parts;
    use crate::tables::{MemoryRows, Tables};

    #[test]
    fn a_copy_is_apart_from_the_instance_and_its_bytes_never_change() {
        let key = Key {
            namespace: "n".into(),
            group: "g".into(),
            service: "s".into(),
            ip: "i".into(),
            port: 1,
        };
        let ordinary = Command::Put {
            key: key.clone(),
            value: vec![7],
        };
        let mut rows = MemoryRows::new();
        let mut apply = |version, command| {
            let command = parts::Command::Instances(command);
            command.apply(&mut Tables::new(&mut rows, version));
            (Vec::from_iter(rows.clone()), all(&rows).unwrap().len())
        };
        let row = |table: u8, value: [u8; 3]| {
            (
                [&[table], b"\x01n\x01g\x01s\x01i\x01".as_slice()].concat(),
                value.to_vec(),
            )
        };
        let (instance, copy) = (row(1, [1, 1, 7]), row(24, [2, 1, 8]));
        assert_eq!(apply(1, ordinary), (vec![instance.clone()], 0));
        assert_eq!(
            apply(2, put(key.clone(), vec![8])),
            (vec![instance.clone(), copy], 1)
        );
        assert_eq!(apply(3, delete(key)), (vec![instance], 0));
    }
}
