//! `ifMatch`: a write fails if its target is no longer as the caller has read it. Also the commands that send it.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, eventually};
use futures_util::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::{Api, OPEN};
use crate::cli::shell::Shell;

/// Sends a request such as `PUT rule?pattern=a:*`, which must succeed.
async fn send(api: &Api, request: &str, body: Value) -> Result<Value> {
    let (method, path) = request.split_once(' ').context("no method")?;
    let reply = api
        .call(method.parse()?, path, Some(body).filter(|body| !body.is_null()))
        .await?;
    ensure!(reply.status < 300, "{request}: {reply:?}");
    Ok(serde_json::from_str(&reply.text).unwrap_or_default())
}

/// Checks that a request is refused for its condition.
async fn refused(api: &Api, request: &str, body: Value) -> Result<()> {
    let (method, path) = request.split_once(' ').context("no method")?;
    let body = Some(body).filter(|body| !body.is_null());
    let error = api.refused(method.parse()?, path, body, 409, "conflict").await?;
    ensure!(error["field"] == "ifMatch", "{request}: {error}");
    Ok(())
}

/// The etag of the object at a JSON pointer of a response, such as `users#/items/0`.
async fn etag(api: &Api, place: &str) -> Result<String> {
    let (path, pointer) = place.split_once('#').unwrap_or((place, ""));
    let response = api.get(path).await?;
    let found = response.pointer(pointer).and_then(|thing| thing["etag"].as_str());
    Ok(found
        .with_context(|| format!("{place} has no etag: {response}"))?
        .to_owned())
}

/// One kind of thing.
struct Case {
    /// Where its etag is.
    place: &'static str,
    /// The request that changes it, and that which removes it.
    writes: (&'static str, Option<&'static str>),
    /// Three states, as bodies of that request.
    states: [Value; 3],
}

fn cases() -> Vec<Case> {
    let case = |place, change, removal, state: fn(u16) -> Value| Case {
        place,
        writes: (change, removal),
        states: [1, 2, 3].map(state),
    };
    vec![
        case(
            "service?name=s#/clusters/0",
            "PUT service/check?name=s",
            None,
            |n| json!({"kind": "none", "port": n}),
        ),
        case(
            "service?name=s#/guard",
            "PUT guard?name=s",
            Some("DELETE overrides?name=s&kind=guard"),
            |n| json!({"keepFor": format!("{n}s")}),
        ),
        case(
            "instance?name=s&ip=127.0.0.1&port=1",
            "POST instance?name=s",
            Some("DELETE instance?name=s&ip=127.0.0.1&port=1"),
            |n| json!({"ip": "127.0.0.1", "port": 1, "weight": n}),
        ),
        case(
            "service?name=s",
            "PATCH service?name=s",
            Some("DELETE service?name=s"),
            |n| json!({"metadata": {"n": n.to_string()}}),
        ),
        case(
            "drains#/drains/0",
            "PUT drain?namespace=n",
            Some("DELETE drain?namespace=n"),
            |n| json!({"duration": format!("{n}h")}),
        ),
        case(
            "namespaces#/items/1",
            "PUT namespace?namespace=n",
            Some("DELETE namespace?namespace=n"),
            |n| json!({"description": n.to_string()}),
        ),
        case(
            "users#/items/0",
            "PUT user?name=u",
            Some("DELETE user?name=u"),
            |n| json!({"roles": [format!("r{n}")]}),
        ),
        case(
            "rules#/items/0",
            "PUT rule?pattern=p:*",
            Some("DELETE rule?pattern=p:*"),
            |n| json!({"rollout": {}, "exemptRoles": [format!("r{n}")]}),
        ),
        case(
            "webhooks#/items/0",
            "PUT webhook?name=w",
            Some("DELETE webhook?name=w"),
            |n| json!({"url": format!("http://127.0.0.1:1/{n}"), "enabled": false}),
        ),
        case(
            "switches#/items/0",
            "PUT switch?name=accessLog",
            None,
            |n| json!({"value": if n == 2 { "all" } else { "off" }}),
        ),
        case(
            "node/log",
            "PUT node/log?",
            None,
            |n| json!({"level": "info", "module": format!("rollcall_{n}")}),
        ),
    ]
}

