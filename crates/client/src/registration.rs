//! The guard that keeps instances registered.

use std::sync::Arc;

use tokio::sync::OwnedSemaphorePermit;

use crate::error::{Error, Result};
use crate::handle::{Handle, Pending};
use crate::machine::{Command, RegistrationId};
use crate::model::instance::Instance;
use crate::model::names::ServiceName;

/// Most instances that servers take in one request.
const MAX_INSTANCES: usize = 10_000;

/// Keeps instances registered, through reconnects and restarts of servers, until it is ended or dropped.
///
/// Dropping it deregisters in the background. Before the process exits, call [`Registration::end`] or
/// [`Client::shutdown`](crate::Client::shutdown), which wait for the server.
/// Otherwise the server removes a gRPC instance when the connection closes and an HTTP instance 30 s after its last heartbeat,
/// and keeps a persistent instance.
#[derive(Debug)]
#[must_use = "dropping a registration deregisters its instances"]
pub struct Registration {
    handle: Arc<Handle>,
    id: RegistrationId,
    service: ServiceName,
    /// The first write, until its result is known.
    pending: Option<Pending>,
    outcome: Result<()>,
    is_released: bool,
}

impl Registration {
    /// Starts the first write. With `is_patient` it has no deadline.
    pub(crate) fn begin(
        handle: Arc<Handle>,
        permit: Option<OwnedSemaphorePermit>,
        service: ServiceName,
        instances: Vec<Instance>,
        is_patient: bool,
    ) -> Self {
        let id = RegistrationId(handle.next_id());
        let pending = handle.submit(permit, |call| Command::Register {
            call,
            id,
            service: service.clone(),
            instances,
            is_patient,
        });
        Registration {
            handle,
            id,
            service,
            pending: Some(pending),
            outcome: Ok(()),
            is_released: false,
        }
    }

    /// The service.
    pub fn service(&self) -> &ServiceName {
        &self.service
    }

    /// Waits until a server has the instances. Only needed after
    /// [`Client::register_in_background`](crate::Client::register_in_background).
    ///
    /// # Errors
    /// The server has rejected the instances, or the client is shut down.
    pub async fn confirmed(&mut self) -> Result<()> {
        if let Some(pending) = &mut self.pending {
            self.outcome = pending.result().await.map(drop);
            self.pending = None;
        }
        self.outcome.clone()
    }

    /// Replaces the instances, for instance to change a weight. Those that are no longer named are deregistered.
    ///
    /// # Errors
    /// As [`Client::register`](crate::Client::register). The former instances are then restored.
    pub async fn update(&mut self, instances: impl IntoIterator<Item = Instance>) -> Result<()> {
        let (id, service, instances) = (self.id, self.service.clone(), checked(instances)?);
        let permit = self.handle.admit().await;
        let command = |call| Command::Register {
            call,
            id,
            service,
            instances,
            is_patient: false,
        };
        self.handle.submit(permit, command).result().await.map(drop)
    }

    /// Deregisters the instances, and waits for the server.
    ///
    /// # Errors
    /// No server has confirmed the removal in time. The client goes on trying.
    pub async fn end(mut self) -> Result<()> {
        self.is_released = true;
        let id = self.id;
        self.handle
            .submit(None, |call| Command::Deregister(Some(call), id))
            .result()
            .await
            .map(drop)
    }

    /// Gives up the guard and keeps the instances: ephemeral ones as long as the client lives, persistent ones until
    /// [`Client::deregister_persistent`](crate::Client::deregister_persistent).
    pub fn detach(mut self) {
        self.is_released = true;
        self.handle.notify(Command::Detach(self.id));
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        if !self.is_released {
            self.handle.notify(Command::Deregister(None, self.id));
        }
    }
}

/// The instances of one registration, if a server can take them.
pub(crate) fn checked(instances: impl IntoIterator<Item = Instance>) -> Result<Vec<Instance>> {
    let instances: Vec<_> = instances.into_iter().take(MAX_INSTANCES + 1).collect();
    if !(1..=MAX_INSTANCES).contains(&instances.len()) {
        return Err(Error::invalid(
            "number of instances",
            instances.len(),
            "must be from 1 to 10000",
        ));
    }
    let mut identities = std::collections::HashSet::new();
    for instance in &instances {
        instance.check()?;
        if !identities.insert(instance.key()) {
            return Err(Error::invalid(
                "instance",
                instance.address(),
                "must be named only once in its cluster",
            ));
        }
        if instance.is_ephemeral != instances[0].is_ephemeral {
            let rule = "the instances of a service must be all ephemeral or all persistent";
            return Err(Error::invalid("instance", instance.address(), rule));
        }
    }
    Ok(instances)
}
