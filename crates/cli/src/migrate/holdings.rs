//! Reads and writes the settings and persistent instances of this cluster as the lines of a backup. So an import stores just
//! what the end of a bridge would.

use std::collections::BTreeMap;

use reqwest::Method;
use reqwest::header::CONTENT_TYPE;
use rollcall_migration::{Difference, Holdings, Subject, Value};
use rollcall_transfer::backup::item::{Item, Known};
use rollcall_transfer::backup::whole_file::Check;
use rollcall_transfer::backup::{LINES, PATH};

use crate::config::import::ImportError;
use crate::config::server::Server;
use crate::connection::Refusal;

/// What this cluster has.
pub(super) async fn read(here: &Server) -> Result<Holdings, ImportError> {
    let query = [("withHashes", true), ("withConfigurations", false)];
    let lines = here
        .fetch(here.own_request(Method::GET, PATH).query(&query))
        .await?;
    let mut check = Check::default();
    check.take(&lines)?;
    check.finish()?;
    let mut holdings = Holdings::default();
    let mut overrides = BTreeMap::new();
    // The first and the last line are no items.
    let items = lines
        .split(|byte| *byte == b'\n')
        .filter_map(|line| Item::from_line(line).ok());
    for known in items.filter_map(|item| item.known().ok()) {
        match known {
            Known::Record(key, record) => holdings.add_setting(key, record),
            Known::Access(item) => holdings.add_access(item),
            // These come before the instances.
            Known::Override(service, row, value) => _ = overrides.insert((service, row), value),
            Known::Instance(service, registered) => {
                let served = match overrides.remove(&(service.clone(), registered.row_key())) {
                    Some(value) => value.laid_over(&registered),
                    None => registered,
                };
                holdings.add_instance(service, served);
            }
            _ => {}
        }
    }
    Ok(holdings)
}

/// Gives a setting or an instance the value of Nacos. Returns the refusal of just this write, and fails if the node does.
pub(super) async fn write(here: &Server, difference: Difference<'_>) -> Result<Option<String>, Refusal> {
    let item = match (difference.subject, difference.there.cloned()) {
        (Subject::Setting(key), Some(Value::Setting(record))) => Item::of_record(key.clone(), record),
        (Subject::Instance(service, ..), Some(Value::Instance(it))) => Some(Item::of_instance(service, it)),
        _ => None,
    };
    let Some(line) = item.and_then(|item| serde_json::to_vec(&item).ok()) else {
        return Ok(None);
    };
    let request = here.own_request(Method::POST, PATH).header(CONTENT_TYPE, LINES);
    match here.fetch(request.body(line)).await {
        Ok(_) => Ok(None),
        Err(refusal) if refusal.status.is_some_and(|status| status.is_client_error()) => {
            Ok(Some(format!("{}: {refusal}", difference.subject)))
        }
        Err(refusal) => Err(refusal),
    }
}