#[tokio::test]
async fn each_write_is_refused_after_a_change_that_its_caller_has_not_read() -> Result<()> {
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let api = &Api::of(cluster.node(0));
    send(api, "POST service?name=s", json!({"persistent": true})).await?;
    send(api, "POST namespace?namespace=n", json!({})).await?;
    send(api, "POST user?name=u", json!({})).await?;
    let webhook = json!({"url": "http://127.0.0.1:1/", "filter": {"types": ["member.down"]}});
    send(api, "POST webhook?name=w", webhook).await?;
    for Case {
        place,
        writes: (change, removal),
        states: [first, theirs, mine],
    } in cases()
    {
        send(api, change, first).await?;
        let old = etag(api, place).await?;
        send(api, change, theirs).await?;
        let new = etag(api, place).await?;
        for wrong in [&old, "none", ""] {
            refused(api, &format!("{change}&ifMatch={wrong}"), mine.clone()).await?;
        }
        ensure!(
            etag(api, place).await? == new,
            "a refused {change} has changed something"
        );
        send(api, &format!("{change}&ifMatch={new}"), mine.clone()).await?;
        let Some(removal) = removal else { continue };
        refused(api, &format!("{removal}&ifMatch={new}"), Value::Null).await?;
        let last = etag(api, place).await?;
        send(api, &format!("{removal}&ifMatch={last}"), Value::Null).await?;
        refused(api, &format!("{change}&ifMatch={last}"), mine).await?;
    }
    Ok(())
}

/// DE-23
#[tokio::test]
async fn of_simultaneous_writes_of_stored_data_at_two_nodes_one_wins() -> Result<()> {
    let cluster = Cluster::start(3).await;
    cluster.all_vote().await;
    let nodes = &[0, 1].map(|node| Api::of(cluster.node(node)));
    send(&nodes[0], "POST service?name=s", json!({"persistent": true})).await?;
    send(&nodes[0], "POST user?name=u", json!({})).await?;
    let webhook = json!({"url": "http://127.0.0.1:1/", "filter": {"types": ["member.down"]}});
    send(&nodes[0], "POST webhook?name=w", webhook).await?;
    let is_stored = |case: &Case| {
        ["instance", "user", "rule", "webhook"]
            .iter()
            .any(|kind| case.place.starts_with(kind))
    };
    for case in cases().into_iter().filter(is_stored) {
        let ((change, removal), [first, theirs, mine]) = (case.writes, &case.states);
        for (second, body) in [
            (change, Some(mine)),
            (change, Some(mine)),
            (removal.context("no removal")?, None),
        ] {
            send(&nodes[0], change, first.clone()).await?;
            let seen = &etag(&nodes[0], case.place).await?;
            let writes = nodes.iter().zip([(change, Some(theirs)), (second, body)]);
            let replies = join_all(writes.map(async |(node, (request, body))| {
                let (method, path) = request.split_once(' ').context("no method")?;
                node.call(method.parse()?, &format!("{path}&ifMatch={seen}"), body.cloned())
                    .await
            }));
            let replies = replies.await.into_iter().collect::<Result<Vec<_>>>()?;
            let n_done = replies.iter().filter(|reply| reply.status < 300).count();
            ensure!(
                n_done == 1 && replies.iter().any(|reply| reply.status == 409),
                "{second}: {replies:?}"
            );
        }
    }
    Ok(())
}

#[tokio::test]
async fn an_instance_is_added_only_where_no_cluster_has_its_address() -> Result<()> {
    let cluster = OPEN.get().await;
    let (_, namespace) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (api, add) = (
        &Api::of(cluster.node(0)),
        &format!("POST instance?namespace={namespace}&name=s&ifMatch=none"),
    );
    send(api, add, json!({"ip": "127.0.0.1", "port": 1, "cluster": "east"})).await?;
    refused(api, add, json!({"ip": "127.0.0.1", "port": 1})).await?;
    refused(api, add, json!({"ip": "127.0.0.1", "port": 1, "cluster": "west"})).await
}

