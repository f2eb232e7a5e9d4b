//! Reads failures in the form of Nacos, which its paths and the older ones below `/rollcall` send. They have no codes that tell
//! these cases apart, so their words must. No error of the native API comes here.

use reqwest::StatusCode;
use rollcall_configs::refusal::RULE_PREFIX;

/// True for the body of a write that the store has neither confirmed nor refused.
pub(super) fn is_unconfirmed(body: &str) -> bool {
    body.contains("did not find the Leader node")
}

/// The reason, if the response refuses the credentials. The refusal by a rule has the same status.
pub(super) fn denial(status: StatusCode, body: &str) -> Option<String> {
    let page: serde_json::Value = serde_json::from_str(body).ok()?;
    let message = page["message"].as_str()?;
    let is_of_rule = page["data"]
        .as_str()
        .is_some_and(|text| text.starts_with(RULE_PREFIX));
    (status == StatusCode::FORBIDDEN && !is_of_rule).then(|| in_plain_words(message).to_owned())
}

/// Nacos has one phrase for an account that has ended and for one that lacks a permission.
fn in_plain_words(reason: &str) -> &str {
    match reason.contains("authorization failed") {
        true => "its account is locked or removed, or may not reach all that the command names",
        false => reason,
    }
}
