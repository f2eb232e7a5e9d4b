//! The names of the ports for clients, in the settings about proxies.

use crate::error::ValueError;
use crate::values::list;

/// A port for clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClientPort {
    /// `port`.
    Main,
    /// `grpc_port`.
    Grpc,
    /// `console_port`.
    Console,
}

/// Reads `forwarded_headers` and `proxy_protocol`.
pub(crate) fn client_ports(text: &str) -> Result<Vec<ClientPort>, ValueError> {
    let read = |name: &String| match name.to_ascii_lowercase().as_str() {
        "main" => Ok(ClientPort::Main),
        "grpc" => Ok(ClientPort::Grpc),
        "console" => Ok(ClientPort::Console),
        _ => Err(ValueError::Malformed(
            name.into(),
            "name of a port",
            "some of main, grpc and console, or none",
        )),
    };
    match text.trim().eq_ignore_ascii_case("none") {
        true => Ok(Vec::new()),
        false => list(text).iter().map(read).collect(),
    }
}
