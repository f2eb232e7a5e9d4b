//! The token of a client: one of the application, or one that a login gives and that is renewed before it ends.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::{debug, warn};

use crate::error::{Error, Result, excerpt};
use crate::transport::http_api::HttpApi;

/// Pause after a failed login. It doubles with each further failure, because servers delay clients that guess.
const FIRST_PAUSE: Duration = Duration::from_millis(500);
const MAX_PAUSE: Duration = Duration::from_secs(30);
/// Longest pause after a login that a server was unable to check.
const MAX_UNAVAILABLE_PAUSE: Duration = Duration::from_secs(4);
/// Time for one login. A busy server needs seconds for the hash of a password.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);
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
    /// The URLs of the servers at which a login is in progress.
    pending: Vec<String>,
}

impl Session {
    fn valid_token(&self) -> Option<Arc<str>> {
        let (token, end) = self.token.as_ref()?;
        (Instant::now() < *end).then(|| token.clone())
    }

    /// Notes the start of a login at this server, if one is due. A server that hangs does not keep the next from being asked.
    fn begin_login(&mut self, server: &String) -> bool {
        let now = Instant::now();
        if self.next_login.is_some_and(|at| now < at) || self.pending.contains(server) {
            return false;
        }
        let longest = match self.failure {
            Some(Error::Unavailable { .. }) => MAX_UNAVAILABLE_PAUSE,
            _ => MAX_PAUSE,
        };
        self.next_login = Some(now + (FIRST_PAUSE * (1 << self.n_failures.min(8))).min(longest));
        self.failure = None;
        self.pending.push(server.clone());
        true
    }

    fn end_login(&mut self, server: &str, began: Instant, result: Result<(String, Duration)>) {
        self.pending.retain(|pending| pending != server);
        match result {
            Ok((token, life)) => {
                self.token = Some((token.into(), began + life));
                (self.next_login, self.failure, self.n_failures) = (Some(began + life / 2), None, 0);
            }
            Err(error) => {
                if !matches!(error, Error::Unreachable { .. }) {
                    self.n_failures = self.n_failures.saturating_add(1);
                }
                self.failure = Some(error);
            }
        }
    }
}

/// The credentials, and the token that all servers accept for them.
#[derive(Clone)]
pub(crate) struct Login {
    credentials: Credentials,
    session: watch::Sender<Session>,
    /// Logins in progress end when the last clone of this is dropped.
    updates: watch::Receiver<Session>,
}

impl Login {
    pub(crate) fn new(credentials: Credentials) -> Self {
        let (session, updates) = watch::channel(Session::default());
        Login {
            credentials,
            session,
            updates,
        }
    }

    /// The token for a request. Begins a login if there is none, or if half of its life is over.
    ///
    /// A caller without a valid token waits until `deadline`. The login goes on after that, for the sake of later requests.
    pub(crate) async fn token(&self, http: &HttpApi, deadline: Instant) -> Result<Option<Arc<str>>> {
        let (username, password) = match &self.credentials {
            Credentials::None => return Ok(None),
            Credentials::Token(token) => return Ok(Some(token.clone())),
            Credentials::TokenSource(source) => {
                let token = trimmed(&source());
                return check_token(&token).map(|()| Some(token));
            }
            Credentials::Password { username, password } => (username, password),
        };
        let server = &http.base_url;
        if self
            .session
            .send_if_modified(|session| session.begin_login(server))
        {
            let session = self.session.clone();
            tokio::spawn(log_in(session, http.clone(), username.clone(), password.clone()));
        }
        let mut updates = self.updates.clone();
        let is_decided =
            |session: &Session| session.valid_token().is_some() || !session.pending.contains(server);
        timeout_at(deadline, updates.wait_for(is_decided)).await.ok();
        let session = self.updates.borrow();
        let failure = || session.failure.clone().unwrap_or_else(|| unanswered(username));
        session.valid_token().map(Some).ok_or_else(failure)
    }

    /// Drops a token that a server has refused. Returns whether another one may be had.
    pub(crate) fn discard(&self, refused: &Arc<str>) -> bool {
        if !matches!(self.credentials, Credentials::Password { .. }) {
            return false;
        }
        let mut may_get_another = true;
        self.session.send_modify(|session| {
            if session
                .token
                .as_ref()
                .is_some_and(|(token, _)| Arc::ptr_eq(token, refused))
            {
                may_get_another = session
                    .last_discard
                    .is_none_or(|at| at.elapsed() >= DISCARD_PAUSE);
                if may_get_another {
                    (session.token, session.next_login, session.last_discard) =
                        (None, None, Some(Instant::now()));
                }
            }
        });
        may_get_another
    }
}

/// One login, whose result goes into the session.
async fn log_in(session: watch::Sender<Session>, http: HttpApi, username: String, password: String) {
    let began = Instant::now();
    let response = tokio::select! {
        response = timeout(LOGIN_TIMEOUT, http.log_in(&username, &password)) => response,
        () = session.closed() => return,
    };
    let result = match response {
        Err(_) => Err(unanswered(&username)),
        Ok(Ok((token, _))) if !is_token(&token) => Err(Error::bad_response("the token is malformed")),
        Ok(Err(Error::Unavailable { code, message })) => Err(Error::Unavailable {
            code,
            message: format!("the login of {} has failed: {message}", excerpt(&username)),
        }),
        Ok(result) => result,
    };
    match &result {
        Ok((_, life)) => debug!(username, ?life, "logged in"),
        Err(error) => warn!(username, %error, "cannot log in"),
    }
    session.send_modify(|session| session.end_login(&http.base_url, began, result));
}

fn unanswered(username: &str) -> Error {
    Error::Unavailable {
        code: 408,
        message: format!("no response to the login of {} in time", excerpt(username)),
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
