//! Asks a node as an operator, for the commands of `rollcall`.

use std::time::Duration;

use reqwest::{Method, RequestBuilder, Response, StatusCode};

use crate::ask_health::reachable;
use crate::config::{Config, TOKEN_FILE, TokenPlace};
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
        // The node may ask for a login because of a flag that this command has not got.
        let file = match &config.operator_token {
            TokenPlace::File(path) => Some(path.clone()),
            _ => config.data_dir.as_ref().map(|dir| dir.join(TOKEN_FILE)),
        };
        let token = file.and_then(|path| std::fs::read_to_string(path).ok());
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

    /// For the node at `address`, or else the one on this machine. Sends a token to `address` only if a setting
    /// names its file, because a wrong address must not get the token of this machine.
    ///
    /// # Errors
    /// The reason why no request can be made.
    pub fn to(config: &Config, address: Option<&str>) -> Result<Self, String> {
        let own = OperatorClient::new(config)?;
        let base = address.map_or(own.base, |address| base_url("http", address));
        let token = own.token.filter(|_| address.is_none() || config.names_token_file);
        Ok(OperatorClient { base, token, ..own })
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
        let page: serde_json::Value = serde_json::from_str(&text).unwrap_or_default();
        let denial = page["message"]
            .as_str()
            .filter(|_| status == StatusCode::FORBIDDEN);
        Err(Refusal {
            text: match (text.trim(), denial) {
                ("", _) => format!("{} answers {status}", self.base),
                (_, Some(denial)) if self.token.is_some() => {
                    format!("{} refuses the token: {denial}", self.base)
                }
                (_, Some(_)) => format!("{} asks for a login, and this command has no token", self.base),
                (text, None) => text.to_owned(),
            },
            is_passing: status == StatusCode::SERVICE_UNAVAILABLE,
            status: Some(status),
        })
    }
}
