//! Lists of events: filters, cursors, rights and bad input.

use anyhow::{Context, Result, ensure};
use cluster_tests::model::unique;
use cluster_tests::{Instance, Service};
use reqwest::Method;
use serde_json::{Value, json};

use super::{eventually_told, told};
use crate::api::{Api, OPEN, with_logins};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cursor_works_at_any_node_and_filters_select() -> Result<()> {
    let cluster = OPEN.get().await;
    let (namespace, client) = (unique("events"), cluster.node(0).client().await?);
    let instances: Vec<_> = (1..=7)
        .map(|n| {
            Instance::at(&format!("10.7.0.{n}"), 80)
                .meta("v", "1")
                .meta("zone", "a")
        })
        .collect();
    let service = Service::new("orders").namespace(&namespace);
    client.batch(&service, &instances).await?;
    client
        .batch(
            &service,
            &[Instance::at("10.7.0.1", 80).meta("v", "2").meta("zone", "a")],
        )
        .await?;
    let all = format!("namespace={namespace}");
    for node in cluster.nodes() {
        eventually_told(
            &Api::of(node),
            &format!("{all}&kind=changed"),
            &["changed/registered"],
        )
        .await;
    }
    let whole = Api::of(cluster.node(0)).get(&format!("events?{all}")).await?["items"].clone();
    let (mut paged, mut cursor) = (Vec::new(), String::new());
    for node in cluster.nodes().iter().cycle() {
        let page = Api::of(node)
            .get(&format!("events?{all}&limit=3{cursor}"))
            .await?;
        paged.extend(
            page["items"]
                .as_array()
                .context("no items")?
                .iter()
                .map(|event| event["id"].clone()),
        );
        let Some(next) = page["next"].as_str() else { break };
        cursor = format!("&cursor={next}");
    }
    ensure!(
        paged
            .iter()
            .eq(whole.as_array().into_iter().flatten().map(|event| &event["id"]))
    );
    ensure!(paged.len() == 14);

    let api = Api::of(cluster.node(1));
    let changed = &api.all(&format!("events?{all}&kind=changed")).await?[0];
    ensure!(
        changed["before"]["metadata"] == json!({"v": "1"})
            && changed["after"]["metadata"] == json!({"v": "2"})
    );
    for (filter, n_events) in [
        ("ip=10.7.0.2", 2),
        ("ip=10.7.0.2&port=81", 0),
        ("kind=down&kind=changed", 7),
        ("name=orders&group=DEFAULT_GROUP", 14),
        ("group=other", 0),
        ("since=2001-01-01T00:00:00Z", 14),
        ("until=2001-01-01T00:00:00Z", 0),
        ("since=9000-01-01T00:00:00Z", 0),
    ] {
        let found = api.all(&format!("events?{all}&{filter}")).await?;
        ensure!(found.len() == n_events, "{filter}: {found:?}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bad_input_gets_an_error_that_names_its_parameter() -> Result<()> {
    let cluster = OPEN.get().await;
    let api = Api::of(cluster.node(0));
    let long = format!("events?name={}", "n".repeat(3000));
    for (path, field) in [
        ("events?cursor=nonsense", "cursor"),
        ("events?cursor=ImEi", "cursor"),
        ("events?limit=1001", "limit"),
        ("events?limit=99999999999999999999", "limit"),
        ("events?kind=sideways", "kind"),
        ("events?since=yesterday", "since"),
        (
            "events?since=2030-01-02T00:00:00Z&until=2030-01-01T00:00:00Z",
            "until",
        ),
        (&long, "name"),
        ("stream?kind=sideways", "kind"),
        ("why", "name"),
        ("why?ip=", "ip"),
    ] {
        let error = api.refused(Method::GET, path, None, 400, "invalid").await?;
        ensure!(error["field"] == field, "{path}: {error}");
    }
    let why = api.get("why?name=never-seen").await?;
    ensure!(why["items"] == json!([]) && why["services"] == json!([]), "{why}");
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flapping_instance_takes_few_events_and_keeps_its_last_state() -> Result<()> {
    let cluster = OPEN.get().await;
    let (service, instance) = (Service::unique("flaps"), Instance::at("10.7.1.1", 80));
    let client = cluster.node(0).client().await?;
    for _ in 0..100 {
        client.register(&service, &instance).await?;
        client.deregister(&service, &instance).await?;
    }
    let why = Api::of(cluster.node(0))
        .get(&format!("why?name={}", service.name))
        .await?;
    ensure!(
        why["items"][0]["state"] == "gone" && why["items"][0]["cause"] == "deregistered",
        "{why}"
    );
    let events = Api::of(cluster.node(0))
        .all(&format!("events?name={}&kind=up&kind=down", service.name))
        .await?;
    let n_changes: u64 = events
        .iter()
        .filter_map(|event| event["repetitions"].as_u64())
        .sum();
    ensure!(events.len() < 40 && n_changes == 200, "{events:?}");
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_caller_sees_only_the_events_of_what_it_may_read_and_never_the_content_of_a_configuration()
-> Result<()> {
    let cluster = with_logins().await;
    let (group, user, operator) = (unique("G"), unique("reader"), cluster.node(0).operator());
    let rights = ["naming", "config"].map(|kind| format!("public:{group}:{kind}/open"));
    let token = operator
        .add_user(&user, &[(&rights[0], "r"), (&rights[1], "r")])
        .await?;
    let instance = Instance::at("10.7.2.1", 80).patient();
    for name in ["closed", "open"] {
        operator
            .register(&Service::new(name).group(&group), &instance)
            .await?
            .ok()?;
        operator.eventually_publish(&group, name, "secret-text").await;
    }
    operator
        .call(&format!("DELETE /nacos/v1/cs/configs?group={group}&dataId=open"))
        .await?
        .with_status(200)?;
    let reader = Api::anonymous(cluster.node(2)).with_token(&token);
    let page = eventually_told(
        &reader,
        "",
        &[
            "up/registered",
            "configuration/operator",
            "configuration/operator",
        ],
    )
    .await;
    let (text, events) = (page.to_string(), &page["items"]);
    ensure!(
        !text.contains("closed") && !text.contains("secret-text"),
        "{text}"
    );
    ensure!(
        events[0]["after"] == Value::Null && events[0]["before"] == events[1]["after"],
        "{page}"
    );
    ensure!(events[2]["by"]["user"] == "operator.token", "{page}");
    let why = reader.get("why?ip=10.7.2.1").await?;
    ensure!(why["total"] == 1 && !why.to_string().contains("closed"), "{why}");
    let all = Api::of(cluster.node(0))
        .get(&format!("events?group={group}"))
        .await?;
    ensure!(told(&all["items"]).len() == 5, "{all}");
    reader
        .refused(Method::GET, "events?namespace=other", None, 403, "forbidden")
        .await?;
    Ok(())
}
