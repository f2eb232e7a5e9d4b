//! Reads and writes what the store remembers of the configurations of Nacos.

use std::collections::BTreeMap;

use rollcall_app::application::Application;
use rollcall_configs::draft::{store_key, table_key};
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::bridge::Command;
use rollcall_consensus::parts::bridge_marks::{self, Hold, Mark};
use rollcall_core::ConfigurationKey;

/// Marks in one write.
pub(crate) const BATCH: usize = 500;

pub(crate) type Marks = BTreeMap<ConfigurationKey, Mark>;

pub(crate) async fn all(app: &Application) -> Result<Marks, StoreError> {
    let all = app.configurations().history.read_rows(bridge_marks::all).await?;
    Ok(all
        .into_iter()
        .map(|(key, mark)| (table_key(&key), mark))
        .collect())
}

pub(crate) async fn of(app: &Application, key: &ConfigurationKey) -> Result<Option<Mark>, StoreError> {
    let key = store_key(key);
    app.configurations()
        .history
        .read_rows(move |rows| bridge_marks::of_configuration(rows, &key))
        .await
}

pub(crate) async fn write(app: &Application, marks: &[(ConfigurationKey, Mark)]) -> Result<(), StoreError> {
    for some in marks.chunks(BATCH) {
        let some = some.iter().map(|(key, mark)| (store_key(key), *mark));
        execute(app, Command::Mark(some.collect())).await?;
    }
    Ok(())
}

pub(crate) async fn execute(app: &Application, command: Command) -> Result<(), StoreError> {
    app.store().execute(command).await.map(drop)
}

/// Whether a content of Nacos, which differs from the one here, must not be copied: it is held, or no newer than one that Nacos
/// has had before. Only a backup brings such a one back; a rollback by an operator has a new time.
pub(crate) fn withholds(mark: &Mark, md5: [u8; 16], modified: u64) -> bool {
    mark.hold == Some(Hold::Content(modified))
        || modified < mark.modified
        || (modified == mark.modified && md5 == mark.md5)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_content_that_is_no_newer_or_held_is_withheld() {
        let mark = Mark {
            version: 1,
            md5: [1; 16],
            modified: 5_000,
            hold: Some(Hold::Content(8_000)),
        };
        // MySQL has whole seconds, so another content may have the same time.
        let contents = [
            (2, 4_000),
            (1, 5_000),
            (2, 8_000),
            (2, 5_000),
            (1, 6_000),
            (2, 9_000),
        ];
        let found = contents.map(|(md5, modified)| withholds(&mark, [md5; 16], modified));
        assert_eq!(found, [true, true, true, false, false, false]);
    }
}
