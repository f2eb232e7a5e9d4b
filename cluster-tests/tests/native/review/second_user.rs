//! One person with several accounts is no second user.

use anyhow::{Context, Result};
use cluster_tests::users::ADMIN_PASSWORD;
use cluster_tests::{Cluster, Node};
use serde_json::json;

use super::commands::shell;
use super::proposals::{PROPOSAL, approve, query};
use super::{change, start, user};
use crate::api::Api;

async fn administrator(node: &Node) -> Result<Api> {
    let login = node.http().log_in("nacos", ADMIN_PASSWORD).await?.json()?;
    Ok(Api::anonymous(node).with_token(login["accessToken"].as_str().context("no token")?))
}

async fn token(maker: &Api, name: &str) -> Result<String> {
    let made = maker
        .post(&format!("token?name={name}"), json!({"roles": ["ROLE_ADMIN"]}))
        .await?;
    Ok(made["token"].as_str().context("no token")?.to_owned())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn nobody_approves_the_proposal_of_an_own_token_also_through_a_chain_or_a_backup() -> Result<()> {
    let ((old, _), (new, _)) = tokio::try_join!(start(Cluster::builder(1)), start(Cluster::builder(1)))?;
    let (node, maker) = (old.node(0), administrator(old.node(0)).await?);
    let first = token(&maker, "first").await?;
    let older_path = "POST /rollcall/tokens?tokenName=second&roles=ROLE_ADMIN";
    let second = node.http().with_token(&first).call(older_path).await?.text;
    for (name, text) in [("first", &first), ("second", &second)] {
        let machine = maker.with_token(text);
        let proposal = machine.post(PROPOSAL, change(&machine, "a: 2").await?).await?;
        let why = format!("the token {name}, which comes from nacos");
        approve(&maker, &proposal, 403, &why).await?;
        let shown = maker.get(&format!("proposal?{}", query(&proposal))).await?;
        assert_eq!(shown["mayApprove"], false);
    }
    maker.delete("token?name=first").await?;

    let (source, target) = (
        shell(node, "nacos", ADMIN_PASSWORD).await?,
        shell(new.node(0), "nacos", ADMIN_PASSWORD).await?,
    );
    source.shows("rollcall backup saved", &[]).await?;
    let restore = format!("rollcall restore --merge {}/saved", source.home().display());
    target.shows(&restore, &[]).await?;
    let maker = administrator(new.node(0)).await?;
    let machine = maker.with_token(&second);
    let latest = machine.post(PROPOSAL, change(&machine, "a: 3").await?).await?;
    let all = maker.all("proposals").await?;
    assert_eq!(all.len(), 3);
    for proposal in &all {
        approve(&maker, proposal, 403, "comes from nacos").await?;
    }
    approve(&user(new.node(0), "bob", "rw").await?, &latest, 200, "version").await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_local_user_and_that_of_a_provider_with_the_same_name_are_one_person() -> Result<()> {
    let (cluster, _) = start(Cluster::builder(1)).await?;
    let node = cluster.node(0);
    let (local, provided) = (
        user(node, "ann", "rw").await?,
        user(node, "OIDC_Ann", "rw").await?,
    );
    for (author, reviewer) in [(&local, &provided), (&provided, &local)] {
        let proposal = author.post(PROPOSAL, change(author, "a: 2").await?).await?;
        approve(reviewer, &proposal, 403, "count as one person").await?;
    }
    let other = user(node, "OIDC_anna", "rw").await?;
    approve(&other, &other.all("proposals").await?[0], 200, "version").await
}
