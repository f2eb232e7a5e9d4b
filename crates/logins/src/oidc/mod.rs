//! Logins at a provider of OpenID Connect: the code flow, the device flow, and bearer tokens.
//!
//! No node keeps anything about a running login. The browser or the command keeps one random secret, from which `state`,
//! `nonce` and the PKCE verifier follow by a one-way function. Times are seconds since 1970.

mod claims;
mod discovery;
mod key_set;
mod requests;
mod signatures;

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::future::BoxFuture;
use ring::digest::{SHA256, digest};
use rollcall_api_types::Span;
use rollcall_api_types::administration::{DeviceLogin, OidcCallback};
use rollcall_settings::providers::{OIDC_CALLBACK, OidcSettings};
use serde_json::Value;

use self::discovery::{Discovery, Metadata, url_in};
use self::key_set::{SKEW, seconds};
use crate::outcome::{Profile, ProviderError, Trace, check_count, refused, unavailable};

const TOKEN_ENDPOINT: &str = "token_endpoint";
const DEVICE_GRANT: &str = "urn:ietf:params:oauth:grant-type:device_code";
/// Longest authorization code or device code, in bytes. Anybody can have one sent to the provider.
const LONGEST_CODE: usize = 16 << 10;

/// True for a text that has the form of a provider's token.
pub fn is_token(text: &str) -> bool {
    key_set::header(text).is_ok()
}

fn hashed(text: &str) -> String {
    URL_SAFE_NO_PAD.encode(digest(&SHA256, text.as_bytes()))
}

fn derived(purpose: &str, secret: &str) -> String {
    hashed(&format!("{purpose} {secret}"))
}

fn check_length(code: &str) -> Result<&str, ProviderError> {
    (code.len() <= LONGEST_CODE)
        .then_some(code)
        .ok_or_else(|| refused(format_args!("the code has more than {LONGEST_CODE} bytes")))
}

/// How far a device login is.
pub enum DevicePoll {
    /// The user has not confirmed yet.
    Pending,
    /// The same, and the polls come too often.
    SlowDown,
    /// The user has confirmed.
    Confirmed(Profile),
}

/// Asks one provider. Each function fails with a [`ProviderError`].
pub struct OidcClient {
    settings: OidcSettings,
    discovery: Arc<Discovery>,
}

impl OidcClient {
    /// Connects to nothing yet.
    pub fn new(settings: OidcSettings) -> Self {
        OidcClient {
            discovery: Discovery::new(&settings),
            settings,
        }
    }

