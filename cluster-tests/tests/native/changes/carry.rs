//! A change that is saved in one cluster, and merged into another.

use std::os::unix::fs::PermissionsExt;

use anyhow::Result;
use cluster_tests::model::unique;
use serde_json::json;

use super::{Space, User, shared, text};
use crate::api::with_logins;

/// A file of `pay` in an environment.
fn pay(environment: &str, ttl: u32, more: &str) -> String {
    format!(
        "# of {environment}\nredis:\n  host: redis.{environment}\n  password: {environment}-secret\npay:\n  ttl: {ttl}\n{more}"
    )
}

fn gateway(environment: &str, more: &str) -> String {
    format!(
        "routes:\n  - id: auth\n    uri: http://auth.{environment}\n{more}  - id: job\n    uri: lb://job\n"
    )
}

const ROUTE: &str = "  - id: pay\n    uri: lb://pay\n    predicates:\n      - Path=/pay/**\n";

/// A namespace of one cluster, and one of another.
async fn environments() -> Result<(Space<'static>, Space<'static>)> {
    let (east, west) = tokio::join!(with_logins(), shared());
    let dev = Space::new(east.node(0)).await?;
    let name = json!({"name": "dev"});
    dev.admin.put(&dev.path("namespace"), name).await?;
    Ok((dev, Space::named(west.node(1), unique("prod")).await?))
}

/// Saves changes at the source, and puts the file into the shell of a user at the target.
async fn carry(from: &User, arguments: &str, to: &User) -> Result<()> {
    from.runs(
        &format!("diff {arguments} --save r.json"),
        0,
        &["saved the changes"],
    )
    .await?;
    let file = from.shell.home().join("r.json");
    assert_eq!(file.metadata()?.permissions().mode() & 0o777, 0o600);
    std::fs::copy(file, to.shell.home().join("r.json"))?;
    Ok(())
}

#[tokio::test]
async fn a_saved_change_changes_exactly_its_keys_at_another_cluster() -> Result<()> {
    let (dev, prod) = environments().await?;
    let (developer, ann, bob) = (dev.writer().await?, prod.writer().await?, prod.writer().await?);
    for (space, name) in [(&dev, "dev"), (&prod, "prod")] {
        let names = ["pay", "gateway", "old"].map(|it| format!("ruoyi-{it}-{name}.yml"));
        let contents = [pay(name, 1, ""), gateway(name, ""), "v: 1\n".into()];
        space
            .publish(&Vec::from_iter(
                names
                    .iter()
                    .zip(&contents)
                    .map(|(name, content)| (&**name, &**content)),
            ))
            .await?;
    }
    prod.rule(json!({"review": true})).await?;
    let first = dev.publish(&[("ruoyi-pay-dev.yml", &pay("dev", 2, ""))]).await?;
    let callback = "  callback: https://pay.dev.shop/cb\n";
    dev.publish(&[("ruoyi-pay-dev.yml", &pay("dev", 3, callback))])
        .await?;
    dev.publish(&[
        ("ruoyi-gateway-dev.yml", &gateway("dev", ROUTE)),
        ("ruoyi-old-dev.yml", ""),
    ])
    .await?;
    dev.publish(&[("ruoyi-new-dev.yml", "v: 1\n"), ("private.yml", "v: 1\n")])
        .await?;
    let since = text(&dev.admin.get(&format!("change?id={first}")).await?["time"])?;
    developer
        .runs(
            &format!("diff --since {since} typo.yml"),
            1,
            &["no configuration typo.yml"],
        )
        .await?;
    carry(&developer, &format!("--since {since} 'ruoyi-*'"), &ann).await?;

    ann.runs("take-over --file r.json", 1, &["the target lacks it", "--rename"])
        .await?;
    let take = "take-over --file r.json --rename=-dev.yml=-prod.yml";
    ann.runs(take, 1, &["--prune", "nothing is taken over"]).await?;
    let take = format!("{take} --prune");
    let parts = [
        "pay.ttl: 1 -> 3",
        "pay.callback has `dev` in it",
        "would propose 4 configurations",
    ];
    ann.runs(&format!("{take} --dry-run"), 0, &parts).await?;
    ann.runs(&take, 0, &["opened proposal"]).await?;
    let editing =
        format!("EDITOR='sed -i s/pay.dev.shop/pay.shop/' rollcall config {take} --edit ruoyi-pay-prod.yml");
    ann.shell
        .shows(&format!("{editing} 2>&1"), &["replaces your proposal"])
        .await?;
    bob.approves(&prod.proposal().await?, 0, &["4 configurations"])
        .await?;

    let names = [
        "ruoyi-pay-prod.yml",
        "ruoyi-gateway-prod.yml",
        "ruoyi-old-prod.yml",
        "ruoyi-new-prod.yml",
        "private.yml",
    ];
    let paid = pay("prod", 3, "  callback: https://pay.shop/cb\n");
    assert_eq!(
        prod.contents(&names).await?,
        [&*paid, &gateway("prod", ROUTE), "", "v: 1\n", ""]
    );
    ann.runs(&format!("{take} --except ruoyi-pay-prod.yml"), 0, &["unchanged"])
        .await
        .map(drop)
}

