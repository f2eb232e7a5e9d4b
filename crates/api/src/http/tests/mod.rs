//! Tests of HTTP requests to a single node, and functions for all of them.

mod admission;
mod instances;
mod operator_token;
mod operators;
mod requests;
mod rights;
mod same_rules;
mod test_node;

use std::time::Duration;

use bytes::Bytes;
use http::{Request, Version};
use http_body_util::{BodyExt, Full};
use rollcall_core::{Micros, Millis};
use rollcall_runtime::executor::Executor;
use serde_json::Value;

pub(crate) use self::test_node::*;
use crate::http::app::{HttpApp, NativeApi};

const NATIVE_API: Option<&dyn NativeApi> = None;

/// Reports long waits of tasks until the node refuses reads and writes of clients. Stops the clock of the test.
pub(crate) async fn fall_behind(exec: &Executor) {
    tokio::time::pause();
    exec.node().overload.note_wait(Micros(1_000_000), exec.now());
    for _ in 0..30 {
        tokio::time::advance(Duration::from_millis(100)).await;
        exec.with_node(|node, turn| node.tick(turn));
    }
}

async fn get(app: &HttpApp, path: &str) -> (u16, String) {
    let (status, _, body) = send(app, "GET", path, Version::HTTP_11, b"").await;
    (status, body)
}

async fn register(app: &HttpApp, row: &str) {
    let path = format!("/nacos/v1/ns/instance?serviceName=s&{row}");
    assert_eq!(call(app, "POST", &path).await.0, 200, "{row}");
}
