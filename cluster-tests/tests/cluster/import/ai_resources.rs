//! `rollcall migrate`, with a mock that has the AI resources and the stale copies of Nacos 3.3.

use anyhow::Result;
use cluster_tests::command_line::rollcall;
use serde_json::{Value, json};

use crate::import::migrate::{page, says};
use crate::import::mock::{Mock, State, md5};
use crate::import::start;

const SKILLS: &str = "/v3/admin/ai/skills/list?dev";
const AGENTS: &str = "/v3/admin/ai/a2a/list?dev";

/// Has one agent, which is stored as configurations.
fn nacos() -> State {
    let manifest = json!({"namespaceId": "dev", "groupName": "agent", "dataId": "____:old_032one", "content": "{}", "md5": md5("{}")});
    let fixed = [
        ("/v3/admin/core/state", json!({"version": "3.3.0"})),
        (
            "/v3/admin/core/namespace/list",
            json!([{"namespace": "public"}, {"namespace": "dev"}]),
        ),
        ("/v3/admin/core/cluster/node/list", json!([])),
        ("/v3/auth/user/list", page(&[])),
        ("/v3/auth/role/list", page(&[])),
        ("/v3/auth/permission/list", page(&[])),
        ("/v3/admin/ns/service/list", page(&[])),
        ("/v3/admin/ns/ops/switches", json!({})),
        ("/v3/admin/cs/config", manifest.clone()),
        ("/v3/admin/cs/config/list", page(&[manifest])),
        ("/v3/admin/cs/config/list?public", page(&[])),
        ("/v3/admin/cs/config/beta", Value::Null),
        ("/v3/admin/cs/history/list", page(&[])),
        (AGENTS, page(&[json!({"name": "old one"})])),
    ];
    State {
        fixed: fixed.map(|(path, body)| (path, (200, body))).into(),
        ..State::with(Vec::new())
    }
}

#[tokio::test]
async fn a_check_names_the_ai_resources_that_stay_behind() -> Result<()> {
    let cluster = start(&[]).await;
    let mock = Mock::start(nacos()).await?;
    let url = mock.url("/nacos");
    let check = async || rollcall(cluster.node(0), &["migrate", "check", &url]).await;
    let respond = |path: &'static str, status: u16, items: &[Value]| {
        mock.state.lock().fixed.insert(path, (status, page(items)));
    };
    respond(SKILLS, 501, &[]);
    says(&check().await?, 0, &["All of it can come"])?;

    respond(SKILLS, 200, &[json!({"name": "translate"})]);
    respond(AGENTS, 200, &[json!({"name": "old one"}), json!({"name": "new"})]);
    respond(
        "/v3/admin/ai/prompt/list?public",
        200,
        &[json!({"promptKey": "greeting"})],
    );
    respond(
        "/v3/admin/ai/agentspecs/list?public",
        200,
        &[json!({"name": "clerk"})],
    );
    let items = "others: skill dev translate agent dev new prompt public greeting agent spec public clerk";
    says(&check().await?, 1, &[items, "All else"])?;

    respond(SKILLS, 500, &[]);
    says(
        &check().await?,
        2,
        &["the skills of namespace dev", "agent dev new"],
    )
}

/// RP-2
#[tokio::test]
async fn the_copy_of_a_removed_configuration_is_not_counted() -> Result<()> {
    let row = |namespace, data_id| json!({"namespaceId": namespace, "groupName": "G", "dataId": data_id, "content": "new", "md5": md5("new")});
    let all = [row("", "changed"), row("public", "changed"), row("", "removed")];
    let mut state = nacos();
    state.fixed.extend([
        ("/v3/admin/cs/config/list?*", (200, page(&all))),
        ("/v3/admin/cs/config/list", (200, page(&[]))),
        ("/v3/admin/cs/config?changed", (200, row("public", "changed"))),
        (
            "/v3/admin/cs/config",
            (404, json!({"code": 20004, "message": "resource not found"})),
        ),
        (AGENTS, (200, page(&[]))),
    ]);
    let (cluster, mock) = (start(&[]).await, Mock::start(state).await?);
    for (command, count) in [("check", "configurations 1"), ("import", "configurations 1 1")] {
        says(
            &rollcall(cluster.node(0), &["migrate", command, &mock.url("/nacos")]).await?,
            0,
            &[count],
        )?;
    }
    Ok(())
}
