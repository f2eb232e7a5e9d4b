//! The device flow (RFC 8628), with which the command line logs in.

use futures_util::future::BoxFuture;
use rollcall_api_types::Span;
use rollcall_api_types::administration::DeviceLogin;
use serde_json::Value;

use super::discovery::{Metadata, url_in};
use super::key_set::seconds;
use super::requests::SLOW_DOWN;
use super::{
    OidcClient, ProfileNeeds, SecretPlace, TOKEN_ENDPOINT, check_length, derived, field, hashed, oauth_error,
};
use crate::outcome::{Profile, ProviderError, Trace, refused, unavailable};

const DEVICE_ENDPOINT: &str = "device_authorization_endpoint";
const DEVICE_GRANT: &str = "urn:ietf:params:oauth:grant-type:device_code";
const PENDING: &str = "authorization_pending";
const NOT_OFFERED: &str = "the provider has no device flow, so `rollcall login --oidc` cannot work";

/// How far a device login is.
pub enum DevicePoll {
    /// The user has not confirmed yet.
    Pending,
    /// The same, and the polls come too often.
    SlowDown,
    /// The user has confirmed.
    Confirmed(Profile),
}

/// Passes a response on, unless it has an error. All errors end the flow, but an outage and those that ask to wait (3.5).
fn unless_failed(response: Value) -> Result<Value, ProviderError> {
    match oauth_error(&response) {
        None | Some((PENDING | SLOW_DOWN, _)) => Ok(response),
        Some(("server_error" | "temporarily_unavailable", text)) => Err(unavailable(text)),
        Some(("invalid_client" | "unauthorized_client", text)) => Err(refused(format_args!(
            "oidc_device_client_id must name a client that may use the device flow: {text}"
        ))),
        Some((_, text)) => Err(refused(text)),
    }
}

impl OidcClient {
    /// Begins a device login.
    #[inline(never)]
    pub fn begin_device_login<'a>(
        &'a self,
        secret: &'a str,
    ) -> BoxFuture<'a, Result<DeviceLogin, ProviderError>> {
        Box::pin(async move { self.begin_at(&*self.discovery.current().await?, secret).await })
    }

    /// Asks whether the user has confirmed a device login.
    #[inline(never)]
    pub fn poll_device_login<'a>(
        &'a self,
        code: &'a str,
        needs: ProfileNeeds,
        now: u64,
    ) -> BoxFuture<'a, Result<DevicePoll, ProviderError>> {
        Box::pin(async move {
            let code = check_length(code)?;
            let response = self.poll_at(&*self.discovery.current().await?, code).await?;
            let client = &self.settings.device_client.id;
            match response["error"].as_str() {
                Some(PENDING) => Ok(DevicePoll::Pending),
                Some(SLOW_DOWN) => Ok(DevicePoll::SlowDown),
                _ => self
                    .holder(&response, client, None, needs, now)
                    .await
                    .map(DevicePoll::Confirmed),
            }
        })
    }

    /// Begins a login that nobody confirms, and polls once.
    pub(super) async fn check_device_flow(&self, metadata: &Metadata, trace: &mut Trace) {
        trace.begin("device");
        if metadata.document[DEVICE_ENDPOINT].is_null() {
            return trace.pass(NOT_OFFERED);
        }
        let tried = async {
            let login = self.begin_at(metadata, "check").await?;
            self.poll_at(metadata, &login.device_code).await
        };
        match tried.await {
            Ok(_) => trace.pass("`rollcall login --oidc` can begin"),
            Err(error) => trace.fail(error),
        }
    }

    /// Providers that demand PKCE of a client demand it here too, and the others ignore it.
    async fn begin_at(&self, metadata: &Metadata, secret: &str) -> Result<DeviceLogin, ProviderError> {
        if metadata.document[DEVICE_ENDPOINT].is_null() {
            return Err(refused(NOT_OFFERED));
        }
        let (client, challenge) = (&self.settings.device_client, hashed(&derived("verifier", secret)));
        let ask = |place| {
            let form = vec![
                ("scope", self.settings.scope.as_str()),
                ("code_challenge", &challenge),
                ("code_challenge_method", "S256"),
            ];
            self.post(metadata, DEVICE_ENDPOINT, client, place, form)
        };
        // Dex reads the secret only from the form, and misses it only after the user has confirmed. Providers that want the
        // header say so at once.
        let in_form = ask(SecretPlace::Form).await?;
        let may_want_header = client.secret.is_some() && SecretPlace::usual(metadata) == SecretPlace::Header;
        let response = unless_failed(match in_form["device_code"].is_null() && may_want_header {
            true => ask(SecretPlace::Header).await?,
            false => in_form,
        })?;
        let (device_code, user_code) = (field(&response, "device_code")?, field(&response, "user_code")?);
        let url = |name| url_in(&response, name, &metadata.issuer);
        let span = |name, default| Span(seconds(&response[name]).unwrap_or(default).clamp(1, 3_600) * 1_000);
        Ok(DeviceLogin {
            device_code: format!("{secret}.{device_code}"),
            url: url("verification_uri_complete")
                .or_else(|_| url("verification_url")) // The spelling of Google.
                .or_else(|_| url("verification_uri"))?
                .into(),
            user_code: user_code.to_owned(),
            interval: span("interval", 5),
            expires_in: span("expires_in", 600),
        })
    }

    async fn poll_at(&self, metadata: &Metadata, code: &str) -> Result<Value, ProviderError> {
        let (secret, code) = code
            .split_once('.')
            .ok_or_else(|| refused("this is no device code"))?;
        let verifier = derived("verifier", secret);
        let form = vec![
            ("grant_type", DEVICE_GRANT),
            ("device_code", code),
            ("code_verifier", &verifier),
        ];
        let client = &self.settings.device_client;
        let place = SecretPlace::usual(metadata);
        unless_failed(self.post(metadata, TOKEN_ENDPOINT, client, place, form).await?)
    }
}
