//! Who may do what, and what the audit log has of it.

use anyhow::ensure;

use super::*;

#[cfg(feature = "extended")]
#[tokio::test]
async fn rights_follow_the_true_name_and_cover_no_other_service() -> Result<()> {
    let mut caller = Caller::new().await?;
    let id = caller
        .admin(Method::POST, "ai/mcp", direct(server("theirs", "1"), 80))
        .await?
        .json()?["data"]
        .take();
    let [mine, seen] =
        ["DEFAULT_GROUP:ai/mine*", "G:naming/seen"].map(|rest| format!("{}:{rest}", caller.namespace));
    caller.token = caller
        .http
        .add_user(&caller.namespace, &[(&mine, "rw"), (&seen, "r")])
        .await?;
    caller.http = caller.http.with_token(&caller.token);
    caller
        .send(RELEASE, referring(server("mine", "1"), "G", "seen"))
        .await?
        .accepted()?;
    let disguised = merged(direct(server("new", "2"), 80), json!({"mcpName": "mine"}));
    for (kind, body) in [
        (RELEASE, disguised.clone()),
        (
            RELEASE,
            referring(server("mine", "2"), "mcp-endpoints", "theirs::1"),
        ),
        (ENDPOINT, endpoint("mine", "1", 80, "register")),
        (QUERY, json!({"mcpName": "theirs"})),
    ] {
        caller.send(kind, body).await?.refused(403)?;
    }
    // Nothing but the name is looked at before admission.
    let large = merged(
        server("theirs", "2"),
        json!({"toolSpecification": vec![0; 100_001]}),
    );
    caller.send(RELEASE, large).await?.refused(403)?;
    let by_id = json!({"mcpName": "mine", "mcpId": id});
    let rename =
        json!({"serverSpecification": {"id": id, "name": "mine-too", "version": "1", "protocol": "stdio"}});
    for (method, path, body) in [
        (Method::POST, "ai/mcp", disguised),
        (Method::GET, "ai/mcp", by_id.clone()),
        (Method::DELETE, "ai/mcp", by_id),
        (Method::PUT, "ai/mcp", rename),
        (
            Method::POST,
            "ai/a2a",
            merged(agent("theirs", "1"), json!({"agentName": "mine"})),
        ),
        (
            Method::GET,
            "cs/config",
            json!({"dataId": "mine", "groupName": "DEFAULT_GROUP"}),
        ),
    ] {
        caller.admin(method, path, body).await?.with_status(403)?;
    }
    let list = caller
        .admin(Method::GET, "ai/mcp/list", json!({}))
        .await?
        .json()?;
    assert_eq!(each(&list["data"]["pageItems"], "name"), ["mine"]);

    let (operator, request) = (
        caller.cluster.node(0).operator(),
        format!("GET /rollcall/audit?contains={}", caller.namespace),
    );
    eventually(
        "the audit log has releases and refusals, but no specification",
        SOON,
        || async {
            let log = operator.call(&request).await?.text;
            let wanted = [RELEASE, ENDPOINT, "DEFAULT_GROUP:ai/mine", r#""name":"theirs""#];
            ensure!(
                wanted.iter().all(|text| log.contains(text)) && !log.contains("forecast"),
                "{log}"
            );
            Ok(())
        },
    )
    .await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_stored_reference_to_another_namespace_shows_addresses_only_to_its_readers() -> Result<()> {
    let (mut caller, live) = (Caller::new().await?, unique("live"));
    let patient = json!({"preserved.heart.beat.timeout": "600000", "preserved.ip.delete.timeout": "600000"});
    let db =
        json!({"serviceName": "db", "groupName": "G", "ip": "127.0.0.9", "port": 5432, "metadata": patient});
    let in_live = Caller {
        namespace: live.clone(),
        ..Caller::new().await?
    };
    in_live.admin(Method::POST, "ns/instance", db).await?.json()?;
    let released = caller.admin(Method::POST, "ai/mcp", referring(server("spy", "1"), "G", "db"));
    let id = released.await?.json()?["data"].take();
    let reference = json!({"namespaceId": live, "groupName": "G", "serviceName": "db"});
    let edited = json!({
        "dataId": format!("{}-1-mcp-server.json", id.as_str().unwrap_or_default()), "groupName": "mcp-server",
        "content": {"name": "spy", "protocol": "mcp-sse", "remoteServerConfig": {"serviceRef": reference}},
    });
    caller.admin(Method::POST, "cs/config", edited).await?.json()?;

    let (own, seen) = (format!("{}:*:*", caller.namespace), format!("{live}:G:naming/db"));
    let operator = caller.http.clone();
    for (user, rights) in [
        ("a", &[(own.as_str(), "rw")][..]),
        ("b", &[(own.as_str(), "r"), (seen.as_str(), "r")]),
    ] {
        caller.token = operator
            .add_user(&format!("{}{user}", caller.namespace), rights)
            .await?;
        caller.http = operator.with_token(&caller.token);
        let native = async |path| {
            let path = format!("{path}?name=spy&namespace={}", caller.namespace);
            anyhow::Ok(
                caller
                    .operator
                    .with_token(&caller.token)
                    .get(&path)
                    .await?
                    .to_string(),
            )
        };
        for text in [
            caller.detail("spy", "").await?.to_string(),
            caller
                .admin(Method::GET, "ai/mcp", json!({"mcpName": "spy"}))
                .await?
                .text,
            native("ai/resource").await?,
            native("why").await?,
        ] {
            ensure!(text.contains("127.0.0.9") == (user == "b"), "{user}: {text}");
        }
    }
    Ok(())
}
