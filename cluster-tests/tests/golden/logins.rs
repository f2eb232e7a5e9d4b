//! What the recordings with logins need: the settings of their servers, and tokens in place of `<token NAME>`.

use anyhow::Result;
use cluster_tests::users::{signed_token, unsigned_token};
use cluster_tests::{ClusterBuilder, Node};
use serde_json::{Value, json};

use crate::case::Case;
use crate::placeholders::{Ids, map_texts};

/// The key of the recorded servers.
const KEY: &str = "dGVzdC1zZWNyZXQtZm9yLXJlY29yZGluZ3Mtb25seS0wMTIzNDU2Nzg5";
/// A second far in the future.
const NEVER: u64 = 1 << 40;

/// Sets the switches that the server of this file had.
pub(crate) fn settings(script: &str, cluster: ClusterBuilder) -> ClusterBuilder {
    let cluster = match script {
        "auth" => cluster.flag("--auth", "on"),
        "auth_defaults" => cluster
            .flag("--auth-admin-api", "true")
            .flag("--auth-console-api", "true"),
        _ => return cluster,
    };
    cluster.flag("--token-keys", KEY)
}

/// The tokens that the recorder has made itself.
pub(crate) fn made_tokens() -> Result<Ids> {
    let own = signed_token(KEY, "nacos", NEVER)?;
    let made = [
        ("expired", signed_token(KEY, "nacos", 1)?),
        ("forged", signed_token(&KEY.replace('d', "e"), "nacos", NEVER)?),
        ("ghost", signed_token(KEY, "ghost", NEVER)?),
        ("unsigned", unsigned_token(&own)),
        ("selfmade", own),
    ];
    Ok(made.map(|(name, token)| (format!("token {name}"), token)).into())
}

/// Adds the secret from the log to the request that creates the first administrator. Nacos lets anybody do this.
pub(crate) async fn add_setup_secret(case: &Case, request: &mut Value, node: &Node) -> Result<()> {
    if case.name.starts_with("admin init") {
        request["headers"]["Authorization"] = json!(format!("Bearer {}", node.setup_secret().await?));
    }
    Ok(())
}

/// Keeps the token of a login, and returns the answer with its recorded name. A login that only Rollcall accepts gives the
/// token of its user.
pub(crate) fn keep_token(case: &Case, answer: Value, tokens: &mut Ids) -> Value {
    let body = &answer["response"]["body"];
    let (Some(token), Some(user)) = (body["accessToken"].as_str(), body["username"].as_str()) else {
        return answer;
    };
    let recorded = case.answer["response"]["body"]["accessToken"].as_str();
    let name = recorded.map_or(format!("<token {user}>"), str::to_owned);
    tokens.insert(name.trim_matches(['<', '>']).to_owned(), token.to_owned());
    map_texts(&answer, &|text| text.replace(token, &name))
}
