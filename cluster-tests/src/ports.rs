//! Loopback addresses of a cluster. Usually a cluster has its own network `127.x.y.0/24`, so all clusters can use the
//! same ports. A cluster on one host has its own ports instead.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, ToSocketAddrs};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use crate::binary;

/// Main port of every node that has its own address.
pub const HTTP: u16 = 8848;
/// Port for gRPC clients.
pub const GRPC: u16 = HTTP + GRPC_OFFSET;
/// Port for members.
pub const PEER: u16 = HTTP + PEER_OFFSET;

pub(crate) const GRPC_OFFSET: u16 = 1000;
const PEER_OFFSET: u16 = 1001;

/// Number of networks: `127.1.1.x` to `127.254.254.x`.
const NETWORKS: u32 = 254 * 254;

/// Number of ranges of 100 main ports on one host. The derived ports of a range follow after ten ranges. All ports are
/// below those that systems use for outgoing connections.
const RANGES: u32 = 30;
/// First port of the first range.
const FIRST_RANGE: u32 = 10_000;
/// Difference between the main ports of two nodes on one host.
const NEXT_NODE: u16 = 10;

/// A cluster waits ten minutes for addresses that another one has.
const TURN_ATTEMPTS: u32 = 6_000;
const TURN_PAUSE: Duration = Duration::from_millis(100);

/// The host, address and ports of a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Place {
    /// The host as in member lists: a name, an IPv4 address, or an IPv6 address in brackets.
    pub host: String,
    /// The address to listen on.
    pub ip: IpAddr,
    /// Its main port.
    pub port: u16,
    /// Network namespace for the process, if it has a separate one.
    pub namespace: Option<String>,
}

impl Place {
    /// The form `host:port`.
    pub fn address(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }

    /// The address for HTTP.
    pub fn http(&self) -> SocketAddr {
        (self.ip, self.port).into()
    }

    /// The address for gRPC clients.
    pub fn grpc(&self) -> SocketAddr {
        (self.ip, self.port + GRPC_OFFSET).into()
    }

    /// The address for other members.
    pub fn peer(&self) -> SocketAddr {
        (self.ip, self.port + PEER_OFFSET).into()
    }

    fn is_free(&self) -> bool {
        // Only this cluster uses the namespace, and this process cannot test ports in there.
        self.namespace.is_some()
            || [self.http(), self.grpc(), self.peer()]
                .iter()
                .all(|address| TcpListener::bind(address).is_ok())
    }
}

/// Places that belong to this process until the value is dropped.
#[derive(Debug)]
pub struct Block {
    places: Vec<Place>,
    proxy_ip: IpAddr,
    // A port that is in use as long as the places are, so that no other process takes the same places.
    _claim: TcpListener,
}

impl Block {
    /// Takes a network in which the first `n_nodes` addresses have all ports free.
    ///
    /// # Panics
    /// No network is free.
    pub fn claim(n_nodes: usize) -> Self {
        Self::first_free(NETWORKS, |number| {
            let (x, y) = (octet(number / 254), octet(number % 254));
            let ip = |last: u8| IpAddr::from(Ipv4Addr::new(127, x, y, last));
            let place = |last: u8| Place {
                host: ip(last).to_string(),
                ip: ip(last),
                port: HTTP,
                namespace: None,
            };
            let places = (1..=253).take(n_nodes).map(place).collect();
            (places, ip(253), (ip(254), HTTP).into())
        })
    }

    /// Takes free ports on this host, a name or an IPv6 address in brackets.
    ///
    /// # Panics
    /// The host has no address, or no range is free.
    pub fn claim_on(host: &str, n_nodes: usize) -> Self {
        let found = format!("{host}:0").to_socket_addrs().ok();
        let Some(ip) = found.and_then(|mut all| all.next()).map(|first| first.ip()) else {
            panic!("{host} has no address");
        };
        Self::first_free(RANGES, |number| {
            let first = FIRST_RANGE + number / 10 * 2_000 + number % 10 * 100;
            let first = u16::try_from(first).unwrap_or(u16::MAX);
            let place = |port: u16| Place {
                host: host.to_owned(),
                ip,
                port,
                namespace: None,
            };
            let ports = (first..first + 90).step_by(usize::from(NEXT_NODE));
            let places = ports.take(n_nodes).map(place).collect();
            (places, ip, (ip, first + 99).into())
        })
    }

