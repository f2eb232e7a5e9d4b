//! Specifications of MCP servers and cards of agents that are deep, huge, or large only in memory.

use anyhow::{Context, Result, ensure};
use cluster_tests::connection::payload_of_text;
use cluster_tests::{Cluster, attack};
use reqwest::Method;
use serde_json::json;

use crate::MIB;

/// Documents with a good name, each with the limit that it breaks.
fn documents() -> [(String, &'static str); 3] {
    let with = |value: String| format!(r#"{{"version":"1","x":{value},"name":"a"}}"#);
    [
        (with("[".repeat(200_000) + &"]".repeat(200_000)), "64 levels"),
        (
            with(format!("[{}0]", r#"{"a":0},"#.repeat(300_000))),
            "100000 values",
        ),
        (with(format!("\"{}\"", "x".repeat(5 << 20))), "4194304 bytes"),
    ]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn documents_past_a_limit_are_refused_without_becoming_trees() -> Result<()> {
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let (node, documents) = (cluster.node(0), documents());
    let (http, client) = (node.http(), node.client().await?);
    attack(node, 96 * MIB, async || {
        for (kind, path, field) in [
            ("ReleaseMcpServerRequest", "mcp", "serverSpecification"),
            ("ReleaseAgentCardRequest", "a2a", "agentCard"),
        ] {
            for (document, rule) in &documents {
                let request = payload_of_text(kind, format!(r#"{{"{field}":{document}}}"#));
                let answer = client
                    .connection()
                    .call(request)
                    .await?
                    .refused(400)
                    .context(kind)?;
                ensure!(answer.message().contains(rule), "{answer:?}");
                let form = vec![(field.to_owned(), document.clone())];
                let reply = http
                    .form(Method::POST, &format!("/nacos/v3/admin/ai/{path}"), &form)
                    .await?;
                reply.refused(400, rule).context(path)?;
            }
        }
        Ok(())
    })
    .await?;
    let stored = http.get_json("/rollcall/v1/configurations").await?;
    ensure!(stored["items"] == json!([]), "{stored}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn huge_names_and_versions_get_a_short_refusal() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let (client, huge) = (cluster.node(0).client().await?, "x".repeat(1 << 20));
    attack(cluster.node(0), 48 * MIB, async || {
        for kind in ["QueryMcpServer", "QueryAgentCard", "McpServerEndpoint", "AgentEndpoint"] {
            for (name, version) in [(huge.as_str(), "1"), ("a", &huge)] {
                let body = json!({
                    "mcpName": name, "agentName": name, "version": version, "type": "registerEndpoint",
                    "address": "127.0.0.1", "port": 80, "endpoint": {"address": "127.0.0.1", "port": 80, "version": version},
                });
                let answer = client.send(&format!("{kind}Request"), &body).await?;
                let (code, n_bytes) = (answer.error_code(), answer.message().len());
                ensure!(code == 400 && n_bytes < 200, "{kind}: {code} with {n_bytes} bytes");
            }
        }
        Ok(())
    })
    .await
}
