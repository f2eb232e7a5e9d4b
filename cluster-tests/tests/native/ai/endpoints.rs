//! Endpoints, and what operators see of them.

use anyhow::ensure;

use super::*;

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_deregistration_finds_its_address_in_each_version_and_why_explains_it() -> Result<()> {
    let caller = Caller::new().await?;
    caller
        .send(ENDPOINT, endpoint("early", "", 80, "register"))
        .await?
        .refused(404)?;
    let why = caller.command(&["why", "early"]).await?;
    assert!(why.contains("MCP server `early` not found"), "{why}");
    for (mut body, version, port) in [
        (referring(server("weather", "1"), "SHOP", "backend"), "1", 81),
        (server("weather", "2"), "2", 81),
        (server("weather", "3"), "3", 83),
    ] {
        body["serverSpecification"]["versionDetail"]["is_latest"] = false.into();
        caller.send(RELEASE, body).await?.accepted()?;
        caller
            .send(ENDPOINT, endpoint("weather", version, port, "register"))
            .await?
            .accepted()?;
    }
    let shown = caller.command(&["mcp", "show", "weather"]).await?;
    assert!(
        shown.contains("127.0.0.1:81/sse") && shown.contains("forecast") && !shown.contains('\u{1b}'),
        "{shown}"
    );
    caller.command(&["mcp", "remove", "weather", "2"]).await?;
    caller
        .send(ENDPOINT, endpoint("weather", "", 81, "deregister"))
        .await?
        .accepted()?;
    assert_eq!(caller.count("instances").await?, 1);
    assert_eq!(
        each(&caller.detail("weather", "3").await?["backendEndpoints"], "port"),
        [83]
    );
    eventually("the journal has it", SOON, || async {
        let (why, events) = (
            caller.command(&["why", "weather"]).await?,
            caller.command(&["events"]).await?,
        );
        ensure!(
            why.contains("127.0.0.1:81") && why.contains("deregistered"),
            "{why}"
        );
        ensure!(
            events.contains("weather::3") && events.contains("-3-mcp-server.json"),
            "{events}"
        );
        Ok(())
    })
    .await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_running_server_outlasts_its_version_but_an_empty_service_does_not() -> Result<()> {
    let caller = Caller::new().await?;
    for version in ["1", "2"] {
        caller
            .send(RELEASE, server("weather", version))
            .await?
            .accepted()?;
    }
    for (version, port, operation) in [
        ("1", 81, "register"),
        ("2", 82, "register"),
        ("", 81, "deregister"),
    ] {
        caller
            .send(ENDPOINT, endpoint("weather", version, port, operation))
            .await?
            .accepted()?;
    }
    caller.command(&["mcp", "remove", "weather", "--all"]).await?;
    caller
        .send(QUERY, json!({"mcpName": "weather"}))
        .await?
        .refused(404)?;
    assert_eq!(
        (caller.count("services").await?, caller.count("instances").await?),
        (1, 1)
    );

    caller.send(RELEASE, server("weather", "3")).await?.accepted()?;
    assert_eq!(
        caller.detail("weather", "3").await?["backendEndpoints"],
        json!([])
    );
    caller.send(RELEASE, server("weather", "2")).await?.accepted()?;
    assert_eq!(
        each(&caller.detail("weather", "2").await?["backendEndpoints"], "port"),
        [82]
    );
    Ok(())
}

#[tokio::test]
async fn front_endpoints_come_from_addresses_services_and_the_backend() -> Result<()> {
    let (caller, mut body) = (Caller::new().await?, direct(server("api", "1"), 70));
    body["serverSpecification"]["protocol"] = "http".into();
    body["serverSpecification"]["remoteServerConfig"]["frontEndpointConfigList"] = json!([
        {"endpointType": "DIRECT", "endpointData": "localhost", "protocol": "http"},
        {"endpointType": "DIRECT", "endpointData": "::1"},
        {"endpointType": "DIRECT", "endpointData": "[::1]:71"},
        {"endpointType": "REF", "endpointData": {"groupName": "G", "serviceName": "gateway"}, "path": "/in"},
        {"endpointType": "BACKEND"},
    ]);
    caller.send(RELEASE, body).await?.accepted()?;
    caller
        .send(ENDPOINT, endpoint("api", "", 72, "register"))
        .await?
        .accepted()?;
    let fronts = &caller.detail("api", "").await?["frontendEndpoints"];
    assert_eq!(each(fronts, "port"), [80, 443, 71, 72, 70]);
    assert_eq!(
        fronts[3],
        json!({"address": "127.0.0.1", "port": 72, "path": "/in"})
    );
    Ok(())
}

#[tokio::test]
async fn the_card_of_an_agent_has_its_callable_endpoints() -> Result<()> {
    let caller = Caller::new().await?;
    let batch = json!({"agentName": "a 1", "endpoints": [
        {"version": "1", "address": "127.0.0.1", "port": 81, "supportTls": true, "path": "a2a", "query": "x=1"},
        {"version": "1", "address": "::1", "port": 82, "transport": "GRPC", "protocol": "grpc"},
    ]});
    caller
        .send("BatchAgentEndpointRequest", batch)
        .await?
        .accepted()?;
    caller
        .send("ReleaseAgentCardRequest", agent("a 1", "1"))
        .await?
        .accepted()?;
    let card = async |registration: &str| {
        let query = json!({"agentName": "a 1", "registrationType": registration});
        anyhow::Ok(
            caller
                .send("QueryAgentCardRequest", query)
                .await?
                .accepted()?
                .body["agentCardDetailInfo"]
                .take(),
        )
    };
    let urls = ["https://127.0.0.1:81/a2a?x=1", "grpc://[::1]:82"];
    assert_eq!(each(&card("").await?["additionalInterfaces"], "url"), urls);
    assert_eq!(card("").await?["url"], urls[0]);
    assert_eq!(card("URL").await?["url"], "http://card");
    let instance = json!({"serviceName": "____:a_032_049::1", "groupName": "agent-endpoints", "ip": "127.0.0.1", "port": 81, "enabled": false});
    caller.admin(Method::PUT, "ns/instance", instance).await?.json()?;
    assert_eq!(card("").await?["url"], urls[1]);
    let why = caller.command(&["why", "a 1"]).await?;
    assert!(why.contains("disabled"), "{why}");
    Ok(())
}

#[tokio::test]
async fn an_agent_keeps_two_transports_at_one_port() -> Result<()> {
    let caller = Caller::new().await?;
    let batch = json!({"agentName": "both", "endpoints": [
        {"version": "1", "address": "127.0.0.1", "port": 81, "transport": "JSONRPC", "path": "/rpc"},
        {"version": "1", "address": "127.0.0.1", "port": 81, "transport": "HTTP+JSON", "path": "/rest"},
    ]});
    caller
        .send("ReleaseAgentCardRequest", agent("both", "1"))
        .await?
        .accepted()?;
    caller
        .send("BatchAgentEndpointRequest", batch)
        .await?
        .accepted()?;
    let answer = caller
        .send("QueryAgentCardRequest", json!({"agentName": "both"}))
        .await?
        .accepted()?;
    let card = &answer.body["agentCardDetailInfo"];
    let urls = ["http://127.0.0.1:81/rest", "http://127.0.0.1:81/rpc"];
    assert_eq!(each(&card["additionalInterfaces"], "url"), urls);
    assert_eq!(card["url"], urls[1]);
    Ok(())
}

#[tokio::test]
async fn readers_of_both_versions_of_a2a_get_each_interface() -> Result<()> {
    let caller = Caller::new().await?;
    let card = async || {
        let answer = caller
            .send("QueryAgentCardRequest", json!({"agentName": "two"}))
            .await?;
        anyhow::Ok(answer.accepted()?.body["agentCardDetailInfo"].take())
    };
    // NC-3: Java copies the further interfaces of a card of 1.0 into the field of 0.3.
    let mut release = agent("two", "1");
    release["agentCard"]["additionalInterfaces"] =
        json!([{"url": "http://rest", "protocolBinding": "HTTP+JSON"}]);
    caller
        .send("ReleaseAgentCardRequest", release)
        .await?
        .accepted()?;
    assert_eq!(
        each(&card().await?["additionalInterfaces"], "transport"),
        ["HTTP+JSON"]
    );
    // NC-5
    let interface =
        |url, binding, version| json!({"url": url, "protocolBinding": binding, "protocolVersion": version});
    let stored = json!([
        interface("http://card", "JSONRPC", "0.3.0"),
        interface("http://rest", "HTTP+JSON", "0.3.0")
    ]);
    assert_eq!(card().await?["supportedInterfaces"], stored);

    let first = json!({"version": "1", "address": "127.0.0.1", "port": 81, "tenant": "acme", "protocolVersion": "1.0"});
    let second = json!({"version": "1", "address": "127.0.0.1", "port": 82, "transport": "HTTP+JSON"});
    let batch = json!({"agentName": "two", "endpoints": [second, first]});
    caller
        .send("BatchAgentEndpointRequest", batch)
        .await?
        .accepted()?;
    let of_tenant = merged(
        interface("http://127.0.0.1:81", "JSONRPC", "1.0"),
        json!({"tenant": "acme"}),
    );
    let registered = json!([of_tenant, interface("http://127.0.0.1:82", "HTTP+JSON", "0.3.0")]);
    assert_eq!(card().await?["supportedInterfaces"], registered);

    let one = json!({"agentName": "two", "type": "deregisterEndpoint", "endpoint": first});
    caller.send("AgentEndpointRequest", one).await?.accepted()?;
    assert_eq!(card().await?["supportedInterfaces"], stored);
    Ok(())
}
