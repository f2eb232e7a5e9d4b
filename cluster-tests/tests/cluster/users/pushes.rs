//! Pushes end with the right. Each test changes a forbidden thing and then an allowed one, so the message about the second
//! shows that none about the first comes.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::connection::payload;
use cluster_tests::udp::UdpReceiver;
use cluster_tests::{Client, Cluster, Http, Instance, Service, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use crate::users::send;

const LOST: &str = "/rollcall/rights?role=shop&resource=:*:*/lost&action=r";

/// A node, its operator, and the token of a user who may read `kept` and `lost`.
async fn start() -> Result<(Cluster, Http, String)> {
    let cluster = Cluster::builder(1).with_login().start().await;
    let admin = cluster.node(0).operator();
    let token = admin
        .add_user("shop", &[(":*:*/kept", "rw"), (":*:*/lost", "r")])
        .await?;
    Ok((cluster, admin, token))
}

async fn register(admin: &Http, name: &str, ip: &str) -> Result<()> {
    admin
        .register(&Service::new(name), &Instance::at(ip, 1).patient())
        .await?
        .ok()
}

/// All messages until one has this text.
async fn heard_until(client: &Client, text: &str) -> Result<String> {
    let mut heard = String::new();
    while !heard.contains(text) {
        let push = client.next_push(SOON).await?;
        let body = push.json()?;
        let ack = json!({"resultCode": 200, "errorCode": 0, "requestId": body["requestId"], "success": true});
        client.send_up(payload(&push.kind.replace("Request", "Response"), &ack))?;
        heard += &body.to_string();
    }
    Ok(heard)
}

async fn datagrams_until(udp: &UdpReceiver, text: &str) -> Result<String> {
    let mut heard = String::new();
    while !heard.contains(text) {
        heard += &udp.next(SOON).await?.list.to_string();
    }
    Ok(heard)
}

#[tokio::test]
async fn lists_are_pushed_only_while_the_right_lasts() -> Result<()> {
    let (cluster, admin, token) = start().await?;
    let (client, udp) = (cluster.node(0).client().await?, UdpReceiver::open().await?);
    for name in ["lost", "kept"] {
        let body = json!({"groupName": "DEFAULT_GROUP", "serviceName": name, "subscribe": true});
        send(&client, &token, "SubscribeServiceRequest", body)
            .await?
            .accepted()?;
        let poll = format!(
            "/nacos/v1/ns/instance/list?serviceName={name}&udpPort={}",
            udp.port()?
        );
        let poll = admin.with_token(&token).request(Method::GET, &poll);
        admin
            .send(poll.header("User-Agent", "Nacos-Java-Client:v1.4.1"))
            .await?
            .json()?;
    }
    admin.call(&format!("DELETE {LOST}")).await?.ok()?;
    register(&admin, "lost", "10.0.0.6").await?;
    for ip in ["10.0.0.1", "10.0.0.2"] {
        register(&admin, "kept", ip).await?;
        let heard = heard_until(&client, ip).await? + &datagrams_until(&udp, ip).await?;
        ensure!(!heard.contains("10.0.0.6"), "{heard}");
    }
    admin.call(&format!("POST {LOST}")).await?.ok()?;
    heard_until(&client, "10.0.0.6").await?;
    datagrams_until(&udp, "10.0.0.6").await.map(drop)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn listeners_hear_only_of_configurations_that_they_may_read() -> Result<()> {
    let (cluster, admin, token) = start().await?;
    let (client, names) = (cluster.node(0).client().await?, ["never", "lost", "kept"]);
    let contexts = names.map(|name| json!({"dataId": name, "group": "G", "md5": ""}));
    send(
        &client,
        &token,
        "ConfigBatchListenRequest",
        json!({"configListenContexts": contexts}),
    )
    .await?
    .accepted()?;
    let poll = admin
        .with_token(&token)
        .request(Method::POST, "/nacos/v1/cs/configs/listener");
    let poll = poll
        .header("Long-Pulling-Timeout", "30000")
        .form(&[("Listening-Configs", "lost\x02G\x02\x01")]);
    let poll = tokio::spawn(poll.send());
    eventually("the request waits", SOON, || async {
        ensure!(admin.metric("rollcall_configuration_listeners").await? == 2.0);
        Ok(())
    })
    .await;
    admin.call(&format!("DELETE {LOST}")).await?.ok()?;
    for name in names {
        admin.send(admin.publication("G", name, "text")).await?.json()?;
    }
    let heard = heard_until(&client, "kept").await? + &poll.await??.error_for_status()?.text().await?;
    ensure!(!heard.contains("never") && !heard.contains("lost"), "{heard}");
    admin.call(&format!("POST {LOST}")).await?.ok()?;
    let missed = heard_until(&client, "lost").await?;
    ensure!(!missed.contains("never"), "{missed}");
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_second_token_on_a_connection_saves_no_instance_of_a_locked_user() -> Result<()> {
    let (cluster, admin, token) = start().await?;
    let other = admin.add_user("other", &[(":*:*/elsewhere", "r")]).await?;
    let client = cluster.node(0).client().await?;
    send(&client, &token, "InstanceRequest", registration())
        .await?
        .accepted()?;
    let query = json!({"groupName": "DEFAULT_GROUP", "serviceName": "elsewhere"});
    send(&client, &other, "ServiceQueryRequest", query)
        .await?
        .accepted()?;
    lock_ends_connection(&admin, &client).await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_watch_by_a_pattern_follows_the_rights() -> Result<()> {
    let (cluster, admin, token) = start().await?;
    for name in ["never", "lost"] {
        register(&admin, name, "10.0.0.1").await?;
        admin.send(admin.publication("G", name, "text")).await?.json()?;
    }
    for kind in ["NamingFuzzyWatchRequest", "ConfigFuzzyWatchRequest"] {
        let client = cluster.node(0).client().await?;
        let watch = json!({"groupKeyPattern": "public>>*>>*", "watchType": "WATCH", "initializing": true});
        send(&client, &token, kind, watch).await?.accepted()?;
        let first = heard_until(&client, "FINISH").await?;
        ensure!(first.contains("lost") && !first.contains("never"), "{first}");
        admin.call(&format!("DELETE {LOST}")).await?.ok()?;
        ensure!(heard_until(&client, "lost").await?.contains("DELETE"));
        admin.call(&format!("POST {LOST}")).await?.ok()?;
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn instances_outlive_a_new_password_but_not_a_lock() -> Result<()> {
    let (cluster, admin, token) = start().await?;
    let (client, service) = (cluster.node(0).client().await?, Service::new("kept"));
    send(&client, &token, "InstanceRequest", registration())
        .await?
        .accepted()?;
    admin
        .call("PUT /rollcall/users?username=shop&password=another")
        .await?
        .ok()?;
    send(&client, &token, "InstanceRequest", registration())
        .await?
        .refused(403)?;
    admin.list(&service).await?.expect(&["10.0.0.1:1"])?;
    lock_ends_connection(&admin, &client).await
}

/// The body of a request that registers an instance of `kept`.
fn registration() -> Value {
    json!({"groupName": "DEFAULT_GROUP", "serviceName": "kept", "type": "registerInstance", "instance": {"ip": "10.0.0.1", "port": 1}})
}

/// Locks the user, and waits until the connection and its instance are gone.
async fn lock_ends_connection(admin: &Http, client: &Client) -> Result<()> {
    admin
        .call("PUT /rollcall/users?username=shop&locked=true")
        .await?
        .ok()?;
    client.stream_end(SOON).await?;
    eventually("the instance is gone", SOON, || async {
        admin.list(&Service::new("kept")).await?.expect(&[""; 0])
    })
    .await;
    Ok(())
}
