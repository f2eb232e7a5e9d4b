//! All that a Nacos server has, but for the contents of configurations. It is read whole before anything is written.

use std::collections::BTreeMap;

use futures_util::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use rollcall_configs::draft;
use rollcall_migration::nacos::{AdminClient, ConfigName, NacosError, ServerInfo};
use rollcall_migration::{AT_A_TIME, Accounts, Inventory as Naming};
use serde_json::Value;

use super::ai_resources::AiResources;
use crate::config::import::ImportError;
use crate::config::import::from_server::Former;
use crate::config::import::from_server::listing::{self, Listing};
use crate::progress::Progress;

pub(super) struct Inventory {
    pub server: ServerInfo,
    pub naming: Naming,
    pub configurations: Listing,
    /// Each with the name of its configuration.
    pub gray_releases: Vec<String>,
    pub ai_resources: AiResources,
    pub accounts: Accounts,
    pub switches: BTreeMap<String, Value>,
}

/// Does the same for each item, several at a time, and shows the progress. Stops at the first error.
pub(super) async fn for_all<I, T, E>(
    what: &str,
    items: impl ExactSizeIterator<Item = I>,
    work: impl AsyncFn(I) -> Result<T, E>,
) -> Result<Vec<T>, E> {
    let mut progress = Progress::new(what, Some(items.len() as u64));
    let results = stream::iter(items).map(|item| work(item)).buffered(AT_A_TIME);
    results.inspect(|_| progress.add(1)).try_collect().await
}

impl Inventory {
    pub(super) async fn read(former: &Former) -> Result<Self, ImportError> {
        let nacos = &former.admin;
        let server = nacos.server().await?;
        if server.is_rollcall {
            return Err(ImportError::NotNacos(nacos.url().into()));
        }
        server.require_supported()?;
        let accounts = former.nacos.accounts(&server.version).await?;
        let namespaces = nacos.namespaces().await?;
        let configurations = listing::all(nacos, &namespaces).await?;
        let releases = async |name| gray_releases(nacos, name).await;
        let gray_releases = for_all(
            "Searched for gray releases",
            configurations.names.iter(),
            releases,
        )
        .await?
        .concat();
        let progress = Mutex::new(Progress::new("Services read", None));
        let in_use = configurations.names.iter().map(|name| name.namespace.clone());
        let naming = former
            .nacos
            .inventory(in_use.collect(), &|| progress.lock().add(1))
            .await?;
        Ok(Inventory {
            naming,
            ai_resources: AiResources::read(nacos, &namespaces, &configurations.names).await,
            switches: nacos.switches().await?,
            server,
            configurations,
            gray_releases,
            accounts,
        })
    }
}

async fn gray_releases(nacos: &AdminClient, name: &ConfigName) -> Result<Vec<String>, NacosError> {
    // Nacos too may refuse such a name, and the configuration cannot come anyway.
    if draft::key(&name.namespace, &name.group, &name.data_id).is_err() {
        return Ok(Vec::new());
    }
    let releases = nacos.gray_releases(name).await?;
    Ok(releases
        .iter()
        .map(|release| format!("{name}: {release}"))
        .collect())
}
