//! Requests to the main port of one server.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use bytes::Bytes;
use http::header::CONTENT_ENCODING;
use http::response::Parts;
use http::{Method, StatusCode};
use http_body_util::Full;
use hyper_util::client::legacy::connect::HttpInfo;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;

use crate::error::{Error, Result};
use crate::machine::{Request, Response, Server, Topic, Value};
use crate::transport::conditions::ConditionSupport;
use crate::transport::gzip;
use crate::transport::http_messages::{self, Outgoing, Pairs};
use crate::transport::network::{HttpClient, Network, broken, http_client, read_body};
use crate::wire::{Number, error_of, parse};

/// Servers push over UDP only to clients whose name they know, so the name begins with one of those.
const USER_AGENT: &str = concat!(
    "Nacos-Java-Client:v1.4.7-rollcall-client/",
    env!("CARGO_PKG_VERSION")
);
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'.').remove(b'_').remove(b'-');
/// The paths of the login. Nacos 3 can switch off the first.
const LOGIN_PATHS: [&str; 2] = ["/v1/auth/login", "/v3/auth/user/login"];
/// Parts of the texts with which Nacos answers 500 to an unknown user or a wrong password, in lower case. The last two are
/// all that Nacos 3 says.
const LOGIN_REFUSALS: [&[&str]; 4] = [
    &["caused: user ", "not found"],
    &["bad credentials"],
    &["no message available"],
    &["handle api compatibility failed"],
];
/// The life of a token whose server names none, and the most that is believed.
const MAX_TOKEN_LIFE: Duration = Duration::from_hours(24);

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct LoginResult {
    access_token: String,
    token_ttl: Option<Number>,
}

#[derive(Deserialize)]
struct Health {
    status: Option<String>,
}

#[derive(Deserialize)]
struct ErrorPage {
    message: String,
}

/// The HTTP API of one server.
#[derive(Clone)]
pub(crate) struct HttpApi {
    client: HttpClient,
    /// With the context path.
    pub(crate) base_url: String,
    namespace: String,
    app_name: String,
    max_response_bytes: usize,
    /// Where the client takes UDP pushes.
    pub(crate) udp_address: Option<SocketAddr>,
}

impl HttpApi {
    pub(crate) fn new(network: &Network, server: &Server) -> Result<Self> {
        Ok(HttpApi {
            client: http_client(network.connector(server, "http/1.1")?),
            base_url: network.base_url(server, server.port) + &server.path,
            namespace: network.namespace.clone(),
            app_name: network.app_name.clone(),
            max_response_bytes: network.max_response_bytes,
            udp_address: None,
        })
    }

    pub(crate) async fn send(&self, request: &Request, token: Option<&str>) -> Result<Response> {
        if *request == Request::HealthCheck {
            return Ok(Response::Alive(self.check_health().await?.0));
        }
        let outgoing = http_messages::encode(request, &self.namespace, self.udp_address)?;
        let (head, body) = self.exchange(outgoing, token).await?;
        match (head.status, request) {
            (StatusCode::OK, _) => http_messages::decode(request, &head.headers, &body),
            (StatusCode::NOT_FOUND, Request::Query(Topic::Config(_))) => {
                Ok(Response::Value(Value::Content(None)))
            }
            (status, _) => Err(status_error(status, &body)),
        }
    }

    /// Returns the local and the remote address of a connection, if the server serves.
    pub(crate) async fn check_health(&self) -> Result<(IpAddr, IpAddr)> {
        let (head, body) = self
            .exchange(http_messages::encode(&Request::HealthCheck, "", None)?, None)
            .await?;
        match head.status {
            StatusCode::OK => {
                if let Some(status) = parse::<Health>(&body)?.status.filter(|status| status != "UP") {
                    return Err(error_of(503, &format!("the server is {status}")));
                }
            }
            // A server that keeps its metrics for operators serves all the same.
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {}
            status => return Err(status_error(status, &body)),
        }
        let info = head
            .extensions
            .get::<HttpInfo>()
            .ok_or_else(|| Error::unreachable("the socket has no address"))?;
        Ok((info.local_addr().ip(), info.remote_addr().ip()))
    }

