//! Serves the web console: its page at the context path, and its assets below that. They are the same for everybody, and
//! need no state of the node, so they bypass admission control.
//!
//! Every URL is relative, so that a proxy may add any prefix.

use axum::body::Body;
use http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY, CONTENT_TYPE, LOCATION,
    REFERRER_POLICY, VARY,
};
use http::request::Parts;
use http::{HeaderMap, Method, Response, StatusCode};
use rollcall_console::File;
use rollcall_settings::operator_token::random_token;
use rollcall_settings::providers::OIDC_CALLBACK;

use crate::http::app::HttpApp;
use crate::http::reply::AcceptedForm;
use crate::http::request::headers;

/// Where a login of OIDC begins in Nacos. Portals and bookmarks link to it.
const OIDC_LOGIN: &str = "/v1/auth/oidc/login";

/// The response, with its path for metrics. `None` for a request that is not for the console.
pub(super) async fn answer(
    app: &HttpApp,
    parts: &Parts,
    accepted: AcceptedForm,
) -> Option<(&'static str, Response<Body>)> {
    app.console_build()?;
    if parts.method != Method::GET && parts.method != Method::HEAD {
        return None;
    }
    let (path, context) = (parts.uri.path(), app.context_path());
    // Probes of these two paths keep their responses; only browsers are led on.
    let is_browser = accepted == AcceptedForm::Html;
    let has_oidc = || app.users().settings.oidc.is_some();
    match path.strip_prefix(context) {
        Some("/") => Some(("", page()?)),
        Some("/index.html") => Some(("/index.html", page()?)),
        Some("") if is_browser => Some(("", down_to(context.rsplit('/').next()?)?)),
        None if is_browser && path == "/" => Some(("", down_to(context.trim_start_matches('/'))?)),
        // The page ends the login, because browsers send no strict cookie on their way from the provider.
        Some(OIDC_CALLBACK) if has_oidc() => {
            let query = parts.uri.query().unwrap_or_default();
            Some((OIDC_CALLBACK, redirect(format!("../../../?{query}"))?))
        }
        Some(OIDC_LOGIN) if has_oidc() => Some((OIDC_LOGIN, redirect("../../../".into())?)),
        Some(below) if below.starts_with("/assets/") => {
            let file = rollcall_console::asset(below.trim_start_matches('/'))?;
            Some(("/assets/**", asset(file, &parts.headers).await?))
        }
        _ => None,
    }
}

fn page() -> Option<Response<Body>> {
    let nonce = random_token().ok()?;
    let policy = format!(
        "default-src 'none'; script-src 'self'; style-src 'self' 'nonce-{nonce}'; img-src 'self' data:; connect-src 'self'; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"
    );
    let head = Response::builder()
        .header(CONTENT_TYPE, "text/html;charset=UTF-8")
        .header(CONTENT_SECURITY_POLICY, policy)
        .header(CACHE_CONTROL, "no-store")
        .header(REFERRER_POLICY, "no-referrer");
    head.body(rollcall_console::page(&nonce)?.into()).ok()
}

fn down_to(directory: &str) -> Option<Response<Body>> {
    redirect(format!("./{directory}/"))
}

fn redirect(location: String) -> Option<Response<Body>> {
    let head = Response::builder()
        .status(StatusCode::FOUND)
        .header(LOCATION, location.into_bytes());
    head.body(Body::empty()).ok()
}

async fn asset(file: &'static File, request: &HeaderMap) -> Option<Response<Body>> {
    let head = Response::builder()
        .header(CONTENT_TYPE, file.media_type())
        .header(CACHE_CONTROL, "public, max-age=31536000, immutable")
        .header(VARY, ACCEPT_ENCODING);
    let gzipped = match headers::takes_gzip(request) {
        true => tokio::task::spawn_blocking(|| file.gzipped())
            .await
            .ok()
            .flatten(),
        false => None,
    };
    match gzipped {
        Some(bytes) => head.header(CONTENT_ENCODING, "gzip").body(bytes.into()).ok(),
        None => head.body(file.bytes().into()).ok(),
    }
}
