//! The header with which an administrator overrides the rules for configurations, in each HTTP API.

use http::HeaderMap;
use percent_encoding::percent_decode;
use rollcall_api_types::review::OVERRIDE_RULE;
use rollcall_app::audit::Verdict;
use rollcall_app::request::Sender;
use rollcall_node::Subject;
use rollcall_node::rights::{Access, Denial};

use crate::http::app::HttpApp;
use crate::http::request::error::HttpError;

/// Longest reason, in characters. The audit log has room for all of it.
const REASON: usize = 190;

/// Gives the sender of a change the reason in the header, if there is one. `call` names the request in the audit log.
///
/// # Errors
/// 400 without a reason, and 403 for a sender who could not remove a rule either.
pub fn admit(
    app: &HttpApp,
    headers: &HeaderMap,
    sender: &mut Sender,
    call: impl FnOnce() -> String,
) -> Result<(), HttpError> {
    let Some(value) = headers.get(OVERRIDE_RULE) else {
        return Ok(());
    };
    let reason = percent_decode(value.as_bytes()).decode_utf8_lossy();
    if !(1..=REASON).contains(&reason.trim().chars().count()) {
        return Err(HttpError::Malformed(format!(
            "overriding a rule needs a reason of 1 to {REASON} characters"
        )));
    }
    sender.override_reason = Some(reason.trim().into());
    let proven = app
        .exec()
        .node()
        .rights()
        .scope_with_login(&sender.identity, sender.admitted);
    if !app.is_open_to(sender) && !proven.is_ok_and(|scope| scope.may(Access::Write, Subject::Users)) {
        let entry = sender.entry(call(), None).because(Denial::NoRight);
        app.application().audit().note(entry, Verdict::Refused);
        return Err(HttpError::OverrideForbidden);
    }
    app.configurations().writes.rules.count_override();
    Ok(())
}
