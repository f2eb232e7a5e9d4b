//! Publishes the folder of the setting `initial_configurations` into a store that has never had a configuration.
//!
//! One atomic batch publishes all files. So a crash leaves all or none, and of members that start together only one succeeds.

use std::collections::BTreeMap;
use std::path::Path;

use rollcall_configs::draft::{kind_of, store_key};
use rollcall_configs::secrets::references;
use rollcall_configs::writer::Writer;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::baselines::Baseline;
use rollcall_consensus::parts::configurations::{self as part, Attributes, Condition};
use rollcall_core::ConfigurationKey;
use rollcall_transfer::import::folder::content::fingerprint;
use rollcall_transfer::import::folder::{Faults, Folder, Layout};
use tokio::task::{JoinError, spawn_blocking};
use tokio::time::sleep;
use tracing::{info, warn};

use crate::application::Application;
use crate::configs::Refusal;
use crate::configs::writing::batch::BatchEdit;
use crate::configs::writing::delivery_warnings::of_near_miss;
use crate::store::leader_wait::RETRY_INTERVAL;

/// The author in the history.
const AUTHOR: &str = "initial_configurations";

/// Why the initial configurations are not published.
#[derive(Debug, thiserror::Error)]
pub enum InitialError {
    /// The folder cannot be read, or has mistakes.
    #[error("{0}")]
    Folder(Faults),
    /// The store refuses the batch.
    #[error("{0}")]
    Refused(Refusal),
    /// The thread that reads the folder is lost.
    #[error("{0}")]
    Reader(JoinError),
}

/// Returns when the store has or has had a configuration, or the setting is not given. Waits for a quorum.
pub(crate) async fn publish(app: &Application) -> Result<(), InitialError> {
    let Some(folder) = app.configurations().settings.initial.clone() else {
        return Ok(());
    };
    let mut batch = Vec::new();
    loop {
        let outcome = match is_used(app).await {
            Ok(true) => {
                info!("the store has had configurations, so this node leaves out initial_configurations");
                return Ok(());
            }
            Ok(false) if batch.is_empty() => {
                let folder = folder.clone();
                let reading = spawn_blocking(move || read(&folder)).await;
                batch = reading
                    .map_err(InitialError::Reader)?
                    .map_err(InitialError::Folder)?;
                continue;
            }
            Ok(false) => write(app, &batch).await,
            // There is no quorum yet, or the disk hangs. The store reports both by itself.
            Err(_) => {
                sleep(RETRY_INTERVAL).await;
                continue;
            }
        };
        match outcome {
            Ok(()) => return Ok(()),
            // Another member was faster, which the next round sees.
            Err(Refusal::Conflict) => {}
            Err(Refusal::Store(error)) if error.is_retryable() => {}
            Err(refusal) => return Err(InitialError::Refused(refusal)),
        }
        sleep(RETRY_INTERVAL).await;
    }
}

/// After `true`, this member serves what another one has just published.
async fn is_used(app: &Application) -> Result<bool, StoreError> {
    app.store().catch_up().await?;
    let is_used = app.configurations().history.read_rows(part::has_had_any).await?;
    app.store().catch_up().await?;
    Ok(is_used)
}

fn read(path: &Path) -> Result<Vec<BatchEdit>, Faults> {
    let folder = Folder::read(path, Layout::Namespaces)?;
    let id_faults = folder
        .namespaces
        .iter()
        .filter_map(|it| it.check_id(&it.name).err());
    Faults::of(id_faults.chain(folder.content_faults()).collect())?;
    for warning in &folder.warnings {
        warn!("initial_configurations: {warning}");
    }
    let mut batch = Vec::new();
    for namespace in folder.namespaces {
        for file in namespace.files {
            let attributes = Attributes {
                kind: Some(kind_of(&file.data_id).into()),
                ..Attributes::default()
            };
            batch.push(BatchEdit {
                key: ConfigurationKey::new(&namespace.name, &file.group, &file.data_id),
                base: Some(0),
                content: Some((file.content, attributes)),
                condition: Condition::None,
            });
        }
    }
    Ok(batch)
}

/// Also sets the baselines, so that `config apply` can go on from the same folder.
async fn write(app: &Application, batch: &[BatchEdit]) -> Result<(), Refusal> {
    let (configurations, exec) = (app.configurations(), app.executor());
    let writer = Writer::exempt(Some(AUTHOR.into()));
    configurations
        .writes
        .write_batch(batch.to_vec(), Vec::new(), &writer, exec)
        .await?;
    info!(
        configurations = batch.len(),
        "published the initial configurations"
    );
    let mut baselines = BTreeMap::new();
    for edit in batch {
        warn_of_references(app, edit);
        let after = edit.content.as_ref().map(|(content, _)| fingerprint(content));
        let baseline = Baseline {
            before: after.clone(),
            after,
            submitted: false,
        };
        baselines.insert(store_key(&edit.key), (baseline, None));
    }
    if let Err(error) = configurations
        .baselines
        .write(baselines, exec.node().limits())
        .await
    {
        warn!(%error, "`config apply` will take the initial configurations for the work of somebody else");
    }
    Ok(())
}

/// The folder brings no secrets along, and its writer is exempt from the checks of references.
fn warn_of_references(app: &Application, BatchEdit { key, content, .. }: &BatchEdit) {
    let Some((content, _)) = content else {
        return;
    };
    let file = format!("{}/{}/{}", key.namespace(), key.group(), key.data_id());
    if references::has_any(content.as_bytes()) && !app.configurations().vault().has_secrets(key) {
        warn!(
            %file,
            "an initial configuration names secrets that do not exist, so clients get the references as text. For values, start \
             without initial_configurations, and run `rollcall secrets set` and `rollcall config apply`"
        );
    }
    if let Some(warning) = of_near_miss(content.as_bytes()) {
        warn!(%file, "{warning}");
    }
}