#[tokio::test]
async fn all_nodes_have_one_etag_and_of_simultaneous_writes_at_a_node_one_wins() -> Result<()> {
    let cluster = OPEN.get().await;
    let (_, namespace) = Shell::in_own_namespace(cluster.node(0)).await?;
    let [a, b] = &[0, 1].map(|node| Api::of(cluster.node(node)));
    let service = format!("namespace={namespace}&name=s");
    send(
        a,
        &format!("POST instance?{service}"),
        json!({"ip": "127.0.0.1", "port": 1}),
    )
    .await?;
    let weight = json!({"action": "weight", "weight": 5, "duration": "1h", "reason": "warm-up"});
    send(a, &format!("PATCH instances?{service}&ip=127.0.0.1"), weight).await?;
    let place = &format!("instance?{service}&ip=127.0.0.1&port=1");
    let seen = &etag(a, place).await?;
    eventually("both nodes have one etag", SOON, || async {
        ensure!(etag(b, place).await? == *seen);
        Ok(())
    })
    .await;
    let key = json!({"namespace": namespace, "name": "s", "ip": "127.0.0.1", "port": 1, "cluster": "DEFAULT", "ifMatch": seen});
    let change = |n| json!({"action": "weight", "weight": n, "instances": [key]});
    let replies = join_all((10..18).map(|n| b.call(Method::PATCH, "instances", Some(change(n))))).await;
    let mut statuses = replies
        .into_iter()
        .map(|reply| Ok(reply?.status))
        .collect::<Result<Vec<_>>>()?;
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 409, 409, 409, 409, 409, 409, 409]);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn instances_are_disabled_on_a_condition_without_a_quorum_all_or_none() -> Result<()> {
    let cluster = Cluster::start(3).await;
    cluster.all_vote().await;
    let api = &Api::of(cluster.node(0));
    for port in [1, 2] {
        send(
            api,
            "POST instance?name=s",
            json!({"ip": "127.0.0.1", "port": port}),
        )
        .await?;
    }
    let disable = async || {
        let key = |it: &Value| json!({"name": "s", "ip": it["ip"], "port": it["port"], "cluster": "DEFAULT", "ifMatch": it["etag"]});
        let keys = Vec::from_iter(api.all("instances?name=s").await?.iter().map(key));
        anyhow::Ok(json!({"action": "disable", "instances": keys}))
    };
    let outdated = disable().await?;
    cluster.node(1).kill();
    cluster.node(2).kill();
    send(
        api,
        "PATCH instances?name=s&ip=127.0.0.1&port=2",
        json!({"action": "weight", "weight": 5}),
    )
    .await?;
    refused(api, "PATCH instances", outdated).await?;
    ensure!(api.all("instances?name=s&state=disabled").await?.is_empty());
    send(api, "PATCH instances", disable().await?).await?;
    ensure!(api.all("instances?name=s&state=disabled").await?.len() == 2);
    Ok(())
}

#[tokio::test]
async fn a_new_value_can_keep_the_end_and_the_reason_of_each_override() -> Result<()> {
    let cluster = OPEN.get().await;
    let (_, namespace) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (api, service) = (&Api::of(cluster.node(0)), format!("namespace={namespace}&name=s"));
    for (port, duration) in [(1, "10m"), (2, "1h")] {
        send(
            api,
            &format!("POST instance?{service}"),
            json!({"ip": "127.0.0.1", "port": port}),
        )
        .await?;
        let weight = json!({"action": "weight", "weight": 5, "duration": duration, "reason": duration});
        send(
            api,
            &format!("PATCH instances?{service}&ip=127.0.0.1&port={port}"),
            weight,
        )
        .await?;
    }
    send(
        api,
        &format!("PUT guard?{service}"),
        json!({"keepFor": "5s", "duration": "1d", "reason": "move"}),
    )
    .await?;
    let terms = async || {
        let all = api.all(&format!("overrides?{service}")).await?;
        anyhow::Ok(Vec::from_iter(
            all.iter().map(|it| json!([it["until"], it["reason"]])),
        ))
    };
    let (before, keep) = (terms().await?, ["until", "reason"]);
    let weight = json!({"action": "weight", "weight": 7, "keep": keep});
    send(api, &format!("PATCH instances?{service}&ip=127.0.0.1"), weight).await?;
    let guard = send(
        api,
        &format!("PUT guard?{service}"),
        json!({"keepFor": "9s", "keep": keep}),
    )
    .await?;
    assert_eq!(
        (terms().await?, before.len(), &guard["keepFor"]),
        (before, 3, &json!("9s"))
    );
    let instances = api.all(&format!("instances?{service}")).await?;
    ensure!(
        instances.iter().all(|it| it["effective"]["weight"] == 7.0),
        "{instances:?}"
    );
    Ok(())
}

