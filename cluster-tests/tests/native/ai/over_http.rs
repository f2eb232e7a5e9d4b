//! A model of the Java client 3.3 with `nacosAiTransportMode=http` (NC-4).

use anyhow::ensure;

use super::*;

const ENDPOINTS: &str = "client/ai/mcp/endpoints";

#[tokio::test]
async fn a_server_is_released_and_its_endpoint_lives_on_repeated_registrations() -> Result<()> {
    let caller = Caller::new().await?;
    let anonymous = caller.cluster.node(0).http();
    let offered = anonymous.get_json("/nacos/v3/client/ai/capabilities").await?;
    let wanted = json!({"radV1": false, "mcp": true, "prompt": true, "skill": true, "agentSpec": false});
    assert_eq!(
        offered["data"],
        json!({"schemaVersion": 1, "capabilities": wanted})
    );

    let query = || caller.call(Method::GET, "client/ai/mcp", json!({"mcpName": "weather"}));
    let ports = async || anyhow::Ok(each(&query().await?.json()?["data"]["backendEndpoints"], "port"));
    let at = json!({"mcpName": "weather", "address": "127.0.0.1", "port": 81});
    query().await?.with_status(404)?;
    caller
        .call(Method::POST, ENDPOINTS, at.clone())
        .await?
        .with_status(404)?;
    let release = || caller.call(Method::POST, "client/ai/mcp", server("weather", "1"));
    let id = release().await?.json()?["data"].take();
    assert_eq!(query().await?.json()?["data"]["id"], id);
    release().await?.with_status(409)?;

    for _ in 0..3 {
        let times = caller.call(Method::POST, ENDPOINTS, at.clone()).await?.json()?;
        assert_eq!(times["data"]["expireTimeoutMillis"], 30_000);
        assert_eq!(ports().await?, [81]);
        let beat = anonymous
            .call("PUT /nacos/v3/client/ai/mcp/endpoints/heartbeat")
            .await?;
        beat.refused(404, r#""code":50404"#)?;
    }
    for _ in 0..2 {
        caller.call(Method::DELETE, ENDPOINTS, at.clone()).await?.json()?;
        assert!(ports().await?.is_empty());
    }
    eventually("one registration and its end", SOON, || async {
        let path = format!("events?namespace={}&ip=127.0.0.1", caller.namespace);
        let kinds = each(&caller.operator.all(&path).await?.into(), "kind");
        ensure!(kinds == ["down", "up"], "{kinds:?}");
        Ok(())
    })
    .await;
    let audit = format!("GET /rollcall/audit?contains={}", caller.namespace);
    let audit = caller.http.call(&audit).await?.with_status(200)?.text;
    assert!(
        audit.contains("/client/ai/mcp") && !audit.contains("/endpoints"),
        "{audit}"
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn heartbeats_are_no_errors_of_their_caller() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let (node, http) = (
        cluster.node(0),
        cluster.node(0).http().with_agent("Nacos-Java-Client:v3.3.0"),
    );
    for request in ["PUT /nacos/v3/client/ai/mcp/endpoints/heartbeat"; 3]
        .into_iter()
        .chain(["GET /nacos/v3/none"])
    {
        http.call(request).await?.with_status(404)?;
    }
    let callers = Api::of(node).all("clients/busiest").await?;
    let own = callers.iter().find(|it| it.to_string().contains("3.3.0"));
    assert_eq!(
        own.map(|it| [&it["requests"], &it["errors"]]),
        Some([&json!(4), &json!(1)]),
        "{callers:?}"
    );
    Ok(())
}
