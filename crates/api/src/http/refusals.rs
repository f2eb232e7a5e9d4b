//! Explains refused calls: to their callers, for `why`, and for `status`.

use crate::missing_right;
use http::HeaderValue;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use rollcall_api_types::administration::NEEDS;
use rollcall_node::Verb;
use std::net::IpAddr;

use http::HeaderMap;
use rollcall_ai::AiKind;
use rollcall_ai::layout::endpoint_group;
use rollcall_app::callers::request_record::RequestRecord;
use rollcall_app::events::refusals::Refused;
use rollcall_node::Subject;
use rollcall_node::rights::{Denial, Identity};

use crate::http::app::HttpApp;
use crate::http::request::params::Params;
use crate::http::route::Operation;
use crate::status_codes::{HttpFailure, clipped};

/// Start of the `User-Agent` of SDKs.
const SDK_PREFIX: &str = "Nacos-";
/// Headers that show an SDK whose `User-Agent` is that of its HTTP library.
const SDK_HEADERS: [&str; 2] = ["client-version", "long-pulling-timeout"];

/// Names the missing right in a header, since the body has the words of Nacos.
#[cold]
pub(super) fn naming_right(
    mut failure: HttpFailure,
    verb: Verb,
    subject: Option<Subject<'_>>,
) -> HttpFailure {
    const ENCODED: &AsciiSet = &CONTROLS.add(b'%');
    if let Some(subject) = subject.filter(|_| failure.denial == Some(Denial::NoRight)) {
        let right = clipped(missing_right::of(verb, subject).0);
        let value = HeaderValue::try_from(utf8_percent_encode(&right, ENCODED).to_string());
        failure.header = value.ok().map(|value| Box::new((NEEDS, value)));
    }
    failure
}

/// Notes the failure of a request, if that is about an instance.
#[cold]
pub(super) fn note(
    app: &HttpApp,
    operation: &Operation,
    params: &Params,
    identity: &Identity,
    from: IpAddr,
    failure: &HttpFailure,
) {
    if !operation.handler.is_daily {
        return;
    }
    let refused = Refused {
        verb: operation.verb.verb(app, Some(params)),
        subject: match operation.subject.subject(params) {
            // A refused endpoint may have no service at all. `why` finds it by the plain name.
            Subject::AiResource { namespace, name } => Subject::Service {
                namespace,
                group: endpoint_group(AiKind::Mcp),
                name,
            },
            subject => subject,
        },
        address: params
            .first(&["ip", "address"])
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
    note(app, operation, params, &sender.identity, sender.from, failure);
}

/// Tells the node of a client that is refused for its credentials or permissions.
#[cold]
pub(super) fn note_denial(app: &HttpApp, headers: &HeaderMap, record: &RequestRecord<'_>, denial: Denial) {
    let agent = std::str::from_utf8(record.source.sdk).unwrap_or_default();
    let sdk = if agent.starts_with(SDK_PREFIX) {
        Some(agent)
    } else {
        SDK_HEADERS
            .iter()
            .any(|name| headers.contains_key(*name))
            .then_some("")
    };
    let refused = &app.exec().node().refused_clients;
    refused.note_http(
        record.source.from,
        sdk,
        record.identity(),
        denial,
        app.exec().now(),
    );
}
