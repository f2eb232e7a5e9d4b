//! Finds the credentials in a gRPC request: in the headers of its envelope, or else in the field `headers` of its body.

use rollcall_app::application::Application;
use rollcall_app::auth::credentials;
use rollcall_net::client_connection::Transport;
use rollcall_node::rights::{Denial, Identity};
use rollcall_wire::credentials::{Credentials, NAMES};
use rollcall_wire::grpc::envelope::Headers;
use rollcall_wire::grpc::lenient_json::{self, Pairs, object};
use rollcall_wire::grpc::payload;
use rollcall_wire::pb::Payload;

object! {
    /// Any request.
    WithHeaders<'a> {
        /// Its headers.
        headers ("headers"): Pairs = Pairs::default(),
    }
}

/// Who has sent a request.
pub(crate) async fn identify(app: &Application, transport: &Transport, payload: &Payload) -> Identity {
    let in_envelope = payload::headers(payload).and_then(Headers::credentials);
    let parse = || lenient_json::parse::<WithHeaders<'_>>(payload::body(payload));
    let body = match in_envelope.is_none().then(parse) {
        None => None,
        Some(Ok(body)) if body.headers.is_complete() => Some(body),
        // Headers that cannot be read may name another caller than the certificate does.
        Some(_) => return Identity::Unknown(Denial::NoUser),
    };
    let shown = in_envelope.or_else(|| Credentials::read(NAMES.map(|name| body.as_ref()?.headers.get(name))));
    let shown = shown.or_else(|| credentials::of_connection(transport));
    app.users()
        .identify(shown, transport.caller(None).nearest(), app.audit())
        .await
}
