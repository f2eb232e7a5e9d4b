//! Official SDKs and tools with MCP servers, agents, prompts and skills, on three nodes.

mod prompts_and_skills;

use anyhow::Result;
use cluster_tests::Cluster;

use super::{command_of, scenarios};

/// Runs a program, which may log in as `robot`. Exactly these scenarios must pass.
async fn pass(name: &'static str, has_login: bool, wanted: &[&str]) -> Result<()> {
    let command = tokio::task::spawn_blocking(|| command_of(name)).await??;
    let builder = Cluster::builder(3);
    let cluster = if has_login { builder.with_login() } else { builder }
        .start()
        .await;
    cluster.all_vote().await;
    let rights = [("public:*:ai/*", "rw"), ("public:DEFAULT_GROUP:naming/*", "rw")];
    cluster.node(0).operator().add_user("robot", &rights).await?;
    let passed = scenarios(name, &command, &cluster).await?;
    assert_eq!(passed, wanted.iter().map(|&name| name.to_owned()).collect());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_python_sdks_manage_servers_and_agents() -> Result<()> {
    pass(
        "python-ai",
        true,
        &["mcp", "mcp_admin", "agent", "agent_admin", "prompt", "restart"],
    )
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_router_finds_and_calls_a_server_that_has_registered_itself() -> Result<()> {
    pass("mcp-router", true, &["router"]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdks_manage_servers_and_agents() -> Result<()> {
    pass("java-ai", true, &["mcp", "agent"]).await?;
    pass("java-admin-ai", true, &["mcp", "agent", "prompt", "skill"]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_go_sdk_reads_servers_as_higress_does() -> Result<()> {
    pass("go-gateway", false, &["gateway"]).await
}
