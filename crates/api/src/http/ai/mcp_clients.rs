//! What the Java client 3.3 calls over HTTP: the capabilities, and the release and the endpoints of MCP servers.
//!
//! Its heartbeat names no endpoint, only the client, and goes to any node. Instead of a replicated table of clients, each heartbeat
//! gets "unknown client". The client then registers its endpoints again, and that counts as the heartbeat of each.

use http::request::Parts;
use http::{Method, StatusCode};
use rollcall_ai::AiKind;
use rollcall_app::ai::changes::ReleaseMode;
use rollcall_app::ai::endpoints;
use rollcall_app::ai::queries::AiSelector;
use rollcall_app::ai::renewals::{self, EndpointCall};
use rollcall_app::naming::registrations;
use rollcall_app::request::Sender;
use rollcall_core::Instance;
use rollcall_node::{Call, CallChannel, HttpWrite, RowTarget, Subject, Surface, Verb};
use rollcall_wire::document::Document;
use serde_json::json;

use super::admin::{new_server, release};
use super::common::given;
use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::{self, AcceptedForm, Reply, Routine};
use crate::http::request::params::Params;
use crate::status_codes::{Code, HttpFailure, HttpForm, left_out};

handlers! {
    CAPABILITIES: now capabilities -> Data, "Says which parts of the AI registry this server has";
    RELEASE: waits release_server -> Data, "Adds a version of an MCP server, and returns its id", required "serverSpecification",
        optional "namespaceId mcpName mcpId version createDraft toolSpecification resourceSpecification endpointSpecification";
    REGISTER: waits register -> Data daily, "Registers an endpoint of an MCP server, or renews it. It expires after 30 s",
        required "mcpName address port", optional "namespaceId version";
    DEREGISTER: waits deregister -> Done daily, "Removes an endpoint from each version of an MCP server",
        required "mcpName address port", optional "namespaceId version";
    HEARTBEAT: now heartbeat -> Data, "Always responds with 404 and the code 50404, so that the client registers its endpoints again";
}

/// The path of endpoints, whose handler reads [`CLIENT_ID`].
pub(crate) const ENDPOINTS: &str = "/v3/client/ai/mcp/endpoints";
/// The header with an id that the client makes when it starts.
const CLIENT_ID: &str = "x-nacos-client-id";

/// Gives a refused registration the code 50404, with its own status and reason.
///
/// The client forgets an endpoint for good when one repetition fails with a code below 500, and does not tell its application. That
/// code is the status, unless the body has 50404. The status 503 would not do: only a 403 makes the client log in again.
pub(crate) fn to_be_repeated(failure: HttpFailure, request: &Parts) -> HttpFailure {
    let is_registration = request.method == Method::POST && request.headers.contains_key(CLIENT_ID);
    match is_registration && failure.status.is_client_error() {
        // The error page of a denial has no code.
        true => HttpFailure {
            form: HttpForm::Text,
            code: Code::new(50404, "register the endpoint again"),
            ..failure
        },
        false => failure,
    }
}

fn capabilities(_: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    // A client that sees `radV1` sends its ordinary calls for agents through that protocol too.
    let capabilities =
        json!({"radV1": false, "mcp": true, "prompt": true, "skill": true, "agentSpec": false});
    Ok(Reply::value(
        params.api(),
        &json!({"schemaVersion": 1, "capabilities": capabilities}),
    ))
}

async fn release_server(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    if params.choice("createDraft", false)? {
        let text = left_out::message(left_out::MCP_DRAFTS).unwrap_or_default();
        return Err(HttpFailure::text(StatusCode::NOT_IMPLEMENTED, text));
    }
    let id = release(app, params, new_server(params, false)?, ReleaseMode::Add).await?;
    Ok(Reply::value(params.api(), &id))
}

fn endpoint(params: &Params) -> Result<(AiSelector, Instance, RowTarget), HttpFailure> {
    let (name, address) = (given(params, "mcpName"), params.required("address")?);
    let wanted = AiSelector::new(
        AiKind::Mcp,
        params.namespace(),
        (name, ""),
        given(params, "version"),
    )?;
    let instance = endpoints::instance(&wanted, address, params.integer("port")?.unwrap_or_default())?;
    let target = RowTarget {
        ip: instance.ip.clone(),
        port: instance.port,
        cluster: Some(instance.cluster.clone()),
    };
    Ok((wanted, instance, target))
}

/// The route admits this as a renewal, which passes also in an overload. A new endpoint must pass as a write.
async fn register(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let ((wanted, sent, target), sender) = (endpoint(params)?, params.sender());
    let client_id = params.header(CLIENT_ID)?;
    let EndpointCall {
        service,
        instance,
        is_renewal,
    } = renewals::resolve(app.application(), sender, &wanted, sent, client_id).await?;
    if is_renewal {
        let full = Some(instance);
        registrations::write(
            app.application(),
            sender,
            HttpWrite::Beat {
                service,
                target,
                full,
            },
        )
        .await?;
    } else {
        let (namespace, name) = (wanted.namespace.as_str(), wanted.name.as_str());
        let call = Call {
            who: CallChannel::Request,
            verb: Verb::Write,
            subjects: &[Subject::AiResource { namespace, name }],
            surface: Surface::Clients,
            identity: &sender.identity,
            needs_login: false,
            is_forwarded: false,
        };
        let name = || "POST /v3/client/ai/mcp/endpoints".to_owned();
        Sender::admit(app.exec(), app.application().audit(), &call, sender.from, name)?;
        registrations::register(app.application(), sender, service, instance, true).await?;
    }
    // The client loses a round when the last node that it tries is down. So it needs many rounds in 15 s.
    let times = json!({"heartbeatIntervalMillis": 1000, "unhealthyTimeoutMillis": 15_000, "expireTimeoutMillis": 30_000});
    Ok(Reply::value(params.api(), &times))
}

async fn deregister(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let ((wanted, instance, target), app) = (endpoint(params)?, app.application());
    for service in endpoints::holding(app, params.sender(), &wanted, &instance.row_key()).await? {
        registrations::deregister(app, params.sender(), service, target.clone(), true).await?;
    }
    Ok(Reply::done(params.api()))
}

fn heartbeat(_: &HttpApp, _: &Params) -> Result<Reply, HttpFailure> {
    let body = br#"{"code":50404,"message":"register the endpoints again","data":null}"#;
    let mut response = reply::success(Reply::Json(Document::from(body.to_vec())), AcceptedForm::Plain);
    *response.status_mut() = StatusCode::NOT_FOUND;
    response.extensions_mut().insert(Routine);
    Ok(Reply::Whole(response))
}