    /// Takes exactly these loopback addresses, and waits while another cluster has them.
    ///
    /// # Panics
    /// There is no address, or they do not become free.
    pub fn claim_at(ips: &[IpAddr]) -> Self {
        let place = |ip: &IpAddr| Place {
            host: ip.to_string(),
            ip: *ip,
            port: HTTP,
            namespace: None,
        };
        let free = (0..TURN_ATTEMPTS).find_map(|_| {
            let block = Self::if_free(ips.iter().map(place).collect(), ips[0], (ips[0], HTTP - 1).into());
            if block.is_none() {
                std::thread::sleep(TURN_PAUSE);
            }
            block
        });
        free.unwrap_or_else(|| panic!("{ips:?} stay in use"))
    }

    /// Takes one address in each of these network namespaces. Nothing else may use the namespaces.
    ///
    /// # Panics
    /// A namespace does not exist, or no port is free.
    pub fn claim_in(namespaces: &[(String, IpAddr)]) -> Self {
        let place = |(name, ip): &(String, IpAddr)| Place {
            host: ip.to_string(),
            ip: *ip,
            port: HTTP,
            namespace: Some(name.clone()),
        };
        let here = Ipv4Addr::LOCALHOST;
        Self::first_free(1, |_| {
            (
                namespaces.iter().map(place).collect(),
                here.into(),
                (here, 0).into(),
            )
        })
    }

    /// Tries the possible choices of node places, proxy address and reserved address. It begins at a choice that
    /// differs between processes.
    fn first_free(n_choices: u32, choice: impl Fn(u32) -> (Vec<Place>, IpAddr, SocketAddr)) -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let start = std::process::id().wrapping_mul(37);
        for _ in 0..n_choices {
            let number = start.wrapping_add(NEXT.fetch_add(1, Ordering::Relaxed)) % n_choices;
            let (places, proxy_ip, claimed) = choice(number);
            if let Some(block) = Self::if_free(places, proxy_ip, claimed) {
                return block;
            }
        }
        panic!("none of {n_choices} places of a cluster has its ports free");
    }

    fn if_free(places: Vec<Place>, proxy_ip: IpAddr, claimed: SocketAddr) -> Option<Self> {
        let claim = TcpListener::bind(claimed).ok()?;
        binary::while_nothing_starts(|| places.iter().all(Place::is_free)).then_some(Block {
            places,
            proxy_ip,
            _claim: claim,
        })
    }

    /// The place of a node, counted from 0.
    pub fn place(&self, node: usize) -> &Place {
        &self.places[node]
    }

    /// The address of a node, counted from 0.
    pub fn ip(&self, node: usize) -> IpAddr {
        self.places[node].ip
    }

    /// The address of the proxies between nodes.
    pub fn proxy_ip(&self) -> IpAddr {
        self.proxy_ip
    }
}

fn octet(number: u32) -> u8 {
    u8::try_from(number % 254 + 1).unwrap_or(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_blocks_never_share_an_address() {
        let (a, b) = (Block::claim(3), Block::claim(3));
        assert_ne!(a.ip(0), b.ip(0));
        assert!(a.ip(0).is_loopback() && a.ip(2) != a.proxy_ip());
    }

    #[test]
    fn two_blocks_on_one_host_never_share_a_port() {
        let blocks = [Block::claim_on("[::1]", 3), Block::claim_on("[::1]", 3)];
        let places = blocks.iter().flat_map(|block| &block.places);
        let mut addresses: Vec<SocketAddr> = places.flat_map(|p| [p.http(), p.grpc(), p.peer()]).collect();
        addresses.sort();
        addresses.dedup();
        assert_eq!(addresses.len(), 18);
    }

    #[test]
    fn nodes_in_namespaces_have_the_addresses_there() {
        let ip = IpAddr::from([10, 1, 2, 3]);
        let block = Block::claim_in(&[("apart".into(), ip)]);
        let place = block.place(0);
        assert_eq!(
            (place.http(), place.namespace.as_deref()),
            ((ip, HTTP).into(), Some("apart"))
        );
    }

    #[test]
    fn a_place_with_a_port_in_use_is_passed_over() {
        let block = Block::claim(2);
        let _in_use = TcpListener::bind(block.place(1).grpc());
        assert!(block.place(0).is_free() && !block.place(1).is_free());
    }
}
