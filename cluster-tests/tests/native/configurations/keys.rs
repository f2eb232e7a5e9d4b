//! Changed keys, the search for a key, and its history.

use anyhow::{Result, ensure};
use reqwest::Method;
use serde_json::{Value, json};

use super::{callers, each, invalid, publish};
use crate::api::OPEN;
use crate::cli::shell::Shell;

#[tokio::test]
async fn an_edit_has_its_keys_or_the_reason_why_not() -> Result<()> {
    let cluster = OPEN.get().await;
    let [a, ..] = callers(&cluster).await;
    let changes = async |kind: &str, before: &str, after: &str| {
        a.post(
            "configuration/changed-keys?name=a",
            json!({"type": kind, "before": before, "after": after}),
        )
        .await
    };
    let found = changes(
        "yaml",
        "\u{feff}l:\r\n- id: a\r\nn: 1\r\n",
        "l:\n- id: b\n  at: 2\n- id: a\nn: 3\n",
    )
    .await?;
    let keys = json!([
        {"path": "l[0]", "selector": "l[+0]", "before": null, "after": "id: b\nat: 2"},
        {"path": "n", "selector": "n", "before": "1", "after": "3"},
    ]);
    assert_eq!(found["keys"], keys);
    let level = |n: usize| format!("a{n}: &a{n} [*a{}]\n", n - 1);
    let deep = format!("a0: &a0 x\n{}", String::from_iter((1..70).map(level)));
    for (kind, after, obstacle) in [
        ("json", "{\"a\": 1}", None),
        ("json", "{", Some("syntax")),
        ("xml", "<a/>", Some("format")),
        ("yaml", &deep, Some("structure")),
    ] {
        let found = changes(kind, "", after).await?;
        assert_eq!(
            json!([found["obstacleAfter"], found["keyCount"]]),
            json!([obstacle, usize::from(obstacle.is_none())])
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_key_is_found_and_has_a_history_across_a_mistake_and_a_removal() -> Result<()> {
    let cluster = OPEN.get().await;
    let [a, ..] = callers(&cluster).await;
    let (shell, id) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (name, mut version) = (format!("namespace={id}&name=a.yaml"), "0".to_owned());
    for content in [
        "n: 1",
        "db: {host: a}",
        "db: {host: a, hostname: x}",
        "db: [",
        "db.host: b",
        "db:\n  host: c",
    ] {
        version = publish(&a, &name, content, &version).await?;
    }
    let found = shell.json("rollcall config search db.host").await?;
    ensure!(found.to_string().contains("  host: c"), "{found}");
    shell
        .ok("USER=ann rollcall config remove a.yaml --note over")
        .await?;

    let path = format!("configuration/key-history?{name}&key=");
    let history = a.all(&format!("{path}db.host")).await?;
    let brief = |it: &Value| {
        json!([
            it["keys"][0]["before"],
            it["keys"][0]["after"],
            it["obstacleBefore"],
            it["obstacleAfter"]
        ])
    };
    let expected = json!([
        ["c", null, null, null],
        ["b", "c", null, null],
        [null, "b", "syntax", null],
        [null, null, null, "syntax"],
        [null, "a", null, null],
        [null, null, null, null],
    ]);
    assert_eq!(Value::from_iter(history.iter().map(brief)), expected);
    assert_eq!(
        each(&history, "oldest"),
        json!([false, false, false, false, false, true])
    );
    assert_eq!(a.all(&format!("{path}db.host&limit=1")).await?, history);
    assert_eq!(a.all(&format!("{path}db")).await?.len(), history.len() + 1);
    invalid(
        &a,
        Method::GET,
        &format!("{path}{}", "k".repeat(1_001)),
        None,
        "key",
    )
    .await?;

    let command = "rollcall config history a.yaml --key db.host";
    assert_eq!(shell.json(command).await?, json!(history));
    let texts = [
        "ann db.host c (not set) over",
        "db.host (unknown) b",
        "syntax error",
        "has created the configuration",
    ];
    shell.shows(&format!("{command} 2>&1"), &texts).await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_value_that_is_older_than_the_history_is_marked_so() -> Result<()> {
    let cluster = cluster_tests::Cluster::builder(1)
        .flag("--history-size", "0")
        .start()
        .await;
    cluster.all_vote().await;
    let api = crate::api::Api::of(cluster.node(0));
    let first = publish(&api, "name=a.yaml", "a: 1", "0").await?;
    publish(&api, "name=a.yaml", "a: 1\nb: 2", &first).await?;
    let history = cluster_tests::eventually("the eviction", cluster_tests::cluster::SOON, || async {
        let history = api.all("configuration/key-history?name=a.yaml&key=a").await?;
        ensure!(
            each(&history, "obstacleBefore") == json!(["notKept"]),
            "{history:?}"
        );
        Ok(history)
    })
    .await;
    assert_eq!(
        json!([history[0]["oldest"], history[0]["keys"][0]["after"]]),
        json!([true, "1"])
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn the_command_takes_over_one_item_and_keeps_the_line_ends() -> Result<()> {
    let cluster = OPEN.get().await;
    let [a, ..] = callers(&cluster).await;
    let (shell, id) = Shell::in_own_namespace(cluster.node(0)).await?;
    for (name, content) in [
        ("a.yaml", "\u{feff}l:\r\n- id: a\r\n"),
        ("b.yaml", "l:\n- id: b\n- id: a\n  n: 1\n"),
    ] {
        publish(&a, &format!("namespace={id}&name={name}"), content, "0").await?;
    }
    shell
        .ok(&format!(
            "rollcall config take-over a.yaml 'l[+0]' --from {id} --from-name b.yaml 2>&1"
        ))
        .await?;
    assert_eq!(
        shell.ok("rollcall config get a.yaml").await?,
        "\u{feff}l:\r\n- id: b\r\n- id: a\r\n"
    );
    Ok(())
}
