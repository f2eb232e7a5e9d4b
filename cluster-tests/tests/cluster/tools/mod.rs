//! What tools and SDKs around Nacos send, and what they need in the answer.

mod addresses;
mod admin_paths;
#[cfg(feature = "extended")]
mod health_check_headers;
mod long_queries;
mod monitoring;
mod unreadable;

use anyhow::Result;
use cluster_tests::{Http, Instance, Node, Reply, SharedCluster};
use reqwest::Method;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

static CLUSTER: SharedCluster = SharedCluster::while_used(1);

const GROUP: &str = "G";
const CONFIGS: &str = "/nacos/v1/cs/configs";

/// The content that a reader without a tag gets.
async fn content(http: &Http, data_id: &str) -> Result<String> {
    let request = format!("GET {CONFIGS}?dataId={data_id}&group={GROUP}");
    Ok(http.call(&request).await?.with_status(200)?.text)
}

/// Sends a form.
async fn form(http: &Http, method: Method, path: &str, pairs: &[(&str, &str)]) -> Result<Reply> {
    http.send(http.request(method, path).form(pairs)).await
}

/// Sends bytes, and returns all that comes back until the node closes the connection.
async fn exchange(address: std::net::SocketAddr, request: &[u8]) -> Result<String> {
    let (mut reader, mut writer) = TcpStream::connect(address).await?.into_split();
    let mut answer = Vec::new();
    let both = async { tokio::try_join!(writer.write_all(request), reader.read_to_end(&mut answer)) };
    tokio::time::timeout(std::time::Duration::from_mins(1), both).await??;
    Ok(String::from_utf8_lossy(&answer).into_owned())
}

/// An instance at the address of a node, so that its health checks reach nothing outside the test.
fn at_node(node: &Node) -> Instance {
    let address = node.http_address();
    Instance::at(&address.ip().to_string(), address.port())
}
