//! Tries each row with each kind of caller. A new one is tried without a change here.

use super::rows::{Kind, calls};
use super::test_node::{TOKEN, USERS, expected, guarded, with_logins};

/// Native calls that need both rights, so that neither the reader nor the writer may make them.
const READ_AND_WRITE: [&str; 3] = [
    "POST /rollcall/v1/proposal/reject?",
    "POST /rollcall/v1/rollout?",
    "DELETE /rollcall/v1/rollout?",
];

#[tokio::test]
async fn every_native_call_that_operates_needs_the_token_and_no_other_does() {
    for call in calls() {
        let (app, operates) = (guarded(), call.operates || call.kind == Kind::Users);
        for wrong in [None, Some("Bearer 0123456789abcdeg")] {
            let (status, error) = call.send(&app, wrong).await;
            assert_eq!(status == 401, operates, "{call} with {wrong:?}: {status} {error}");
        }
        let (status, error) = call.send(&app, Some(&format!("Bearer {TOKEN}"))).await;
        assert!(![401, 403, 500].contains(&status), "{call}: {status} {error}");
    }
}

#[tokio::test]
async fn each_native_row_serves_those_who_have_the_right_and_nobody_else() {
    let ((app, callers), mut wrong) = (with_logins(), Vec::new());
    for call in calls() {
        let allowed = match (call.kind, call.reads) {
            (Kind::Public, _) => None,
            (Kind::Users | Kind::Secrets, _) => Some("admin"),
            _ if call.operates || READ_AND_WRITE.iter().any(|it| call.to_string().starts_with(it)) => {
                Some("operator admin")
            }
            (Kind::Data, true) => Some("reader viewer operator admin"),
            (Kind::Data, false) => Some("writer operator admin"),
            // The handler filters. The tests with real nodes look for what it lets through.
            (Kind::AllData, true) => Some("other reader viewer operator admin"),
            (Kind::AllData, false) => Some("other writer operator admin"),
            (Kind::Namespaces, true) => Some("other reader writer viewer operator admin"),
            (Kind::Namespace, true) => Some("reader writer viewer operator admin"),
            (Kind::Cluster, true) => Some("viewer operator admin"),
            (Kind::Cluster | Kind::Namespaces | Kind::Namespace, false) => Some("operator admin"),
        };
        let mut served = Vec::new();
        for (name, token) in &callers {
            let (status, error) = call.send(&app, Some(&format!("Bearer {token}"))).await;
            let is_known = USERS.iter().any(|(user, _)| user == name);
            match status {
                401 if !is_known => {}
                403 if is_known && error.contains("this call needs the ") => {}
                401 | 403 => wrong.push(format!("{call} refuses {name} with {status} {error}")),
                _ => served.push(*name),
            }
        }
        if served != expected(allowed, &callers) {
            wrong.push(format!("{call} serves {served:?}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
