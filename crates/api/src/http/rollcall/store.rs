//! `/rollcall/store`: who is in the replicated store, how far each member is, and what is wrong.

use http::StatusCode;
use rollcall_app::cluster::store::checked_status;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    GET: now get -> Json, "Shows the members of the replicated store, how far each is, and what is wrong";
    REMOVE: waits remove -> Done, "Removes a member from the replicated store for ever", required "id";
}

/// GET: the state of the store, as this node sees it.
fn get(app: &HttpApp, _params: &Params) -> Result<Reply, HttpFailure> {
    Ok(Reply::bare(&checked_status(app.application())))
}

/// DELETE: removes the member with this `id` for ever. It must not answer, or be off the member list.
///
/// # Errors
/// 400 for a missing or illegal id, 409 with the reason when the member cannot be removed now.
async fn remove(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let id = params.required("id")?;
    let id = u64::from_str_radix(id, 16);
    let id = id.map_err(|_| {
        HttpFailure::invalid("Param 'id' is illegal, it must be an id as GET or `rollcall store` shows it.")
    })?;
    let removed = app.application().store().remove(id).await;
    removed.map_err(|reason| HttpFailure::text(StatusCode::CONFLICT, reason.to_string()))?;
    Ok(Reply::done(params.api()))
}