    /// Asks for the version of the server.
    pub(crate) async fn condition_support(&self) -> Result<ConditionSupport> {
        let outgoing = Outgoing::new(Method::GET, "/v1/console/server/state", Vec::new());
        let (head, body) = self.exchange(outgoing, None).await?;
        match (head.status, status_error(head.status, &body)) {
            (StatusCode::OK, _) => Ok(ConditionSupport::of_state(&body)),
            // Only Nacos 3 has retired the path.
            (StatusCode::GONE, _) => Ok(ConditionSupport::Checked),
            (_, error) if error.is_retryable() => Err(error),
            _ => Ok(ConditionSupport::Unknown),
        }
    }

    /// Returns a token and its life.
    pub(crate) async fn log_in(&self, username: &str, password: &str) -> Result<(String, Duration)> {
        let mut error = Error::Timeout;
        for path in LOGIN_PATHS {
            let outgoing = Outgoing::new(Method::POST, path, Vec::new())
                .form("username", username)
                .form("password", password);
            let (head, body) = self.exchange(outgoing, None).await?;
            match head.status {
                StatusCode::OK => {
                    let result: LoginResult = parse(&body)?;
                    let life = result
                        .token_ttl
                        .and_then(|seconds| Number(seconds.0 * 1000.0).millis());
                    return Ok((
                        result.access_token,
                        life.unwrap_or(MAX_TOKEN_LIFE).min(MAX_TOKEN_LIFE),
                    ));
                }
                StatusCode::INTERNAL_SERVER_ERROR if is_login_refusal(&body) => {
                    return Err(status_error(StatusCode::FORBIDDEN, &body));
                }
                StatusCode::NOT_FOUND | StatusCode::GONE => error = status_error(head.status, &body),
                status => return Err(status_error(status, &body)),
            }
        }
        Err(error)
    }

    async fn exchange(&self, mut outgoing: Outgoing, token: Option<&str>) -> Result<(Parts, Bytes)> {
        outgoing.query.push(("app", self.app_name.clone()));
        let url = format!(
            "{}{}?{}",
            self.base_url,
            outgoing.path,
            form_encoded(&outgoing.query)
        );
        let mut request = http::Request::builder()
            .method(outgoing.method)
            .uri(url)
            .header("User-Agent", USER_AGENT);
        if !outgoing.form.is_empty() {
            request = request.header("Content-Type", "application/x-www-form-urlencoded;charset=UTF-8");
        }
        if let Some(token) = token {
            request = request
                .header("Authorization", format!("Bearer {token}"))
                .header("accessToken", token);
        }
        for (name, value) in outgoing.headers {
            request = request.header(name, value);
        }
        let body = form_encoded(&outgoing.form);
        let request = request
            .header("Content-Length", body.len())
            .body(Full::from(body))
            .map_err(Error::unreachable)?;
        let (head, body) = self
            .client
            .request(request)
            .await
            .map_err(|error| broken(&error))?
            .into_parts();
        let mut body = read_body(body, self.max_response_bytes).await?.to_bytes();
        let coding = head.headers.get(CONTENT_ENCODING);
        if coding.is_some_and(|name| name.as_bytes().eq_ignore_ascii_case(b"gzip")) {
            body = gzip::unpack(&body, self.max_response_bytes)?;
        }
        Ok((head, body))
    }
}

fn form_encoded(pairs: &Pairs) -> String {
    let pairs: Vec<_> = pairs
        .iter()
        .map(|(name, value)| format!("{name}={}", utf8_percent_encode(value, ESCAPED)))
        .collect();
    pairs.join("&")
}

fn is_login_refusal(body: &[u8]) -> bool {
    let text = String::from_utf8_lossy(body).to_lowercase();
    LOGIN_REFUSALS
        .iter()
        .any(|parts| parts.iter().all(|part| text.contains(part)))
}

fn status_error(status: StatusCode, body: &[u8]) -> Error {
    let text =
        parse::<ErrorPage>(body).map_or_else(|_| String::from_utf8_lossy(body), |page| page.message.into());
    error_of(status.as_u16().into(), &text)
}