    /// A number that changes with the keys of the provider. A result for a token holds while it stays.
    #[inline(never)]
    pub fn keys_hash(&self) -> BoxFuture<'_, Result<u64, ProviderError>> {
        Box::pin(async move { Ok(self.discovery.current().await?.keys_hash) })
    }

    /// The holder of a bearer token, and the last second in which the token is valid.
    #[inline(never)]
    pub fn bearer<'a>(
        &'a self,
        token: &'a str,
        now: u64,
    ) -> BoxFuture<'a, Result<(Profile, u64), ProviderError>> {
        Box::pin(async move {
            let claims = self.verify(token, &self.settings.audiences, now).await?;
            let end = seconds(&claims["exp"]).unwrap_or_default().saturating_add(SKEW);
            Ok((self.profile(&claims, token, now).await?, end))
        })
    }

    /// The page at which the browser with this secret signs in.
    #[inline(never)]
    pub fn authorization_url<'a>(
        &'a self,
        secret: &'a str,
        redirect_url: &'a str,
    ) -> BoxFuture<'a, Result<String, ProviderError>> {
        Box::pin(async move {
            let mut url = self
                .discovery
                .current()
                .await?
                .endpoint("authorization_endpoint")?;
            url.query_pairs_mut().extend_pairs([
                ("response_type", "code"),
                ("client_id", &self.settings.client_id),
                ("redirect_uri", redirect_url),
                ("scope", &self.settings.scope),
                ("state", &derived("state", secret)),
                ("nonce", &derived("nonce", secret)),
                ("code_challenge", &hashed(&derived("verifier", secret))),
                ("code_challenge_method", "S256"),
            ]);
            Ok(url.into())
        })
    }

    /// The user who has signed in with the browser that has this secret.
    #[inline(never)]
    pub fn redeem<'a>(
        &'a self,
        callback: &'a OidcCallback,
        secret: Option<&'a str>,
        redirect_url: &'a str,
        now: u64,
    ) -> BoxFuture<'a, Result<Profile, ProviderError>> {
        Box::pin(async move {
            let secret = secret
                .filter(|secret| derived("state", secret) == callback.state)
                .ok_or_else(|| {
                    refused(
                        "this browser has not begun this login at this address within ten minutes; sign in again",
                    )
                })?;
            let (code, metadata) = (check_length(&callback.code)?, self.discovery.current().await?);
            let response = self.exchange(&metadata, code, secret, redirect_url).await?;
            self.holder(&response, Some(&derived("nonce", secret)), now).await
        })
    }

    /// Begins a device login. Providers that demand PKCE of a client demand it here too, and the others ignore it.
    #[inline(never)]
    pub fn begin_device_login<'a>(
        &'a self,
        secret: &'a str,
    ) -> BoxFuture<'a, Result<DeviceLogin, ProviderError>> {
        Box::pin(async move {
            let (metadata, challenge) = (
                self.discovery.current().await?,
                hashed(&derived("verifier", secret)),
            );
            let form = vec![
                ("scope", self.settings.scope.as_str()),
                ("code_challenge", &challenge),
                ("code_challenge_method", "S256"),
            ];
            let response = self
                .post(&metadata, "device_authorization_endpoint", form)
                .await?;
            let (device_code, user_code) = (field(&response, "device_code")?, field(&response, "user_code")?);
            let url = |name| url_in(&response, name, &metadata.issuer);
            let span =
                |name, default| Span(seconds(&response[name]).unwrap_or(default).clamp(1, 3_600) * 1_000);
            Ok(DeviceLogin {
                device_code: format!("{secret}.{device_code}"),
                url: url("verification_uri_complete")
                    .or_else(|_| url("verification_uri"))?
                    .into(),
                user_code: user_code.to_owned(),
                interval: span("interval", 5),
                expires_in: span("expires_in", 600),
            })
        })
    }

    /// Asks whether the user has confirmed a device login.
    #[inline(never)]
    pub fn poll_device_login<'a>(
        &'a self,
        code: &'a str,
        now: u64,
    ) -> BoxFuture<'a, Result<DevicePoll, ProviderError>> {
        Box::pin(async move {
            let (secret, code) = check_length(code)?
                .split_once('.')
                .ok_or_else(|| refused("this is no device code"))?;
            let (metadata, verifier) = (self.discovery.current().await?, derived("verifier", secret));
            let form = vec![
                ("grant_type", DEVICE_GRANT),
                ("device_code", code),
                ("code_verifier", &verifier),
            ];
            let response = self.post(&metadata, TOKEN_ENDPOINT, form).await?;
            match response["error"].as_str() {
                Some("authorization_pending") => Ok(DevicePoll::Pending),
                Some("slow_down") => Ok(DevicePoll::SlowDown),
                _ => self.holder(&response, None, now).await.map(DevicePoll::Confirmed),
            }
        })
    }

    /// Tries the provider, and a bearer token if there is one.
    #[inline(never)]
    pub fn check<'a>(&'a self, token: Option<&'a str>, now: u64) -> BoxFuture<'a, (Trace, Option<Profile>)> {
        Box::pin(async move {
            let mut trace = Trace::new(&self.settings.issuer);
            let found = self.run_check(token, now, &mut trace).await;
            let profile = found.inspect_err(|error| trace.fail(error)).unwrap_or_default();
            (trace, profile)
        })
    }

    async fn run_check(
        &self,
        token: Option<&str>,
        now: u64,
        trace: &mut Trace,
    ) -> Result<Option<Profile>, ProviderError> {
        let metadata = self.discovery.fetch(trace).await?;
        trace.begin("client");
        // A provider checks the client before the code.
        let redirect_url = self.settings.redirect_url.as_deref();
        let response = self
            .exchange(
                &metadata,
                "rollcall-login-check",
                "",
                redirect_url.unwrap_or_default(),
            )
            .await?;
        if let Err(error @ ProviderError::Unavailable(_)) = field(&response, "id_token") {
            return Err(error);
        }
        trace.pass(match redirect_url {
            Some(url) => format!("accepted. It needs the redirect URL {url}"),
            None => {
                format!("accepted. It needs the URL of the console with {OIDC_CALLBACK} as a redirect URL")
            }
        });
        let Some(token) = token else { return Ok(None) };
        trace.begin("token");
        let claims = self.verify(token, &self.settings.audiences, now).await?;
        trace.pass(format_args!("valid for the subject {}", claims["sub"]));
        trace.begin("groups");
        let profile = self.profile(&claims, token, now).await?;
        trace.pass_with(&profile.groups);
        Ok(Some(profile))
    }

    async fn exchange(
        &self,
        metadata: &Metadata,
        code: &str,
        secret: &str,
        redirect_url: &str,
    ) -> Result<Value, ProviderError> {
        let verifier = derived("verifier", secret);
        let form = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", redirect_url),
            ("code_verifier", &verifier),
        ];
        self.post(metadata, TOKEN_ENDPOINT, form).await
    }

    /// Posts a form as the client.
    async fn post<'a>(
        &'a self,
        metadata: &Metadata,
        endpoint: &str,
        mut form: Vec<(&'a str, &'a str)>,
    ) -> Result<Value, ProviderError> {
        let methods = metadata.document["token_endpoint_auth_methods_supported"].as_array();
        let has_basic = methods.is_none_or(|all| all.iter().any(|method| method == "client_secret_basic"));
        let id = self.settings.client_id.as_str();
        let secret = self
            .settings
            .client_secret
            .as_ref()
            .map(|secret| secret.0.as_str());
        let basic = secret.filter(|_| has_basic).map(|secret| [id, secret]);
        // Some providers refuse a second id at the token endpoint, and some need it to begin a device login.
        if basic.is_none() || endpoint != TOKEN_ENDPOINT {
            form.push(("client_id", id));
        }
        form.extend(
            secret
                .filter(|_| !has_basic)
                .map(|secret| ("client_secret", secret)),
        );
        Ok(self
            .discovery
            .requests
            .post(&metadata.endpoint(endpoint)?, &form, basic)
            .await?
            .1)
    }

    /// The user in a response of the token endpoint.
    async fn holder(
        &self,
        response: &Value,
        nonce: Option<&str>,
        now: u64,
    ) -> Result<Profile, ProviderError> {
        let client = &self.settings.client_id;
        let claims = self
            .verify(field(response, "id_token")?, std::slice::from_ref(client), now)
            .await?;
        if nonce.is_some_and(|nonce| claims["nonce"] != nonce)
            || claims.get("azp").is_some_and(|party| party != client)
        {
            return Err(refused("the ID token is of another login"));
        }
        self.profile(&claims, field(response, "access_token")?, now).await
    }

    async fn verify(&self, token: &str, audiences: &[String], now: u64) -> Result<Value, ProviderError> {
        let with = |metadata: Arc<Metadata>| {
            metadata
                .keys
                .verify(token, &metadata.issuer, Some(audiences), now)
        };
        match with(self.discovery.current().await?)? {
            Some(claims) => Ok(claims),
            None => with(self.discovery.renewed().await?)?
                .ok_or_else(|| refused("no key of the provider has signed the token")),
        }
    }

    /// The profile in verified claims. What they lack comes from the access token, and then from the userinfo endpoint.
    async fn profile(
        &self,
        verified: &Value,
        access_token: &str,
        now: u64,
    ) -> Result<Profile, ProviderError> {
        let (metadata, sub) = (self.discovery.current().await?, field(verified, "sub")?);
        let groups_in = |all: &Value| claims::groups(all, &self.settings.groups_claims);
        let name_in = |all: &Value| {
            let name = claims::find(all, &self.settings.username_claim)?.as_str()?;
            (!name.is_empty()).then(|| name.to_owned())
        };
        let mut name = name_in(verified);
        // By default, Keycloak has roles only in the access token.
        let mut groups = groups_in(verified).or_else(|| {
            let access = metadata
                .keys
                .verify(access_token, &metadata.issuer, None, now)
                .ok()??;
            groups_in(&access).filter(|_| access["sub"] == sub)
        });
        // A program has no name but its id, and its token is not good for userinfo (RFC 9068, 2.2).
        if (groups.is_none() || name.is_none())
            && verified["client_id"] != sub
            && let Ok(url) = metadata.endpoint("userinfo_endpoint")
            && let (200, info) = self.discovery.requests.get(&url, Some(access_token)).await?
            && info["sub"] == sub
        {
            (name, groups) = (
                name.or_else(|| name_in(&info)),
                groups.or_else(|| groups_in(&info)),
            );
        }
        let groups = groups.unwrap_or_default();
        check_count(&groups)?;
        Ok(Profile {
            name: name.unwrap_or_else(|| sub.to_owned()),
            subject: format!("{} {sub}", metadata.issuer),
            groups,
            issued: seconds(&verified["iat"]).unwrap_or_default(),
        })
    }
}

/// A text in a response, or the error that the response has instead (RFC 6749, 5.2).
fn field<'a>(response: &'a Value, name: &str) -> Result<&'a str, ProviderError> {
    response[name].as_str().ok_or_else(|| {
        let Some(error) = response["error"].as_str() else {
            return unavailable(format_args!("the response of the provider lacks {name}"));
        };
        let description = response["error_description"].as_str().unwrap_or("no description");
        let text = format!("the provider says {error} ({description})");
        match error {
            "invalid_grant" | "invalid_request" | "access_denied" | "expired_token" => refused(text),
            _ => unavailable(text),
        }
    })
}
