//! Why a request has no good response, and the repetition of requests that may succeed later.

use std::time::Duration;

use percent_encoding::percent_decode;
use reqwest::{Method, Request, Response, StatusCode};
use rollcall_api_types::administration::NEEDS;
use rollcall_api_types::configurations::UndoLastChange;
use rollcall_api_types::webhooks::{RotateWebhookSecret, SkipWebhookEvent};
use rollcall_api_types::{ApiError, Endpoint, ErrorCode};
use tokio::time::{Instant, sleep};

use super::nacos_form;

/// The paths of writes that are not idempotent. A second undo takes back the first, a second rotation ends the secret
/// that is still in use, and a second skip drops the next event too.
const SENT_ONCE: [&str; 5] = [
    UndoLastChange::PATH,
    "/rollcall/configurations/undo",
    "/rollcall/tokenKey",
    RotateWebhookSecret::PATH,
    SkipWebhookEvent::PATH,
];

/// Reason why there is no good answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text}{}", .doubt.map_or("", Doubt::sentence))]
pub(crate) struct Refusal {
    /// The reason, without the doubt.
    pub text: String,
    /// Status of the answer, if there is one.
    pub status: Option<StatusCode>,
    /// The kind of the failure, if the native API has named it.
    pub code: Option<ErrorCode>,
    /// Why a write may have taken effect all the same.
    pub doubt: Option<Doubt>,
    /// What a repetition of the request may do.
    pub repetition: Repetition,
}

/// Which attempt of a failed write may have taken effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Doubt {
    /// The last one.
    LastAttempt,
    /// An earlier one. The last one may have failed just because of it.
    EarlierAttempt,
}

impl Doubt {
    fn sentence(self) -> &'static str {
        match self {
            Doubt::LastAttempt => ". The change may have been made",
            Doubt::EarlierAttempt => {
                ". An earlier attempt of this command was not confirmed, and may have made the change"
            }
        }
    }
}

/// What it means to send a request again that may have taken effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Repetition {
    /// It is a read.
    Harmless,
    /// The write has no second effect, but may be refused because of the first.
    MayConflict,
    /// The write would take effect twice.
    Forbidden,
}

impl Repetition {
    pub(super) fn of(request: &Request) -> Self {
        match request.url().path() {
            _ if request.method() == Method::GET => Repetition::Harmless,
            path if SENT_ONCE.iter().any(|end| path.ends_with(end)) => Repetition::Forbidden,
            _ => Repetition::MayConflict,
        }
    }
}

impl Refusal {
    /// A failure without a response.
    pub(crate) fn new(text: impl ToString) -> Self {
        Refusal {
            text: text.to_string(),
            status: None,
            code: None,
            doubt: None,
            repetition: Repetition::Harmless,
        }
    }

    /// Reads a response that is no success. The text is the message of the native API, or else the whole body.
    pub(super) async fn of(origin: &str, response: Response, repetition: Repetition) -> Self {
        let status = response.status();
        if let Some(right) = response.headers().get(NEEDS) {
            let right = percent_decode(right.as_bytes()).decode_utf8_lossy();
            return Refusal {
                status: Some(status),
                code: Some(ErrorCode::Forbidden),
                repetition,
                ..Refusal::new(format_args!("this call needs {right}"))
            };
        }
        let body = response.text().await.unwrap_or_default();
        let error = serde_json::from_str::<ApiError>(&body).ok();
        let is_unconfirmed = match &error {
            Some(error) => error.unconfirmed == Some(true),
            None => nacos_form::is_unconfirmed(&body),
        };
        let is_in_doubt = status == StatusCode::SERVICE_UNAVAILABLE
            && match repetition {
                Repetition::Harmless => false,
                Repetition::MayConflict => is_unconfirmed,
                // Only an error of the native API is certain to come from the node, and not from a proxy.
                Repetition::Forbidden => error.is_none() || is_unconfirmed,
            };
        Refusal {
            doubt: is_in_doubt.then_some(Doubt::LastAttempt),
            repetition,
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

    /// True when the same request may be sent again, and may then succeed.
    pub(crate) fn is_passing(&self) -> bool {
        self.status == Some(StatusCode::SERVICE_UNAVAILABLE) && self.repetition != Repetition::Forbidden
    }

    /// This failure of a repetition, given that of the attempt before it.
    pub(super) fn after(self, earlier: Option<&Refusal>) -> Self {
        // A proxy also says 503 for a write that has arrived, so each such write may be the cause of a conflict.
        let is_cause = |earlier: &&Refusal| {
            earlier.doubt.is_some()
                || earlier.repetition == Repetition::MayConflict
                    && !self.is_passing()
                    && self.denial().is_none()
        };
        let doubt = earlier.filter(is_cause).map(|_| Doubt::EarlierAttempt);
        Refusal {
            doubt: self.doubt.or(doubt),
            ..self
        }
    }

    /// True when a creation has failed because the thing exists, and an earlier attempt of the same request may have made it.
    pub(crate) fn is_own_conflict(&self) -> bool {
        self.status == Some(StatusCode::CONFLICT) && self.doubt == Some(Doubt::EarlierAttempt)
    }

    /// The reason, if the caller is refused: the native API says 401 for wrong credentials, and all other paths say 403.
    pub(super) fn denial(&self) -> Option<String> {
        match self.code {
            Some(code) => (code == ErrorCode::Unauthenticated).then(|| self.text.clone()),
            None => nacos_form::denial(self.status?, &self.text),
        }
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
        let (began, mut earlier) = (Instant::now(), None);
        loop {
            match send().await.map_err(|refusal| refusal.after(earlier.as_ref())) {
                Err(refusal) if refusal.is_passing() && began.elapsed() < self.patience => {
                    earlier = Some(refusal);
                    sleep(self.pause).await
                }
                ended => return ended,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn doubt_of(body: &'static str) -> Option<Doubt> {
        let mut response = http::Response::new(body);
        *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
        let refusal = Refusal::of("node", Response::from(response), Repetition::MayConflict).await;
        refusal.doubt
    }

    #[tokio::test]
    async fn the_field_or_the_phrase_of_nacos_puts_a_write_in_doubt() {
        for body in [
            r#"{"code":"unavailable","message":"late","unconfirmed":true}"#,
            "the store did not find the Leader node",
        ] {
            assert_eq!(doubt_of(body).await, Some(Doubt::LastAttempt), "{body}");
        }
    }

    #[tokio::test]
    async fn the_words_of_a_native_error_decide_nothing() {
        for body in [
            r#"{"code":"unavailable","message":"busy"}"#,
            r#"{"code":"unavailable","message":"the store did not find the Leader node"}"#,
        ] {
            assert_eq!(doubt_of(body).await, None, "{body}");
        }
    }
}
