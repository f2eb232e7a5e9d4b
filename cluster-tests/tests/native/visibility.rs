//! Nobody sees a name, a count or an event without the right. The requests are made from the OpenAPI document of the node, so
//! a new path is tried without a change here.
//!
//! The rule: whatever happens where a user may not read, no response to that user changes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::client::merged;
use cluster_tests::cluster::SOON;
use cluster_tests::speed::deadline;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Client, ClientOptions, Cluster, Instance, Node, Service, eventually};
use futures_util::future::try_join_all;
use md5::{Digest, Md5};
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::{Api, query};

/// Every name that the users must not see has this part.
const SECRET: &str = "classified";
const GROUP: &str = "DEFAULT_GROUP";
/// The address of all instances, so that a search by address finds the secret ones too.
const IP: &str = "10.7.7.7";
/// A service and a configuration that the users may read: namespace, group and name.
const OWN: [&str; 3] = ["own", GROUP, "mine"];
const IN_OTHER_NAMESPACE: [&str; 3] = ["classified-ns", GROUP, "classified-a"];
const IN_OTHER_GROUP: [&str; 3] = ["own", "classified-group", "classified-b"];

/// A value for a parameter in a request about `place`.
fn value(name: &str, place: [&'static str; 3]) -> Option<&'static str> {
    Some(match name {
        "namespace" | "otherNamespace" => place[0],
        "group" | "otherGroup" => place[1],
        "name" | "otherName" => place[2],
        "q" | "text" | "content" | "application" => "classif",
        "ip" => IP,
        "port" => "80",
        "removed" | "gray" => "true",
        _ => return None,
    })
}

/// All GET requests, for each place: with the required parameters, with each further one, and with the whole name.
fn requests(document: &Value) -> Result<BTreeSet<String>> {
    let mut all = BTreeSet::new();
    for (path, item) in document["paths"].as_object().context("no paths")? {
        let (path, get) = (path.trim_start_matches("/rollcall/v1/"), &item["get"]);
        let is_stream = get["responses"]["200"]["content"]["text/event-stream"].is_object();
        let Some(parameters) = get["parameters"]
            .as_array()
            .filter(|_| !is_stream && path != "openapi.json")
        else {
            continue;
        };
        let names = parameters
            .iter()
            .filter_map(|parameter| Some((parameter["name"].as_str()?, parameter["required"] == true)));
        let mut choices: Vec<Vec<&str>> = names.clone().map(|(name, _)| vec![name]).collect();
        choices.extend([
            vec![],
            vec!["namespace", "name"],
            vec!["namespace", "group", "name"],
            vec!["namespace", "group", "name", "otherName"],
        ]);
        for (chosen, place) in choices
            .iter()
            .flat_map(|chosen| [OWN, IN_OTHER_NAMESPACE, IN_OTHER_GROUP].map(|place| (chosen, place)))
        {
            let sent = names
                .clone()
                .filter(|(name, is_required)| *is_required || chosen.contains(name));
            let pairs: Vec<_> = sent
                .filter_map(|(name, _)| Some((name, value(name, place)?)))
                .collect();
            all.insert(format!("{path}?{}", query(&pairs)));
        }
    }
    // Requests about two places, and a search for the common address.
    all.insert("compare?namespace=own&otherNamespace=classified-ns".into());
    all.insert("compare?namespace=own&name=mine&otherGroup=classified-group&otherName=classified-b".into());
    all.insert(format!("search?q={IP}"));
    Ok(all)
}

/// Removes what changes with time alone.
fn timeless(value: &mut Value) {
    match value {
        Value::String(text) if text.len() == 24 && text.ends_with('Z') => *value = Value::Null,
        Value::Array(items) => items.iter_mut().for_each(timeless),
        Value::Object(fields) => fields.values_mut().for_each(timeless),
        _ => {}
    }
}

/// The status and the body of each request.
async fn responses(api: &Api, requests: &BTreeSet<String>) -> Result<BTreeMap<String, String>> {
    let mut all = BTreeMap::new();
    for some in Vec::from_iter(requests).chunks(4) {
        let replies = try_join_all(some.iter().map(|path| api.call(Method::GET, path, None))).await?;
        for (path, reply) in some.iter().zip(replies) {
            // A zip file has times in it. Its names stand there in clear text.
            let mut body = serde_json::from_str(&reply.text)
                .unwrap_or_else(|_| json!(reply.text.contains(SECRET).then_some(SECRET)));
            timeless(&mut body);
            ensure!(reply.status < 500, "{path}: {reply:?}");
            all.insert((*path).clone(), format!("{} {body}", reply.status));
        }
    }
    Ok(all)
}

/// Sends a gRPC request about a service as the administrator.
async fn send_on(
    node: &Node,
    client: &Client,
    kind: &str,
    [namespace, group, name]: [&str; 3],
    body: Value,
) -> Result<()> {
    let service = Service::new(name).namespace(namespace).group(group);
    client
        .send_on(kind, &service, signed(node, body)?)
        .await?
        .accepted()
        .map(drop)
}

pub(crate) fn signed(node: &Node, body: Value) -> Result<Value> {
    let token = std::fs::read_to_string(node.dir().join(TOKEN_FILE))?;
    Ok(merged(body, json!({"headers": {"accessToken": token.trim()}})))
}

/// A client that registers an instance of one service, and subscribes to another.
async fn caller(node: &Node, application: &str, provided: [&str; 3], used: [&str; 3]) -> Result<Client> {
    let mut options = ClientOptions::default();
    options.setup["labels"]["AppName"] = json!(application);
    let client = node.client_with(options).await?;
    let instance = Instance::at(IP, 80).meta("owner", provided[2]).to_json();
    let registration = json!({"type": "registerInstance", "instance": instance});
    send_on(node, &client, "InstanceRequest", provided, registration).await?;
    let subscription = json!({"subscribe": true, "clusters": ""});
    send_on(node, &client, "SubscribeServiceRequest", used, subscription).await?;
    Ok(client)
}

/// Fills a place with one of each thing, through `node`. Returns the client that keeps them.
async fn plant(node: &Node, place @ [namespace, group, name]: [&str; 3]) -> Result<Client> {
    let (api, names) = (
        Api::of(node),
        query(&[("namespace", namespace), ("group", group), ("name", name)]),
    );
    let used = [namespace, group, &format!("{name}-used")];
    let client = caller(node, &format!("{name}-application"), place, used).await?;
    let weight = json!({"action": "weight", "weight": 2, "reason": name});
    api.call(Method::PATCH, &format!("instances?{names}&ip={IP}"), Some(weight))
        .await?
        .json()?;
    api.put(&format!("guard?{names}"), json!({"keepFor": "10s"}))
        .await?;
    let text = format!("{name}: 1");
    let content = json!({"content": text, "baseVersion": "0"});
    api.put(&format!("configuration?{names}"), content.clone())
        .await?;
    api.put(
        &format!("configuration/gray?{names}"),
        merged(content.clone(), json!({"ips": [IP]})),
    )
    .await?;
    api.post(&format!("proposal?{names}-proposed"), content.clone())
        .await?;
    let removed = api
        .put(&format!("configuration?{names}-removed"), content)
        .await?;
    let version = removed["version"].as_str().context("no version")?;
    api.delete(&format!("configuration?{names}-removed&baseVersion={version}"))
        .await?;
    // A listener with another text would become a problem in the overview by time alone.
    let md5: String = Md5::digest(&text)
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect();
    let key = json!({"tenant": namespace, "group": group, "dataId": name, "md5": md5});
    let listening = signed(node, json!({"listen": true, "configListenContexts": [key]}))?;
    client
        .send("ConfigBatchListenRequest", &listening)
        .await?
        .accepted()?;
    Ok(client)
}

/// Waits until the responses to an administrator show the planted name wherever it belongs.
async fn is_there(node: &Node, [namespace, group, name]: [&str; 3]) {
    let names = query(&[("namespace", namespace), ("group", group), ("name", name)]);
    for (path, shown) in [
        (format!("instances?ip={IP}"), name.to_owned()),
        (format!("overrides?{names}"), "10s".to_owned()),
        (
            format!("configuration/listeners?{names}"),
            format!("{name}-application"),
        ),
        (format!("subscribers?{names}-used"), "current".to_owned()),
        (format!("events?namespace={namespace}"), format!("{name}-removed")),
    ] {
        eventually(&path, SOON, || async {
            let response = Api::of(node).get(&path).await?;
            ensure!(response.to_string().contains(&shown), "{response}");
            Ok(())
        })
        .await;
    }
}

fn assert_same(before: &BTreeMap<String, String>, after: &BTreeMap<String, String>) {
    let changed = before
        .iter()
        .filter(|(path, response)| after[*path] != **response);
    let changed: Vec<_> = changed
        .map(|(path, response)| format!("{path}\n  before: {response}\n  after:  {}", after[path]))
        .collect();
    assert!(changed.is_empty(), "{}", changed.join("\n"));
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn nothing_that_happens_elsewhere_changes_a_response_to_a_user() -> Result<()> {
    let cluster = Cluster::builder(2).with_login().start().await;
    cluster.all_vote().await;
    // The data come through one node, and the users ask the other.
    let (asked, other) = (cluster.node(0), cluster.node(1));
    let user = async |name: &str, resource: &str| {
        anyhow::Ok(
            Api::anonymous(asked).with_token(&asked.operator().add_user(name, &[(resource, "rw")]).await?),
        )
    };
    let (of_namespace, of_group) = (
        user("wide", "own:*:*").await?,
        user("narrow", "own:DEFAULT_GROUP:*").await?,
    );
    let requests = requests(&of_group.get("openapi.json").await?)?;
    let _own = plant(other, OWN).await?;
    is_there(asked, OWN).await;
    let mut stream = of_group
        .request(Method::GET, "stream")
        .timeout(Duration::from_mins(10))
        .send()
        .await?
        .error_for_status()?;

    let before = responses(&of_namespace, &requests).await?;
    let _first = plant(other, IN_OTHER_NAMESPACE).await?;
    is_there(asked, IN_OTHER_NAMESPACE).await;
    assert_same(&before, &responses(&of_namespace, &requests).await?);

    let before = responses(&of_group, &requests).await?;
    let _second = plant(other, IN_OTHER_GROUP).await?;
    is_there(asked, IN_OTHER_GROUP).await;
    assert_same(&before, &responses(&of_group, &requests).await?);

    // A user sees who subscribes to a service of the user, but not what else that client does.
    let _neighbour = caller(other, "neighbour", IN_OTHER_NAMESPACE, OWN).await?;
    let with_neighbour = responses(&of_group, &requests).await?;
    assert!(with_neighbour["subscribers?"].contains("neighbour"));
    for (path, response) in &with_neighbour {
        assert!(
            !response.contains(SECRET) || path.contains(SECRET),
            "{path}: {response}"
        );
    }

    // The requests do find what a user may see.
    let shown = responses(&of_namespace, &requests).await?;
    for path in [
        "services",
        "instances",
        "overrides",
        "subscribers",
        "clients",
        "graph",
        "search",
        "events",
        "why",
        "proposals",
        "configurations",
    ] {
        let mut of_path = shown
            .iter()
            .filter(|(request, _)| request.starts_with(&format!("{path}?")) && !request.contains(SECRET));
        assert!(
            of_path.any(|(_, response)| response.contains(IN_OTHER_GROUP[2])),
            "{path}"
        );
    }

    let last = json!({"content": "the end", "baseVersion": "0"});
    Api::of(other)
        .put("configuration?namespace=own&name=the-last-event", last)
        .await?;
    let mut streamed = String::new();
    while !streamed.contains("the-last-event") {
        let chunk = tokio::time::timeout(deadline(3 * SOON), stream.chunk()).await??;
        streamed += &String::from_utf8_lossy(&chunk.context("the stream has ended")?);
    }
    assert!(!streamed.contains(SECRET), "{streamed}");
    Ok(())
}
