//! Why a request has no good response, and the repetition of requests that may succeed later.

use std::time::Duration;

use reqwest::{Response, StatusCode};
use rollcall_api_types::{ApiError, ErrorCode};
use tokio::time::{Instant, sleep};

/// Reason why there is no good answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
pub(crate) struct Refusal {
    /// The reason.
    pub text: String,
    /// Status of the answer, if there is one.
    pub status: Option<StatusCode>,
    /// The kind of the failure, if the native API has named it.
    pub code: Option<ErrorCode>,
}

impl Refusal {
    /// A failure without a response.
    pub(crate) fn new(text: impl ToString) -> Self {
        Refusal {
            text: text.to_string(),
            status: None,
            code: None,
        }
    }

    /// Reads a response that is no success. The text is the message of the native API, or else the whole body.
    pub(super) async fn of(origin: &str, response: Response) -> Self {
        let status = response.status();
        let body = response.text().await.unwrap_or_default();
        let error = serde_json::from_str::<ApiError>(&body).ok();
        Refusal {
            code: error.as_ref().map(|error| error.code),
            text: match (error, body.trim()) {
                (Some(error), _) => error.message,
                // A proxy sends whole pages.
                (None, body) if body.is_empty() || body.starts_with('<') => {
                    format!("{origin} answers {status}")
                }
                (None, body) => body.to_owned(),
            },
            status: Some(status),
        }
    }

    /// True when the same request may succeed later.
    pub(crate) fn is_passing(&self) -> bool {
        self.status == Some(StatusCode::SERVICE_UNAVAILABLE)
    }

    /// The reason, if the caller is refused: the native API says 401 for wrong credentials, and all other paths say 403.
    pub(super) fn denial(&self) -> Option<String> {
        if self.code.is_some() {
            return (self.code == Some(ErrorCode::Unauthenticated)).then(|| self.text.clone());
        }
        let page: serde_json::Value = serde_json::from_str(&self.text).ok()?;
        let message = page["message"].as_str().map(str::to_owned);
        message.filter(|_| self.status == Some(StatusCode::FORBIDDEN))
    }
}

/// How a request is repeated while the server refuses it only for the moment, for example without a leader.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Retry {
    /// Longest time for all attempts.
    pub patience: Duration,
    /// Pause between two attempts.
    pub pause: Duration,
}

impl Retry {
    /// Calls `send` until it succeeds, fails for good, or the time is over.
    pub(crate) async fn run(
        self,
        send: impl AsyncFn() -> Result<Response, Refusal>,
    ) -> Result<Response, Refusal> {
        let began = Instant::now();
        loop {
            match send().await {
                Err(refusal) if refusal.is_passing() && began.elapsed() < self.patience => {
                    sleep(self.pause).await
                }
                ended => return ended,
            }
        }
    }
}
