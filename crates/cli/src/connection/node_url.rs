//! The address of a node, as people write it.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::str::FromStr;

use reqwest::Url;
use rollcall_settings::address::address;
use rollcall_settings::{CommandSettings, ValueError};

/// Where the main port of a node is: `host:port`, or a URL.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct NodeUrl {
    pub is_https: bool,
    /// `host:port`.
    pub address: String,
    /// The context path, or the prefix of a proxy, without a final slash. Empty if the URL has none.
    pub path: String,
}

/// Why a text is no address of a node.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NodeUrlError {
    #[error("the address of a node must not have a login in it; use --user")]
    Credentials,
    #[error("{0:?} is no address of a node, want host:port or a URL such as https://host:8848/nacos")]
    Malformed(String),
    #[error(transparent)]
    Host(ValueError),
    #[error("all nodes need the same path, but one has {0:?} and another {1:?}")]
    Paths(String, String),
}

impl NodeUrl {
    /// The node on this machine with these settings.
    pub(crate) fn beside(config: &CommandSettings) -> Self {
        NodeUrl {
            is_https: config.tls.scheme() == "https",
            address: reachable(config.address).to_string(),
            path: String::new(),
        }
    }

    /// Reads addresses that are separated by commas or blanks.
    pub(crate) fn list(text: &str) -> Result<Vec<Self>, NodeUrlError> {
        let parts = text.split([',', ' ']).filter(|part| !part.is_empty());
        let nodes = parts.map(str::parse).collect::<Result<Vec<Self>, _>>()?;
        let first = nodes
            .first()
            .ok_or_else(|| NodeUrlError::Malformed(text.into()))?;
        match nodes.iter().find(|node| node.path != first.path) {
            Some(other) => Err(NodeUrlError::Paths(first.path.clone(), other.path.clone())),
            None => Ok(nodes),
        }
    }

    /// Scheme, host and port.
    pub(crate) fn origin(&self) -> String {
        let scheme = if self.is_https { "https" } else { "http" };
        format!("{scheme}://{}", self.address)
    }
}

impl FromStr for NodeUrl {
    type Err = NodeUrlError;

    fn from_str(text: &str) -> Result<Self, NodeUrlError> {
        if text.contains('@') {
            return Err(NodeUrlError::Credentials);
        }
        let malformed = || NodeUrlError::Malformed(text.into());
        let (default_port, rest) = match text.split_once("://") {
            None => (None, text),
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("http") => (Some(80), rest),
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("https") => (Some(443), rest),
            Some(_) => return Err(malformed()),
        };
        let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let node = NodeUrl {
            is_https: default_port == Some(443),
            address: match address(host, default_port) {
                Ok(address) => address.into(),
                Err(ValueError::Malformed(..)) => return Err(malformed()),
                Err(error) => return Err(NodeUrlError::Host(error)),
            },
            // The address bar of the console has the page after `#`.
            path: path
                .split('#')
                .next()
                .unwrap_or_default()
                .trim_end_matches('/')
                .into(),
        };
        match Url::parse(&node.to_string()) {
            Ok(url) if url.query().is_none() => Ok(node),
            _ => Err(malformed()),
        }
    }
}

impl fmt::Display for NodeUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.origin(), self.path)
    }
}

/// An address under which a socket that is bound to `address` can be reached.
fn reachable(address: SocketAddr) -> SocketAddr {
    let ip = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    SocketAddr::new(ip, address.port())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_on_all_addresses_is_asked_on_loopback() {
        for (bound, asked) in [
            ("0.0.0.0:8848", "127.0.0.1:8848"),
            ("[::]:8848", "[::1]:8848"),
            ("10.0.0.1:8848", "10.0.0.1:8848"),
        ] {
            assert_eq!(reachable(bound.parse().unwrap()), asked.parse().unwrap());
        }
    }

    #[test]
    fn an_address_or_a_url_names_a_node() {
        for (text, url) in [
            ("N1:8848", "http://n1:8848"),
            ("http://[::1]:1/", "http://[::1]:1"),
            ("HTTPS://n1", "https://n1:443"),
            ("http://n1:1/nacos/#/services?q=a", "http://n1:1/nacos"),
        ] {
            assert_eq!(text.parse::<NodeUrl>().unwrap().to_string(), url);
        }
        for wrong in [
            "",
            ",",
            "n1",
            "n1:0",
            "ftp://n1:1",
            "n1:1/a?b",
            "0.0.0.0:1",
            "a:1/x,b:1/y",
        ] {
            assert!(NodeUrl::list(wrong).is_err(), "{wrong}");
        }
        let refused = NodeUrl::list("http://ann:sesame@n1:1").unwrap_err().to_string();
        assert!(!refused.contains("sesame"), "{refused}");
    }
}
