//! Sends one request to a site, and decodes its response. For polls and probes.

use rollcall_api_types::Endpoint;
use rollcall_api_types::site_polls::{
    ACCEPT_DRAINED, ACCEPT_UNREADY, DRAINED, LENDING_RULES, ListsRequest, NO_MAJORITY, PollLists,
};
use rollcall_consensus::parts::sites::Site;
use rollcall_core::Millis;
use rollcall_os::blocking_work::on_another_thread;
use rollcall_outbound::site_client::{ResponseLimits, SiteClient, SiteError};
use rollcall_sites::error::PollError;
use rollcall_sites::response::{PollContext, Response};

use crate::application::Application;
use crate::sites::polls::responses::cluster_id;

/// Time after which connections are closed, so that polls follow a changed DNS record.
const CONNECTION_LIFETIME: Millis = Millis::secs(30);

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
    /// The monotonic time at which the connections were last closed.
    disconnected: Millis,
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
            disconnected: app.executor().now().mono,
        })
    }

    /// Closes the connections if they are old or the poll has failed. A kept one would lead to the failing node again, also behind
    /// a load balancer.
    pub(super) fn end_poll(&mut self, url: &str, has_failed: bool) {
        let now = self.app.executor().now().mono;
        if has_failed {
            self.client.rotate_addresses(url);
        }
        if has_failed || now.since(self.disconnected) >= CONNECTION_LIFETIME {
            self.client.disconnect();
            self.disconnected = now;
        }
    }

    pub(super) async fn send(
        &self,
        url: &str,
        namespace: &str,
        request: &ListsRequest,
        accepts_unready: bool,
        lending_rules: Option<&str>,
    ) -> Result<Response, RequestFailure> {
        // The id of a namespace needs no escaping, and texts and numbers cannot fail to encode.
        let url = format!("{url}{}?namespace={namespace}", PollLists::PATH);
        let json = serde_json::to_string(request).unwrap_or_default();
        let mut headers = vec![(ACCEPT_DRAINED, "true")];
        headers.extend(accepts_unready.then_some((ACCEPT_UNREADY, "true")));
        headers.extend(lending_rules.map(|rules| (LENDING_RULES, rules)));
        let response = self.client.send_with(url, headers, json, self.limits).await?;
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
        let decoded = Response::decode(response.status().as_u16(), response.body(), &context)?;
        let has = |header| response.headers().contains_key(header);
        Ok(decoded
            .with_drain_mark(has(DRAINED))
            .with_minority_mark(has(NO_MAJORITY)))
    }
}
