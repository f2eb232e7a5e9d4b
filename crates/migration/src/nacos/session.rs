//! The token that all nodes of a Nacos take, and the pause after a refused login.

use std::time::Duration;

use serde::Deserialize;
use tokio::time::Instant;

use super::error::ErrorKind;

/// Pause after a refused login. It doubles with each further one, because a directory may lock the account.
const FIRST_BACKOFF: Duration = Duration::from_secs(1);
const MAX_BACKOFF: Duration = Duration::from_mins(2);

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Token {
    access_token: String,
    /// In seconds.
    token_ttl: Option<u64>,
}

#[derive(Default)]
pub(super) struct Session {
    /// The last token, and when it came.
    token: Option<(Token, Instant)>,
    /// The last refusal, and the time before which no login is tried.
    refusal: Option<(ErrorKind, Instant)>,
    pause: Duration,
}

impl Session {
    pub(super) fn latest_token(&self) -> Option<String> {
        Some(self.token.as_ref()?.0.access_token.clone())
    }

    /// The token, or the refusal that still holds. `None` when a login is due: there is no token, it is the `denied` one, or
    /// half of its time is over.
    pub(super) fn present(&self, denied: Option<&str>) -> Option<Result<String, ErrorKind>> {
        let valid = self.token.as_ref().filter(|(token, since)| {
            denied != Some(&token.access_token)
                && token
                    .token_ttl
                    .is_none_or(|ttl| since.elapsed().as_secs() < ttl / 2)
        });
        match (valid, &self.refusal) {
            (Some((token, _)), _) => Some(Ok(token.access_token.clone())),
            (None, Some((refusal, until))) if Instant::now() < *until => Some(Err(refusal.clone())),
            _ => None,
        }
    }

    /// Takes the result of a login, and returns the token.
    pub(super) fn logged_in(&mut self, result: Result<Token, ErrorKind>) -> Result<String, ErrorKind> {
        if let Err(refusal @ ErrorKind::LoginRefused(..)) = &result {
            self.pause = (self.pause * 2).clamp(FIRST_BACKOFF, MAX_BACKOFF);
            self.refusal = Some((refusal.clone(), Instant::now() + self.pause));
        }
        let token = result?;
        let text = token.access_token.clone();
        *self = Session {
            token: Some((token, Instant::now())),
            ..Session::default()
        };
        Ok(text)
    }
}

#[cfg(test)]
mod tests {
    use reqwest::StatusCode;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_refused_login_is_tried_eight_times_in_three_minutes() {
        let refusal = ErrorKind::LoginRefused("bridge".into(), StatusCode::FORBIDDEN);
        let mut session = Session::default();
        let mut n_logins = 0;
        for _ in 0..1_800 {
            let result = session.present(None).unwrap_or_else(|| {
                n_logins += 1;
                session.logged_in(Err(refusal.clone()))
            });
            assert_eq!(result, Err(refusal.clone()));
            tokio::time::advance(Duration::from_millis(100)).await;
        }
        assert_eq!(n_logins, 8);
    }
}
