//! Users of LDAP and OIDC while a cluster of the previous release is upgraded.

use anyhow::Result;
use cluster_tests::{Node, binary, earlier_release};
use serde_json::json;

use super::fake_directory::FakeDirectory;
use super::fake_provider::FakeProvider;
use super::steps::{PATIENCE, logs_in_as, stands_for};

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn users_keep_their_roles_and_their_ids_at_each_step() -> Result<()> {
    let (directory, provider) = (FakeDirectory::start().await?, FakeProvider::start().await?);
    directory.set(&["uid:ann|entryUUID:1|memberOf:CN=Équipe", "uid:bob|entryUUID:2"]);
    provider.respond("/userinfo", 401, &json!({}));
    let nodes = cluster_tests::Cluster::builder(2)
        .with_ldap(&directory.url)
        .flag("--oidc-issuer", &provider.issuer)
        .flag("--oidc-client-id", "rollcall");
    let cluster = nodes.program(&earlier_release::program()?).start().await;
    cluster.all_vote().await;
    let first = cluster.node(0);
    let of_okta =
        json!({"sub": "bo@example.org", "uid": "00u1", "cid": "0oa1", "ver": 1, "preferred_username": null});
    let token = provider.token(&of_okta)?;
    stands_for(first, &token, "OIDC_bo@example.org").await?;
    logs_in_as(first, ("ann", "password-"), "LDAP_ann").await?;
    for request in [
        "POST /rollcall/roles?username=LDAP_ann&role=own",
        "POST /rollcall/roles?username=OIDC_bo@example.org&role=own",
        "POST /rollcall/v1/group-role?provider=ldap&group=CN%3D%C3%89quipe&role=ROLE_VIEWER",
    ] {
        first.operator().call(request).await?.with_status(200)?;
    }
    let is_served = async |node: &Node, password: &str| {
        logs_in_as(node, ("ann", password), "LDAP_ann ROLE_VIEWER own").await?;
        logs_in_as(node, ("bob", password), "LDAP_bob").await?;
        stands_for(node, &token, "OIDC_bo@example.org own").await
    };
    for (step, upgraded) in cluster.nodes().iter().enumerate() {
        upgraded.replace_program(binary::rollcall(), PATIENCE).await;
        cluster.ready().await;
        cluster.all_vote().await;
        for node in cluster.nodes() {
            is_served(node, &format!("password-{step}")).await?;
        }
    }
    directory.set(&["uid:ann|entryUUID:3"]);
    logs_in_as(first, ("ann", "password-new"), "").await
}
