//! The way to one Nacos node: its context path, the version of its API, and a token that stays valid.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use reqwest::{Method, RequestBuilder, StatusCode, Url};
use rollcall_net::tls::options::CommandTls;
use rollcall_outbound::http_client::HttpClient;
use serde::de::{DeserializeOwned, IgnoredAny};
use tokio::sync::{Mutex, OnceCell};
use tokio::time::{Instant, sleep, timeout};

use super::error::{ErrorKind, NacosError};
use super::response;
use super::session::{Session, Token};

/// The context path that Nacos has unless somebody has changed it.
const USUAL_PATH: &str = "/nacos";
/// Longest time without any byte of a response.
const READ_TIMEOUT: Duration = Duration::from_secs(25);
/// Longest time for a whole body.
const BODY_TIMEOUT: Duration = Duration::from_mins(5);
/// Pause before a request is repeated after the status 503.
const RETRY_BACKOFF: Duration = Duration::from_millis(300);

/// The path of a call before Nacos 3.0, and from then on.
pub(super) type Paths = [&'static str; 2];
/// The parameters of a call.
pub(super) type Parameters<'a> = [(&'a str, &'a str)];

pub(super) const NAMESPACES: Paths = ["/v1/console/namespaces", "/v3/admin/core/namespace/list"];
const LOGIN: Paths = ["/v1/auth/login", "/v3/auth/user/login"];

/// A user of Nacos. `Debug` leaves out the password.
#[derive(Clone, PartialEq, Eq)]
pub struct Login {
    /// The name.
    pub user: String,
    /// The password.
    pub password: String,
}

impl fmt::Debug for Login {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_tuple("Login").field(&self.user).finish()
    }
}

/// Calls one Nacos node. Clones are cheap, and share the token.
#[derive(Clone)]
pub struct AdminClient {
    pub(super) http: HttpClient,
    node: Arc<Node>,
    /// Shared with the clients for the other nodes.
    session: Arc<parking_lot::Mutex<Session>>,
    patience: Duration,
}

struct Node {
    address: Url,
    /// The address with the most likely context path, and with the other possible one.
    bases: (String, Option<String>),
    login: Option<Login>,
    api: OnceCell<Api>,
    /// Locked during a login, so that concurrent calls share one.
    logging_in: Mutex<()>,
}

struct Api {
    base: String,
    is_v3: bool,
}

impl fmt::Debug for AdminClient {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_tuple("AdminClient").field(&self.url()).finish()
    }
}

impl Node {
    fn new(url: &str, login: Option<Login>) -> Result<Self, NacosError> {
        let refused = |kind| NacosError {
            url: format!("{:?}", url.rsplit('@').next().unwrap_or_default()),
            kind,
        };
        if url.contains('@') {
            return Err(refused(ErrorKind::LoginInAddress));
        }
        let address = Url::parse(url)
            .ok()
            .filter(|url| ["http", "https"].contains(&url.scheme()));
        let address = address.ok_or_else(|| refused(ErrorKind::Address))?;
        let (path, other_path) = match address.path().trim_end_matches('/') {
            "" if url.ends_with(['/', '.']) => ("", Some(USUAL_PATH)),
            "" => (USUAL_PATH, Some("")),
            path => (path, None),
        };
        let base = |path: &str| address.origin().ascii_serialization() + path;
        Ok(Node {
            bases: (base(path), other_path.map(base)),
            address,
            login,
            api: OnceCell::new(),
            logging_in: Mutex::default(),
        })
    }
}

impl AdminClient {
    /// For the node at `url`, such as `http://10.0.0.1:8848/nacos`. Sends nothing yet.
    ///
    /// # Errors
    /// The address cannot be used.
    pub fn new(url: &str, login: Option<Login>, tls: &CommandTls) -> Result<Self, NacosError> {
        let node = Arc::new(Node::new(url, login)?);
        let http = HttpClient::new(tls, READ_TIMEOUT).map_err(|error| NacosError {
            url: node.bases.0.clone(),
            kind: ErrorKind::Unreachable(error.to_string()),
        })?;
        Ok(AdminClient {
            http,
            node,
            session: Arc::default(),
            patience: Duration::ZERO,
        })
    }

