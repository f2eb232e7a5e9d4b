//! The first administrator, and the steps before clients must log in.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::users::{ADMIN_PASSWORD, TOKEN_FILE};
use cluster_tests::{Cluster, eventually};

use crate::users::{READ, WRITE, gets};

const SWITCH: &str = "PUT /nacos/v2/ns/operator/switches?entry=pushEnabled&value=true";

#[tokio::test]
async fn only_the_reader_of_the_log_creates_the_first_administrator_and_only_once() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--auth", "on").start().await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    http.log_in("nacos", "nacos").await?.with_status(403)?;
    let create = format!("POST /nacos/v3/auth/user/admin?password={ADMIN_PASSWORD}");
    http.call(&create).await?.with_status(403)?;
    let reader = http.with_token(&node.setup_secret().await?);
    for other in [READ, SWITCH, "GET /rollcall/users"] {
        reader.call(other).await?.with_status(403)?;
    }
    assert_eq!(reader.call(&create).await?.json()?["code"], 0);
    assert_eq!(reader.call(&format!("{create}2")).await?.json()?["code"], 409);

    let administrator = http.with_token(&http.token_of("nacos").await?);
    node.restart();
    node.ready().await;
    administrator.call(SWITCH).await?.with_status(200)?;
    for caller in [&reader, &http] {
        // As install scripts do at each run.
        assert_eq!(caller.call(&format!("{create}3")).await?.json()?["code"], 409);
    }
    http.token_of("nacos").await?;
    assert_eq!(node.log().matches("setup_secret=").count(), 1);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn with_warn_clients_are_served_and_named_and_operators_still_need_their_role() -> Result<()> {
    let cluster = Cluster::builder(1)
        .flag("--auth", "warn")
        .flag("--operator-token-file", TOKEN_FILE)
        .start()
        .await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    node.setup_secret().await?;
    let reader = http.with_token(&node.operator().add_user("reader", &[("dev:*:*", "r")]).await?);
    for (caller, request) in [(&http, READ), (&reader, READ), (&reader, WRITE)] {
        caller.call(request).await?.with_status(200)?;
    }
    assert_eq!(http.metric("rollcall_auth_would_refuse_total").await?, 2.0);
    eventually("the log names the user and the service", SOON, || async {
        let parts = [
            "would be refused",
            "user reader",
            "dev:DEFAULT_GROUP:naming/orders",
        ];
        ensure!(
            node.log()
                .lines()
                .any(|line| parts.iter().all(|part| line.contains(part)))
        );
        Ok(())
    })
    .await;

    reader.call(SWITCH).await?.with_status(403)?;
    node.operator()
        .call("POST /rollcall/roles?username=reader&role=ROLE_OPERATOR")
        .await?
        .ok()?;
    gets(&reader, SWITCH, 200).await;
    for caller in [&http, &reader] {
        caller
            .call("GET /nacos/v3/auth/user/list")
            .await?
            .with_status(403)?;
    }
    Ok(())
}
