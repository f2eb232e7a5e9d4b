//! A sender on loopback whose responses a test writes.

use anyhow::Result;
use cluster_tests::ClusterBuilder;
use serde_json::{Value, json};
use xxhash_rust::xxh3::xxh3_64;

use super::site::{AT_WEST, Site, reading};
use crate::webhooks::receiver::{Receiver, Response};

pub(super) fn url_of(sender: &Receiver) -> String {
    format!("http://{}", sender.address)
}

pub(super) fn response(status: u16, content_type: &str, body: &str) -> Response {
    Response::With(
        status,
        format!("Content-Type: {content_type}\r\nConnection: close\r\n"),
        body.into(),
    )
}

pub(super) fn valid(body: &Value) -> Response {
    response(200, "application/json", &body.to_string())
}

pub(super) fn polled_instance(port: u32) -> Value {
    json!({"ip": "10.2.0.1", "port": port, "cluster": "DEFAULT", "weight": 1, "enabled": true, "healthy": true})
}

pub(super) fn bucket_of(name: &str) -> u64 {
    xxh3_64(format!("DEFAULT_GROUP@@{name}").as_bytes()) % 1024
}

/// The body of a response that replaces the bucket of one service.
pub(super) fn one_service(name: &str, instances: &[Value]) -> Value {
    let service = json!({"group": "DEFAULT_GROUP", "name": name, "instances": instances});
    let digest = format!("{:x}", xxh3_64(service.to_string().as_bytes()));
    let bucket = json!({"index": bucket_of(name), "digest": digest, "services": [service]});
    json!({"clusterId": "fake", "production": false, "buckets": [bucket]})
}

/// Gives `orders` the instance [`AT_WEST`].
pub(super) fn orders() -> Response {
    valid(&one_service("orders", &[polled_instance(80)]))
}

/// Starts a site that borrows [`orders`] from a fake one called `west`.
pub(super) async fn with_reader(builder: ClusterBuilder) -> Result<(Site, Receiver)> {
    let east = Site::start(builder).await?;
    let west = Receiver::start(orders()).await?;
    east.borrow_from("west", reading(&url_of(&west))).await?;
    east.lists("orders", &[AT_WEST]).await;
    Ok((east, west))
}
