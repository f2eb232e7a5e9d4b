//! Finds out who sends a request to the native API, and whether a foreign page could have sent it.

use std::net::IpAddr;
use std::sync::Arc;

use http::HeaderMap;
use http::header::{AUTHORIZATION, ORIGIN};
use http::request::Parts;
use rollcall_api::http::app::HttpApp;
use rollcall_api::http::request::cors_and_csrf::rebinding_refusal;
use rollcall_api::http::request::headers;
use rollcall_api_types::endpoint::REQUEST_HEADER;
use rollcall_api_types::{ApiError, ErrorCode};
use rollcall_app::auth::credentials;
use rollcall_net::client_connection::Transport;
use rollcall_node::rights::{Denial, Identity, Session};
use rollcall_node::{Subject, Surface, Verb};
use rollcall_wire::credentials::Credentials;

use crate::cookie::{self, Cookie};
use crate::failure::Failure;

/// Who has sent a request: by its token, else by its session, else by its client certificate.
pub(super) async fn identify(app: &HttpApp, parts: &Parts, from: IpAddr) -> Identity {
    let authorization = headers::compared(&parts.headers, AUTHORIZATION);
    let token = Credentials::read([authorization.as_deref(), None, None, None]);
    match (token, session_in(app, &parts.headers)) {
        (None, Some(session)) => app.users().by_session(session, from),
        (token, _) => {
            let certificate = || credentials::of_connection(parts.extensions.get::<Arc<Transport>>()?);
            app.users()
                .identify(token.or_else(certificate), from, app.application().audit())
                .await
        }
    }
}

/// The signed text of the session of a request, if its cookie counts.
pub(super) fn session_in<'a>(app: &HttpApp, headers: &'a HeaderMap) -> Option<&'a str> {
    cookie::read(headers, Cookie::Session(&app.settings().cluster_name)).filter(|_| is_marked(headers))
}

/// True for a request with the header that a page can send only to its own origin, or where CORS allows it.
fn is_marked(headers: &HeaderMap) -> bool {
    headers.contains_key(REQUEST_HEADER)
}

/// Refuses a change that a foreign page may want.
///
/// No foreign page has a token or the cookie of this host, not even after DNS rebinding. So callers with either may use any
/// host name, and so may a login. Browsers show a client certificate by themselves, so it proves nothing about the page.
pub(super) fn check_origin(
    app: &HttpApp,
    parts: &Parts,
    identity: &Identity,
    verb: Verb,
    surface: Surface<'_>,
) -> Result<(), Failure> {
    let checked = match verb {
        Verb::Read | Verb::Subscribe => return Ok(()),
        Verb::Connect if is_marked(&parts.headers) => return Ok(()),
        // Changes of namespaces and passwords are work of operators too, although they need another right.
        Verb::Write | Verb::Remove if surface == Surface::Process => Verb::Operate,
        verb => verb,
    };
    let Err(refusal) = app.settings().browser_rules.check(parts, checked) else {
        return Ok(());
    };
    let denial = match identity {
        Identity::SetupSecret => return Ok(()),
        Identity::User(_, Session::Certificate) => Denial::NoUser,
        _ => match app
            .exec()
            .node()
            .rights()
            .scope_with_login(identity, app.exec().now())
        {
            Ok(_) => return Ok(()),
            Err(denial) => denial,
        },
    };
    if denial != Denial::NoUser {
        return Err(denial.into()); // The session has ended, and a new one would pass.
    }
    let message = match headers::compared(&parts.headers, ORIGIN) {
        Some(origin) => format!(
            "pages of {origin} may change nothing without a session: sign in, or add the origin to the setting allowed_origins"
        ),
        None => refusal.text,
    };
    Err(ApiError::new(ErrorCode::OriginNotAllowed, message).into())
}

/// Refuses a browser without credentials that has found this node under a name which the author of a page may control.
pub(super) fn check_host(
    app: &HttpApp,
    parts: &Parts,
    identity: &Identity,
    subject: Subject<'_>,
) -> Result<(), Failure> {
    match app.settings().browser_rules.rebound_name(parts, Some(subject)) {
        Some(name) if app.serves_without_account(identity) => {
            Err(ApiError::new(ErrorCode::OriginNotAllowed, rebinding_refusal(name).text).into())
        }
        _ => Ok(()),
    }
}
