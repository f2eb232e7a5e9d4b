//! Notes refused registrations and heartbeats, for `why`.

use std::net::IpAddr;

use rollcall_app::events::refusals::Refused;
use rollcall_node::rights::Identity;

use crate::http::app::HttpApp;
use crate::http::request::params::Params;
use crate::http::route::Operation;
use crate::status_codes::HttpFailure;

/// Notes the failure of a request, if that is about an instance.
#[cold]
pub(super) fn note(
    app: &HttpApp,
    (operation, params): (&Operation, &Params),
    (identity, from): (&Identity, IpAddr),
    failure: &HttpFailure,
) {
    if !operation.handler.is_daily {
        return;
    }
    let refused = Refused {
        verb: operation.verb.verb(app, Some(params)),
        subject: operation.subject.subject(params),
        address: params
            .get("ip")
            .zip(params.get("port").and_then(|port| port.parse().ok())),
        identity,
        from,
        denial: failure.denial,
        message: &failure.text,
    };
    app.application().refusals().note(&refused, app.exec().now().mono);
}

/// Does the same for a request that has passed admission control.
pub(super) fn note_admitted(app: &HttpApp, operation: &Operation, params: &Params, failure: &HttpFailure) {
    let sender = params.sender();
    note(app, (operation, params), (&sender.identity, sender.from), failure);
}
