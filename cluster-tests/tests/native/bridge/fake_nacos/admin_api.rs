//! The main port of the fake.

use std::collections::BTreeMap;

use cluster_tests::client::merged;
use http::request::Parts;
use http::{Method, StatusCode};
use serde_json::{Value, json};

use super::data::{Data, Fault, GROUP, PASSWORD, SLOW, persistent_row, text};

pub(super) fn respond(data: &mut Data, node: usize, head: &Parts, sent: &Value) -> Result<Value, StatusCode> {
    let path = head
        .uri
        .path()
        .strip_prefix("/nacos/")
        .filter(|path| !path.starts_with("v3"))
        .ok_or(StatusCode::NOT_FOUND)?;
    if path.ends_with("/login") && sent["username"] == "nacos" && sent["password"] == PASSWORD {
        return Ok(json!({"accessToken": "granted", "tokenTtl": 18000}));
    }
    if head
        .headers
        .get("authorization")
        .is_none_or(|value| value != "Bearer granted")
    {
        return Err(StatusCode::FORBIDDEN);
    }
    let member = |address: &String| json!({"address": address, "state": "UP"});
    let (service, data_id) = (
        text(&sent["serviceName"]).rsplit('@').next().unwrap_or_default(),
        text(&sent["dataId"]),
    );
    if service.contains(' ') || data_id.contains('+') {
        return Err(StatusCode::BAD_REQUEST);
    }
    Ok(match path {
        "v1/console/server/state" => json!({"version": data.version, "auth_enabled": "true"}),
        "v1/console/namespaces" => {
            json!({"code": 200, "data": [{"namespace": "", "namespaceShowName": "public"}]})
        }
        "v1/core/cluster/nodes" => {
            json!({"code": 200, "data": Value::from_iter(data.members.iter().map(member))})
        }
        "v1/core/cluster/self" => {
            data.counter += 1;
            // Two URLs then seem to be the two nodes, but swap from one round of questions to the next.
            let node = if data.fault == Some(Fault::Balanced) {
                data.counter / 2 % 2
            } else {
                node
            };
            json!({"code": 200, "data": member(&data.members[node])})
        }
        "v2/core/loader/current" => {
            let here = data.sessions.iter().filter(|(peer, _)| peer.node == node);
            here.map(|(peer, it)| {
                (
                    peer.id.to_string(),
                    json!({"metaInfo": {"clientIp": "127.0.0.1", "labels": it.labels}}),
                )
            })
            .collect()
        }
        "v1/ns/service/names" => {
            let names = data.services().into_iter().map(|name| format!("{GROUP}@@{name}"));
            json!({"META-INF/services": {"public": Value::from_iter(names)}})
        }
        "v1/ns/instance" => {
            let port = text(&sent["port"]).parse().map_err(|_| StatusCode::BAD_REQUEST)?;
            data.write_persistent(
                service,
                port,
                (head.method == Method::POST).then(|| persistent_row(port)),
            );
            json!("ok")
        }
        "v1/ns/catalog/services" => {
            let names = data
                .services()
                .into_iter()
                .filter(|_| sent["namespaceId"] == "public");
            let names = Vec::from_iter(names.map(|name| json!({"name": name, "groupName": GROUP})));
            json!({"count": names.len(), "serviceList": names})
        }
        "v1/ns/catalog/service" => json!({
            "service": {"protectThreshold": 0.3, "metadata": {}, "selector": {"type": "none"}},
            "clusters": [{"name": "DEFAULT", "healthChecker": {"type": "NONE"}, "defaultCheckPort": 80, "useIPPort4Check": true}],
        }),
        "v1/ns/catalog/instances" => json!({"count": data.rows(service).len(), "list": data.rows(service)}),
        "v1/ns/service/subscribers" => {
            let here = data
                .sessions
                .iter()
                .filter(|(peer, it)| peer.node == node && it.subscribed.contains(service));
            let all =
                Vec::from_iter(here.map(|(_, it)| json!({"ip": "127.0.0.1", "app": it.labels["AppName"]})));
            json!({"count": all.len(), "subscribers": all})
        }
        "v1/cs/configs" if sent["show"] == "all" && data.fault == Some(Fault::Blank) => Value::Null,
        "v1/cs/configs" if sent["show"] == "all" => json!(data.configurations.get(data_id)),
        "v1/cs/configs" if sent["beta"] == "true" && data.fault == Some(Fault::NoBetaQuery) => {
            json!({"code": 500, "message": "query beta data error", "data": null})
        }
        "v1/cs/configs" if sent["beta"] == "true" => json!({"code": 200, "data": data.gray.get(data_id)}),
        "v1/cs/configs" => {
            let found = data
                .configurations
                .iter()
                .filter(|(id, _)| data_id.is_empty() || *id == data_id);
            let items = Vec::from_iter(found.map(|(id, stored)| {
                let is_other = id == SLOW && data.fault == Some(Fault::Stalled);
                merged(stored.clone(), json!({"md5": is_other.then_some("other")}))
            }));
            let n_sent = if matches!(data.fault, Some(Fault::ShortLists | Fault::Blank)) {
                0
            } else {
                items.len()
            };
            json!({"totalCount": items.len(), "pageItems": items[..n_sent]})
        }
        "v1/auth/users" => {
            json!({"totalCount": 3, "pageItems": [{"username": "LDAP_ann"}, {"username": "late"}, {"username": "nacos"}]})
        }
        "v1/cs/history" => {
            let beta = json!({"id": "1", "opType": "I ", "publishType": "gray", "grayName": "beta"});
            let entries = Vec::from_iter(data.gray.contains(data_id).then_some(beta));
            json!({"totalCount": entries.len(), "pageItems": entries})
        }
        "v1/cs/configs/listener" => {
            let connected = data
                .sessions
                .values()
                .filter(|it| it.listened.contains(data_id))
                .map(|_| "127.0.0.1");
            json!({"lisentersGroupkeyStatus": BTreeMap::from_iter(connected.chain(data.poller).map(|ip| (ip, "")))})
        }
        _ => return Err(StatusCode::NOT_FOUND),
    })
}
