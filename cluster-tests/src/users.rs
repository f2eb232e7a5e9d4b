//! Logins, users and tokens.

use anyhow::{Context, Result};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use hmac::{Hmac, KeyInit, Mac};
use reqwest::Method;
use serde_json::json;

use crate::cluster::{ClusterBuilder, SOON};
use crate::http::{Http, Reply};
use crate::node::Node;
use crate::wait::try_eventually;

/// Password of the user `nacos` in a cluster [`ClusterBuilder::with_login`].
pub const ADMIN_PASSWORD: &str = "password-of-nacos";
/// File with the token of operators, below the directory of a node.
pub const TOKEN_FILE: &str = "data/operator.token";

/// The password that [`Http::add_user`] gives to a user.
pub fn password_of(user: &str) -> String {
    format!("password-of-{user}")
}

/// A token as Nacos signs it with this key in Base64. `end` is in seconds since 1970.
///
/// # Errors
/// The key is not Base64.
pub fn signed_token(key: &str, user: &str, end: u64) -> Result<String> {
    let parts = [json!({"alg": "HS256"}), json!({"sub": user, "exp": end})];
    let signed = parts
        .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()))
        .join(".");
    let signature = Hmac::<sha2::Sha256>::new_from_slice(&STANDARD.decode(key)?)?.chain_update(&signed);
    Ok(format!(
        "{signed}.{}",
        URL_SAFE_NO_PAD.encode(signature.finalize().into_bytes())
    ))
}

/// The same token with the algorithm `none`.
pub fn unsigned_token(token: &str) -> String {
    format!(
        "{}.{}.",
        URL_SAFE_NO_PAD.encode(r#"{"alg":"none"}"#),
        token.split('.').nth(1).unwrap_or_default()
    )
}

impl ClusterBuilder {
    /// Lets clients log in, and creates the administrator `nacos` with [`ADMIN_PASSWORD`].
    pub fn with_login(self) -> Self {
        self.flag("--auth", "on").flag("--admin-password", ADMIN_PASSWORD)
    }
}

impl Node {
    /// An HTTP client with the token of operators, if the node has one.
    pub fn operator(&self) -> Http {
        match std::fs::read_to_string(self.dir().join(TOKEN_FILE)) {
            Ok(token) => self.http().with_token(token.trim()),
            Err(_) => self.http(),
        }
    }

    /// The secret for the first administrator, from the log.
    ///
    /// # Errors
    /// The node logs none.
    pub async fn setup_secret(&self) -> Result<String> {
        try_eventually(SOON, || async {
            let log = self.log();
            let (_, rest) = log.rsplit_once("setup_secret=").context("no secret in the log")?;
            Ok(rest.split_once('\n').context("half a line")?.0.to_owned())
        })
        .await
    }
}

impl Http {
    /// Sends a request such as `GET /rollcall/users?a=b`.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn call(&self, request: &str) -> Result<Reply> {
        let (method, path) = request.split_once(' ').context("no method")?;
        self.send(self.request(method.parse()?, path)).await
    }

    /// Tries to log in.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn log_in(&self, user: &str, password: &str) -> Result<Reply> {
        let form = [("username", user), ("password", password)];
        self.send(self.request(Method::POST, "/nacos/v1/auth/login").form(&form))
            .await
    }

    /// Logs in with [`password_of`] the user, and returns the token.
    ///
    /// # Errors
    /// The login is refused.
    pub async fn token_of(&self, user: &str) -> Result<String> {
        let answer = self.log_in(user, &password_of(user)).await?.json()?;
        Ok(answer["accessToken"].as_str().context("no token")?.to_owned())
    }

    /// Creates a user and a role of the same name, with these pairs of resource and action. Returns a token of the user.
    ///
    /// # Errors
    /// The node refuses.
    pub async fn add_user(&self, user: &str, rights: &[(&str, &str)]) -> Result<String> {
        let password = password_of(user);
        self.call(&format!(
            "POST /rollcall/users?username={user}&password={password}&roles={user}"
        ))
        .await?
        .ok()?;
        for (resource, action) in rights {
            self.call(&format!(
                "POST /rollcall/rights?role={user}&resource={resource}&action={action}"
            ))
            .await?
            .ok()?;
        }
        self.token_of(user).await
    }
}
