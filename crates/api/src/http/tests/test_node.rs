//! A single node without ports, for the tests of this crate and of the native API.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use http::header::CONNECTION;
use http::{HeaderValue, Request, Version};
use http_body_util::{BodyExt, Full};
use rollcall_api::http::app::{HttpApp, HttpSettings};
use rollcall_api::http::request::cors_and_csrf::BrowserPolicy;
use rollcall_app::auth::changes;
use rollcall_consensus::parts::users::{Change, Grant, Row, User};
use rollcall_core::Millis;
use rollcall_node::{Login, Node, NodeConfig, OperatorAccess, OperatorToken};
use rollcall_platform::clock::Clock;
use rollcall_platform::log::levels::LogLevels;
use rollcall_runtime::executor::Executor;
use rollcall_users::jwt::{Claims, TokenKey, Tokens};
use serde_json::{Value, json};

pub(crate) const BODY_MAX: usize = 64;

/// A single node that is ready.
pub(crate) fn app() -> HttpApp {
    app_with(|_| {})
}

/// A single node that is ready, with other settings.
pub(crate) fn app_with(change: impl FnOnce(&mut NodeConfig)) -> HttpApp {
    let address = "127.0.0.1:8848";
    let clock = Clock::start_at(Millis(1_700_000_000_000));
    let mut config = NodeConfig::new(address, &[address], 1);
    config.busy_after = Millis(200);
    change(&mut config);
    let exec = Executor::new(Arc::new(Node::new(config, 1, clock.now())), clock, None);
    exec.with_node(|node, turn| node.tick(turn));
    app_over(exec)
}

/// The HTTP service of this node.
pub(crate) fn app_over(exec: Executor) -> HttpApp {
    let settings = HttpSettings {
        context_path: "/nacos".into(),
        console_context_path: "/console".into(),
        has_web_console: true,
        body_limit: BODY_MAX,
        metadata_limit: 1024,
        cluster_name: "rollcall".into(),
        main_port: 8848,
        log_levels: Arc::new(LogLevels::new("info", |_| Ok(()))),
        browser_rules: BrowserPolicy::default(),
        native_api: super::NATIVE_API,
    };
    HttpApp::new(rollcall_app::application::Application::alone(exec), settings)
}

pub(crate) const TOKEN: &str = "0123456789abcdef";

/// A node that other machines reach, so that operators need the token.
pub(crate) fn guarded() -> HttpApp {
    app_with(|config| config.operators = OperatorAccess::Token(OperatorToken::new(TOKEN)))
}

/// Callers with a valid token, each with its role.
pub(crate) const USERS: [(&str, &str); 6] = [
    ("other", "other"),
    ("reader", "reader"),
    ("writer", "writer"),
    ("viewer", "ROLE_VIEWER"),
    ("operator", "ROLE_OPERATOR"),
    ("admin", "ROLE_ADMIN"),
];

/// A node with logins, and each caller with its token.
pub(crate) fn with_logins() -> (HttpApp, Vec<(&'static str, String)>) {
    let app = app_with(|config| (config.login, config.operators) = (Login::On, OperatorAccess::Closed));
    let user = |(name, role): (&str, &str)| User {
        name: name.into(),
        roles: [role.into()].into(),
        not_before: 5,
        ..User::default()
    };
    let grants = [
        ("other", "prod:*:*", "rw"),
        ("reader", "dev:*:*", "r"),
        ("writer", "dev:*:*", "w"),
    ];
    let grants = grants.map(|(role, resource, action)| Grant {
        role: role.into(),
        resource: resource.into(),
        action: action.into(),
    });
    let mut rows = vec![
        Row::TokenKeys(vec![changes::new_key().unwrap()]),
        Row::User(User {
            is_locked: true,
            ..user(("locked", "ROLE_ADMIN"))
        }),
    ];
    rows.extend(USERS.map(user).map(Row::User));
    rows.extend(grants.map(|grant| Row::Grant(grant, 0)));
    for row in rows {
        app.users().apply_change(Change {
            key: row.key(),
            now: Some(row),
        });
    }
    app.users().trust();

    let claims = |name: &str| Claims {
        sub: name.into(),
        exp: u64::MAX,
        since: Some(5),
        id: None,
        serial: None,
    };
    let sign = |claims| app.users().directory().tokens.sign(&claims).unwrap();
    let stranger = Tokens::new(vec![TokenKey::read(&changes::new_key().unwrap().0).unwrap()]);
    let unsigned = [json!({"alg": "none"}), json!(claims("admin"))]
        .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()) + ".");
    let mut callers = vec![
        ("nobody", String::new()),
        (
            "expired",
            sign(Claims {
                exp: 1,
                ..claims("admin")
            }),
        ),
        (
            "revoked",
            sign(Claims {
                since: Some(4),
                ..claims("admin")
            }),
        ),
        (
            "revoked, of Nacos",
            sign(Claims {
                since: None,
                ..claims("admin")
            }),
        ),
        ("forged", stranger.sign(&claims("admin")).unwrap()),
        ("unsigned", unsigned.concat()),
        ("locked", sign(claims("locked"))),
        ("removed", sign(claims("removed"))),
    ];
    callers.extend(USERS.map(|(name, _)| (name, sign(claims(name)))));
    (app, callers)
}

pub(crate) fn expected(
    allowed: Option<&'static str>,
    callers: &[(&'static str, String)],
) -> Vec<&'static str> {
    allowed.map_or_else(
        || callers.iter().map(|(name, _)| *name).collect(),
        |names| names.split(' ').collect(),
    )
}

/// Sends a request. Returns the status, the header `Connection` and the body of the answer.
pub(crate) async fn send(
    app: &HttpApp,
    method: &str,
    path: &str,
    version: Version,
    body: &'static [u8],
) -> (u16, Option<HeaderValue>, String) {
    let request = Request::builder()
        .method(method)
        .uri(path)
        .version(version)
        .body(Full::new(Bytes::from_static(body)))
        .unwrap();
    let response = app.answer(request).await;
    let (status, connection) = (
        response.status().as_u16(),
        response.headers().get(CONNECTION).cloned(),
    );
    let body = response.into_body().collect().await.unwrap().to_bytes();
    (status, connection, String::from_utf8(body.to_vec()).unwrap())
}

/// Sends a request without a body. Returns the status, and the body as JSON, or as text if it is not JSON.
pub(crate) async fn call(app: &HttpApp, method: &str, path: &str) -> (u16, Value) {
    let (status, _, body) = send(app, method, path, Version::HTTP_11, b"").await;
    (status, serde_json::from_str(&body).unwrap_or(Value::String(body)))
}
