//! Gives a token for a name and a password.

use http::header::{AUTHORIZATION, CACHE_CONTROL};
use http::{HeaderValue, StatusCode};
use rollcall_app::auth::login::{IssuedToken, LoginError};
use rollcall_node::rights::{ANONYMOUS, Denial};
use rollcall_node::{Call, CallChannel, NodeError, Surface, Verb};
use rollcall_wire::api_version::Api;
use serde_json::json;

use super::required;
use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::{self, AcceptedForm, Reply};
use crate::http::request::params::Params;
use crate::status_codes::{HttpFailure, HttpForm, NO_USER_IN_V3, status_of};

handlers! {
    LOG_IN: waits log_in -> Json, "Returns a token for a name and a password", required "username password";
}

/// GET or POST: a token for `username` and `password`.
///
/// # Errors
/// 403 for a wrong name or password, with the same answer for both. 429 after many of them. 503 while the node does not
/// know the users, or LDAP does not respond, and in v1 while the node has no lists.
async fn log_in(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (name, password) = (required(params, "username")?, required(params, "password")?);
    if params.api() == Api::V1 {
        check_lists_follow(app)?;
    }
    let issued = app
        .users()
        .log_in(name, password, params.sender().from, app.application().audit());
    let IssuedToken {
        token,
        lifetime,
        is_administrator,
    } = match issued.await {
        Ok(issued) => issued,
        Err(LoginError::Denied(denial)) => return refuse(denial, params.api()),
        Err(LoginError::Provider(_) | LoginError::NotSetUp(_)) => {
            return refuse(Denial::NoUser, params.api());
        }
        Err(LoginError::NotReady) => return Err(NodeError::NotReady.into()),
        Err(LoginError::Key(error)) => return Err(error.into()),
    };
    let answer = json!({"accessToken": token, "tokenTtl": lifetime, "globalAdmin": is_administrator, "username": name});
    let mut response = reply::success(Reply::bare(&answer), AcceptedForm::Plain);
    let headers = response.headers_mut();
    headers.extend(HeaderValue::try_from(format!("Bearer {token}")).map(|value| (AUTHORIZATION, value)));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(Reply::Whole(response))
}

/// Refuses a login while the node starts, catches up, or is no member. APISIX keeps its lists after a failed login, but
/// forgets them after a failed query. Operators still have v3 and the native API.
fn check_lists_follow(app: &HttpApp) -> Result<(), NodeError> {
    // A removal of nothing is refused only because of the stage of the node.
    let call = Call {
        who: CallChannel::Request,
        verb: Verb::Remove,
        subjects: &[],
        surface: Surface::Clients,
        identity: &ANONYMOUS,
        needs_login: false,
        is_forwarded: false,
    };
    match app.exec().node().admission.admit(&call, app.exec().now()) {
        Ok(_) | Err(NodeError::Leaving) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Gives a temporary refusal of a login a JSON object as its body. The C++ SDK parses each body, and aborts on text.
pub(crate) fn temporary_as_json(failure: HttpFailure, api: Api) -> HttpFailure {
    let form = match (failure.status, api, failure.form) {
        (StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS, Api::V1, _) => HttpForm::Page,
        (StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS, _, HttpForm::Plain) => {
            HttpForm::Message
        }
        (.., form) => form,
    };
    HttpFailure { form, ..failure }
}

/// Both versions of the API refuse a wrong password in plain text.
fn refuse(denial: Denial, api: Api) -> Result<Reply, HttpFailure> {
    let text = match (denial, api) {
        (Denial::NoUser, Api::V3) => NO_USER_IN_V3.to_owned(),
        _ => denial.to_string(),
    };
    Err(HttpFailure::new(HttpForm::Plain, status_of(denial), text))
}
