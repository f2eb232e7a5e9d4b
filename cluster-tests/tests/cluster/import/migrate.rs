//! `rollcall migrate check` and `import`, with a mock that responds in the forms of Nacos 2.5.1.

use anyhow::{Result, ensure};
use cluster_tests::command_line::{Printed, rollcall};
use cluster_tests::{Instance, Node, Service};
use serde_json::{Value, json};

use crate::import::dumps::{HASH, PASSWORD, can_log_in};
use crate::import::mock::{self, Mock, State, row};
use crate::import::{content, namespace_name, start};

const USERS: &str = "/v1/auth/users";
const ROLES: &str = "/v1/auth/roles";
const STATE: &str = "/v1/console/server/state";
const SERVICES: &str = "/v1/ns/catalog/services?public";
const DATABASES: &str = "/v1/ns/catalog/instances?G@@db";
const MEMBERS: &str = "/v1/core/cluster/nodes";

pub(super) fn page(items: &[Value]) -> Value {
    json!({"totalCount": items.len(), "pageItems": items})
}

fn role(user: &str, role: &str) -> Value {
    json!({"username": user, "role": role})
}

/// Two instances, of which the second is disabled.
fn instances(is_ephemeral: bool, weight: f64) -> Value {
    let list = [1, 2].map(|port| {
        json!({"ip": "127.0.0.1", "port": port, "clusterName": "east", "weight": weight, "healthy": true,
            "enabled": port == 1, "ephemeral": is_ephemeral, "metadata": {"区": "a&b=c"}})
    });
    json!({"count": 2, "list": list})
}

fn service(selector: Value, checker: Value) -> Value {
    json!({
        "service": {"protectThreshold": 0.3, "metadata": {"team": "shop"}, "selector": selector},
        "clusters": [{"name": "east", "healthChecker": checker, "defaultCheckPort": 81, "useIPPort4Check": false, "metadata": {}}],
    })
}

fn nacos() -> State {
    let mut gray = row("dev", "gray", "2");
    gray["beta"] = json!({"betaIps": "10.0.0.1"});
    let user = |name| json!({"username": name, "password": HASH});
    let permission = |resource| json!({"role": "shop", "resource": resource, "action": "r"});
    let entry = |(name, op)| json!({"id": "1", "opType": op, "publishType": "gray", "grayName": name});
    let connection = |source, app| {
        json!({"metaInfo": {"clientIp": "10.0.0.1", "appName": "-", "version": "Java:v2.4.3",
            "labels": {"source": source, "AppName": app}}})
    };
    let names = ["db", "web"].map(|name| json!({"name": name, "groupName": "G"}));
    let http = json!({"type": "HTTP", "path": "/up", "headers": "", "expectedResponseCode": 200});
    let fixed = [
        (STATE, json!({"version": "2.5.1", "auth_enabled": "true"})),
        (
            MEMBERS,
            json!({"code": 200, "data": [{"address": "127.0.0.1:1", "state": "UP"}]}),
        ),
        (
            "/v2/core/loader/current",
            json!({"1": connection("sdk", "cart\u{1b}[2J"), "2": connection("cluster", "member")}),
        ),
        (USERS, page(&["ann", "LDAP_eve"].map(user))),
        (ROLES, page(&[role("ann", "shop"), role("LDAP_eve", "shop")])),
        (
            "/v1/auth/permissions",
            page(&["dev:*:*", "public:*:*"].map(permission)),
        ),
        ("/v1/cs/history", page(&[])),
        (
            "/v1/cs/history?gray",
            page(&[("tag_old", "D  "), ("tag_new", "I  "), ("tag_old", "I  ")].map(entry)),
        ),
        (
            "/v1/ns/operator/switches",
            json!({"pushEnabled": true, "clientBeatInterval": 7000}),
        ),
        ("/v1/ns/service/names", json!({"META-INF/services": {}})),
        (
            "/v1/ns/service/subscribers",
            json!({"count": 1, "subscribers": [{"ip": "127.0.0.1", "app": "unknown", "agent": "Java:v1.4.1"}]}),
        ),
        ("/v1/ns/catalog/services", json!({"count": 0, "serviceList": []})),
        (SERVICES, json!({"count": 2, "serviceList": names})),
        (
            "/v1/ns/catalog/service?G@@db",
            service(json!({"type": "none"}), json!({"type": "NONE"})),
        ),
        (
            "/v1/ns/catalog/service?G@@web",
            service(json!({"type": "label", "expression": "x"}), http),
        ),
        (DATABASES, instances(false, 2.5)),
        ("/v1/ns/catalog/instances?G@@web", instances(true, 1.0)),
    ];
    State {
        namespaces: vec![("", "public"), ("dev", "Development")],
        fixed: fixed.map(|(path, body)| (path, (200, body))).into(),
        asks_for_login: true,
        ..State::with(vec![row("", "a", "1"), gray])
    }
}

