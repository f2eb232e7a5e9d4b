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
    if path.ends_with("/login") {
        data.n_logins += 1;
        if sent["username"] == "nacos" && sent["password"] == PASSWORD && !data.refuses_login {
            return Ok(json!({"accessToken": "granted", "tokenTtl": 18000}));
        }
    }
    let token = head.headers.get("authorization");
    if data.refuses_login || token.is_none_or(|value| value != "Bearer granted") {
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
    if head.method != Method::GET {
        return write(data, &head.method, path, service, sent).ok_or(StatusCode::BAD_REQUEST);
    }
    Ok(match path {
        "v1/console/server/state" => {
            json!({"version": data.version, "auth_enabled": data.has_auth.to_string()})
        }
        "v1/console/namespaces" => {
            let created = data
                .stored
                .namespaces
                .iter()
                .map(|(id, name)| (id.as_str(), name.as_str()));
            let all = [("", "public")].into_iter().chain(created);
            let all = all.map(|(id, name)| json!({"namespace": id, "namespaceShowName": name}));
            json!({"code": 200, "data": Value::from_iter(all)})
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
        "v1/ns/catalog/services" => {
            let names = data
                .services()
                .into_iter()
                .filter(|_| sent["namespaceId"] == "public");
            let names = Vec::from_iter(names.map(|name| json!({"name": name, "groupName": GROUP})));
            json!({"count": names.len(), "serviceList": names})
        }
        "v1/ns/catalog/service" => json!({
            "service": {"protectThreshold": data.stored.thresholds.get(service).unwrap_or(&0.0), "selector": {"type": "none"}},
            "clusters": [{"name": "DEFAULT", "defaultCheckPort": 80, "useIPPort4Check": true,
                "healthChecker": data.stored.checks.get(service).cloned().unwrap_or(json!({"type": "TCP"}))}],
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
        "v1/auth/users" => {
            json!({"totalCount": 3, "pageItems": [{"username": "LDAP_ann"}, {"username": "late"}, {"username": "nacos"}]})
        }
        "v1/auth/roles" => json!({"totalCount": 2, "pageItems": [
            {"username": "nacos", "role": "ROLE_ADMIN"}, {"username": "deleted", "role": "left-over"},
        ]}),
        "v1/auth/permissions" => json!({"totalCount": 0, "pageItems": []}),
        _ => return read_configurations(data, path, sent).ok_or(StatusCode::NOT_FOUND),
    })
}

fn write(data: &mut Data, method: &Method, path: &str, service: &str, sent: &Value) -> Option<Value> {
    let parsed = |name: &str| serde_json::from_str::<Value>(text(&sent[name])).ok();
    let names = ["weight", "enabled", "healthy", "metadata"].into_iter();
    let fields = Value::from_iter(names.filter_map(|name| Some((name, parsed(name)?))));
    let port = text(&sent["port"]).parse().ok();
    match (method.as_str(), path) {
        ("POST", "v1/ns/instance") => {
            let row = merged(persistent_row(port?), json!({"ip": sent["ip"]}));
            data.write_persistent(service, port?, Some(merged(row, fields)));
        }
        ("DELETE", "v1/ns/instance") => data.write_persistent(service, port?, None),
        ("PATCH", "v1/ns/instance") | ("PUT", "v1/ns/health/instance") => data.set(service, port?, fields),
        ("PUT", "v1/ns/cluster") => {
            _ = data
                .stored
                .checks
                .insert(service.into(), parsed("healthChecker")?)
        }
        ("PUT", "v2/ns/service") => {
            _ = data
                .stored
                .thresholds
                .insert(service.into(), parsed("protectThreshold")?.as_f64()?)
        }
        ("POST", "v1/console/namespaces") => {
            let [id, name] =
                ["customNamespaceId", "namespaceName"].map(|field| text(&sent[field]).to_owned());
            return Some(json!(data.stored.namespaces.insert(id, name).is_none()));
        }
        _ => return None,
    }
    Some(json!("ok"))
}

fn read_configurations(data: &Data, path: &str, sent: &Value) -> Option<Value> {
    let data_id = text(&sent["dataId"]);
    Some(match path {
        "v1/cs/configs" if sent["show"] == "all" && data.fault == Some(Fault::Blank) => Value::Null,
        "v1/cs/configs" if sent["show"] == "all" => json!(data.stored.configurations.get(data_id)),
        "v1/cs/configs" if sent["beta"] == "true" && data.fault == Some(Fault::NoBetaQuery) => {
            json!({"code": 500, "message": "query beta data error", "data": null})
        }
        "v1/cs/configs" if sent["beta"] == "true" => json!({"code": 200, "data": data.gray.get(data_id)}),
        "v1/cs/configs" => {
            let found = data
                .stored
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
            let [number, size] = ["pageNo", "pageSize"].map(|name| text(&sent[name]).parse().unwrap_or(1));
            let page = items[..n_sent].chunks(size).nth(number - 1).unwrap_or_default();
            json!({"totalCount": items.len(), "pageItems": page})
        }
        "v1/cs/history" => {
            let beta = json!({"id": "1", "opType": "I ", "publishType": "gray", "grayName": "beta"});
            let mut entries = Vec::from_iter(data.gray.contains(data_id).then_some(beta));
            let removal = json!({"id": "2", "opType": "D ", "publishType": "formal"});
            entries.extend(data.stored.removed.contains(data_id).then_some(removal));
            json!({"totalCount": entries.len(), "pageItems": entries})
        }
        "v1/cs/configs/listener" | "v1/cs/communication/configWatchers" => {
            let connected = data
                .sessions
                .values()
                .filter(|it| it.listened.contains(data_id))
                .map(|_| "127.0.0.1");
            json!({"lisentersGroupkeyStatus": BTreeMap::from_iter(connected.chain(data.poller).map(|ip| (ip, "")))})
        }
        _ => return None,
    })
}
