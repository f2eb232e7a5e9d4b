//! Requests to this cluster over the APIs of Nacos, and over the paths beside them. They serve imports, `migrate`, clear text for
//! encrypted configurations, and the commands whose native endpoints the previous release lacks.

use reqwest::{Method, RequestBuilder};
use rollcall_api_types::Name;
use rollcall_migration::nacos::{Configuration, Namespace, error_reason};
use rollcall_platform::root_cause::root_cause;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::connection::{Connection, LONG_RETRY, Refusal};
use crate::invocation::Invocation;

/// Number of configurations on a page of a list of v3.
const PAGE: usize = 500;

/// An entry of a history.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Entry {
    pub id: String,
    pub modify_time: i64,
    pub op_type: String,
    pub src_user: Option<String>,
    pub src_ip: Option<String>,
    pub publish_type: Option<String>,
    pub content: Option<String>,
}

impl Entry {
    /// True for an entry about a gray release.
    pub(crate) fn is_gray(&self) -> bool {
        self.publish_type.as_deref() == Some("gray")
    }
}

/// A page of a list.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Page<T> {
    pub(super) total_count: Option<usize>,
    #[serde(default)]
    pages_available: usize,
    #[serde(default = "Vec::new")]
    pub(super) page_items: Vec<T>,
}

impl<T> Page<T> {
    /// Whether no page follows this one, which has the number `no`.
    pub(super) fn is_last(&self, no: usize) -> bool {
        self.pages_available <= no || self.page_items.is_empty()
    }
}

/// A server.
#[derive(Clone, Debug)]
pub(crate) struct Server {
    pub(crate) client: Connection,
    /// Path before all paths, such as `/nacos`.
    context_path: String,
}

impl Server {
    /// For the nodes of a command. May ask one for its context path.
    pub(crate) async fn of(call: &Invocation) -> Result<Self, Refusal> {
        Ok(Server {
            client: call.connection.clone(),
            context_path: call.context_path().await?,
        })
    }

    /// A request to a path below the context path.
    pub(crate) fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.client
            .request(method, &format!("{}{path}", self.context_path))
    }

    /// A request to a path that only Rollcall has.
    pub(crate) fn own_request(&self, method: Method, path: &str) -> RequestBuilder {
        self.client.request(method, path)
    }

    /// Sends a request, also several times if the server is not ready. Returns the data in its answer.
    ///
    /// # Errors
    /// The reason in the answer, or why there is none.
    pub(crate) async fn send<T: DeserializeOwned>(&self, request: RequestBuilder) -> Result<T, Refusal> {
        let body = self.fetch(request).await?;
        let mut answer: Value = serde_json::from_slice(&body).map_err(unclear)?;
        // Pages of v1 have nothing around them.
        if let Some(data) = answer.get_mut("data") {
            answer = data.take();
        }
        serde_json::from_value(answer).map_err(unclear)
    }

    /// Sends a request, also several times if the server is not ready. Returns the body of its answer.
    ///
    /// # Errors
    /// As [`Server::send`].
    pub(crate) async fn fetch(&self, request: RequestBuilder) -> Result<Vec<u8>, Refusal> {
        let sent = LONG_RETRY.run(async || {
            // Requests of this program can be repeated, because their bodies are in memory.
            let copy = request
                .try_clone()
                .ok_or_else(|| Refusal::new("the request cannot be sent"))?;
            self.client.send(copy).await
        });
        let response = sent.await.map_err(|refusal| Refusal {
            text: error_reason(&refusal.text),
            ..refusal
        })?;
        let broke_off = |error| Refusal::new(format!("the answer broke off: {}", root_cause(&error)));
        Ok(response.bytes().await.map_err(broke_off)?.into())
    }

    /// Says that all configurations of a former server are here.
    pub(super) async fn declare_complete(&self) -> Result<(), Refusal> {
        let request = self.own_request(Method::POST, "/rollcall/configurations/complete");
        self.fetch(request).await.map(drop)
    }

    /// All namespaces.
    ///
    /// # Errors
    /// As [`Server::send`].
    pub(crate) async fn namespaces(&self) -> Result<Vec<Namespace>, Refusal> {
        self.send(self.request(Method::GET, "/v3/admin/core/namespace/list"))
            .await
    }

    /// A page of the configurations of a namespace.
    pub(super) async fn page(&self, namespace: &str, no: usize) -> Result<Page<Configuration>, Refusal> {
        let wanted = Name::new(namespace, "", "");
        let request = self
            .request(Method::GET, "/v3/admin/cs/config/list")
            .query(&[("search", "blur")])
            .query(&parameters(&wanted));
        self.send(request.query(&[("pageSize", PAGE), ("pageNo", no)]))
            .await
    }

    /// Everything about a configuration, also the attributes that only v1 shows; `None` if there is no such one.
    pub(super) async fn find(&self, name: &Name) -> Result<Option<Configuration>, Refusal> {
        let query = [
            ("show", "all"),
            ("dataId", &name.name),
            ("group", &name.group),
            ("tenant", &name.namespace),
        ];
        let body = self
            .fetch(self.request(Method::GET, "/v1/cs/configs").query(&query))
            .await?;
        match body.is_empty() {
            true => Ok(None),
            false => serde_json::from_slice(&body).map_err(unclear),
        }
    }
}

/// The parameters of v3 for the names of a configuration.
pub(crate) fn parameters(name: &Name) -> [(&'static str, &str); 3] {
    [
        ("dataId", &name.name),
        ("groupName", &name.group),
        ("namespaceId", &name.namespace),
    ]
}

fn unclear(error: serde_json::Error) -> Refusal {
    Refusal::new(format!("the answer is unclear: {error}"))
}
