//! Asks a node as an operator, for the commands of `rollcall`.

use std::time::Duration;

use reqwest::{Method, RequestBuilder, Response, StatusCode};

use crate::ask_health::reachable;
use crate::config::{Config, TokenPlace};
use crate::http_client::{HttpClient, base_url};
use crate::status_codes::root_cause;
use crate::tls::trust::CommandTls;

/// Longest time without any byte of an answer.
const LIMIT: Duration = Duration::from_secs(25);

/// Asks one node.
#[derive(Clone, Debug)]
pub struct OperatorClient {
    client: HttpClient,
    /// Begin of all addresses, such as `http://127.0.0.1:8848`.
    base: String,
    token: Option<String>,
}

/// Reason why there is no good answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The reason.
    pub text: String,
    /// True when the same request may succeed later.
    pub is_passing: bool,
    /// Status of the answer, if there is one.
    pub status: Option<StatusCode>,
}

impl From<Refusal> for String {
    fn from(refusal: Refusal) -> String {
        refusal.text
    }
}

impl OperatorClient {
    /// For the node on this machine with these settings. Takes its token from its file.
    ///
    /// # Errors
    /// The reason why no request can be made.
    pub fn new(config: &Config) -> Result<Self, String> {
        let token = match &config.operator_token {
            TokenPlace::File(path) => std::fs::read_to_string(path).ok(),
            _ => None,
        };
        let base = base_url(
            config.tls.scheme(),
            &reachable(config.address(config.port)).to_string(),
        );
        OperatorClient::at(
            base,
            token.map(|token| token.trim().to_owned()),
            &config.tls.commands,
        )
    }

    /// For a server whose addresses begin with `base`.
    ///
    /// # Errors
    /// The reason why no request can be made.
    pub fn at(base: String, token: Option<String>, tls: &CommandTls) -> Result<Self, String> {
        Ok(OperatorClient {
            client: HttpClient::new(tls, LIMIT).map_err(|error| root_cause(&error).to_string())?,
            base,
            token,
        })
    }

    /// Begins a request.
    pub fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let request = self.client.request(method, &format!("{}{path}", self.base));
        match &self.token {
            Some(token) => request.bearer_auth(token),
            None => request,
        }
    }

    /// Sends a request, and waits for the head of the answer.
    ///
    /// # Errors
    /// [`Refusal`] when the node does not answer, or answers an error.
    pub async fn send(&self, request: RequestBuilder) -> Result<Response, Refusal> {
        let answer = self.client.send(request).await.map_err(|error| Refusal {
            text: format!("{} does not answer: {error}", self.base),
            is_passing: false,
            status: None,
        })?;
        let status = answer.status();
        if status.is_success() {
            return Ok(answer);
        }
        let text = answer.text().await.unwrap_or_default();
        Err(Refusal {
            text: match text.trim() {
                "" => format!("{} answers {status}", self.base),
                text => text.to_owned(),
            },
            is_passing: status == StatusCode::SERVICE_UNAVAILABLE,
            status: Some(status),
        })
    }
}
