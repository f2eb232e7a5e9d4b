//! Callers see and change only what they have the right for, and are the authors of their changes.

use anyhow::{Result, ensure};
use reqwest::Method;
use serde_json::json;

use super::{applied, callers, each, publish};
use crate::api::with_logins;

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_user_sees_and_copies_only_what_the_rights_cover() -> Result<()> {
    let cluster = with_logins().await;
    let [operator, ..] = callers(cluster).await;
    let mut versions = Vec::new();
    for name in [
        "namespace=cfg-dev&group=G&name=own",
        "namespace=cfg-dev&group=H&name=hidden",
        "namespace=cfg-live&group=G&name=own",
        "namespace=cfg-live&group=H&name=hidden",
        "namespace=cfg-vault&group=G&name=hidden",
    ] {
        versions.push(publish(&operator, name, &format!("cfg-marker {name}"), "0").await?);
    }
    let removed = "namespace=cfg-dev&group=H&name=hidden-and-removed";
    let version = publish(&operator, removed, "cfg-marker", "0").await?;
    operator
        .delete(&format!("configuration?{removed}&baseVersion={version}"))
        .await?;
    let rights = [("cfg-dev:G:*", "rw"), ("cfg-live:*:*", "r")];
    let user = operator.with_token(&cluster.node(0).operator().add_user("cfg-ada", &rights).await?);

    let found = user.all("configurations?content=cfg-marker&limit=1").await?;
    assert_eq!(
        each(&found, "namespace"),
        json!(["cfg-dev", "cfg-live", "cfg-live"])
    );
    assert_eq!(
        json!([found[0]["may"]["write"], found[1]["may"]["write"]]),
        json!([true, false])
    );
    assert_eq!(user.get("configurations?namespace=cfg-dev").await?["total"], 1);
    assert_eq!(user.all("configurations?removed=true").await?.len(), 0);
    let compared = user
        .all("compare?namespace=cfg-dev&otherNamespace=cfg-live")
        .await?;
    assert_eq!(each(&compared, "result"), json!(["different"]));
    let export = user
        .request(Method::GET, "configurations/export?namespace=cfg-dev")
        .send()
        .await?;
    let export = String::from_utf8_lossy(&export.bytes().await?).into_owned();
    ensure!(export.contains("G/own") && !export.contains("hidden"), "{export}");

    let own = "namespace=cfg-dev&group=G&name=own";
    let copy = json!({"items": [{"from": {"namespace": "cfg-vault", "group": "G", "name": "hidden"}}]});
    let write = json!({"content": "x", "baseVersion": versions[2]});
    for (method, path, body) in [
        (
            Method::GET,
            "configuration/key-history?namespace=cfg-dev&group=H&name=hidden&key=a".to_owned(),
            None,
        ),
        (
            Method::GET,
            "configuration/baseline?namespace=cfg-dev&group=H&name=hidden".to_owned(),
            None,
        ),
        (
            Method::GET,
            "compare?namespace=cfg-dev&otherNamespace=cfg-vault".to_owned(),
            None,
        ),
        (
            Method::GET,
            format!("compare?{own}&otherGroup=H&otherName=hidden"),
            None,
        ),
        (
            Method::GET,
            "configurations/export?namespace=cfg-dev&item=H/hidden".to_owned(),
            None,
        ),
        (
            Method::POST,
            "configurations/clone?namespace=cfg-dev".to_owned(),
            Some(copy),
        ),
        (
            Method::PUT,
            "configuration?namespace=cfg-live&group=G&name=own".to_owned(),
            Some(write),
        ),
    ] {
        user.refused(method, &path, body, 403, "forbidden").await?;
    }
    let changed = publish(&user, own, "mine", &versions[0]).await?;
    for foreign in [&versions[1], &version] {
        user.refused(
            Method::GET,
            &format!("configuration?{own}&version={foreign}"),
            None,
            404,
            "notFound",
        )
        .await?;
        let body = Some(json!({"version": foreign, "baseVersion": changed}));
        user.refused(
            Method::POST,
            &format!("configuration/restore?{own}"),
            body,
            404,
            "notFound",
        )
        .await?;
    }
    assert_eq!(applied(&user, own, &changed).await?["authorIp"], "127.0.0.1");
    let all = user.all(&format!("configuration/versions?{own}")).await?;
    assert_eq!(each(&all, "author"), json!(["cfg-ada", "operator.token"]));
    Ok(())
}
