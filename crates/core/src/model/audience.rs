//! The entries of a gray release by addresses. People write IP addresses. A rollout also writes the other entries here, which
//! tell the readers at one address apart. The store has them, so their forms never change.

use smol_str::{SmolStr, format_smolstr};

use crate::model::host;

/// The entry for all clients.
pub const EVERYBODY: &str = "*";
/// The entry for no client. An empty one would mean those whose address is not known.
pub const NOBODY: &str = "-";

const HTTP: &str = "http";

/// The way on which a client reads configurations.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Channel {
    /// HTTP requests. Those from one address cannot be told apart.
    Http,
    /// A gRPC connection, with a number that no other connection to the cluster has or had.
    Connection(u64),
}

impl Channel {
    /// The number of a connection.
    pub fn connection(self) -> Option<u64> {
        match self {
            Channel::Http => None,
            Channel::Connection(number) => Some(number),
        }
    }

    /// The entry for the clients at `ip` that read this way, such as `10.0.0.5#http`.
    pub fn entry(self, ip: &str) -> SmolStr {
        let ip = if is_address(ip) { ip } else { "" };
        match self {
            Channel::Http => format_smolstr!("{ip}#{HTTP}"),
            Channel::Connection(number) => format_smolstr!("{ip}#{number:x}"),
        }
    }
}

/// True when what a client states as its address can be an entry.
pub fn is_address(text: &str) -> bool {
    host::ip_of(text).is_some() && !text.contains([',', '#', '|']) && text == text.trim()
}

/// The address in an entry, which is empty if it is not known, and the channel unless the entry means all.
pub fn parts(entry: &str) -> (&str, Option<Channel>) {
    let Some((ip, channel)) = entry.split_once('#') else {
        return (entry, None);
    };
    let number = u64::from_str_radix(channel, 16);
    (ip, Some(number.map_or(Channel::Http, Channel::Connection)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_stated_address_can_name_other_clients() {
        for stated in ["*", "10.0.0.1,*", "fe80::1%a,*", "fe80::1%#http", "host", ""] {
            assert_eq!(Channel::Connection(255).entry(stated), "#ff");
        }
        for channel in [Channel::Http, Channel::Connection(7)] {
            assert_eq!(parts(&channel.entry("::1")), ("::1", Some(channel)));
        }
    }
}
