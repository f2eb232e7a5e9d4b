//! Sends one request to a site, and decodes its response. For polls and probes.

use rollcall_api_types::Endpoint;
use rollcall_api_types::site_polls::{ListsRequest, PollLists};
use rollcall_consensus::parts::sites::Site;
use rollcall_os::blocking_work::on_another_thread;
use rollcall_outbound::site_client::{ResponseLimits, SiteClient, SiteError};
use rollcall_sites::error::PollError;
use rollcall_sites::response::{PollContext, Response};

use crate::application::Application;
use crate::site_polls::responses::cluster_id;

/// Why a request has no valid response.
#[derive(Debug, thiserror::Error)]
pub(super) enum RequestFailure {
    #[error(transparent)]
    Transport(#[from] SiteError),
    #[error(transparent)]
    Response(#[from] PollError),
}

impl From<RequestFailure> for PollError {
    fn from(failure: RequestFailure) -> Self {
        match failure {
            RequestFailure::Transport(error) => PollError::Transport(error.to_string()),
            RequestFailure::Response(error) => error,
        }
    }
}

/// Sends the requests for one row of a site.
pub(super) struct Requester {
    app: Application,
    client: SiteClient,
    token: Option<String>,
    limits: ResponseLimits,
}

impl Requester {
    pub(super) async fn new(
        app: &Application,
        site: &Site,
        limits: ResponseLimits,
    ) -> Result<Self, SiteError> {
        let row = site.clone();
        let client =
            on_another_thread(move || SiteClient::new(row.token.as_deref(), row.ca.as_deref())).await?;
        Ok(Requester {
            app: app.clone(),
            client,
            token: site.token.clone(),
            limits,
        })
    }

    pub(super) fn disconnect(&mut self) {
        self.client.disconnect();
    }

    pub(super) async fn send(
        &self,
        url: &str,
        namespace: &str,
        request: &ListsRequest,
    ) -> Result<Response, RequestFailure> {
        // The id of a namespace needs no escaping, and texts and numbers cannot fail to encode.
        let url = format!("{url}{}?namespace={namespace}", PollLists::PATH);
        let json = serde_json::to_string(request).unwrap_or_default();
        let response = self.client.post(url, json, self.limits).await?;
        let exec = self.app.executor();
        let members = exec.node().reports.members(exec.now());
        let context = PollContext {
            namespace,
            token: self.token.as_deref(),
            cluster_id: cluster_id(&self.app),
            members: members
                .iter()
                .filter(|member| !member.is_self)
                .map(|member| member.address.to_string())
                .collect(),
        };
        Ok(Response::decode(response.status, &response.body, &context)?)
    }
}
