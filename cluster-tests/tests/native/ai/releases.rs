//! What releases and removals store.

use cluster_tests::wait::try_eventually;
use futures_util::future::try_join_all;

use super::*;

#[cfg(feature = "extended")]
#[tokio::test]
async fn ten_replicas_that_release_one_name_at_once_get_one_id() -> Result<()> {
    let caller = Caller::new().await?;
    let clients = try_join_all((0..10).map(|n| caller.cluster.node(n % 3).client())).await?;
    for (name, n_versions) in [("same-version", 1), ("own-versions", 10), ("own-ids", 10)] {
        let releases = clients.iter().enumerate().map(async |(n, client)| {
            let mut body = server(name, &(n % n_versions).to_string());
            if name == "own-ids" {
                body["serverSpecification"]["id"] = format!("00000000-0000-4000-8000-{n:012}").into();
            }
            let token = operator_token(caller.cluster.node(n % 3))?;
            // As SDKs do, try again when the store is too slow. The first attempt may have counted, so the next may get 409.
            try_eventually(6 * SOON, || async {
                let answer = caller.send_on(client, &token, RELEASE, body.clone()).await?;
                anyhow::ensure!(answer.error_code() != 503, "{answer:?}");
                Ok(answer)
            })
            .await
        });
        let mut answers = try_join_all(releases).await?;
        answers.retain(|answer| answer.error_code() != 409);
        assert!(answers.len() <= n_versions, "{name}: {answers:?}");
        for version in 0..n_versions {
            let id = &caller.detail(name, &version.to_string()).await?["id"];
            assert!(
                answers.iter().all(|answer| answer.body["mcpId"] == *id),
                "{name}: {answers:?}"
            );
        }
    }
    assert_eq!(caller.count("configurations").await?, 3 + 2 * 21);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_reader_sees_a_version_only_with_its_fixed_address_and_never_that_of_a_refused_replica()
-> Result<()> {
    let caller = Caller::new().await?;
    let clients = try_join_all((0..3).map(|n| caller.cluster.node(n).client())).await?;
    for version in (0..10).map(|n| n.to_string()) {
        let releases = clients.iter().zip(0..).map(async |(client, n)| {
            let token = operator_token(caller.cluster.node(n.into()))?;
            let body = direct(server("weather", &version), 80 + n);
            try_eventually(6 * SOON, || async {
                let answer = caller.send_on(client, &token, RELEASE, body.clone()).await?;
                anyhow::ensure!(answer.error_code() != 503, "{answer:?}");
                Ok((answer.error_code() != 409).then(|| json!(80 + n)))
            })
            .await
        });
        let first_seen = tokio::time::timeout(6 * SOON, async {
            loop {
                if let Ok(detail) = caller.detail("weather", &version).await {
                    return each(&detail["backendEndpoints"], "port");
                }
            }
        });
        let (winners, first_seen) = tokio::join!(try_join_all(releases), first_seen);
        let (winners, first_seen): (Vec<_>, _) = (winners?.into_iter().flatten().collect(), first_seen?);
        // The winner gets 409 too if it has to try again.
        assert!(
            first_seen.len() == 1 && (winners.is_empty() || winners == first_seen),
            "{first_seen:?}, {winners:?}"
        );
        assert_eq!(
            each(
                &caller.detail("weather", &version).await?["backendEndpoints"],
                "port"
            ),
            first_seen
        );
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_release_that_a_rule_forbids_changes_no_address_and_leaves_no_service() -> Result<()> {
    let cluster = Cluster::builder(1).with_login().start().await;
    let caller = Caller::at(&cluster).await?;
    cluster.all_vote().await;
    caller
        .admin(Method::POST, "ai/mcp", direct(server("weather", "1"), 81))
        .await?
        .json()?;
    let rule = [
        "config",
        "rule",
        "set",
        &format!("{}:*", caller.namespace),
        "--review",
    ];
    cluster_tests::command_line::rollcall_with(cluster.node(0), TOKEN_FILE, &rule)
        .await?
        .ok()?;
    for version in ["1", "2"] {
        let reply = caller
            .admin(Method::PUT, "ai/mcp", direct(server("weather", version), 82))
            .await?;
        reply.refused(403, "the rule")?;
    }
    assert_eq!(
        each(&caller.detail("weather", "").await?["backendEndpoints"], "port"),
        [81]
    );
    assert_eq!(
        (caller.count("services").await?, caller.count("instances").await?),
        (1, 1)
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_removed_version_leaves_nothing_behind_and_keeps_the_others() -> Result<()> {
    let (caller, name) = (Caller::new().await?, &"a/b.".repeat(32));
    for (method, version, port) in [
        (Method::POST, "1", 81),
        (Method::PUT, "2", 82),
        (Method::PUT, "2", 83),
    ] {
        caller
            .admin(method, "ai/mcp", direct(server(name, version), port))
            .await?
            .json()?;
        assert_eq!(
            each(&caller.detail(name, "").await?["backendEndpoints"], "port"),
            [port]
        );
    }
    // The MCP router sends a response back, with a reference to the service of the fixed address.
    let echo = json!({"serverSpecification": caller.detail(name, "").await?});
    caller
        .admin(
            Method::PUT,
            "ai/mcp",
            referring(echo, "mcp-endpoints", &format!("{name}::2")),
        )
        .await?
        .json()?;
    assert_eq!(
        (
            caller.count("configurations").await?,
            caller.count("instances").await?
        ),
        (4, 2)
    );

    caller.command(&["mcp", "remove", name, "2"]).await?;
    let list = caller
        .admin(Method::GET, "ai/mcp/list", json!({}))
        .await?
        .json()?;
    assert_eq!(each(&list["data"]["pageItems"], "description"), ["edition 1"]);
    assert_eq!(
        (
            caller.count("configurations").await?,
            caller.count("instances").await?
        ),
        (3, 1)
    );
    caller
        .admin(Method::DELETE, "ai/mcp", json!({"mcpName": name}))
        .await?
        .json()?;
    for list in ["configurations", "instances", "services"] {
        assert_eq!(caller.count(list).await?, 0, "{list}");
    }
    Ok(())
}

#[tokio::test]
async fn a_bad_specification_is_refused_with_its_rule_and_stores_nothing() -> Result<()> {
    let caller = Caller::new().await?;
    let deep = (0..70).fold(json!(1), |inner, _| json!([inner]));
    for (field, value, rule) in [
        ("serverSpecification", json!("{name"), "serverSpecification: "),
        (
            "serverSpecification",
            json!({"name": "a b", "version": "1"}),
            "name: want at most 128",
        ),
        ("serverSpecification", json!({"name": "a"}), "version is missing"),
        (
            "serverSpecification",
            json!({"name": "a", "version": "1", "id": "x"}),
            "want a UUID",
        ),
        (
            "serverSpecification",
            json!({"remoteServerConfig": 1}),
            "remoteServerConfig: want an object",
        ),
        (
            "toolSpecification",
            json!({"tools": [{"name": 1}]}),
            "tools[0].name: want a string",
        ),
        ("toolSpecification", deep, "64 levels"),
        ("toolSpecification", json!(vec![0; 100_001]), "100000 values"),
        ("toolSpecification", json!(["x".repeat(4 << 20)]), "4194304 bytes"),
        (
            "endpointSpecification",
            json!({"type": "DIRECT", "data": {"address": "127.0.0.1"}}),
            "want a port",
        ),
    ] {
        let mut body = direct(server("a", "1"), 80);
        body[field] = value;
        let reply = caller
            .admin(Method::POST, "ai/mcp", body.clone())
            .await?
            .with_status(400)?;
        let answer = caller.send(RELEASE, body).await?.refused(400)?;
        assert!(
            reply.text.contains(rule) && answer.message().contains(rule),
            "{rule}: {} {answer:?}",
            reply.text
        );
    }
    assert_eq!(
        (
            caller.count("configurations").await?,
            caller.count("services").await?
        ),
        (0, 0)
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn imported_configurations_count_and_a_broken_manifest_hides_no_other() -> Result<()> {
    let caller = Caller::new().await?;
    let publish = async |group: &str, data_id: &str, content: &str| {
        let fields = json!({"groupName": group, "dataId": data_id, "content": content});
        caller.admin(Method::POST, "cs/config", fields).await?.json()
    };
    publish("mcp-server-versions", "broken-mcp-versions.json", "{").await?;
    publish("agent", "settings", "of an application").await?;
    caller
        .send(QUERY, json!({"mcpName": "old"}))
        .await?
        .refused(404)?;
    let manifest = "\u{feff}{\"name\":\"old\",\r\n\"versionDetails\":[{\"version\":\"1\"}]}";
    publish("mcp-server-versions", "x-mcp-versions.json", manifest).await?;
    for edition in [1, 2] {
        publish(
            "mcp-server",
            "x-1-mcp-server.json",
            &json!({"unknown": edition}).to_string(),
        )
        .await?;
        assert_eq!(caller.detail("old", "").await?["unknown"], edition);
    }
    let list = caller
        .admin(Method::GET, "ai/mcp/list", json!({}))
        .await?
        .json()?;
    assert_eq!(each(&list["data"]["pageItems"], "name"), ["old"]);
    let table = caller.command(&["mcp"]).await?;
    assert!(
        table.contains("old") && table.contains("it is no JSON"),
        "{table}"
    );
    assert_eq!(caller.command(&["agents", "--json"]).await?.trim(), "[]");
    Ok(())
}

#[tokio::test]
async fn a_rename_frees_the_name_and_takes_none_from_another_server() -> Result<()> {
    let caller = Caller::new().await?;
    let release = async |name| {
        anyhow::Ok(caller.send(RELEASE, server(name, "1")).await?.accepted()?.body["mcpId"].take())
    };
    let (id, _) = (release("first").await?, release("taken").await?);
    for (name, status) in [("taken", 409), ("second", 200)] {
        let body =
            json!({"serverSpecification": {"id": id, "name": name, "version": "1", "protocol": "stdio"}});
        caller
            .admin(Method::PUT, "ai/mcp", body)
            .await?
            .with_status(status)?;
    }
    assert_ne!(release("first").await?, id);
    let renamed = caller.detail("second", "").await?;
    assert_eq!((&renamed["id"], &renamed["backendEndpoints"]), (&id, &json!([])));
    Ok(())
}

#[tokio::test]
async fn a_rename_leaves_no_endpoints_to_the_next_server_of_a_name() -> Result<()> {
    let caller = Caller::new().await?;
    let id = caller
        .send(RELEASE, direct(server("first", "1"), 81))
        .await?
        .accepted()?
        .body["mcpId"]
        .take();
    let rename = async |version, latest: bool| {
        let mut body = merged(direct(server("second", version), 82), json!({"latest": latest}));
        body["serverSpecification"]["id"] = id.clone();
        caller.admin(Method::PUT, "ai/mcp", body).await
    };
    rename("2", true).await?.refused(400, "first::1")?;
    rename("2", false).await?.refused(400, "second::2")?;
    rename("1", true).await?.json()?;
    assert_eq!(caller.count("services").await?, 1);
    caller
        .send(RELEASE, direct(server("first", "1"), 83))
        .await?
        .accepted()?;
    assert_eq!(
        each(&caller.detail("second", "1").await?["backendEndpoints"], "port"),
        [82]
    );
    Ok(())
}

#[tokio::test]
async fn an_agent_does_not_overwrite_another_with_the_same_data_id() -> Result<()> {
    let caller = Caller::new().await?;
    caller
        .send("ReleaseAgentCardRequest", agent("a-b", "c"))
        .await?
        .accepted()?;
    caller
        .send("ReleaseAgentCardRequest", agent("a", "b-c"))
        .await?
        .refused(409)?;
    assert_eq!(caller.count("configurations").await?, 2);
    Ok(())
}

#[tokio::test]
async fn calls_for_what_is_left_out_say_what_is_missing() -> Result<()> {
    let caller = Caller::new().await?;
    let refusal = caller
        .send("LockOperationRequest", json!({}))
        .await?
        .refused(501)?;
    assert!(refusal.message().contains("locks"));
    assert_eq!(refusal.kind, "LockOperationResponse");
    for (method, path, feature) in [
        (Method::GET, "client/ai/agentspecs", "agent specs"),
        (Method::POST, "admin/ai/prompt/draft", "calls for prompts"),
        (Method::GET, "console/ai/prompt/list", "calls for prompts"),
        (Method::POST, "admin/ai/skills/draft", "calls for skills"),
        (Method::GET, "admin/ai/skills/version", "calls for skills"),
        (
            Method::POST,
            "admin/ai/mcp/draft",
            "drafts and reviews of MCP servers",
        ),
        (Method::POST, "client/ai/mcp", "drafts and reviews of MCP servers"),
    ] {
        let body = merged(server("drafted", "1"), json!({"createDraft": true}));
        caller.call(method, path, body).await?.refused(501, feature)?;
    }
    assert_eq!(caller.count("configurations").await?, 0);
    Ok(())
}
