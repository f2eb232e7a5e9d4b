//! What a bridge remembers of Nacos, to notice that it has lost data or was set back.
//!
//! The agreements stay after the end of the bridge, where they tell what has been removed here since. The next start clears them.

use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};

use crate::parts::configurations::Key;
use crate::parts::instances;
use crate::parts::table_numbers::BRIDGE_AGREEMENTS;
use crate::tables::{ReadRows, RowsError, Tables, full_key};

/// The first byte of the key of a row, by its kind.
const CONFIGURATION: u8 = b'c';
const INSTANCE: u8 = b'i';
const REMOVALS: u8 = b'r';

/// The last state in which both sides had a configuration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agreement {
    /// The version of the release here.
    pub version: u64,
    /// The MD5 of the content.
    pub md5: [u8; 16],
    /// The time of its last change by the clock of Nacos. It is compared only with other such times.
    pub modified: u64,
    /// What waits for an operator.
    pub hold: Option<Hold>,
}

/// A state of a configuration at Nacos that is not copied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Hold {
    /// Nacos lacks it.
    Removal,
    /// Nacos has the content that it wrote at this time.
    Content(u64),
}

/// What is removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Removed {
    /// Configurations.
    Configurations,
    /// Persistent instances.
    Instances,
}

/// Removals at Nacos that a member has just found. Times are milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Removals {
    /// What is removed.
    pub kind: Removed,
    /// Their number.
    pub n_new: u64,
    /// The present time.
    pub time: u64,
    /// Removals before this time are forgotten.
    pub since: u64,
    /// Largest number of removals since then, with the new ones.
    pub allowed: u64,
}

impl Removals {
    /// Adds them to the earlier ones, also if they are too many. Returns whether they are allowed.
    pub(super) fn count(&self, tables: &mut Tables<'_>) -> bool {
        let key = row_key(REMOVALS, &self.kind);
        let row = tables.get(BRIDGE_AGREEMENTS, &key).unwrap_or_default();
        let mut counts: Vec<(u64, u64)> = postcard::from_bytes(&row).unwrap_or_default();
        counts.retain(|(time, _)| *time >= self.since);
        counts.push((self.time, self.n_new));
        tables.put(
            BRIDGE_AGREEMENTS,
            &key,
            postcard::to_vec(&counts).unwrap_or_default(),
        );
        counts
            .iter()
            .map(|(_, count)| *count)
            .fold(0, u64::saturating_add)
            <= self.allowed
    }
}

fn row_key(kind: u8, key: &impl Serialize) -> Vec<u8> {
    postcard::to_vec(&(kind, key)).unwrap_or_default()
}

pub(super) fn put(tables: &mut Tables<'_>, agreements: &[(Key, Agreement)]) {
    for (key, agreement) in agreements {
        let row = postcard::to_vec(agreement).unwrap_or_default();
        tables.put(BRIDGE_AGREEMENTS, &row_key(CONFIGURATION, key), row);
    }
}

pub(super) fn put_instances(tables: &mut Tables<'_>, keys: &[instances::Key]) {
    for key in keys {
        tables.put(BRIDGE_AGREEMENTS, &row_key(INSTANCE, key), vec![1]);
    }
}

pub(super) fn clear(tables: &mut Tables<'_>) {
    let mut keys = Vec::new();
    tables.scan(BRIDGE_AGREEMENTS, &[], |key, _| {
        keys.push(key.to_vec());
        ControlFlow::Continue(())
    });
    keys.iter().for_each(|key| tables.remove(BRIDGE_AGREEMENTS, key));
}

/// The agreement of a configuration.
///
/// # Errors
/// The rows cannot be read.
pub fn of_configuration(rows: &dyn ReadRows, key: &Key) -> Result<Option<Agreement>, RowsError> {
    let row = rows.get(&full_key(BRIDGE_AGREEMENTS, &row_key(CONFIGURATION, key)))?;
    Ok(row.and_then(|row| postcard::from_bytes(&row).ok()))
}

/// The agreements of all configurations.
///
/// # Errors
/// The rows cannot be read.
pub fn all(rows: &dyn ReadRows) -> Result<Vec<(Key, Agreement)>, RowsError> {
    let prefix = full_key(BRIDGE_AGREEMENTS, &[CONFIGURATION]);
    let mut found = Vec::new();
    rows.scan(&prefix, &mut |key, row| {
        let key = postcard::from_bytes(key.get(prefix.len()..).unwrap_or_default());
        found.extend(key.ok().zip(postcard::from_bytes(row).ok()));
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

/// The persistent instances that both sides had at the end of the last bridge.
///
/// # Errors
/// The rows cannot be read.
pub fn instances(rows: &dyn ReadRows) -> Result<Vec<instances::Key>, RowsError> {
    let prefix = full_key(BRIDGE_AGREEMENTS, &[INSTANCE]);
    let mut found = Vec::new();
    rows.scan(&prefix, &mut |key, _| {
        found.extend(postcard::from_bytes::<instances::Key>(
            key.get(prefix.len()..).unwrap_or_default(),
        ));
        ControlFlow::Continue(())
    })?;
    Ok(found)
}
