//! Which HTTP requests stand in the audit log, and what their entries have.

use rollcall_app::audit::{ChangeFailure, ChangeOutcome, run_change};
use rollcall_app::audit::{Entry, Target, short};
use rollcall_node::Verb;
use serde_json::Value;

use crate::http::app::HttpApp;
use crate::http::naming::instance;
use crate::http::refusals;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::http::route::{Operation, Route};
use crate::status_codes::HttpFailure;

/// Parameters that may have secrets.
const SECRET: &[&str] = &[
    "healthChecker",
    "password",
    "newPassword",
    "passwordHash",
    "content",
    "encryptedDataKey",
    "lines",
    "file",
    "serverSpecification",
    "toolSpecification",
    "resourceSpecification",
    "agentCard",
    "template",
    "variables",
];

/// True for every change, except registrations, removals and beats of ephemeral instances.
pub(crate) fn is_audited(app: &HttpApp, operation: &Operation, verb: Verb, params: &Params) -> bool {
    let is_daily = || operation.handler.is_daily && instance::is_ephemeral(app, params).unwrap_or(true);
    matches!(verb, Verb::Write | Verb::Remove | Verb::Operate) && !is_daily()
}

/// The entry for an admitted request.
pub fn entry((route, operation): (&Route, &Operation), params: &Params) -> Entry {
    params.sender().entry(
        route.call_name(operation),
        Some(operation.subject.subject(params)),
    )
}

/// Serves a change, and writes its entry.
///
/// # Errors
/// The failure of the handler.
pub async fn serve(
    app: &HttpApp,
    (route, operation): (&Route, &Operation),
    mut params: Params,
) -> Result<Reply, HttpFailure> {
    let noted = params.collect_changes();
    let mut entry = entry((route, operation), &params);
    // Take only known names, because a misspelled parameter may be a password.
    let names = route.params(operation).map(|(name, _)| name);
    let shown = |name, value| short(if SECRET.contains(&name) { "(hidden)" } else { value });
    entry
        .parameters
        .extend(names.filter_map(|name| Some((name.to_owned(), shown(name, params.get(name)?)))));
    let address = params
        .get("ip")
        .zip(params.get("port").and_then(|port| port.parse().ok()));
    let targets = Target::of(
        operation.subject.subject(&params),
        address,
        params.get("clusterName"),
    );
    let work = operation.serve(app, &params);
    run_change(app.application(), entry, targets, work, |result, entry| {
        entry.changes.append(&mut noted.lock());
        match result {
            Ok(reply) => failure_in(reply).map_or(ChangeOutcome::Done, |status| {
                ChangeOutcome::Failed(ChangeFailure {
                    denial: None,
                    is_forbidden: false,
                    status,
                })
            }),
            Err(failure) => ChangeOutcome::Failed(ChangeFailure {
                denial: failure.denial,
                is_forbidden: failure.status.as_u16() == 403,
                status: failure.status.to_string(),
            }),
        }
    })
    .await
    .inspect_err(|failure| refusals::note_admitted(app, operation, &params, failure))
}

/// The reason in a reply that says "failed" with the status 200, as some replies of Nacos do.
fn failure_in(reply: &Reply) -> Option<String> {
    let answer: Value = match reply {
        Reply::Json(document) | Reply::Failed(_, document) => serde_json::from_slice(document).ok()?,
        _ => return None,
    };
    match answer["code"].as_u64() {
        None | Some(0 | 200) => (answer == false || answer["data"] == false).then(|| "answered false".into()),
        Some(code) => Some(format!("code {code}")),
    }
}
