//! No write passes a rule. The routes come from the OpenAPI documents of the node, and the gRPC request types from their table,
//! so a new one fails here until it has a case, or is known to change no configuration.

use anyhow::{Context, Result, anyhow, ensure};
use cluster_tests::skills::{release, skill, upload, with_file};
use cluster_tests::{Cluster, Node};
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};

use super::{CONFIGURATION, change, listener, start};
use crate::api::Api;
use crate::visibility::signed;

const REFUSAL: &str = "the rule *:*:config/* asks for a review";
const GROUP: &str = "DEFAULT_GROUP";
const REQUEST_TYPES: &str = include_str!("../../../../crates/wire/src/grpc/payload.rs");

/// The subjects of Nacos routes that are no configurations.
const OTHER_SUBJECTS: [&str; 6] = ["service", "services", "namespace", "cluster", "users", "public"];
/// The ends of Nacos routes that register an instance, or only confirm something.
const HARMLESS_PATHS: [&str; 3] = ["/mcp/endpoints", "/skills/publish", "/skills/scope"];
/// Native calls that a writer of configurations may make, and that publish nothing unreviewed.
const HARMLESS_CALLS: [&str; 16] = [
    "POST changes/take-over",
    "PUT configurations/baselines",
    "POST configuration/changed-keys",
    "POST configuration/check",
    "POST configurations/unpack",
    "POST configuration/merge",
    "POST configuration/take-over",
    "POST lists",
    "POST proposal",
    "DELETE proposal",
    "POST proposal/approve",
    "POST proposal/reject",
    "POST rollout/check",
    "POST rollout/preview",
    "PUT rollout",
    "DELETE rollout",
];
/// The gRPC requests that change no configuration.
const HARMLESS_TYPES: &str = "ServerCheck HealthCheck Instance BatchInstance PersistentInstance ServiceQuery ServiceList \
    SubscribeService NamingFuzzyWatch ConfigQuery ConfigBatchListen ConfigFuzzyWatch QueryPrompt QueryMcpServer McpServerEndpoint \
    QueryAgentCard AgentEndpoint BatchAgentEndpoint";

/// What counts both as the specification of an MCP server and as the card of an agent.
fn ai_resource(name: &str) -> Value {
    json!({"name": name, "version": "1", "protocol": "stdio", "protocolVersion": "1", "preferredTransport": "t", "url": "u"})
}

fn with_ai_resource(request: RequestBuilder, name: &str) -> RequestBuilder {
    let text = &*ai_resource(name).to_string();
    request.query(&[
        ("mcpName", name),
        ("agentName", name),
        ("serverSpecification", text),
        ("agentCard", text),
    ])
}

/// The prompt `old` with two versions and a label. The skill `old` has one that is offline, one that is online, and a draft.
async fn plant_artifacts(node: &Node, admin: &Api) -> Result<()> {
    let http = node.operator();
    for text in ["1", "2"] {
        admin
            .post("ai/prompt?name=old", json!({"template": text}))
            .await?;
        release(&http, "old", text.as_bytes()).await?;
    }
    admin
        .put(
            "ai/artifact/label?name=old&label=stable",
            json!({"version": "0.0.1"}),
        )
        .await?;
    http.call("POST /nacos/v3/admin/ai/skills/offline?skillName=old&version=0.0.1")
        .await?
        .json()?;
    http.send(upload(&http, "", &skill("old", b"3")?))
        .await?
        .json()
        .map(drop)
}