async fn migrate(node: &Node, mock: &Mock, words: &[&str]) -> Result<Printed> {
    std::fs::write(node.dir().join("password"), mock::PASSWORD)?;
    let source = [
        &mock.url("/nacos"),
        "--user",
        "nacos",
        "--password-file",
        "password",
    ];
    rollcall(node, &[&["migrate"], words, &source].concat()).await
}

/// Checks the exit code, and the texts whatever the width of their blanks.
pub(super) fn says(printed: &Printed, code: i32, texts: &[&str]) -> Result<()> {
    let all = Vec::from_iter(
        printed
            .output
            .split_whitespace()
            .chain(printed.error.split_whitespace()),
    )
    .join(" ");
    let missing = texts.iter().find(|text| !all.contains(**text));
    ensure!(
        printed.code == code && missing.is_none(),
        "{printed:?} without {missing:?}"
    );
    ensure!(
        ![HASH, mock::PASSWORD, "\u{1b}"]
            .iter()
            .any(|text| all.contains(text)),
        "{printed:?}"
    );
    Ok(())
}

async fn databases(node: &Node) -> Result<Vec<Instance>> {
    Ok(node.http().list(&Service::new("db").group("G")).await?.hosts)
}

async fn who_can_read(node: &Node, namespace: &str) -> Result<String> {
    Ok(
        rollcall(node, &["who-can", "read", &format!("{namespace}:G:config/a")])
            .await?
            .output,
    )
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_check_counts_all_and_names_what_cannot_come() -> Result<()> {
    let mut state = nacos();
    state.rows.push(row("", "订单", "1"));
    let (cluster, mock) = (start(&[]).await, Mock::start(state).await?);
    let node = cluster.node(0);
    let expected = [
        "Nacos 2.5.1, with logins",
        "token.secret.key, or NACOS_AUTH_TOKEN) to token_keys, or restart them",
        "configurations 3",
        "gray releases 2",
        "persistent instances 2",
        "users 2",
        "Java:v2.4.3 1 web Java:v1.4.1 1",
        "configuration public G 订单: the data id",
        "dev G gray: beta dev G gray: tag_new",
        "public G web 127.0.0.1:2",
        "use clusters: public G web",
        "switches`: clientBeatInterval = 7000",
        "LDAP_eve",
    ];
    says(&migrate(node, &mock, &["check"]).await?, 1, &expected)?;
    let survey: Value = serde_json::from_str(&migrate(node, &mock, &["check", "--json"]).await?.output)?;
    ensure!(
        survey["clients"][1]["addresses"] == json!(["127.0.0.1"]),
        "{survey}"
    );
    ensure!(content(node, ["", "G", "a"]).await? == "404");

    let other = Mock::start(State::default()).await?;
    let members =
        [&mock, &other].map(|it| json!({"address": it.url("").replace("http://", ""), "state": "UP"}));
    mock.state.lock().fixed.insert(MEMBERS, (200, json!(members)));
    says(
        &migrate(node, &mock, &["check"]).await?,
        2,
        &["the clients of a node", "Java:v2.4.3"],
    )
}

#[tokio::test]
async fn an_import_brings_all_although_its_token_ends_and_can_be_repeated() -> Result<()> {
    let state = State {
        token_ends_at: Some(ROLES),
        ..nacos()
    };
    let (cluster, mock) = (start(&[]).await, Mock::start(state).await?);
    let node = cluster.node(0);
    let first = [
        "settings of clusters 2 2",
        "settings of services 2 2",
        "users 2 2",
        "gray: beta",
        "web 127.0.0.1:2",
    ];
    says(
        &migrate(node, &mock, &["import", "--for-bridge"]).await?,
        0,
        &first,
    )?;
    ensure!(databases(node).await?.is_empty() && content(node, ["", "G", "a"]).await? == "404");
    ensure!(can_log_in(node, "ann", PASSWORD).await? && !can_log_in(node, "LDAP_eve", PASSWORD).await?);
    ensure!(namespace_name(node, "dev").await? == "Development");
    // Settings must not turn a service into one for persistent instances.
    let web = Service::new("web").group("G");
    node.http()
        .register(&web, &Instance::at("127.0.0.1", 1).cluster("east"))
        .await?
        .ok()?;
    let web = node
        .http()
        .get_json("/nacos/v1/ns/service?serviceName=G@@web")
        .await?;
    ensure!(
        web["metadata"]["team"] == "shop" && web["clusters"][0]["healthChecker"]["path"] == "/up",
        "{web}"
    );

    says(
        &migrate(node, &mock, &["import"]).await?,
        0,
        &["configurations 2 2", "persistent instances 2 2"],
    )?;
    let enabled = Instance::at("127.0.0.1", 1).cluster("east").meta("区", "a&b=c");
    assert_eq!(databases(node).await?, [enabled.clone().weight(2.5)]);
    ensure!(content(node, ["dev", "G", "gray"]).await? == "2");

    mock.state
        .lock()
        .fixed
        .insert(DATABASES, (200, instances(false, 7.0)));
    node.http().eventually_publish("G", "a", "ours").await;
    let differences = [
        "differs here: instance public G db 127.0.0.1:1",
        "configurations 2 1",
        "left as it is: public G a",
    ];
    says(&migrate(node, &mock, &["import"]).await?, 1, &differences)?;
    says(&migrate(node, &mock, &["import", "--overwrite"]).await?, 0, &[])?;
    assert_eq!(databases(node).await?, [enabled.weight(7.0)]);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_service_whose_name_nacos_refuses_is_named_and_keeps_no_other_out() -> Result<()> {
    let mut state = nacos();
    let names = ["a b::1", "db"].map(|name| json!({"name": name, "groupName": "G"}));
    state
        .fixed
        .insert(SERVICES, (200, json!({"count": 2, "serviceList": names})));
    let refusal = json!({"message": "Param 'serviceName' is illegal"});
    state
        .fixed
        .insert("/v1/ns/catalog/service?G@@a b::1", (400, refusal));
    let (cluster, mock) = (start(&[]).await, Mock::start(state).await?);
    let node = cluster.node(0);
    for command in ["check", "import"] {
        let expected = ["service public G a b::1", "persistent instances 2"];
        says(&migrate(node, &mock, &[command]).await?, 1, &expected)?;
    }
    assert_eq!(databases(node).await?.len(), 1);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn nobody_gains_a_right_by_an_import() -> Result<()> {
    let mut state = nacos();
    state.fixed.insert(
        ROLES,
        (
            200,
            page(&["shop", "billing", "ROLE_OPERATOR"].map(|it| role("ann", it))),
        ),
    );
    let (cluster, mock) = (start(&[]).await, Mock::start(state).await?);
    let node = cluster.node(0);
    let run = async |line: &str| says(&rollcall(node, &Vec::from_iter(line.split(' '))).await?, 0, &[]);
    run("rights add billing public:*:* r").await?;
    run("tokens add robot --roles shop").await?;
    let refused = [
        "role billing: user ann would gain",
        "role shop: token robot",
        "missing here: role ROLE_OPERATOR of user ann",
    ];
    says(&migrate(node, &mock, &["import"]).await?, 1, &refused)?;
    ensure!(!who_can_read(node, "dev").await?.contains("robot"));
    ensure!(!who_can_read(node, "public").await?.contains("ann"));

    run("tokens remove robot").await?;
    run("users remove ann").await?;
    says(
        &migrate(node, &mock, &["import"]).await?,
        1,
        &["shop public:*:* r"],
    )?;
    ensure!(who_can_read(node, "dev").await?.contains("ann"));
    ensure!(!who_can_read(node, "public").await?.contains("ann"));
    Ok(())
}

#[tokio::test]
async fn a_source_that_cannot_be_read_whole_is_an_error_and_nothing_is_written() -> Result<()> {
    let (cluster, mock) = (start(&[]).await, Mock::start(nacos()).await?);
    let node = cluster.node(0);
    for (path, status, body, expected) in [
        (
            STATE,
            200,
            json!({"version": "2.1.2"}),
            "is Nacos 2.1.2, and this needs 2.2",
        ),
        (
            USERS,
            403,
            json!({"message": "authorization failed!"}),
            "denies /v1/auth/users",
        ),
        (USERS, 200, json!({}), "not as Nacos does"),
        (
            SERVICES,
            200,
            json!({"count": 2, "serviceList": []}),
            "shorter than its total",
        ),
        (
            SERVICES,
            200,
            json!({"count": 2_000_000, "serviceList": []}),
            "more than 1000000 items",
        ),
        (
            DATABASES,
            200,
            json!({"count": 2, "list": []}),
            "shorter than its total",
        ),
        (DATABASES, 404, Value::Null, "answers 404"),
        (
            "/v1/auth/login",
            500,
            json!({"message": mock::PASSWORD}),
            "the login of nacos is refused",
        ),
    ] {
        *mock.state.lock() = nacos();
        mock.state.lock().fixed.insert(path, (status, body));
        says(&migrate(node, &mock, &["import"]).await?, 1, &[expected])?;
    }
    ensure!(content(node, ["", "G", "a"]).await? == "404");
    rollcall(node, &["migrate", "import", node.http().base()])
        .await?
        .refused("is a node of Rollcall")
}
