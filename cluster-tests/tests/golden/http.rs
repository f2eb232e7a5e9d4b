//! Sends recorded HTTP requests unchanged.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use anyhow::{Context, Result};
use cluster_tests::Node;
use reqwest::{Client, Method, Response, redirect};
use serde_json::{Map, Value, json};

use crate::form::{encoded, with_files};
use crate::placeholders::shortened;
use crate::{headers, zip_file};

/// Nacos 3.x has its console on a separate port. This server has it on the main port.
const CONSOLE_PORT: u64 = 8080;

/// The address of a proxy that the nodes trust. Requests that name another client come from this address, and all others
/// from `127.0.0.1`.
pub(crate) const PROXY: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);

/// Headers in which a proxy names its client.
const NAMES_CLIENT: [&str; 2] = ["X-Forwarded-For", "X-Real-IP"];

/// Longest wait for an answer. Some requests wait for a change for 30 s.
const LONGEST: Duration = Duration::from_mins(1);

/// Sends recorded requests to our nodes instead of the recorded ones.
#[derive(Debug)]
pub(crate) struct Replayer {
    client: Client,
    /// Sends requests from the address of the proxy.
    proxy: Client,
    /// Recorded address of a node, and the address of our node.
    nodes: Vec<(String, String)>,
    /// The recordings have the headers of answers.
    has_headers: bool,
}

impl Replayer {
    /// The recorded nodes were `127.0.0.1` with the ports 8848, 8858 and 8868. `has_headers`: the recordings have the
    /// headers of answers.
    ///
    /// # Errors
    /// The HTTP client cannot be created.
    pub(crate) fn new(nodes: &[Node], has_headers: bool) -> Result<Self> {
        let builder = || {
            Client::builder()
                .no_proxy()
                .redirect(redirect::Policy::none())
                .timeout(LONGEST)
        };
        let recorded = |i: usize| format!("127.0.0.1:{}", 8848 + 10 * i);
        let nodes = nodes
            .iter()
            .enumerate()
            .map(|(i, node)| (recorded(i), node.address()))
            .collect();
        Ok(Replayer {
            client: builder().build()?,
            proxy: builder().local_address(IpAddr::V4(PROXY)).build()?,
            nodes,
            has_headers,
        })
    }

    /// Sends a request. The answer has the recorded form, with recorded addresses instead of ours.
    ///
    /// # Errors
    /// The request has an unknown form, or the node does not answer.
    pub(crate) async fn send(&self, request: &Value) -> Result<Value> {
        let method = Method::from_bytes(request["method"].as_str().context("no method")?.as_bytes())?;
        let path = request["path"].as_str().context("no path")?;
        let port = match request["port"].as_u64() {
            None | Some(CONSOLE_PORT) => 8848,
            Some(port) => port,
        };
        let recorded = format!("127.0.0.1:{port}");
        let node = self.nodes.iter().find(|(was, _)| *was == recorded);
        let (_, address) = node.with_context(|| format!("no node replaces {recorded}"))?;
        let mut query = request["query"].clone();
        // A parameter `address` names a node.
        if let Some(asked) = query.get_mut("address") {
            let host = address.split(':').next().unwrap_or_default();
            *asked = json!(asked.as_str().unwrap_or_default().replace("127.0.0.1", host));
        }
        let query = encoded(&query)?;
        let mark = if query.is_empty() { "" } else { "?" };
        let names_client = NAMES_CLIENT
            .iter()
            .any(|name| request["headers"][name].is_string());
        let client = if names_client { &self.proxy } else { &self.client };
        let mut builder = client.request(method, format!("http://{address}{path}{mark}{query}"));
        for (name, value) in request["headers"].as_object().into_iter().flatten() {
            builder = builder.header(name, value.as_str().context("a header is not text")?);
        }
        builder = match (&request["form"], &request["body"], &request["multipart"]) {
            (Value::Null, Value::Null, Value::Null) => builder,
            (form @ Value::Object(_), Value::Null, Value::Null) => builder.body(encoded(form)?),
            (Value::Null, Value::String(text), Value::Null) => builder.body(text.clone()),
            (Value::Null, Value::Null, files) => {
                let (content_type, body) = with_files(files)?;
                builder.header("content-type", content_type).body(body)
            }
            (Value::Null, body, Value::Null) => builder.body(body.to_string()),
            _ => anyhow::bail!("more than one body"),
        };
        self.shown(builder.send().await?).await
    }