/// A call that would change what [`plant_artifacts`] has made.
fn with_artifact(request: RequestBuilder, path: &str) -> Result<RequestBuilder> {
    let version = match path.rsplit('/').next() {
        Some("upload") => return Ok(with_file(request, &skill("new", b"")?)),
        Some("online") => "0.0.1",
        Some("offline" | "label") => "0.0.2",
        Some("submit" | "force-publish") => "0.0.3",
        _ => "",
    };
    let names = [
        ("promptKey", "old"),
        ("skillName", "old"),
        ("version", version),
        ("label", "stable"),
    ];
    let values = [
        ("template", "new"),
        ("bizTags", "new"),
        ("labels", r#"{"a":"0.0.2"}"#),
    ];
    Ok(request.query(&names).query(&values))
}

/// What the writes refer to.
struct Planted {
    /// The first version of the configuration, which is also its id.
    first: String,
    present: String,
    /// The version of `lone`, which has only a gray release. To withdraw or undo that would remove it.
    lone: String,
    /// A change of `back` that has gone back to its first content. Rules hold for taking that back.
    undone: String,
    /// An export of the first version.
    zip: Vec<u8>,
}

async fn plant(admin: &Api) -> Result<Planted> {
    let version = |of: Value| of["version"].as_str().map(str::to_owned).context("no version");
    let first = version(admin.get(CONFIGURATION).await?)?;
    let zip = admin
        .request(Method::GET, "configurations/export")
        .send()
        .await?
        .bytes()
        .await?
        .to_vec();
    admin.put(CONFIGURATION, change(admin, "a: 2").await?).await?;
    let present = version(admin.put(CONFIGURATION, change(admin, "a: 3").await?).await?)?;
    let gray = json!({"content": "x", "baseVersion": "0", "ips": ["10.0.0.1"]});
    let lone = version(admin.put("configuration/gray?name=lone", gray).await?)?;
    let mut undone = "0".to_owned();
    for content in ["1", "2", "1"] {
        undone = version(
            admin
                .put(
                    "configuration?name=back",
                    json!({"content": content, "baseVersion": undone}),
                )
                .await?,
        )?;
    }
    Ok(Planted {
        undone,
        first,
        present,
        lone,
        zip,
    })
}

/// Method, path and description of each operation in an OpenAPI document.
fn operations(document: &Value) -> impl Iterator<Item = (String, &str, &Value)> {
    document["paths"]
        .as_object()
        .into_iter()
        .flatten()
        .flat_map(|(path, item)| {
            let methods = item.as_object().into_iter().flatten();
            methods.map(move |(method, operation)| (method.to_uppercase(), path.as_str(), operation))
        })
}

/// A transfer may report on each configuration with the status 200.
async fn is_refused(call: &str, request: RequestBuilder) -> Result<()> {
    let response = request.send().await?;
    let (status, text) = (response.status(), response.text().await?);
    let is_report = status == 200 && (call.contains("import") || call.contains("clone"));
    ensure!(
        (status == 403 || is_report) && text.contains(REFUSAL),
        "{call}: {status} {text}"
    );
    Ok(())
}

fn nacos_request(node: &Node, method: &str, path: &str, planted: &Planted) -> Result<RequestBuilder> {
    let context = if path.starts_with("/rollcall") {
        ""
    } else {
        "/nacos"
    };
    let is_of_gray = ["beta", "undo", "promote"].iter().any(|word| path.contains(word));
    let name = if is_of_gray { "lone" } else { "c.yaml" };
    let request = node
        .operator()
        .request(method.parse()?, &format!("{context}{path}"))
        .query(&[
            ("dataId", name),
            ("group", GROUP),
            ("groupName", GROUP),
            ("content", "a: 4"),
            ("desc", "new"),
            ("ids", &planted.first),
            ("policy", "OVERWRITE"),
        ]);
    Ok(match path {
        "/rollcall/configurations/import" => {
            request.json(&json!({"items": [{"group": GROUP, "dataId": "new", "content": "x"}]}))
        }
        "/rollcall/configurations/promote" => request.query(&[("beta", true)]),
        _ if path.contains("/ai/prompt") || path.contains("/ai/skills") => with_artifact(request, path)?,
        _ if path.contains("/ai/") => with_ai_resource(request, if method == "POST" { "new" } else { "old" }),
        _ if path.contains("clone") => request
            .query(&[("namespaceId", "public")])
            .json(&json!([{"id": planted.first, "dataId": "copy"}])),
        _ if path.contains("import") => with_file(request, &planted.zip),
        _ => request,
    })
}

async fn nacos_routes(node: &Node, planted: &Planted) -> Result<Vec<Result<()>>> {
    let (document, mut results) = (node.operator().get_json("/nacos/openapi.json").await?, Vec::new());
    for (method, path, operation) in operations(&document) {
        let listed = |field: &str| {
            operation[field]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(Value::as_str)
        };
        if !listed("x-rollcall-verb").any(|verb| matches!(verb, "write" | "remove"))
            || listed("x-rollcall-subjects").all(|subject| OTHER_SUBJECTS.contains(&subject))
            || HARMLESS_PATHS.iter().any(|end| path.ends_with(end))
        {
            continue;
        }
        let variants = match (method.as_str(), path) {
            ("POST", "/v1/cs/configs") => &["", "?tag=blue", "?import=true", "?clone=true"][..],
            ("DELETE", "/v1/cs/configs") => &["", "?beta=true", "?delType=ids"],
            _ => &[""],
        };
        for path in variants.iter().map(|variant| format!("{path}{variant}")) {
            results.push(
                is_refused(
                    &format!("{method} {path}"),
                    nacos_request(node, &method, &path, planted)?,
                )
                .await,
            );
        }
    }
    Ok(results)
}

async fn native_routes(writer: &Api, planted: &Planted) -> Result<Vec<Result<()>>> {
    let Planted {
        undone,
        first,
        present,
        lone,
        zip,
    } = planted;
    let (document, mut results) = (writer.get("openapi.json").await?, Vec::new());
    for (method, path, operation) in operations(&document) {
        let path = path.trim_start_matches("/rollcall/v1/");
        let (call, method) = (format!("{method} {path}"), method.parse::<Method>()?);
        if method == Method::GET || path.starts_with("session") || HARMLESS_CALLS.contains(&call.as_str()) {
            continue;
        }
        let with = |query: &str| writer.request(method.clone(), &format!("{path}?{query}"));
        let request = match call.as_str() {
            "PUT configuration" | "POST rollout" => with("name=c.yaml").json(&change(writer, "a: 4").await?),
            "DELETE ai/resource" | "DELETE ai/artifact" => with("name=old"),
            "POST changes" => {
                let items = [("c.yaml", present.as_str()), ("new", "0")]
                    .map(|(name, base)| json!({"name": name, "content": "a: 4", "baseVersion": base}));
                with("").json(&json!({"items": items}))
            }

            "POST change/undo" => with(&format!("id={undone}")).json(&json!({})),
            "DELETE ai/artifact/label" => with("name=old&label=stable"),
            "PUT ai/artifact/label" => with("name=old&label=stable").json(&json!({"version": "0.0.2"})),
            "POST ai/prompt" => with("name=old").json(&json!({"template": "new"})),
            "DELETE configuration" => with(&format!("name=c.yaml&baseVersion={present}")),
            "POST configuration/restore" => {
                with("name=c.yaml").json(&json!({"version": first, "baseVersion": present}))
            }
            "PUT configuration/gray" => {
                with("name=c.yaml&tag=t").json(&json!({"content": "a: 4", "baseVersion": "0"}))
            }
            "POST configuration/undo" => with("name=lone"),
            "DELETE configuration/gray" => with(&format!("name=lone&baseVersion={lone}")),
            "POST configuration/gray/promote" => {
                with("name=lone").json(&json!({"grayVersion": lone, "baseVersion": "0"}))
            }
            "POST configurations/import" => with("policy=overwrite").body(zip.clone()),
            "POST configurations/clone" => {
                with("").json(&json!({"items": [{"from": {"name": "c.yaml"}, "name": "copy"}]}))
            }
            _ => {
                let text = with(&required_parameters(operation)).send().await?.text().await?;
                if !text.contains("this call needs") {
                    results.push(Err(anyhow!("{call} needs a case: {text}")));
                }
                continue;
            }
        };
        results.push(is_refused(&call, request).await);
    }
    Ok(results)
}

fn required_parameters(operation: &Value) -> String {
    let all = operation["parameters"].as_array().into_iter().flatten();
    let pair = |parameter: &Value| {
        let schema = &parameter["schema"];
        let listed = [
            &schema["enum"][0],
            &schema["oneOf"][0]["const"],
            &schema["oneOf"][0]["enum"][0],
        ];
        let value = listed.into_iter().find_map(Value::as_str).unwrap_or("1");
        Some(format!("{}={value}&", parameter["name"].as_str()?))
    };
    all.filter(|parameter| parameter["required"] == true)
        .filter_map(pair)
        .collect()
}

async fn request_types(node: &Node) -> Result<Vec<Result<()>>> {
    let (client, mut results) = (node.client().await?, Vec::new());
    let types = REQUEST_TYPES
        .lines()
        .filter_map(|line| line.split_once("=> \"")?.1.strip_suffix("Request\","));
    for kind in types.filter(|kind| !HARMLESS_TYPES.split(' ').any(|harmless| harmless == *kind)) {
        let body = json!({
            "dataId": "c.yaml", "group": GROUP, "content": "a: 4",
            "serverSpecification": ai_resource("new"), "agentCard": ai_resource("new"),
        });
        let answer = client
            .send(&format!("{kind}Request"), &signed(node, body)?)
            .await?;
        let is_refused = answer.error_code() == 403 && answer.message().contains(REFUSAL);
        results.push(
            is_refused
                .then_some(())
                .with_context(|| format!("{kind}: {answer:?}")),
        );
    }
    Ok(results)
}

#[tokio::test]
async fn every_route_and_request_type_that_writes_a_configuration_meets_the_rule() -> Result<()> {
    let (cluster, admin) = start(Cluster::builder(1)).await?;
    let (node, planted) = (cluster.node(0), plant(&admin).await?);
    for path in ["/nacos/v3/admin/ai/mcp", "/nacos/v3/admin/ai/a2a"] {
        with_ai_resource(node.operator().request(Method::POST, path), "old")
            .send()
            .await?
            .error_for_status()?;
    }
    plant_artifacts(node, &admin).await?;
    let _listener = listener(node).await?;
    let writer = Api::anonymous(node).with_token(
        &node
            .operator()
            .add_user("writer", &[("*:*:config/*", "rw"), ("*:*:ai/*", "rw")])
            .await?,
    );
    admin.put("rule?pattern=*", json!({"review": true})).await?;
    let (before, mut faults) = (admin.all("configurations").await?, Vec::new());
    let changes = admin.all("audit?verdict=done").await?;
    for (results, at_least) in [
        (nacos_routes(node, &planted).await?, 41),
        (native_routes(&writer, &planted).await?, 16),
        (request_types(node).await?, 2),
    ] {
        assert!(
            results.len() >= at_least,
            "only {} of {at_least} writes were found",
            results.len()
        );
        faults.extend(
            results
                .into_iter()
                .filter_map(Result::err)
                .map(|fault| fault.to_string()),
        );
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert_eq!(admin.all("configurations").await?, before);
    // Only as refusals do the attempts stay out of the files with the changes.
    assert_eq!(admin.all("audit?verdict=failed").await?, Vec::<Value>::new());
    let mut done = admin.all("audit?verdict=done").await?;
    done.retain(|entry| !changes.contains(entry));
    assert_eq!(done, Vec::<Value>::new());
    let refused = admin.all("audit?verdict=refused&who=writer").await?;
    assert!(
        refused.iter().any(|entry| entry["reason"] == "forbidden"),
        "{refused:?}"
    );
    Ok(())
}