    /// Repeats each request for this long while the server answers 503. By default none is repeated.
    pub fn with_patience(self, patience: Duration) -> Self {
        AdminClient { patience, ..self }
    }

    /// A client for the member at `host:port`, with the same scheme, context path and login.
    ///
    /// # Errors
    /// The address cannot be used.
    pub fn at(&self, address: &str) -> Result<Self, NacosError> {
        let path = self.url().splitn(4, '/').nth(3).unwrap_or_default();
        self.beside(&format!("{}://{address}/{path}", self.address().scheme()))
    }

    /// A client for the node at `url` of the same Nacos. Both share their login.
    ///
    /// # Errors
    /// The address cannot be used.
    pub fn beside(&self, url: &str) -> Result<Self, NacosError> {
        let node = Arc::new(Node::new(url, self.node.login.clone())?);
        Ok(AdminClient { node, ..self.clone() })
    }

    /// Whether it logs in.
    pub fn has_login(&self) -> bool {
        self.node.login.is_some()
    }

    /// The token of the last login, which each call renews when it is due.
    pub fn latest_token(&self) -> Option<String> {
        self.session.lock().latest_token()
    }

    /// The address with the context path, which is certain after the first successful call.
    pub fn url(&self) -> &str {
        self.node.api.get().map_or(&self.node.bases.0, |api| &api.base)
    }

    /// The address as it was given.
    pub fn address(&self) -> &Url {
        &self.node.address
    }