    /// The answer in the recorded form.
    async fn shown(&self, response: Response) -> Result<Value> {
        let all = response.headers().clone();
        let header = |name: &str| {
            let value = all.get(name)?;
            Some(String::from_utf8_lossy(value.as_bytes()).into_owned())
        };
        let content_type = header("content-type");
        let status = response.status().as_u16();
        let bytes = response.bytes().await?;
        let mut answer = Map::from_iter([("status".to_owned(), json!(status))]);
        if let Some(entries) = zip_file::read(&bytes) {
            answer.extend([("body".to_owned(), json!("<zip>")), ("zip".to_owned(), entries)]);
        } else {
            let text = self.as_recorded(&shortened(&String::from_utf8_lossy(&bytes)));
            let is_json = content_type.as_deref().is_some_and(|t| t.contains("json"));
            let parsed = is_json.then(|| serde_json::from_str(&text).ok()).flatten();
            let body = parsed.map_or(Value::String(text), |value| self.with_ports(value));
            answer.insert("body".into(), body);
        }
        answer.insert("content_type".into(), json!(content_type));
        for name in ["location", "authorization"] {
            if let Some(value) = header(name) {
                answer.insert(name.into(), json!(value));
            }
        }
        if self.has_headers {
            answer.insert("headers".into(), headers::compared(header));
        }
        Ok(json!({ "response": answer }))
    }

    /// Replaces our addresses by the recorded ones: first `host:port` of a node, then the host alone.
    fn as_recorded(&self, text: &str) -> String {
        let host = |address: &str| address.split(':').next().unwrap_or_default().to_owned();
        let mut text = text.to_owned();
        for (recorded, ours) in &self.nodes {
            text = text.replace(ours, recorded);
        }
        for (recorded, ours) in &self.nodes {
            text = text.replace(&host(ours), &host(recorded));
        }
        text
    }

    /// All our nodes use the same port, but the recorded nodes had different ports. So a `port` beside an `address` is
    /// changed to the port of that address.
    fn with_ports(&self, mut value: Value) -> Value {
        match &mut value {
            Value::Object(fields) => {
                let address = fields.get("address").and_then(Value::as_str);
                let port = address
                    .and_then(|a| a.rsplit_once(':'))
                    .and_then(|(_, port)| port.parse::<u16>().ok());
                if let (Some(port), Some(field)) = (port, fields.get_mut("port")) {
                    *field = json!(port);
                }
                for field in fields.values_mut() {
                    *field = self.with_ports(field.take());
                }
            }
            Value::Array(items) => {
                for item in items {
                    *item = self.with_ports(item.take());
                }
            }
            _ => {}
        }
        value
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_become_the_recorded_ones() {
        let nodes = vec![
            ("127.0.0.1:8848".to_owned(), "127.7.7.1:8848".to_owned()),
            ("127.0.0.1:8858".to_owned(), "127.7.7.2:8848".to_owned()),
        ];
        let replayer = Replayer {
            client: Client::new(),
            proxy: Client::new(),
            nodes,
            has_headers: false,
        };
        let text = r#"{"address":"127.7.7.2:8848","ip":"127.7.7.2","port":8848}"#;
        let value = replayer.with_ports(serde_json::from_str(&replayer.as_recorded(text)).unwrap());
        assert_eq!(
            value,
            json!({"address": "127.0.0.1:8858", "ip": "127.0.0.1", "port": 8858})
        );
    }
}
