//! `/rollcall/audit`: the newest entries of the audit logs of all members.

use http::{Method, StatusCode};
use rollcall_api_types::ColdSort;
use rollcall_app::cluster::requests::ask_others;
use rollcall_domain::audit_entry::Found;
use rollcall_outbound::ask_members::Question;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    LIST: waits list -> Json, "Returns entries of the audit log", optional "contains limit aggregation";
}

/// Usual number of entries in a response.
const DEFAULT_ENTRIES: usize = 100;
/// Largest number of entries in a response.
const MAX_ENTRIES: usize = 5_000;

/// GET: the newest `limit` entries that have the text `contains`. With `aggregation=false`, only those of this node.
///
/// # Errors
/// 400 for a wrong parameter, 409 when this node has no files that it can read.
async fn list(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (text, asks_others) = (
        params.get("contains").unwrap_or_default(),
        params.choice("aggregation", true)?,
    );
    let limit = match params.get("limit") {
        None => DEFAULT_ENTRIES,
        Some(given) => given
            .parse()
            .ok()
            .filter(|limit| (1..=MAX_ENTRIES).contains(limit))
            .ok_or_else(|| {
                HttpFailure::unfit("limit", given, &format!("a number from 1 to {}", MAX_ENTRIES))
            })?,
    };
    let (application, wanted) = (app.application().clone(), text.to_owned());
    app.application().audit().flush().await;
    let entries = app
        .application()
        .scans()
        .run(move |_| application.audit().read(&wanted, limit))
        .await;
    let mut entries = entries.map_err(|error| HttpFailure::text(StatusCode::CONFLICT, error.to_string()))?;
    let (node, mut missing) = (app.exec().node(), Vec::new());
    if asks_others {
        missing.extend(node.peers.all().into_iter().map(|(_, address)| address));
        let question = Question {
            method: Method::GET,
            path: "/rollcall/audit",
            params: &[
                ("contains", text),
                ("limit", &limit.to_string()),
                ("aggregation", "false"),
            ],
        };
        for found in ask_others::<Found>(app.application(), &question).await {
            missing.retain(|address| *address != found.node);
            entries.extend(found.entries);
        }
    }
    entries.cold_sort_by(|one, other| one.time.cmp(&other.time));
    entries.drain(..entries.len().saturating_sub(limit));
    Ok(Reply::bare(&Found {
        node: node.address().into(),
        entries,
        missing,
    }))
}
