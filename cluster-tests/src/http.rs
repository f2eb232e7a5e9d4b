//! An HTTP v1 client, also for the paths of Rollcall itself.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use reqwest::Method;
use serde_json::Value;

use crate::client::names_of;
use crate::model::{Instance, List, Service};
use crate::speed;
use crate::wait::eventually;

/// Parameters of a request.
pub type Params = Vec<(String, String)>;

/// Path of instances.
pub const INSTANCE: &str = "/nacos/v1/ns/instance";

/// Any answer, whatever its status.
#[derive(Clone, Debug)]
pub struct Reply {
    /// HTTP status.
    pub status: u16,
    /// Content type.
    pub content_type: Option<String>,
    /// `Retry-After`: seconds until the client should try again.
    pub retry_after: Option<String>,
    /// Body.
    pub text: String,
}

impl Reply {
    /// Checks the status.
    ///
    /// # Errors
    /// The status is different.
    pub fn with_status(self, status: u16) -> Result<Self> {
        ensure!(self.status == status, "wanted status {status}, got {self:?}");
        Ok(self)
    }

    /// Checks for status 200 and the text `ok`.
    ///
    /// # Errors
    /// The answer is different.
    pub fn ok(self) -> Result<()> {
        ensure!(
            self.status == 200 && self.text == "ok",
            "wanted 200 ok, got {self:?}"
        );
        Ok(())
    }

    /// Checks for status 200 and reads the body.
    ///
    /// # Errors
    /// The answer is different.
    pub fn json(self) -> Result<Value> {
        let reply = self.with_status(200)?;
        serde_json::from_str(&reply.text).with_context(|| format!("no JSON in {reply:?}"))
    }

    /// Checks for this status and this text within the body.
    ///
    /// # Errors
    /// The answer is different.
    pub fn refused(self, status: u16, text: &str) -> Result<()> {
        let reply = self.with_status(status)?;
        ensure!(reply.text.contains(text), "wanted {text:?} in {reply:?}");
        Ok(())
    }
}

/// Answer to a beat.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BeatReply {
    /// 10200 for a known instance, 20404 for an unknown one.
    pub code: i64,
    /// Beat interval in milliseconds that the node asks for.
    pub interval: u64,
}

/// The answer of `/rollcall/state`.
#[derive(Clone, Debug)]
pub struct State {
    /// The node's advertised address.
    pub address: String,
    /// True while the node serves.
    pub ready: bool,
    /// True while the node is cut off with the smaller part of the cluster.
    pub minority: bool,
    /// The epoch of the node.
    pub epoch: u64,
    /// Members as this node sees them.
    pub members: Vec<Member>,
    /// Digest of each member's rows, in hexadecimal.
    pub digests: Vec<(String, String)>,
    /// Number of connections.
    pub connections: u64,
    /// Number of services.
    pub services: u64,
    /// Number of instances.
    pub instances: u64,
}

/// A member in [`State`].
#[derive(Clone, Debug)]
pub struct Member {
    /// Advertised address.
    pub address: String,
    /// `STARTING`, `UP`, `SUSPICIOUS`, `DOWN`.
    pub state: String,
    /// True while the member serves.
    pub ready: bool,
    /// A problem on the way to the member.
    pub trouble: Option<String>,
}

/// An instance in `/rollcall/rows`.
#[derive(Clone, Debug)]
pub struct Row {
    /// The form `ip:port`.
    pub address: String,
    /// Cluster.
    pub cluster: String,
    /// Clients that registered the instance.
    pub publishers: Vec<Publisher>,
}

/// A publisher of a [`Row`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Publisher {
    /// `connection` or `beat`.
    pub kind: String,
    /// Member that accepted the registration.
    pub member: String,
    /// True when this member is gone.
    pub is_orphan: bool,
}

/// An HTTP client for one node.
#[derive(Clone, Debug)]
pub struct Http {
    base: String,
    client: reqwest::Client,
    token: Option<String>,
    agent: Option<&'static str>,
}

impl Http {
    /// Creates a client for the node with its main port at this address.
    ///
    /// # Panics
    /// The client library cannot be set up.
    pub fn new(address: SocketAddr) -> Self {
        Http::from_address(address, None)
    }

