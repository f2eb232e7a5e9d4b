//! Reads and writes what the store remembers of the configurations of Nacos.

use std::collections::BTreeMap;

use rollcall_app::application::Application;
use rollcall_configs::draft::{store_key, table_key};
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::bridge::Command;
use rollcall_consensus::parts::bridge_agreements::{self, Agreement, Hold};
use rollcall_core::ConfigurationKey;

/// Agreements in one write.
pub(crate) const BATCH: usize = 500;

pub(crate) type Agreements = BTreeMap<ConfigurationKey, Agreement>;

pub(crate) async fn all(app: &Application) -> Result<Agreements, StoreError> {
    let all = app
        .configurations()
        .history
        .read_rows(bridge_agreements::all)
        .await?;
    Ok(all
        .into_iter()
        .map(|(key, agreement)| (table_key(&key), agreement))
        .collect())
}

pub(crate) async fn of(app: &Application, key: &ConfigurationKey) -> Result<Option<Agreement>, StoreError> {
    let key = store_key(key);
    app.configurations()
        .history
        .read_rows(move |rows| bridge_agreements::of_configuration(rows, &key))
        .await
}

pub(crate) async fn write(
    app: &Application,
    agreements: &[(ConfigurationKey, Agreement)],
) -> Result<(), StoreError> {
    for some in agreements.chunks(BATCH) {
        let some = some.iter().map(|(key, agreement)| (store_key(key), *agreement));
        execute(app, Command::Agree(some.collect())).await?;
    }
    Ok(())
}

pub(crate) async fn execute(app: &Application, command: Command) -> Result<(), StoreError> {
    app.store().execute(command).await.map(drop)
}

/// Whether a content of Nacos, which differs from the one here, must not be copied: it is held, or no newer than one that Nacos
/// has had before. Only a backup brings such a one back; a rollback by an operator has a new time.
pub(crate) fn withholds(agreement: &Agreement, md5: [u8; 16], modified: u64) -> bool {
    agreement.hold == Some(Hold::Content(modified))
        || modified < agreement.modified
        || (modified == agreement.modified && md5 == agreement.md5)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_content_that_is_no_newer_or_held_is_withheld() {
        let agreement = Agreement {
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
        let found = contents.map(|(md5, modified)| withholds(&agreement, [md5; 16], modified));
        assert_eq!(found, [true, true, true, false, false, false]);
    }
}
