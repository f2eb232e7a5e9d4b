//! `rollcall login --oidc`: the device flow. The node talks to the provider, so this machine needs no client secret.

use std::time::Duration;

use rollcall_api_types::administration::{BeginDeviceLogin, DeviceCode, DeviceProgress, PollDeviceLogin};
use rollcall_api_types::{ErrorCode, NoQuery};
use tokio::time::{Instant, sleep};

use crate::connection::Connection;
use crate::connection::credentials::Credentials;
use crate::connection::target::Target;
use crate::error::CommandError;
use crate::output::note;

/// What each `slow_down` adds to the time between polls (RFC 8628, 3.5).
const SLOWER: Duration = Duration::from_secs(5);

/// Waits until the user has confirmed the login in a browser.
pub(super) async fn log_in(target: &Target) -> Result<Credentials, CommandError> {
    let connection = Connection::to(target, Credentials::None(String::new()))?;
    let login = connection
        .call_for_login::<BeginDeviceLogin>(&NoQuery {}, &())
        .await?;
    note(format_args!(
        "open {} and confirm the code {}",
        login.url, login.user_code
    ));
    let code = DeviceCode {
        device_code: login.device_code,
    };
    let (began, mut pause) = (Instant::now(), Duration::from_millis(login.interval.0));
    while began.elapsed() < Duration::from_millis(login.expires_in.0) {
        sleep(pause).await;
        match connection
            .call_for_login::<PollDeviceLogin>(&NoQuery {}, &code)
            .await
        {
            Ok(DeviceProgress {
                token: Some(token), ..
            }) => return Ok(Credentials::Token(token)),
            Ok(progress) => pause += SLOWER * u32::from(progress.slow_down),
            Err(refusal) if refusal.code == Some(ErrorCode::Unavailable) => note(&refusal.text),
            Err(refusal) => return Err(refusal.into()),
        }
    }
    Err(CommandError::Failed(
        "nobody has confirmed the login in time".into(),
    ))
}
