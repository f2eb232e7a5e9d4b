//! The gRPC port of the fake.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::sync::Arc;
use std::time::Instant;

use cluster_tests::Answer;
use cluster_tests::client::merged;
use cluster_tests::connection::{Payload, payload};
use hyper::body::Incoming;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::mpsc::unbounded_channel;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::body::Body;
use tonic::server::Grpc;
use tonic::{Request, Response, Status, Streaming};
use tonic_prost::ProstCodec;
use tower::service_fn;

use super::data::{Data, Peer, Session, md5, text};

pub(super) async fn respond(
    data: Arc<Mutex<Data>>,
    peer: Peer,
    request: http::Request<Incoming>,
) -> http::Response<Body> {
    let mut grpc = Grpc::new(ProstCodec::<Payload, Payload>::default());
    if request.uri().path() == "/Request/request" {
        let unary = move |request: Request<Payload>| {
            ready(unary(&mut data.lock(), peer, request.into_inner()).map(Response::new))
        };
        return grpc.unary(service_fn(unary), request).await;
    }
    let stream = move |request: Request<Streaming<Payload>>| {
        let ((pushes, pushed), data, mut received) =
            (unbounded_channel(), data.clone(), request.into_inner());
        tokio::spawn(async move {
            let setup = Answer::open(received.message().await.ok()??).ok()?;
            let session = Session {
                labels: setup.body["labels"].clone(),
                pushes,
                batches: BTreeMap::new(),
                subscribed: BTreeSet::new(),
                listened: BTreeSet::new(),
                last_request: Instant::now(),
            };
            let abilities = json!({"abilityTable": {"supportPersistentInstanceByGrpc": true}});
            data.lock()
                .sessions
                .entry(peer)
                .or_insert(session)
                .push("SetupAckRequest", abilities);
            while let Ok(Some(_)) = received.message().await {}
            data.lock().disconnect(|other| *other == peer);
            Some(())
        });
        ready(Ok::<_, Status>(Response::new(UnboundedReceiverStream::new(
            pushed,
        ))))
    };
    grpc.streaming(service_fn(stream), request).await
}

fn unary(data: &mut Data, peer: Peer, request: Payload) -> Result<Payload, Status> {
    let Answer { kind, body } =
        Answer::open(request).map_err(|error| Status::invalid_argument(error.to_string()))?;
    let response = match handle(data, peer, &kind, &body) {
        Ok(fields) => merged(
            json!({"resultCode": 200, "errorCode": 0, "success": true}),
            fields,
        ),
        Err((code, message)) => {
            json!({"resultCode": 500, "errorCode": code, "success": false, "message": message})
        }
    };
    let kind = kind
        .replace("ServiceQuery", "QueryService")
        .replace("Request", "Response");
    Ok(payload(&kind, &response))
}

fn handle(data: &mut Data, peer: Peer, kind: &str, body: &Value) -> Result<Value, (u16, &'static str)> {
    if kind == "ServerCheckRequest" {
        return Ok(json!({"connectionId": peer.id.to_string(), "supportAbilityNegotiation": true}));
    }
    let session = data
        .sessions
        .get_mut(&peer)
        .ok_or((301, "Connection is unregistered."))?;
    session.last_request = Instant::now();
    let (service, data_id) = (text(&body["serviceName"]), text(&body["dataId"]));
    match kind {
        "HealthCheckRequest" => {}
        "InstanceRequest" => {
            let row = (body["type"] == "registerInstance").then(|| body["instance"].clone());
            session.batches.insert(service.into(), Vec::from_iter(row));
            data.push_list(service);
        }
        "BatchInstanceRequest" => {
            let rows = body["instances"].as_array().cloned().unwrap_or_default();
            if rows.iter().any(|row| {
                text(&row["clusterName"]).contains('.') || row["metadata"].to_string().len() > 1_024
            }) {
                return Err((400, "Param check invalid"));
            }
            session.batches.insert(service.into(), rows);
            data.push_list(service);
        }
        "SubscribeServiceRequest" => {
            session.subscribed.remove(service);
            session
                .subscribed
                .extend((body["subscribe"] == true).then(|| service.to_owned()));
            return Ok(data.service_info(service));
        }
        "ServiceQueryRequest" => return Ok(data.service_info(service)),
        "ConfigQueryRequest" => {
            let source = if data.has_no_cache {
                &data.stored.configurations
            } else {
                &data.cache
            };
            return source.get(data_id).cloned().ok_or((300, "config data not exist"));
        }
        "ConfigBatchListenRequest" => {
            let mut known = body["configListenContexts"]
                .as_array()
                .cloned()
                .unwrap_or_default();
            session
                .listened
                .extend(known.iter().map(|it| text(&it["dataId"]).to_owned()));
            known.retain(|it| {
                data.content(text(&it["dataId"]))
                    .is_none_or(|content| it["md5"] != md5(&content))
            });
            return Ok(json!({"changedConfigs": known}));
        }
        "ConfigPublishRequest" => {
            if body["casMd5"].is_string()
                && data
                    .content(data_id)
                    .is_some_and(|content| body["casMd5"] != md5(&content))
            {
                return Err((500, "Cas publish fail, server md5 may have changed."));
            }
            data.publish_with(data_id, text(&body["content"]), &body["additionMap"]);
        }
        "ConfigRemoveRequest" => data.remove(data_id),
        _ => return Err((302, "RequestHandler Not Found")),
    }
    Ok(json!({"type": body["type"]}))
}
