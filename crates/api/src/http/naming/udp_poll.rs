//! Polls of lists that ask for pushes over UDP. Decides which clients get pushes, and at which address.

use std::net::{IpAddr, Ipv4Addr};

use rollcall_app::switches::push_versions::GRANTED;
use rollcall_core::{ClusterFilter, ServiceView, limits};
use rollcall_node::{Poll, UdpTarget};
use rollcall_runtime::executor::Executor;
use rollcall_runtime::udp_push::ip_text;
use rollcall_wire::api_version::Api;
use smol_str::SmolStr;

use crate::http::request::client_address::Caller;
use crate::http::request::params::Params;

/// The parameter with which a poll asks for pushes. v2 has `ip` and `port` instead of `clientIP` and `udpPort` of v1.
pub(crate) fn port_name(api: Api) -> &'static str {
    match api {
        Api::V1 | Api::V3 => "udpPort",
        Api::V2 => "port",
    }
}

/// Subscribes the client of a poll to pushes of a service, or renews its subscription. `ip` and `port` are the address
/// for pushes in the request. Does nothing for clients that get no pushes.
pub(crate) fn polled(
    exec: &Executor,
    caller: &Caller,
    params: &Params,
    ip: Option<&str>,
    port: i64,
    response: &ServiceView,
    clusters: &ClusterFilter,
) {
    let port = u16::try_from(port).ok().filter(|port| *port > 0);
    let is_pushed = exec.udp().is_some() && is_granted(&caller.agent, &|name| exec.node().switches.get(name));
    let receiver = caller.ip.and_then(|own| receiver(own, ip));
    if let (Some(udp), Some(_), Some(_), None, true) = (exec.udp(), port, caller.ip, receiver, is_pushed) {
        udp.note_refused_lookup();
    }
    if let (Some(port), Some(receiver), true) = (port, receiver, is_pushed) {
        let target = UdpTarget {
            ip: ip_text(receiver),
            port,
        };
        let poll = Poll {
            service: response.service(),
            clusters: clusters.clone(),
            agent: caller.agent.clone(),
            app: limits::clipped(params.get("app").unwrap_or_default()).into(),
            identity: params.sender().identity.clone(),
        };
        exec.with_node(|node, turn| node.pushes.udp_served(&target, poll, response, turn));
    }
}

/// The address for the pushes to a client: its own, whatever address it names. Otherwise a caller could send many large
/// datagrams to somebody else. Only among loopback addresses a client may choose, because all belong to this machine.
/// `None` for a text that is no address, as in Nacos.
fn receiver(own: IpAddr, named: Option<&str>) -> Option<IpAddr> {
    let named = match named {
        None => return Some(own),
        Some("localhost") => IpAddr::V4(Ipv4Addr::LOCALHOST),
        Some(text) => text.parse::<IpAddr>().ok()?.to_canonical(),
    };
    let is_choice = named.is_loopback() && own.is_loopback();
    Some(if is_choice { named } else { own })
}

/// True for a client that gets pushes. `set` returns the oldest version that operators have set for a kind.
fn is_granted(agent: &str, set: &dyn Fn(&str) -> Option<SmolStr>) -> bool {
    let Some((_, first)) = GRANTED.iter().find(|(name, _)| agent.starts_with(name)) else {
        return false;
    };
    let Some(of_agent) = agent.split_once(":v").and_then(|(_, text)| version(text)) else {
        return false;
    };
    let first = set(first.field).map_or_else(|| version(first.default), |text| version(&text));
    first.is_some_and(|first| of_agent >= first)
}

/// The numbers of a version. Missing parts and parts without a number count as 0, except the first.
fn version(version: &str) -> Option<[u32; 3]> {
    let mut numbers = version.split('.').map(|part| {
        let end = part.find(|c: char| !c.is_ascii_digit()).unwrap_or(part.len());
        part.get(..end).and_then(|digits| digits.parse().ok())
    });
    let major: u32 = numbers.next().flatten()?;
    let mut next = || numbers.next().flatten().unwrap_or(0);
    Some([major, next(), next()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_are_granted_pushes_as_recorded() {
        for (agent, is_pushed) in [
            ("Nacos-Java-Client:v1.4.7", true),
            ("Nacos-Java-Client:v1.0.0", true),
            ("Nacos-Java-Client:v0.1.0", true),
            ("Nacos-Java-Client:v0.0.9", false),
            ("Nacos-Java-Client:v2.0.4", true),
            ("Nacos-Java-Client", false),
            ("Nacos-Java-Client:1.4.7", false),
            ("Nacos-Java-Client:vX", false),
            ("nacos-java-client:v1.4.7", false),
            ("Nacos-Go-Client:v1.1.4", true),
            ("Nacos-Go-Client:v0.1.0", true),
            ("Nacos-Go-Client:v0.0.9", false),
            ("Nacos-CPP-Client:v1.2.0", false),
            ("Nacos-C-Client:v1.0.12", true),
            ("Nacos-C-Client:v1.0.11", false),
            ("vip-client4cpp:v1.0.12", true),
            ("vip-client4cpp:v1.0.11", false),
            ("Nacos-Python-Client:v0.1.17", false),
            ("Nacos-CSharp-Client:v1.0.0", true),
            ("Nacos-CSharp-Client:v0.9.0", true),
            ("Nacos-CSharp-Client:v0.8.9", false),
            ("Nacos-DNS:v1.0.0", true),
            ("Nacos-DNS:v0.4.3", true),
            ("Nacos-DNS:v0.4.2", false),
            ("Nacos-SDK-Java:v1.4.7", false),
            ("Nacos-Php-Client:v1.0.0", false),
            ("unit-nginx:v1.0.0", false),
            ("Nacos-Server:v2.5.1", false),
            ("curl/8.5.0", false),
            ("", false),
        ] {
            assert_eq!(is_granted(agent, &|_| None), is_pushed, "{agent}");
        }
    }

    #[test]
    fn operators_say_from_which_version_on() {
        let set = |switch: &str| (switch == "pushJavaVersion").then_some(SmolStr::new("1.4.0"));
        for (agent, is_pushed) in [
            ("Nacos-Java-Client:v1.3.9", false),
            ("Nacos-Java-Client:v1.4.0", true),
            ("Nacos-Go-Client:v0.1.0", true),
        ] {
            assert_eq!(is_granted(agent, &set), is_pushed, "{agent}");
        }
    }

    #[test]
    fn pushes_go_to_the_caller_whatever_address_it_names() {
        for (own, named, receives) in [
            ("10.0.0.1", None, Some("10.0.0.1")),
            ("10.0.0.1", Some("10.0.0.1"), Some("10.0.0.1")),
            ("10.0.0.1", Some("203.0.113.9"), Some("10.0.0.1")),
            ("10.0.0.1", Some("127.0.0.1"), Some("10.0.0.1")),
            ("10.0.0.1", Some("victim.example"), None),
            ("127.0.0.1", Some("10.0.0.1"), Some("127.0.0.1")),
            ("127.0.0.1", Some("127.0.0.9"), Some("127.0.0.9")),
            ("127.0.0.1", Some("localhost"), Some("127.0.0.1")),
        ] {
            let found = receiver(own.parse().unwrap(), named).map(|ip| ip.to_string());
            assert_eq!(found.as_deref(), receives, "{own} names {named:?}");
        }
    }
}
