//! A blocking UDP socket that responds from the address at which a query has arrived.
//!
//! A socket that is bound to all addresses would otherwise take the source from the route, and the client would ignore the
//! response.

use std::io::{self, IoSlice};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use smallvec::SmallVec;
use socket_pktinfo::PktInfoUdpSocket;
use socket2::{Domain, MsgHdr, SockAddr, SockRef};

/// Memory in the kernel for queries that wait, in bytes. The system may allow less.
const RECEIVE_BUFFER: usize = 1 << 20;
/// Longest wait for a datagram. The one of [`UdpSocket::interrupt`] may be lost.
const RECEIVE_TIMEOUT: Duration = Duration::from_secs(1);
/// Longest wait for room in the kernel, after which a response is dropped.
const SEND_TIMEOUT: Duration = Duration::from_millis(10);

/// The two ends of a datagram.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Route {
    pub(crate) remote: SocketAddr,
    /// `None` when the socket has only one address.
    local: Option<IpAddr>,
}

#[derive(Debug)]
pub(crate) struct UdpSocket {
    socket: std::net::UdpSocket,
    /// The same socket, if it is bound to all addresses.
    with_destinations: Option<PktInfoUdpSocket>,
}

impl UdpSocket {
    pub(crate) fn bind(address: SocketAddr) -> io::Result<Self> {
        // The control message of `send` has the layout of Linux.
        let (socket, with_destinations) = match address.ip().is_unspecified() && cfg!(target_os = "linux") {
            true => {
                let socket = PktInfoUdpSocket::new(Domain::for_address(address))?;
                socket.bind(&address.into())?;
                (socket.try_clone_std()?, Some(socket))
            }
            false => (std::net::UdpSocket::bind(address)?, None),
        };
        socket.set_read_timeout(Some(RECEIVE_TIMEOUT))?;
        socket.set_write_timeout(Some(SEND_TIMEOUT))?;
        let _ = SockRef::from(&socket).set_recv_buffer_size(RECEIVE_BUFFER); // Without it, bursts lose more.
        Ok(UdpSocket {
            socket,
            with_destinations,
        })
    }

    /// Waits for a datagram, and returns its length. A longer one than `buffer` is cut.
    pub(crate) fn receive(&self, buffer: &mut [u8]) -> io::Result<(usize, Route)> {
        let (n_bytes, remote, local) = match &self.with_destinations {
            Some(socket) => socket
                .recv(buffer)
                .map(|(n_bytes, info)| (n_bytes, info.addr_src, Some(info.addr_dst)))?,
            None => self
                .socket
                .recv_from(buffer)
                .map(|(n_bytes, remote)| (n_bytes, remote, None))?,
        };
        Ok((n_bytes, Route { remote, local }))
    }

    /// Sends a datagram back. Fails for a query to a broadcast address, which cannot be a source.
    pub(crate) fn send(&self, datagram: &[u8], route: Route) -> io::Result<usize> {
        let Some(local) = route.local else {
            return self.socket.send_to(datagram, route.remote);
        };
        let (remote, buffers) = (SockAddr::from(route.remote), [IoSlice::new(datagram)]);
        let control = source_message(local);
        let message = MsgHdr::new().with_addr(&remote).with_buffers(&buffers);
        SockRef::from(&self.socket).sendmsg(&message.with_control(&control), 0)
    }

    /// Ends one wait of [`UdpSocket::receive`] with an empty datagram.
    pub(crate) fn interrupt(&self) {
        // After a `shutdown`, `recvfrom` returns without a sender, and the standard library may panic on that.
        if let Ok(own) = self.socket.local_addr() {
            let _ = self.socket.send_to(&[], own);
        }
    }
}

/// The control message that sets the source of a datagram: a `cmsghdr`, and an `in_pktinfo` or an `in6_pktinfo` that leaves
/// the interface to the route. See ip(7) and ipv6(7).
fn source_message(source: IpAddr) -> SmallVec<[u8; 40]> {
    let mut data = SmallVec::<[u8; 20]>::new();
    let (level, kind) = match source {
        IpAddr::V4(source) => {
            data.extend([[0; 4], source.octets(), [0; 4]].into_iter().flatten());
            (libc::IPPROTO_IP, libc::IP_PKTINFO)
        }
        IpAddr::V6(source) => {
            data.extend(source.octets().into_iter().chain([0; 4]));
            (libc::IPPROTO_IPV6, libc::IPV6_PKTINFO)
        }
    };
    let n_bytes = size_of::<libc::cmsghdr>() + data.len();
    let mut message = SmallVec::from_slice(&n_bytes.to_ne_bytes());
    message.extend_from_slice(&level.to_ne_bytes());
    message.extend_from_slice(&kind.to_ne_bytes());
    message.extend_from_slice(&data);
    message
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn an_interrupted_wait_has_a_sender() {
        for bound in ["127.0.0.1:0", "0.0.0.0:0", "[::1]:0", "[::]:0"] {
            let socket = UdpSocket::bind(bound.parse().unwrap()).unwrap();
            socket.interrupt();
            let (n_bytes, route) = socket.receive(&mut [0; 8]).unwrap();
            let own_port = socket.socket.local_addr().unwrap().port();
            assert_eq!((n_bytes, route.remote.port()), (0, own_port), "{bound}");
        }
    }

    #[test]
    fn a_socket_on_all_addresses_responds_from_the_one_that_was_asked() {
        for (bound, client, asked) in [
            ("0.0.0.0:0", "127.0.0.1:0", "127.0.0.2"),
            ("[::]:0", "127.0.0.1:0", "127.0.0.2"),
            ("[::]:0", "[::1]:0", "::1"),
        ] {
            let server = UdpSocket::bind(bound.parse().unwrap()).unwrap();
            let asked = SocketAddr::new(asked.parse().unwrap(), server.socket.local_addr().unwrap().port());
            let (client, mut buffer) = (std::net::UdpSocket::bind(client).unwrap(), [0; 8]);
            client.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
            client.send_to(b"ping", asked).unwrap();
            let (n_bytes, route) = server.receive(&mut buffer).unwrap();
            server.send(&buffer[..n_bytes], route).unwrap();
            assert_eq!(client.recv_from(&mut buffer).unwrap(), (4, asked), "{bound}");
        }
    }
}
