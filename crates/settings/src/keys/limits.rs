//! The keys that come from the table of limits in `rollcall_core`.

use std::sync::LazyLock;

use rollcall_core::Limit;
use rollcall_core::limit_table::ALL;

use crate::error::{ConfigError, ValueError};
use crate::keys::key::{Key, KeyKind};
use crate::values::count;

pub(crate) static KEYS: LazyLock<Vec<Key>> = LazyLock::new(|| limits().map(key).collect());

/// The limits that are settings, but for two that have bounds of their own, and so rows in other topics.
fn limits() -> impl Iterator<Item = Limit> {
    let all = ALL.iter().copied();
    all.filter(|limit| limit.row().is_setting && !matches!(limit, Limit::Message | Limit::Metadata))
}

fn key(limit: Limit) -> Key {
    let row = limit.row();
    Key {
        name: row.name,
        topic: "Limits",
        unit: row.unit,
        default: row.default.to_string().leak(),
        kind: KeyKind::Value,
        description: format!("[limit](limits.md), or 0 for none, on {}", row.help).leak(),
    }
}

/// The value of each limit.
#[derive(Clone, Debug)]
pub(crate) struct Values(pub(crate) Vec<(Limit, usize)>);

impl Values {
    pub(crate) fn defaults() -> Result<Self, ConfigError> {
        Ok(Values(
            limits().map(|limit| (limit, limit.row().default)).collect(),
        ))
    }

    /// Reads the text of a key. Does nothing for a key of another topic.
    pub(crate) fn set(&mut self, key: &str, text: &str) -> Result<(), ValueError> {
        if let Some((_, value)) = self.0.iter_mut().find(|(limit, _)| limit.row().name == key) {
            *value = count(0, 1 << 40)(text)?;
        }
        Ok(())
    }
}
