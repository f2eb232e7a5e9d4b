//! The token of a client: one of the application, or one that a login gives and that is renewed before it ends.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;
use tracing::{debug, warn};

use crate::error::{Error, Result};
use crate::transport::http_api::HttpApi;

/// Pause after a failed login. It doubles with each further failure, because servers delay clients that guess.
const FIRST_PAUSE: Duration = Duration::from_millis(500);
const MAX_PAUSE: Duration = Duration::from_secs(30);
/// Least time between two logins for refused tokens. A missing permission looks the same, and no login cures it.
const DISCARD_PAUSE: Duration = Duration::from_secs(5);

/// How a client proves who it is.
#[derive(Clone, Default)]
pub(crate) enum Credentials {
    #[default]
    None,
    Token(Arc<str>),
    /// Asked for each request.
    TokenSource(Arc<dyn Fn() -> String + Send + Sync>),
    Password {
        username: String,
        password: String,
    },
}

impl Credentials {
    pub(crate) fn check(&self) -> Result<()> {
        match self {
            Credentials::Token(token) => check_token(token),
            Credentials::Password { username, password } if username.is_empty() || password.is_empty() => {
                Err(Error::invalid(
                    "login",
                    username,
                    "needs a user name and a password",
                ))
            }
            _ => Ok(()),
        }
    }
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Credentials::None => "None",
            Credentials::Token(_) | Credentials::TokenSource(_) => "Token",
            Credentials::Password { .. } => "Password",
        })
    }
}

#[derive(Default)]
struct Session {
    /// The token, and its end.
    token: Option<(Arc<str>, Instant)>,
    /// The time before which no login is tried.
    next_login: Option<Instant>,
    last_discard: Option<Instant>,
    failure: Option<Error>,
    n_failures: u32,
}

/// The credentials, and the token that all servers accept for them.
pub(crate) struct Login {
    credentials: Credentials,
    /// Held during a login, so that concurrent requests cause only one.
    session: Mutex<Session>,
}

impl Login {
    pub(crate) fn new(credentials: Credentials) -> Self {
        Login {
            credentials,
            session: Mutex::default(),
        }
    }

    /// The token for a request. Logs in if there is none, or if half of its life is over.
    pub(crate) async fn token(&self, http: &HttpApi) -> Result<Option<Arc<str>>> {
        let (username, password) = match &self.credentials {
            Credentials::None => return Ok(None),
            Credentials::Token(token) => return Ok(Some(token.clone())),
            Credentials::TokenSource(source) => {
                let token = trimmed(&source());
                return check_token(&token).map(|()| Some(token));
            }
            Credentials::Password { username, password } => (username, password),
        };
        let mut session = self.session.lock().await;
        let now = Instant::now();
        if session.next_login.is_none_or(|at| at <= now) {
            // Set first, so that a login that hangs until it is cancelled counts as failed.
            session.next_login = Some(now + (FIRST_PAUSE * (1 << session.n_failures.min(8))).min(MAX_PAUSE));
            session.failure = Some(Error::Timeout);
            match http.log_in(username, password).await {
                Ok((token, life)) if is_token(&token) => {
                    debug!(username, ?life, "logged in");
                    session.token = Some((token.into(), now + life));
                    (session.next_login, session.failure, session.n_failures) =
                        (Some(now + life / 2), None, 0);
                }
                result => {
                    let error = result
                        .err()
                        .unwrap_or_else(|| Error::bad_response("the token is malformed"));
                    warn!(username, %error, "cannot log in");
                    if !error.is_retryable() {
                        session.n_failures = session.n_failures.saturating_add(1);
                    }
                    session.failure = Some(error);
                }
            }
        }
        match (&session.token, &session.failure) {
            (Some((token, end)), _) if now < *end => Ok(Some(token.clone())),
            (_, failure) => Err(failure.clone().unwrap_or(Error::Timeout)),
        }
    }

    /// Drops a token that a server has refused. Returns whether another one may be had.
    pub(crate) async fn discard(&self, refused: &Arc<str>) -> bool {
        if !matches!(self.credentials, Credentials::Password { .. }) {
            return false;
        }
        let mut session = self.session.lock().await;
        if session
            .token
            .as_ref()
            .is_none_or(|(token, _)| !Arc::ptr_eq(token, refused))
        {
            return true;
        }
        if session
            .last_discard
            .is_some_and(|at| at.elapsed() < DISCARD_PAUSE)
        {
            return false;
        }
        (session.token, session.next_login, session.last_discard) = (None, None, Some(Instant::now()));
        true
    }
}

/// A token without what a file adds around it.
pub(crate) fn trimmed(token: &str) -> Arc<str> {
    token.trim_start_matches('\u{feff}').trim().into()
}

fn check_token(token: &str) -> Result<()> {
    let rule = "must have 1 to 8192 visible ASCII characters";
    is_token(token)
        .then_some(())
        .ok_or_else(|| Error::invalid("token", "", rule))
}

fn is_token(text: &str) -> bool {
    (1..=8192).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_graphic())
}