#[tokio::test]
async fn a_changed_host_and_a_reference_to_a_secret_are_conflicts_and_nothing_is_written() -> Result<()> {
    let (dev, prod) = environments().await?;
    let (developer, ann) = (dev.writer().await?, prod.writer().await?);
    let names = ["a.yml", "b.yml", "c.yml"];
    let before = |environment| {
        [
            pay(environment, 1, ""),
            "db: ${rollcall.secret.db.1}\n".into(),
            "v: 1\n".into(),
        ]
    };
    for (space, contents) in [(&dev, before("dev")), (&prod, before("prod"))] {
        space
            .publish(&Vec::from_iter(
                names.into_iter().zip(contents.iter().map(String::as_str)),
            ))
            .await?;
    }
    let moved = pay("dev", 1, "").replace("redis.dev", "cache.dev");
    let id = dev
        .publish(&[
            ("a.yml", &moved),
            ("b.yml", "db: ${rollcall.secret.db.2}\n"),
            ("c.yml", "v: 2\n"),
        ])
        .await?;
    carry(&developer, &format!("--change {id}"), &ann).await?;

    let conflicts = [
        "a.yml: the target has a value of its own at redis.host",
        "b.yml: line 1 names a version of a secret",
    ];
    ann.runs("take-over --file r.json", 1, &conflicts).await?;
    let unresolved =
        "EDITOR=true TMPDIR=. rollcall config take-over --file r.json --edit a.yml --except b.yml";
    ann.shell.fails(unresolved, 1, "still has the marker").await?;
    ann.shell
        .ok("sed 's/v: 2/v: 3/' r.json > edited.json; head -c 200 r.json > cut.json")
        .await?;
    ann.runs("take-over --file edited.json", 1, &["edited or damaged"])
        .await?;
    ann.runs("take-over --file cut.json", 1, &["cut.json", "it is damaged"])
        .await?;
    assert_eq!(prod.contents(&names).await?, before("prod"));

    let file = std::fs::read_to_string(ann.shell.home().join("r.json"))?;
    let preview = ann
        .api
        .post(&prod.path("changes/take-over"), json!({"file": file}))
        .await?;
    let found = [0, 1, 2].map(|index| preview["items"][index]["conflict"]["code"].clone());
    assert_eq!(json!(found), json!(["ownValues", "secret", null]));

    let take = "take-over --file r.json --except a.yml --except b.yml";
    ann.write(&[("c.yml", "v: 1\r\nown: 1\r\n")])?;
    ann.runs(
        &format!("{take} --dir conf --node 127.0.0.1:1"),
        0,
        &["changed 1 file"],
    )
    .await?;
    assert_eq!(
        ann.shell.ok("cat conf/DEFAULT_GROUP/c.yml").await?,
        "v: 2\r\nown: 1\r\n"
    );
    ann.runs(take, 0, &["published change"]).await?;
    assert_eq!(prod.contents(&["c.yml"]).await?, ["v: 2\n"]);
    Ok(())
}
