//! All that a Nacos server has, but for the contents of configurations. It is read whole before anything is written.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, TryStreamExt, stream};
use rollcall_consensus::parts::users::Secret;
use rollcall_domain::configs::draft;
use rollcall_domain::import::dump::Record;
use rollcall_domain::import::permissions::may_be_void;
use rollcall_outbound::nacos::{
    AdminClient, ConfigName, Instance, NacosError, Namespace, Permission, ServerInfo, Service, ServiceName,
};
use serde_json::Value;

use crate::config::import::ImportError;
use crate::config::take_over::AT_A_TIME;
use crate::config::take_over::listing::{self, Listing};
use crate::progress::Progress;

pub(super) struct Inventory {
    pub server: ServerInfo,
    pub namespaces: Vec<Namespace>,
    pub configurations: Listing,
    /// Each with the name of its configuration.
    pub gray_releases: Vec<String>,
    pub services: Vec<ListedService>,
    /// Services that Nacos lists, but does not show because of their names. Each with the rule that it breaks.
    pub refused_services: Vec<String>,
    /// Users, roles and permissions.
    pub accounts: Vec<Record>,
    /// Permissions that allow nothing at this server, and would allow something here. They are not among the accounts.
    pub void_permissions: Vec<Permission>,
    pub switches: BTreeMap<String, Value>,
}

pub(super) struct ListedService {
    pub name: ServiceName,
    pub settings: Service,
    pub instances: Vec<Instance>,
}

impl ListedService {
    pub(super) fn label(&self, instance: &Instance) -> String {
        format!(
            "{} {}",
            self.name,
            rollcall_settings::address::join(&instance.ip, instance.port)
        )
    }

    pub(super) fn persistent(&self) -> impl Iterator<Item = &Instance> {
        self.instances.iter().filter(|instance| !instance.ephemeral)
    }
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
    pub(super) async fn read(nacos: &AdminClient) -> Result<Self, ImportError> {
        let server = nacos.server().await?;
        if server.is_rollcall {
            return Err(ImportError::NotNacos(nacos.url().into()));
        }
        server.require_supported()?;
        let (accounts, void_permissions) = accounts(nacos, &server).await?;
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
        let (services, refused_services) = services(nacos, &configurations.names).await?;
        Ok(Inventory {
            services,
            refused_services,
            switches: nacos.switches().await?,
            server,
            namespaces,
            configurations,
            gray_releases,
            accounts,
            void_permissions,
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

async fn accounts(
    nacos: &AdminClient,
    server: &ServerInfo,
) -> Result<(Vec<Record>, Vec<Permission>), NacosError> {
    let users = nacos.users().await?.into_iter().map(|user| Record::User {
        name: user.username,
        hash: user.hash.map(Secret),
        is_enabled: true,
    });
    let roles = nacos.roles().await?.into_iter().map(|it| Record::Role {
        user: it.username,
        role: it.role,
    });
    let is_void = |it: &Permission| may_be_void(&it.resource, Some(&server.version));
    let (void, permissions): (Vec<_>, _) = nacos.permissions().await?.into_iter().partition(is_void);
    let permissions = permissions.into_iter().map(|it| Record::Permission {
        role: it.role,
        resource: it.resource,
        action: it.action,
    });
    Ok((users.chain(roles).chain(permissions).collect(), void))
}

/// The services that Nacos shows, and those that it refuses.
async fn services(
    nacos: &AdminClient,
    configurations: &BTreeSet<ConfigName>,
) -> Result<(Vec<ListedService>, Vec<String>), NacosError> {
    let (mut namespaces, mut names) = (nacos.naming_namespaces().await?, Vec::new());
    namespaces.extend(configurations.iter().map(|name| name.namespace.clone()));
    namespaces.remove("");
    for namespace in &namespaces {
        match nacos.services(namespace).await {
            // An id from before the rules of Nacos 2.3, which no client can use any more.
            Err(error)
                if error.is_refusal() && rollcall_core::limits::check_namespace(namespace).is_err() => {}
            listed => names.extend(listed?),
        }
    }
    let (mut shown, mut refused) = (Vec::new(), Vec::new());
    for name in names {
        if let Some(rule) = nacos.refused_name(&name).await? {
            refused.push(format!("service {name}: {rule}"));
        } else {
            shown.push(name);
        }
    }
    let services = for_all("Services read", shown.into_iter(), async |name| {
        let settings = nacos.service(&name).await?.unwrap_or_default();
        let instances = nacos.instances_in(&name, &settings.clusters).await?;
        Ok::<_, NacosError>(ListedService {
            name,
            settings,
            instances,
        })
    })
    .await?;
    Ok((services, refused))
}
