//! Texts for consoles, and a page for browsers.

use rollcall_node::Login;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    PAGE: now page -> Text, "Returns the start page";
    ANNOUNCEMENT: now announcement -> Data, "Returns texts for consoles";
    GUIDE: now guide -> Data, "Returns texts for consoles";
}

/// Text that consoles show above their pages.
const ANNOUNCEMENT_TEXT: &str =
    "Requests are not authenticated: let only trusted networks reach this server.";
/// Text that consoles show instead of pages that are switched off.
const GUIDE_TEXT: &str = "This server has a console of its own, at its context path.";
/// The page at the root while there is no web console. It links only to paths that the port for consoles has too.
const PAGE_HTML: &str = "<!doctype html><html lang=\"en\"><head><meta charset=\"utf-8\"><title>Rollcall</title></head>\
    <body><h1>Rollcall</h1><p>This is a service registry. Its console is switched off: everything is found over HTTP.</p>\
    <ul><li><a href=\"v3/console/health/readiness\">whether this server is ready</a></li>\
    <li><a href=\"v3/console/core/cluster/nodes\">members</a></li>\
    <li><a href=\"v3/console/ns/service/list\">services</a></li>\
    </ul></body></html>";

/// GET announcement.
fn announcement(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let has_login = app.exec().node().rights().login() == Login::On;
    Ok(Reply::core(
        params.api(),
        if has_login { "" } else { ANNOUNCEMENT_TEXT },
    ))
}

/// GET guide.
fn guide(_app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    Ok(Reply::core(params.api(), GUIDE_TEXT))
}

/// GET of the root.
fn page(_app: &HttpApp, _params: &Params) -> Result<Reply, HttpFailure> {
    Ok(Reply::Page(PAGE_HTML))
}