    /// Whether the server has the API of Nacos 3.
    #[inline(never)]
    pub fn is_v3(&self) -> BoxFuture<'_, Result<bool, NacosError>> {
        Box::pin(async move { Ok(self.api().await?.is_v3) })
    }

    /// A valid token, which the gRPC port takes too. `None` without a login.
    #[inline(never)]
    pub fn token(&self) -> BoxFuture<'_, Result<Option<String>, NacosError>> {
        Box::pin(async move {
            let token = self.valid_token(&self.api().await?.base, None).await;
            token.map_err(|kind| self.error(kind))
        })
    }

    pub(super) fn error(&self, kind: ErrorKind) -> NacosError {
        NacosError {
            url: self.url().to_owned(),
            kind,
        }
    }

    /// The one of two things that is for this server: the first before Nacos 3.0.
    pub(super) async fn pick<T>(&self, [old, new]: [T; 2]) -> Result<T, NacosError> {
        Ok(if self.is_v3().await? { new } else { old })
    }

    pub(super) async fn get<T: DeserializeOwned>(
        &self,
        paths: Paths,
        query: &Parameters<'_>,
    ) -> Result<T, NacosError> {
        self.call(Method::GET, paths, query).await
    }

    pub(super) async fn call<T: DeserializeOwned>(
        &self,
        method: Method,
        paths: Paths,
        parameters: &Parameters<'_>,
    ) -> Result<T, NacosError> {
        let path = self.pick(paths).await?;
        let body = Box::pin(self.authorized(method, self.url(), path, parameters)).await;
        body.and_then(|body| response::data(path, &body))
            .map_err(|kind| self.error(kind))
    }

    async fn api(&self) -> Result<&Api, NacosError> {
        let find = || {
            Box::pin(async {
                let (base, other) = &self.node.bases;
                match (self.detect(base).await, other) {
                    (Err(ErrorKind::NoApi), Some(other)) => self.detect(other).await,
                    (found, _) => found,
                }
            })
        };
        self.node
            .api
            .get_or_try_init(find)
            .await
            .map_err(|kind| self.error(kind))
    }

    async fn detect(&self, base: &str) -> Result<Api, ErrorKind> {
        let mut refusal = None;
        for is_v3 in [true, false] {
            let path = NAMESPACES[usize::from(is_v3)];
            let body = self.authorized(Method::GET, base, path, &[]).await;
            match body.and_then(|body| response::data::<Vec<IgnoredAny>>(path, &body)) {
                Ok(_) => {
                    return Ok(Api {
                        base: base.to_owned(),
                        is_v3,
                    });
                }
                Err(ErrorKind::Status(StatusCode::NOT_FOUND, _)) => {}
                Err(kind @ (ErrorKind::Unreachable(_) | ErrorKind::LoginRefused(..) | ErrorKind::NoApi)) => {
                    return Err(kind);
                }
                // The response of a new server to an old path says less than that to the new one.
                Err(kind) => refusal = refusal.or(Some(kind)),
            }
        }
        Err(refusal.unwrap_or(ErrorKind::NoApi))
    }

    /// A token also ends before its time, for example with a restart. So a denied request is repeated with a new one.
    async fn authorized(
        &self,
        method: Method,
        base: &str,
        path: &str,
        parameters: &Parameters<'_>,
    ) -> Result<Vec<u8>, ErrorKind> {
        let (url, mut token) = (format!("{base}{path}"), None);
        for _ in 0..2 {
            token = self.valid_token(base, token).await?;
            match self.send(&method, &url, parameters, token.as_deref()).await {
                Err(ErrorKind::Status(StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN, reason)) => {
                    token.as_ref().ok_or(ErrorKind::NeedsLogin)?;
                    // The words of Nacos for a good token without the permission.
                    if reason.contains("authorization failed") {
                        break;
                    }
                }
                sent => return sent,
            }
        }
        Err(ErrorKind::Denied(path.to_owned()))
    }

    /// Logs in if that is due.
    async fn valid_token(&self, base: &str, denied: Option<String>) -> Result<Option<String>, ErrorKind> {
        let Some(login) = &self.node.login else {
            return Ok(None);
        };
        let _alone = self.node.logging_in.lock().await;
        let present = self.session.lock().present(denied.as_deref());
        if let Some(present) = present {
            return present.map(Some);
        }
        let result = Box::pin(self.log_in(base, login)).await;
        self.session.lock().logged_in(result).map(Some)
    }

    async fn log_in(&self, base: &str, login: &Login) -> Result<Token, ErrorKind> {
        let form = [("username", &*login.user), ("password", &*login.password)];
        let mut refusal = None;
        for path in LOGIN.into_iter().rev() {
            let body = self
                .send(&Method::POST, &format!("{base}{path}"), &form, None)
                .await;
            // The reason is dropped, because it may quote the request. Some versions answer 500 for an unknown user.
            let kind = match body.and_then(|body| response::data(path, &body)) {
                Err(ErrorKind::Status(StatusCode::NOT_FOUND, _)) => continue,
                Err(ErrorKind::Status(status, _)) if status >= StatusCode::BAD_GATEWAY => {
                    ErrorKind::Status(status, "no login is possible now".into())
                }
                Err(ErrorKind::Status(status, _)) => ErrorKind::LoginRefused(login.user.clone(), status),
                Err(kind @ ErrorKind::Malformed(_)) => kind,
                ended => return ended,
            };
            refusal.get_or_insert(kind);
        }
        Err(refusal.unwrap_or(ErrorKind::NoApi))
    }

    async fn send(
        &self,
        method: &Method,
        url: &str,
        parameters: &Parameters<'_>,
        token: Option<&str>,
    ) -> Result<Vec<u8>, ErrorKind> {
        let began = Instant::now();
        loop {
            let request = token.iter().fold(
                self.http.request(method.clone(), url),
                RequestBuilder::bearer_auth,
            );
            let request = match *method {
                Method::POST | Method::PUT => request.form(parameters),
                _ => request.query(parameters),
            };
            let head = self.http.send(request).await;
            let head = head.map_err(|error| ErrorKind::Unreachable(error.to_string()))?;
            if head.status() != StatusCode::SERVICE_UNAVAILABLE || began.elapsed() >= self.patience {
                let body = timeout(BODY_TIMEOUT, response::body(head)).await;
                return body.map_err(|late| ErrorKind::Unreachable(late.to_string()))?;
            }
            sleep(RETRY_BACKOFF).await;
        }
    }
}
