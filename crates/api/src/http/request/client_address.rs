//! The name and the address of the client of a request.

use std::net::IpAddr;
use std::sync::Arc;

use http::request::Parts;
use rollcall_core::limits;
use rollcall_net::caller_address::CallerAddress;
use rollcall_net::client_connection::Transport;
use rollcall_runtime::udp_push::ip_text;
use smol_str::SmolStr;

use crate::http::request::headers;

/// Sender of a request.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Caller {
    /// Name and version of the client.
    pub(crate) agent: SmolStr,
    /// Its IP address. `None` when only a proxy knows the address, and does not name it.
    pub(crate) ip: Option<IpAddr>,
}

impl Caller {
    /// The sender of a request with this head.
    pub fn of(parts: &Parts) -> Self {
        let agent = String::from_utf8_lossy(headers::agent(&parts.headers));
        Caller {
            agent: SmolStr::new(limits::clipped(&agent)),
            ip: address_of(parts).own(),
        }
    }

    /// IP address of the sender; `None` when only a proxy knows it.
    pub fn ip_text(&self) -> Option<SmolStr> {
        self.ip.map(ip_text)
    }
}

/// The address of the sender of a request, as [`CallerAddress::nearest`].
pub(crate) fn nearest_address(parts: &Parts) -> IpAddr {
    address_of(parts).nearest()
}

/// True when a request has a header that proxies add, or comes from another machine, as a PROXY header may say.
pub fn is_forwarded(parts: &Parts) -> bool {
    let is_of_proxy =
        |name: &str| name.starts_with("x-forwarded-") || matches!(name, "forwarded" | "x-real-ip" | "via");
    parts.headers.keys().any(|name| is_of_proxy(name.as_str()))
        || address_of(parts)
            .own()
            .is_some_and(|ip| !ip.to_canonical().is_loopback())
}

fn address_of(parts: &Parts) -> CallerAddress {
    let transport = parts.extensions.get::<Arc<Transport>>();
    transport.map_or(CallerAddress::Unreadable, |transport| {
        transport.caller(Some(&parts.headers))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_client_version_counts_where_there_is_no_user_agent() {
        let agent_of = |headers: &[(&str, &str)]| {
            let mut request = http::Request::builder();
            for (name, value) in headers {
                request = request.header(*name, *value);
            }
            Caller::of(&request.body(()).unwrap().into_parts().0)
                .agent
                .to_string()
        };
        assert_eq!(agent_of(&[("client-version", "a")]), "a");
        assert_eq!(agent_of(&[("user-agent", ""), ("client-version", "a")]), "a");
        assert_eq!(agent_of(&[("user-agent", "b"), ("client-version", "a")]), "b");
        assert_eq!(agent_of(&[]), "");
    }
}
