//! SSRF protection: the addresses to which a node connects when a caller has chosen them, for health checks and webhooks.

use std::net::{IpAddr, Ipv4Addr};

use crate::ip_network::Network;

/// Addresses at which machines in clouds get their secrets. Link-local addresses are excluded anyway.
const METADATA_ADDRESSES: [&str; 3] = ["100.100.100.200", "192.0.0.192", "fd00:ec2::254"];
/// The first 96 bits of the addresses that a NAT64 gateway turns into the IPv4 address in their other bits.
const NAT64: u128 = 0x64_ff9b << 64;

/// The allowed addresses. The default allows none.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Destinations {
    /// Those in these networks.
    Networks(Vec<Network>),
    /// Those of all machines.
    All,
    /// Those of all other machines.
    AllButLoopback,
}

impl Default for Destinations {
    fn default() -> Self {
        Destinations::Networks(Vec::new())
    }
}

impl Destinations {
    /// The networks of a setting, or the default for a node that listens on `bind`. If the node has a public address, its
    /// callers could find out with loopback addresses which ports are open on its machine.
    pub fn new(networks: Option<Vec<Network>>, bind: IpAddr) -> Self {
        match networks {
            Some(networks) => Destinations::Networks(networks),
            None if bind.is_loopback() => Destinations::All,
            None => Destinations::AllButLoopback,
        }
    }

    /// True when the node may connect to the address. No setting allows link-local, multicast and metadata addresses.
    pub fn allow(&self, ip: IpAddr) -> bool {
        let ip = ip.to_canonical();
        let is_meant = match self {
            Destinations::Networks(networks) => networks.iter().any(|network| network.has(ip)),
            Destinations::All => true,
            Destinations::AllButLoopback => !ip.is_loopback(),
        };
        is_meant && !is_special(ip)
    }

    /// False when no address of another machine is allowed.
    pub fn reach_other_machines(&self) -> bool {
        !matches!(self, Destinations::Networks(networks) if networks.iter().all(Network::is_loopback))
    }
}

fn is_special(ip: IpAddr) -> bool {
    METADATA_ADDRESSES.iter().any(|address| address.parse() == Ok(ip))
        || ip.is_multicast()
        || ip.is_unspecified()
        || match ip {
            IpAddr::V4(ip) => ip.is_link_local() || ip.is_broadcast(),
            IpAddr::V6(ip) if ip.to_bits() >> 32 == NAT64 => {
                is_special(Ipv4Addr::from_bits(ip.to_bits() as u32).into())
            }
            IpAddr::V6(ip) => ip.is_unicast_link_local(),
        }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn only(networks: &[&str]) -> Destinations {
        Destinations::Networks(networks.iter().map(|text| Network::read(text).unwrap()).collect())
    }

    #[test]
    fn no_setting_allows_link_local_multicast_and_metadata_addresses() {
        let everything = [Destinations::All, only(&["0.0.0.0/0", "::/0"])];
        let never = "169.254.169.254 ::ffff:169.254.169.254 64:ff9b::169.254.169.254 fe80::1 100.100.100.200 \
                     192.0.0.192 fd00:ec2::254 224.0.0.1 ff02::1 255.255.255.255 0.0.0.0 ::";
        for destinations in everything {
            for address in never.split(' ') {
                assert!(!destinations.allow(address.parse().unwrap()), "{address}");
            }
            for address in ["10.0.0.1", "64:ff9b::192.0.2.1", "127.0.0.1"] {
                assert!(destinations.allow(address.parse().unwrap()), "{address}");
            }
        }
    }

    #[test]
    fn a_node_with_a_public_address_leaves_out_loopback_unless_a_network_names_it() {
        let bind = Ipv4Addr::UNSPECIFIED.into();
        let allowed = |destinations: Destinations| {
            ["10.1.1.1", "127.0.0.1", "::1"].map(|address| destinations.allow(address.parse().unwrap()))
        };
        assert_eq!(allowed(Destinations::new(None, bind)), [true, false, false]);
        assert_eq!(allowed(only(&["127.0.0.0/8"])), [false, true, false]);
        assert_eq!(allowed(Destinations::default()), [false; 3]);
    }

    #[test]
    fn loopback_networks_reach_no_other_machine() {
        assert!(!only(&["127.0.0.0/8", "::1"]).reach_other_machines());
        for wider in ["127.0.0.0/7", "::1/127", "10.0.0.1"] {
            assert!(only(&["127.0.0.1", wider]).reach_other_machines(), "{wider}");
        }
    }
}
