//! The two transports behind one interface. They encode, send and decode. Retries and timeouts are the machine's.

mod conditions;
mod frames;
mod grpc;
mod grpc_messages;
mod gzip;
pub(crate) mod host_lookup;
mod http_api;
mod http_messages;
pub(crate) mod login;
pub(crate) mod network;
mod udp;

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::sync::{OnceCell, mpsc};
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use crate::error::{Error, Result};
use crate::machine::{Input, LinkId, Request, Response, Server, Topic};
use crate::model::status::Transport;
use crate::transport::conditions::ConditionSupport;
use crate::transport::grpc::GrpcConnection;
use crate::transport::http_api::HttpApi;
use crate::transport::login::Login;
use crate::transport::network::Network;

/// What all links of a client share.
#[derive(Clone)]
pub(crate) struct LinkSettings {
    pub(crate) transport: Transport,
    pub(crate) network: Network,
    pub(crate) login: Login,
    pub(crate) request_timeout: Duration,
    pub(crate) grpc_port_offset: u16,
    pub(crate) wants_udp: bool,
}

/// The way to one server. Dropping it closes its sockets.
pub(crate) struct Link {
    settings: Arc<LinkSettings>,
    /// Also for the login of a gRPC client.
    http: HttpApi,
    grpc: Option<GrpcConnection>,
    conditions: OnceCell<ConditionSupport>,
    _udp: Option<AbortOnDropHandle<()>>,
}

impl Link {
    /// Returns when the server is known to serve. Pushes, and the end of the link, then go to `inputs`.
    #[inline(never)]
    pub(crate) fn open(
        settings: Arc<LinkSettings>,
        id: LinkId,
        server: Server,
        inputs: mpsc::Sender<Input>,
    ) -> BoxFuture<'static, Result<Link>> {
        Box::pin(async move {
            // The machine gives an attempt twice the time of a request.
            let deadline = Instant::now() + settings.request_timeout * 3 / 2;
            let mut http = HttpApi::new(&settings.network, &server)?;
            let (mut grpc, mut udp) = (None, None);
            if settings.transport == Transport::Grpc {
                let port = server.port.checked_add(settings.grpc_port_offset);
                let port = port.ok_or_else(|| Error::unreachable("the gRPC port is above 65535"))?;
                grpc = Some(GrpcConnection::open(&settings.network, &server, port, id, inputs).await?);
            } else {
                let (local, remote) = http.check_health().await?;
                // A datagram is neither encrypted nor authenticated. With TLS it only prompts a poll.
                let trusted: Option<IpAddr> = (!settings.network.is_encrypted(&server)).then_some(remote);
                if settings.wants_udp
                    && let Some((address, task)) =
                        udp::listen(local, trusted, settings.network.max_response_bytes, id, inputs).await
                {
                    (http.udp_address, udp) = (Some(address), Some(task));
                }
            }
            // A password check takes its time, which would otherwise count against the first requests. They report a failure.
            settings.login.token(&http, deadline).await.ok();
            Ok(Link {
                settings,
                http,
                grpc,
                conditions: OnceCell::new(),
                _udp: udp,
            })
        })
    }

    /// Sends a request, but no condition that the server is known to ignore.
    #[inline(never)]
    pub(crate) fn send<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<Response>> {
        Box::pin(async move {
            // The other half of the time is for the request itself.
            let login_deadline = Instant::now() + self.settings.request_timeout / 2;
            if let Request::Publish(name, new) = request
                && let Some(expected_md5) = &new.expected_md5
            {
                let support = self.conditions.get_or_try_init(|| self.condition_support());
                match Box::pin(support).await? {
                    ConditionSupport::Checked => {}
                    ConditionSupport::Ignored(version) => return Err(conditions::ignored_by(version)),
                    ConditionSupport::Unknown => {
                        let query = Request::Query(Topic::Config(name.clone()));
                        let present = Box::pin(self.send_logged_in(&query, login_deadline)).await?;
                        conditions::check(expected_md5, &present)?;
                    }
                }
            }
            self.send_logged_in(request, login_deadline).await
        })
    }

    async fn condition_support(&self) -> Result<ConditionSupport> {
        let support = match &self.grpc {
            Some(grpc) => grpc.condition_support(),
            None => self.http.condition_support().await?,
        };
        if support == ConditionSupport::Unknown {
            warn!(
                "the server may ignore the conditions of publications; comparing before each, which misses a write in between"
            );
        }
        Ok(support)
    }

    /// If the server refuses the token, logs in again and repeats the request once.
    async fn send_logged_in(&self, request: &Request, login_deadline: Instant) -> Result<Response> {
        if *request == Request::HealthCheck {
            return self.send_with(request, None).await;
        }
        let login = &self.settings.login;
        let mut token = login.token(&self.http, login_deadline).await;
        let mut result = self
            .send_with(request, token.as_ref().ok().and_then(Option::as_deref))
            .await;
        if let (Err(Error::Denied { .. }), Ok(Some(refused))) = (&result, &token)
            && login.discard(refused)
        {
            token = login.token(&self.http, login_deadline).await;
            result = self
                .send_with(request, token.as_ref().ok().and_then(Option::as_deref))
                .await;
        }
        // A server without authentication may fail each login. So that failure counts only if the request needs a token.
        match (result, token) {
            (Err(Error::Denied { .. }), Err(login_error)) => Err(login_error),
            (result, _) => result,
        }
    }

    async fn send_with(&self, request: &Request, token: Option<&str>) -> Result<Response> {
        match &self.grpc {
            Some(grpc) if grpc.can_send(request) => grpc.send(request, token).await,
            _ => self.http.send(request, token).await,
        }
    }
}
