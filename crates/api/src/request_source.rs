//! Finds what a client says about itself, for the list of the busiest callers and the access log.

use std::net::IpAddr;

use http::HeaderMap;
use rollcall_app::callers::request_record::RequestSource;
use rollcall_net::client_connection::Transport;

use crate::http::request::headers;

pub(crate) fn of_http(from: IpAddr, headers: &HeaderMap) -> RequestSource<'_> {
    RequestSource {
        sdk: headers::agent(headers),
        ..RequestSource::at(from)
    }
}

pub(crate) fn of_grpc(transport: &Transport) -> RequestSource<'_> {
    let from = transport.caller(None).nearest();
    transport
        .client()
        .map_or(RequestSource::at(from), |client| RequestSource {
            from,
            sdk: client.version.as_bytes(),
            application: &client.application,
            client_ip: &client.ip,
            connection: Some(transport.text_id()),
        })
}
