//! The requests of the machine to the admin API of Nacos.

use std::sync::Arc;
use std::time::Duration;

use rollcall_core::{Instance, ServiceKey, limits};
use rollcall_migration::nacos::{self, NacosError, ServiceName};
use rollcall_migration::{Nacos, convert};
use rollcall_mirror::{AdminRequest, Failure};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// Requests of each kind that are at Nacos at a time.
const AT_A_TIME: usize = 8;
/// Longest time for a request, with its wait.
const DEADLINE: Duration = Duration::from_mins(1);

pub(super) type Response = (ServiceKey, AdminRequest, Result<Vec<Instance>, Failure>);

/// The open requests. The machine has at most one inspection for each service, and one override for each instance.
pub(super) struct AdminRequests {
    pub(super) open: JoinSet<Response>,
    inspections: Arc<Semaphore>,
    /// Apart, so that an operator does not wait while a new owner reads all its services.
    overrides: Arc<Semaphore>,
}

impl AdminRequests {
    pub(super) fn new() -> Self {
        AdminRequests {
            open: JoinSet::new(),
            inspections: Arc::new(Semaphore::new(AT_A_TIME)),
            overrides: Arc::new(Semaphore::new(AT_A_TIME)),
        }
    }

    pub(super) fn send(&mut self, nacos: Arc<Nacos>, service: ServiceKey, request: AdminRequest) {
        let places = match request {
            AdminRequest::Inspect(_) => self.inspections.clone(),
            AdminRequest::Override(..) => self.overrides.clone(),
        };
        self.open.spawn(async move {
            let sending = async {
                let _place = places.acquire().await;
                send(&nacos, &service, &request).await
            };
            let result = match timeout(DEADLINE, sending).await {
                Ok(result) => result.map_err(|error| Failure::Unavailable(error.to_string())),
                Err(_) => Err(Failure::Unavailable("Nacos does not answer in time".into())),
            };
            (service, request, result)
        });
    }
}

async fn send(
    nacos: &Nacos,
    service: &ServiceKey,
    request: &AdminRequest,
) -> Result<Vec<Instance>, NacosError> {
    if let AdminRequest::Override(instance, keys) = request {
        let node = nacos.live_node().await?;
        return node
            .override_instance(service, instance, &keys.set, &keys.reset)
            .await
            .map(|()| Vec::new());
    }
    // Nacos may refuse to show such a service, and none of its instances is mirrored.
    let names = limits::check_namespace(service.namespace())
        .and(limits::check_group(service.group()))
        .and(limits::check_service_name(service.name()));
    if names.is_err() {
        return Ok(Vec::new());
    }
    let found = nacos.service(&ServiceName::from(service)).await?.instances;
    let with_id = |found: &nacos::Instance| Instance {
        instance_id: found.id.as_deref().map(Into::into),
        ..convert::instance(found)
    };
    Ok(found.iter().map(with_id).collect())
}
