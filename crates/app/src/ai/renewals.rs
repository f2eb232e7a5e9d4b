//! Tells the renewal of an endpoint from a registration, which HTTP clients send as the same call.
//!
//! A process registers without a version while 1.0 is the latest, and repeats that call each second. After the release of 2.0, it still
//! runs the code of 1.0. So the call goes to the version that has the endpoint of this client, and only otherwise to the latest.

use rollcall_ai::endpoint_clients::{has_client, with_client};
use rollcall_core::{Instance, ServiceKey};

use super::endpoints::{self, beating};
use super::error::AiError;
use super::queries::AiSelector;
use crate::application::Application;
use crate::request::sender::Sender;

/// What a call of an HTTP client for its endpoint means.
#[derive(Debug)]
pub struct EndpointCall {
    /// The service of its version.
    pub service: ServiceKey,
    /// The instance to have there.
    pub instance: Instance,
    /// True when the service has that instance already.
    pub is_renewal: bool,
}

/// Finds out what a call means. `client_id` is the id that an SDK gives to its process.
pub async fn resolve(
    app: &Application,
    sender: &Sender,
    wanted: &AiSelector,
    sent: Instance,
    client_id: Option<&str>,
) -> Result<EndpointCall, AiError> {
    let row = sent.row_key();
    // An endpoint without any metadata is of a client without an id.
    let is_of = |service: &ServiceKey, client_id: Option<&str>| {
        beating(app, service, &row).is_some_and(|known| match client_id {
            Some(id) => has_client(&known.metadata, id),
            None => known.metadata.is_empty(),
        })
    };
    let among = |services: Vec<ServiceKey>| {
        let find = |client_id| services.iter().find(|service| is_of(service, client_id));
        find(client_id).or_else(|| find(None)).cloned()
    };
    let service = match endpoints::target(app, sender, wanted).await {
        Ok(target) if is_of(&target, client_id) => target,
        target if !wanted.version.is_empty() => target?,
        // The second search reads the specification of each version.
        target => match among(endpoints::own_services(app, wanted)) {
            Some(own) => own,
            None => among(endpoints::targets(app, sender, wanted).await?).map_or(target, Ok)?,
        },
    };
    let known = beating(app, &service, &row);
    let mut instance = known.as_deref().unwrap_or(&sent).clone();
    instance.healthy = true;
    instance.metadata = instance.metadata.overlaid(&sent.metadata);
    if let Some(id) = client_id {
        instance.metadata = with_client(&instance.metadata, id);
    }
    Ok(EndpointCall {
        is_renewal: known.is_some_and(|known| known.metadata.has_same_pairs(&instance.metadata)),
        service,
        instance,
    })
}