#[tokio::test]
async fn a_condition_confirms_no_guess_of_a_caller_who_may_not_read() -> Result<()> {
    let cluster = crate::api::with_logins().await;
    let admin = &Api::of(cluster.node(0));
    send(admin, "POST service?name=guessed", json!({})).await?;
    send(
        admin,
        "POST permission?role=guesser&resource=public:*:naming/guessed&action=w",
        Value::Null,
    )
    .await?;
    let made = send(admin, "POST token?name=guesser", json!({"roles": ["guesser"]})).await?;
    let writer = admin.with_token(made["token"].as_str().context("no token")?);
    send(&writer, "PATCH service?name=guessed", json!({})).await?;
    let path = format!(
        "service?name=guessed&ifMatch={}",
        etag(admin, "service?name=guessed").await?
    );
    writer
        .refused(Method::PATCH, &path, Some(json!({})), 403, "forbidden")
        .await
        .map(drop)
}

#[tokio::test]
async fn a_persistent_instance_that_is_registered_again_keeps_what_no_flag_changes() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, _) = Shell::in_own_namespace(cluster.node(0)).await?;
    let register = "rollcall register db 127.0.0.1:1 --persistent";
    shell
        .ok(&format!(
            "{register} --weight 3 --cluster east -m zone=a -m tier=1"
        ))
        .await?;
    shell.ok(&format!("{register} -m tier=2 2>&1")).await?;
    let listed = shell.json("rollcall instances db").await?;
    let values = json!({"weight": 3.0, "enabled": true, "metadata": {"zone": "a", "tier": "2"}});
    assert_eq!(
        (&listed[0]["cluster"], &listed[0]["registered"]),
        (&json!("east"), &values)
    );
    Ok(())
}

#[tokio::test]
async fn a_rule_that_replaces_another_says_what_that_has_asked() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, namespace) = Shell::in_own_namespace(cluster.node(0)).await?;
    let set = format!("rollcall config rule set '{namespace}:*' --rollout");
    shell.ok(&format!("{set} --exempt dubbo 2>&1")).await?;
    let printed = shell.ok(&format!("{set} 2>&1")).await?;
    shell
        .ok(&format!("rollcall config rule remove '{namespace}:*'"))
        .await?;
    ensure!(
        printed.contains("this replaces a rule with") && printed.contains("exempt roles dubbo"),
        "{printed}"
    );
    Ok(())
}

#[tokio::test]
async fn a_condition_in_another_form_is_not_dropped() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, namespace) = Shell::in_own_namespace(cluster.node(0)).await?;
    shell.ok("echo 1 | rollcall config put a -").await?;
    let put = "echo 2 | rollcall config put a -";
    shell
        .fails(&format!("{put} --md5 abc --dry-run"), 1, "md5")
        .await?;
    shell.fails(&format!("{put} --md5 ''"), 64, "--md5").await?;
    shell
        .ok(&format!("{put} --md5 b026324c6904b2a9cb4b88d6d61c81d1 --dry-run"))
        .await?;
    let request =
        Api::of(cluster.node(0)).request(Method::POST, &format!("service?namespace={namespace}&name=s"));
    let request = request.header("If-Match", "old").json(&json!({}));
    let reply = cluster.node(0).http().send(request).await?;
    ensure!(reply.status == 400 && reply.text.contains("ifMatch"), "{reply:?}");
    Ok(())
}
