//! Logins at a provider of OpenID Connect: the code flow, the device flow, and bearer tokens.
//!
//! No node keeps anything about a running login. The browser or the command keeps one random secret, from which `state`,
//! `nonce` and the PKCE verifier follow by a one-way function. Times are seconds since 1970.

mod claims;
pub mod device;
mod discovery;
mod key_set;
mod profile;
mod requests;
mod signatures;

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::future::BoxFuture;
use ring::digest::{SHA256, digest};
use rollcall_api_types::administration::OidcCallback;
use rollcall_settings::providers::{OIDC_CALLBACK, OidcCredentials, OidcSettings};
use serde_json::Value;

use self::discovery::{Discovery, Metadata};
use self::key_set::{SKEW, seconds};
pub use self::profile::ProfileNeeds;
use self::profile::{GROUPS_LEFT_OUT, ProfileReader};
use crate::outcome::{Profile, ProviderError, Trace, refused, unavailable};

const TOKEN_ENDPOINT: &str = "token_endpoint";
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

/// Where a client puts its secret (RFC 6749, 2.3.1).
#[derive(Clone, Copy, PartialEq, Eq)]
enum SecretPlace {
    Header,
    Form,
}

impl SecretPlace {
    /// The header, unless the provider lists its methods without that one.
    fn usual(metadata: &Metadata) -> Self {
        let methods = metadata.document["token_endpoint_auth_methods_supported"].as_array();
        match methods.is_none_or(|all| all.iter().any(|method| method == "client_secret_basic")) {
            true => SecretPlace::Header,
            false => SecretPlace::Form,
        }
    }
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
        needs: ProfileNeeds,
        now: u64,
    ) -> BoxFuture<'a, Result<(Profile, u64), ProviderError>> {
        Box::pin(async move {
            let claims = self.verify(token, &self.settings.audiences, now).await?;
            let end = seconds(&claims["exp"]).unwrap_or_default().saturating_add(SKEW);
            Ok((self.profiles().read(&claims, token, needs, now).await?, end))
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
                ("client_id", &self.settings.client.id),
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
        needs: ProfileNeeds,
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
            let nonce = derived("nonce", secret);
            self.holder(&response, &self.settings.client.id, Some(&nonce), needs, now)
                .await
        })
    }

    /// Tries the provider, and a bearer token if there is one.
    #[inline(never)]
    pub fn check<'a>(
        &'a self,
        token: Option<&'a str>,
        needs: ProfileNeeds,
        now: u64,
    ) -> BoxFuture<'a, (Trace, Option<Profile>)> {
        Box::pin(async move {
            let mut trace = Trace::new(&self.settings.issuer);
            let found = self.run_check(token, needs, now, &mut trace).await;
            let profile = found.inspect_err(|error| trace.fail(error)).unwrap_or_default();
            (trace, profile)
        })
    }

    async fn run_check(
        &self,
        token: Option<&str>,
        needs: ProfileNeeds,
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
        self.check_device_flow(&metadata, trace).await;
        let Some(token) = token else { return Ok(None) };
        trace.begin("token");
        let claims = self.verify(token, &self.settings.audiences, now).await?;
        trace.pass(format_args!("valid for the subject {}", claims["sub"]));
        trace.begin("groups");
        let profile = self.profiles().read(&claims, token, needs, now).await?;
        match claims::leaves_groups_out(&claims, &self.settings.groups_claims) {
            true => trace.fail(GROUPS_LEFT_OUT),
            false => trace.pass_with(&profile.groups),
        }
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
        let client = &self.settings.client;
        let place = SecretPlace::usual(metadata);
        self.post(metadata, TOKEN_ENDPOINT, client, place, form).await
    }

    /// Posts a form as a client.
    async fn post<'a>(
        &self,
        metadata: &Metadata,
        endpoint: &str,
        client: &'a OidcCredentials,
        place: SecretPlace,
        mut form: Vec<(&'a str, &'a str)>,
    ) -> Result<Value, ProviderError> {
        let (id, has_basic) = (client.id.as_str(), place == SecretPlace::Header);
        let secret = client.secret.as_ref().map(|secret| secret.0.as_str());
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
        client: &String,
        nonce: Option<&str>,
        needs: ProfileNeeds,
        now: u64,
    ) -> Result<Profile, ProviderError> {
        let claims = self
            .verify(field(response, "id_token")?, std::slice::from_ref(client), now)
            .await?;
        if nonce.is_some_and(|nonce| claims["nonce"] != nonce)
            || claims.get("azp").is_some_and(|party| party != client)
        {
            return Err(refused("the ID token is of another login"));
        }
        self.profiles()
            .read(&claims, field(response, "access_token")?, needs, now)
            .await
    }

    fn profiles(&self) -> ProfileReader<'_> {
        ProfileReader {
            settings: &self.settings,
            discovery: &self.discovery,
        }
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
}

/// A text in a response, or the error that the response has instead (RFC 6749, 5.2).
fn field<'a>(response: &'a Value, name: &str) -> Result<&'a str, ProviderError> {
    response[name]
        .as_str()
        .ok_or_else(|| match oauth_error(response) {
            None => unavailable(format_args!("the response of the provider lacks {name}")),
            Some(("invalid_grant" | "invalid_request" | "access_denied" | "expired_token", text)) => {
                refused(text)
            }
            Some((_, text)) => unavailable(text),
        })
}

/// The code of the error in a response, and a text for people.
fn oauth_error(response: &Value) -> Option<(&str, String)> {
    let code = response["error"].as_str()?;
    let description = response["error_description"].as_str().unwrap_or("no description");
    Some((code, format!("the provider says {code} ({description})")))
}
