//! Finds the URL to which the OIDC provider sends a browser back.

use http::HeaderMap;
use http::header::ORIGIN;
use rollcall_api::http::app::HttpApp;
use rollcall_api::http::request::headers;
use rollcall_api_types::ApiError;
use rollcall_app::auth::login::LoginError;
use rollcall_settings::providers::callback_url;

use crate::Failure;

/// The setting, or else the callback of Nacos at the origin of the page. Unlike `Host`, no proxy rewrites `Origin`.
///
/// A caller that is no browser can name any origin. The provider refuses those that are not registered there.
pub(super) fn of(app: &HttpApp, request: &HeaderMap) -> Result<String, Failure> {
    let settings = app.users().settings.oidc.as_ref();
    let set = &settings.ok_or(LoginError::NotSetUp("oidc_issuer"))?.redirect_url;
    let of_page = || callback_url(&headers::compared(request, ORIGIN)?, app.context_path());
    let rule = "want one such as https://host, or the setting oidc_redirect_url";
    set.clone()
        .or_else(of_page)
        .ok_or_else(|| ApiError::invalid("Origin", rule).into())
}
