//! Logins that a client should try again, or at another node.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::users::ADMIN_PASSWORD;
use cluster_tests::{Cluster, LinkState, eventually};
use serde_json::Value;

use super::gets;

const V1: [&str; 2] = ["v1/auth/login", "v1/auth/users/login"];
const V3: &str = "v3/auth/user/login";

fn login(path: &str, password: &str) -> String {
    format!("POST /nacos/{path}?username=nacos&password={password}")
}

fn has_message(body: &str) -> bool {
    serde_json::from_str::<Value>(body).is_ok_and(|body| body["message"].is_string())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_node_without_lists_refuses_the_logins_of_clients_but_not_of_operators() -> Result<()> {
    let builder = Cluster::builder(3).proxied().with_login();
    let cluster = builder
        .flag("--gate-limit", "5m")
        .flag("--probe-misses", "300")
        .start()
        .await;
    let node = cluster.node(0);
    let http = node.http();
    gets(&http, &login(V1[0], ADMIN_PASSWORD), 200).await;
    cluster.all_vote().await;
    node.kill();
    cluster.links().set_around(1, LinkState::Paused);
    node.start();

    gets(&http, &login(V3, ADMIN_PASSWORD), 200).await;
    for path in V1 {
        let reply = http.call(&login(path, ADMIN_PASSWORD)).await?.with_status(503)?;
        ensure!(has_message(&reply.text), "{reply:?}");
    }
    cluster.links().heal();
    node.ready().await;
    gets(&http, &login(V1[0], ADMIN_PASSWORD), 200).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_login_that_comes_too_early_gets_a_json_object() {
    let cluster = Cluster::builder(1).with_login().start().await;
    let http = cluster.node(0).http();
    for path in [V1[0], V1[1], V3] {
        let reply = eventually("wrong passwords are delayed", SOON, || async {
            let guess = login(path, &fastrand::u64(..).to_string());
            http.call(&guess).await?.with_status(429)
        })
        .await;
        assert!(has_message(&reply.text), "{reply:?}");
    }
}
