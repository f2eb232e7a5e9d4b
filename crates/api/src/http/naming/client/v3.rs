//! `/v3/admin/ns/client`: clients in the form of v3.

use rollcall_core::ServiceKey;
use rollcall_node::ServiceSubscriber;
use rollcall_node::reports::clients::ClientKind;
use serde::Serialize;
use smol_str::SmolStr;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::naming::client;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    DETAIL: waits detail -> Data, "Returns one client", required "clientId";
    PUBLICATIONS: waits publications -> Data, "Lists the instances that a client has registered", required "clientId";
    SUBSCRIPTIONS: waits subscriptions -> Data, "Lists the services that a client subscribes to", required "clientId";
    PUBLISHERS: now publishers -> Data, "Lists the clients with instances of a service", required "serviceName",
        optional "namespaceId groupName ip port ephemeral";
    SUBSCRIBERS: now subscribers -> Data, "Lists the clients that subscribe to a service", required "serviceName",
        optional "namespaceId groupName ip port";
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Detail<'a> {
    client_id: &'a str,
    ephemeral: bool,
    last_updated_time: u64,
    client_type: &'static str,
    connect_type: Option<&'static str>,
    app_name: Option<&'a str>,
    version: Option<&'a str>,
    client_ip: &'a str,
    client_port: u16,
}

/// GET: one client.
///
/// # Errors
/// 400 when no client is named, 404 when there is no such client.
async fn detail(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let found = client::find(app, params).await?;
    let info = match &found.kind {
        ClientKind::Connection(info) => Some(info),
        ClientKind::Remote | ClientKind::Address { .. } | ClientKind::Stored { .. } => None,
    };
    let is_stored = matches!(found.kind, ClientKind::Stored { .. });
    let is_address = is_stored || matches!(found.kind, ClientKind::Address { .. });
    let (client_ip, client_port) = client::address(&found);
    let detail = Detail {
        client_id: &found.id,
        ephemeral: !is_stored,
        last_updated_time: found.updated.0,
        client_type: if is_address { "ipPort" } else { "connection" },
        connect_type: info.map(|_| "GRPC"),
        app_name: info.map(|info| info.app.as_str()),
        version: info.map(|info| info.client_version.as_str()),
        client_ip,
        client_port,
    };
    Ok(Reply::value(params.api(), &detail))
}

/// A service that a client publishes or subscribes to.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Service<'a> {
    namespace_id: &'a str,
    group_name: &'a str,
    service_name: &'a str,
    publisher_info: Option<Publisher>,
    subscriber_info: Option<Subscriber<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Publisher {
    client_id: Option<SmolStr>,
    ip: SmolStr,
    port: u16,
    cluster_name: SmolStr,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Subscriber<'a> {
    client_id: &'a str,
    app_name: &'a str,
    agent: &'a str,
    address: SmolStr,
}

impl<'a> Subscriber<'a> {
    fn of(found: &'a ServiceSubscriber) -> Self {
        Subscriber {
            client_id: &found.client,
            app_name: &found.app,
            agent: &found.agent,
            address: found.address(),
        }
    }
}

impl<'a> Service<'a> {
    fn of(key: &'a ServiceKey, publisher: Option<Publisher>, subscriber: Option<Subscriber<'a>>) -> Self {
        Service {
            namespace_id: key.namespace(),
            group_name: key.group(),
            service_name: key.name(),
            publisher_info: publisher,
            subscriber_info: subscriber,
        }
    }
}

/// GET publish/list: the rows that a client publishes. As in Nacos 3.0.3, the rows do not have the id of the client.
///
/// # Errors
/// As [`detail`].
async fn publications(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let found = client::publications(app, params).await?;
    let list = found.iter().map(|(key, row)| {
        let publisher = Publisher {
            client_id: None,
            ip: row.ip.clone(),
            port: row.port,
            cluster_name: row.cluster.clone(),
        };
        Service::of(key, Some(publisher), None)
    });
    Ok(Reply::value(params.api(), &list.collect::<Vec<_>>()))
}

/// GET subscribe/list: the services that a client subscribes to.
///
/// # Errors
/// As [`detail`].
async fn subscriptions(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let found = client::subscriptions(app, params).await?;
    let list = found
        .iter()
        .map(|found| Service::of(&found.service, None, Some(Subscriber::of(found))));
    Ok(Reply::value(params.api(), &list.collect::<Vec<_>>()))
}

/// GET service/publisher/list: the publishers of a service.
///
/// # Errors
/// 400 when no service is named.
fn publishers(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let found = client::publishers(app, params)?.into_iter();
    let list = found.map(|found| Publisher {
        client_id: Some(found.client),
        ip: found.ip,
        port: found.port,
        cluster_name: found.cluster,
    });
    Ok(Reply::value(params.api(), &list.collect::<Vec<_>>()))
}

/// GET service/subscriber/list: the subscribers of a service.
///
/// # Errors
/// 400 when no service is named.
fn subscribers(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let found = client::subscribers(app, params)?;
    let list: Vec<_> = found.iter().map(Subscriber::of).collect();
    Ok(Reply::value(params.api(), &list))
}