    /// The same for a client at the loopback address `own`.
    ///
    /// # Panics
    /// As [`Http::new`].
    pub fn from_address(address: SocketAddr, own: Option<IpAddr>) -> Self {
        let built = reqwest::Client::builder()
            .local_address(own)
            .no_proxy()
            .timeout(speed::deadline(speed::SOON))
            .build();
        match built {
            Ok(client) => Http {
                base: format!("http://{address}"),
                client,
                token: None,
                agent: None,
            },
            Err(error) => panic!("no HTTP client: {error}"),
        }
    }

    /// The same client, which sends this token with each request.
    pub fn with_token(&self, token: &str) -> Self {
        Http {
            token: Some(token.to_owned()),
            ..self.clone()
        }
    }

    /// The same client, which sends this `User-Agent`.
    pub fn with_agent(&self, agent: &'static str) -> Self {
        Http {
            agent: Some(agent),
            ..self.clone()
        }
    }

    /// Scheme, host and port.
    pub fn base(&self) -> &str {
        &self.base
    }

    // === Any request ===

    /// Sends a request with parameters in the query.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn query(&self, method: Method, path: &str, params: &Params) -> Result<Reply> {
        self.send(self.request(method, path).query(params)).await
    }

    /// Sends a request with parameters in a form body.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn form(&self, method: Method, path: &str, params: &Params) -> Result<Reply> {
        self.send(self.request(method, path).form(params)).await
    }

    /// Prepares a request that the caller completes. See [`Http::send`].
    pub fn request(&self, method: Method, path: &str) -> reqwest::RequestBuilder {
        let mut request = self.client.request(method, format!("{}{path}", self.base));
        if let Some(agent) = self.agent {
            request = request.header(reqwest::header::USER_AGENT, agent);
        }
        self.token
            .iter()
            .fold(request, reqwest::RequestBuilder::bearer_auth)
    }

    /// Sends a request.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn send(&self, request: reqwest::RequestBuilder) -> Result<Reply> {
        let response = request.send().await?;
        let header = |name: &str| {
            let value = response.headers().get(name)?.to_str().ok()?;
            Some(value.to_owned())
        };
        Ok(Reply {
            status: response.status().as_u16(),
            content_type: header("content-type"),
            retry_after: header("retry-after"),
            text: response.text().await?,
        })
    }

    /// Reads a path with its query, and returns the JSON of the answer.
    ///
    /// # Errors
    /// The node does not answer, or not with JSON.
    pub async fn get_json(&self, path: &str) -> Result<Value> {
        self.send(self.request(Method::GET, path)).await?.json()
    }

    async fn get(&self, path: &str, params: &Params) -> Result<Reply> {
        self.query(Method::GET, path, params).await
    }

    /// Creates a service, for ephemeral or for persistent instances.
    ///
    /// # Errors
    /// The node does not answer, or refuses.
    pub async fn create_service(&self, service: &Service, is_ephemeral: bool) -> Result<()> {
        let mut params = service.to_params();
        params.push(("ephemeral".into(), is_ephemeral.to_string()));
        let reply = self.query(Method::POST, "/nacos/v1/ns/service", &params).await?;
        reply.ok()
    }

    // === Configurations ===

    /// A request that publishes a configuration of the default namespace.
    pub fn publication(&self, group: &str, data_id: &str, text: &str) -> reqwest::RequestBuilder {
        let form = [("dataId", data_id), ("group", group), ("content", text)];
        self.request(Method::POST, "/nacos/v1/cs/configs").form(&form)
    }

    /// Publishes a configuration as soon as the store takes writes.
    ///
    /// # Panics
    /// The store takes no write within a minute.
    pub async fn eventually_publish(&self, group: &str, data_id: &str, text: &str) {
        const PATIENCE: Duration = Duration::from_mins(1);
        eventually("the store takes a text", PATIENCE, || async {
            let request = self.publication(group, data_id, text).timeout(PATIENCE);
            let reply = self.send(request).await?;
            ensure!(reply.status == 200 && reply.text == "true", "{reply:?}");
            Ok(())
        })
        .await;
    }

    // === Instances ===

    /// Registers an instance.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn register(&self, service: &Service, instance: &Instance) -> Result<Reply> {
        self.query(Method::POST, INSTANCE, &joined(service, instance.to_params()))
            .await
    }

    /// Deregisters an instance.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn deregister(&self, service: &Service, instance: &Instance) -> Result<Reply> {
        self.query(Method::DELETE, INSTANCE, &joined(service, instance.row_params()))
            .await
    }

    /// Sets weight, enabled and metadata as an operator.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn update(&self, service: &Service, instance: &Instance) -> Result<Reply> {
        self.query(Method::PUT, INSTANCE, &joined(service, instance.to_params()))
            .await
    }

    /// Sends a light beat: parameters only.
    ///
    /// # Errors
    /// The answer does not follow the protocol.
    pub async fn light_beat(&self, service: &Service, instance: &Instance) -> Result<BeatReply> {
        self.beat_with(&joined(service, instance.row_params())).await
    }

    /// Sends a full beat: parameters and the instance as JSON.
    ///
    /// # Errors
    /// The answer does not follow the protocol.
    pub async fn full_beat(&self, service: &Service, instance: &Instance) -> Result<BeatReply> {
        let mut params = joined(service, instance.row_params());
        params.push(("beat".into(), instance.to_beat(service).to_string()));
        self.beat_with(&params).await
    }

    /// Sends a beat with any parameters.
    ///
    /// # Errors
    /// The answer does not follow the protocol.
    pub async fn beat_with(&self, params: &Params) -> Result<BeatReply> {
        let path = format!("{INSTANCE}/beat");
        let body = self.query(Method::PUT, &path, params).await?.json()?;
        let code = body["code"]
            .as_i64()
            .with_context(|| format!("no code in {body}"))?;
        let interval = body["clientBeatInterval"]
            .as_u64()
            .with_context(|| format!("no interval in {body}"))?;
        Ok(BeatReply { code, interval })
    }

    /// Queries the list of a service.
    ///
    /// # Errors
    /// The answer does not follow the protocol.
    pub async fn list(&self, service: &Service) -> Result<List> {
        self.list_with(service, &[]).await
    }

    /// Queries the list of a service with more parameters.
    ///
    /// # Errors
    /// The answer does not follow the protocol.
    pub async fn list_with(&self, service: &Service, more: &[(&str, &str)]) -> Result<List> {
        let list = List::from_json(self.list_reply(service, more).await?.json()?)?;
        ensure!(
            list.json["name"] == service.grouped(),
            "another service: {}",
            list.json["name"]
        );
        Ok(list)
    }

    /// Queries the list of a service and returns any answer.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn list_reply(&self, service: &Service, more: &[(&str, &str)]) -> Result<Reply> {
        let more = more.iter().map(|(k, v)| ((*k).into(), (*v).into())).collect();
        self.get(&format!("{INSTANCE}/list"), &joined(service, more))
            .await
    }

    /// Queries one instance.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn detail(&self, service: &Service, instance: &Instance) -> Result<Reply> {
        self.get(INSTANCE, &joined(service, instance.row_params())).await
    }

    /// Queries a page of service names of a group. Returns the number of all names, and the names of the page.
    ///
    /// # Errors
    /// The answer does not follow the protocol.
    pub async fn services(
        &self,
        namespace: &str,
        group: &str,
        page: i64,
        size: i64,
    ) -> Result<(u64, Vec<String>)> {
        let params = vec![
            ("namespaceId".into(), namespace.into()),
            ("groupName".into(), group.into()),
            ("pageNo".into(), page.to_string()),
            ("pageSize".into(), size.to_string()),
        ];
        names_of(
            &self.get("/nacos/v1/ns/service/list", &params).await?.json()?,
            "doms",
        )
    }

    // === The node ===

    /// True when the readiness probe succeeds.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn is_ready(&self) -> Result<bool> {
        Ok(self
            .get("/nacos/v1/console/health/readiness", &vec![])
            .await?
            .status
            == 200)
    }

    /// Checks that the readiness probe fails, and gives the reason with this code.
    ///
    /// # Errors
    /// The node does not answer, is ready, or has only other reasons.
    pub async fn unready_for(&self, code: &str) -> Result<()> {
        let response = self
            .request(Method::GET, "/nacos/v1/console/health/readiness")
            .send()
            .await?;
        let reasons = response
            .headers()
            .get("rollcall-unready")
            .and_then(|reasons| reasons.to_str().ok());
        let has_code = reasons.is_some_and(|reasons| reasons.contains(&format!("({code})")));
        ensure!(
            response.status() == 500 && has_code,
            "{} with {reasons:?}, want {code}",
            response.status()
        );
        Ok(())
    }

    /// True when the liveness probe succeeds.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn is_live(&self) -> Result<bool> {
        Ok(self
            .get("/nacos/v1/console/health/liveness", &vec![])
            .await?
            .status
            == 200)
    }

    /// `/nacos/v1/core/cluster/nodes`: address and state of each member.
    ///
    /// # Errors
    /// The answer does not follow the protocol.
    pub async fn cluster_nodes(&self) -> Result<Vec<(String, String)>> {
        let body = self.get("/nacos/v1/core/cluster/nodes", &vec![]).await?.json()?;
        let list = body["data"]
            .as_array()
            .with_context(|| format!("no data in {body}"))?;
        list.iter()
            .map(|m| Ok((text(m, "address")?, text(m, "state")?)))
            .collect()
    }

    /// `/rollcall/state`.
    ///
    /// # Errors
    /// The answer does not have the expected form.
    pub async fn state(&self) -> Result<State> {
        let body = self.get("/rollcall/state", &vec![]).await?.json()?;
        let number = |key: &str| {
            body[key]
                .as_u64()
                .with_context(|| format!("no number {key} in {body}"))
        };
        let list = |key: &str| {
            body[key]
                .as_array()
                .with_context(|| format!("no list {key} in {body}"))
        };
        let member = |m: &Value| -> Result<Member> {
            Ok(Member {
                address: text(m, "address")?,
                state: text(m, "state")?,
                ready: m["ready"] == true,
                trouble: m["trouble"].as_str().map(String::from),
            })
        };
        let digest = |d: &Value| -> Result<(String, String)> {
            let part = |i: usize| {
                d[i].as_str()
                    .map(String::from)
                    .with_context(|| format!("bad digest {d}"))
            };
            Ok((part(0)?, part(1)?))
        };
        Ok(State {
            address: text(&body, "address")?,
            ready: body["ready"] == true,
            minority: body["minority"] == true,
            epoch: number("epoch")?,
            members: list("members")?.iter().map(member).collect::<Result<_>>()?,
            digests: list("digests")?.iter().map(digest).collect::<Result<_>>()?,
            connections: number("connections")?,
            services: number("services")?,
            instances: number("instances")?,
        })
    }

    /// `/rollcall/rows`: instances of a service with the clients that registered them.
    ///
    /// # Errors
    /// The answer does not have the expected form.
    pub async fn rows(&self, service: &Service) -> Result<Vec<Row>> {
        let body = self.get("/rollcall/rows", &service.to_params()).await?.json()?;
        let list = body.as_array().with_context(|| format!("no list: {body}"))?;
        let publisher = |p: &Value| -> Result<Publisher> {
            Ok(Publisher {
                kind: text(p, "kind")?,
                member: text(p, "member")?,
                is_orphan: p["orphan"] == true,
            })
        };
        let row = |r: &Value| -> Result<Row> {
            let publishers = r["publishers"]
                .as_array()
                .with_context(|| format!("no publishers in {r}"))?;
            Ok(Row {
                address: format!("{}:{}", text(r, "ip")?, r["port"]),
                cluster: text(r, "cluster")?,
                publishers: publishers.iter().map(publisher).collect::<Result<_>>()?,
            })
        };
        list.iter().map(row).collect()
    }

    /// `/rollcall/owner`: the member that accepts HTTP writes of a service.
    ///
    /// # Errors
    /// The answer does not have the expected form.
    pub async fn owner(&self, service: &Service) -> Result<String> {
        text(
            &self.get("/rollcall/owner", &service.to_params()).await?.json()?,
            "owner",
        )
    }

    /// The sum of a metric over its labels.
    ///
    /// # Errors
    /// The metric does not exist.
    pub async fn metric(&self, name: &str) -> Result<f64> {
        let page = self
            .get("/nacos/actuator/prometheus", &vec![])
            .await?
            .with_status(200)?
            .text;
        let values: Vec<f64> = page
            .lines()
            .filter_map(|line| line.strip_prefix(name))
            .filter(|rest| rest.starts_with([' ', '{']))
            .filter_map(|rest| rest.rsplit(' ').next()?.parse().ok())
            .collect();
        ensure!(!values.is_empty(), "no metric {name}");
        Ok(values.iter().sum())
    }
}

/// The parameters of a service, and more parameters.
pub fn joined(service: &Service, more: Params) -> Params {
    let mut params = service.to_params();
    params.extend(more);
    params
}

fn text(value: &Value, key: &str) -> Result<String> {
    value[key]
        .as_str()
        .map(String::from)
        .with_context(|| format!("no text {key} in {value}"))
}
