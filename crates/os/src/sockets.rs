//! Options of sockets, a pair of connected sockets, and the limit of open files.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use socket2::{Domain, Socket, Type};
use tokio::net::{TcpSocket, TcpStream};

/// Time for a listener of this machine to accept a connection. Windows would report a closed port only after 2 s.
const LOCAL_CONNECT_TIMEOUT: Duration = Duration::from_millis(100);

/// Fails with `AddrInUse` if a listener at this address would share its port with another one. macOS and Windows allow a
/// listener on one address beside one on all addresses. Linux refuses that in `bind`, so nothing is checked there.
pub fn ensure_port_is_free(address: SocketAddr) -> io::Result<()> {
    match !cfg!(target_os = "linux") && has_listener(address) {
        true => Err(io::ErrorKind::AddrInUse.into()),
        false => Ok(()),
    }
}

/// True if this machine accepts a connection at the address. Loopback stands for "all addresses".
fn has_listener(address: SocketAddr) -> bool {
    let ips = match address.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => vec![Ipv4Addr::LOCALHOST.into()],
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()],
        ip => vec![ip],
    };
    let accepts = |ip| {
        std::net::TcpStream::connect_timeout(&SocketAddr::new(ip, address.port()), LOCAL_CONNECT_TIMEOUT)
            .is_ok()
    };
    address.port() != 0 && ips.into_iter().any(|ip| is_own_address(ip) && accepts(ip))
}

/// Lets a socket take a port while connections of a former process time out there. Windows allows that anyway, and with
/// `SO_REUSEADDR` it would let two nodes listen on one port.
pub fn allow_restart(socket: &TcpSocket) -> io::Result<()> {
    socket.set_reuseaddr(cfg!(unix))
}

/// Lets a socket that will be bound to `::` take IPv4 too. That is the default of Linux and macOS, where an administrator may
/// have chosen otherwise, so only Windows is changed.
pub fn allow_dual_stack(socket: &Socket, address: SocketAddr) -> io::Result<()> {
    match cfg!(windows) && address.is_ipv6() {
        true => socket.set_only_v6(false),
        false => Ok(()),
    }
}

/// Opens a blocking UDP socket, with [`allow_dual_stack`].
pub fn bind_udp(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, None)?;
    allow_dual_stack(&socket, address)?;
    socket.bind(&address.into())?;
    Ok(socket.into())
}

/// True for an address of this machine, because only those can be bound.
pub fn is_own_address(ip: IpAddr) -> bool {
    UdpSocket::bind((ip, 0)).is_ok()
}

/// True for the error by which Windows tells the reader of a UDP socket that an earlier datagram has met a closed port. The
/// socket still works.
pub fn is_about_earlier_datagram(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::ConnectionReset
}

/// Closes the connection when the other end acknowledges no data for this time. Only Linux can.
pub fn set_user_timeout(stream: &TcpStream, timeout: Duration) -> io::Result<()> {
    cfg_select! {
        target_os = "linux" => { socket2::SockRef::from(stream).set_tcp_user_timeout(Some(timeout)) }
        _ => {
            let _ = (stream, timeout);
            Err(io::ErrorKind::Unsupported.into())
        }
    }
}

/// Two connected stream sockets, for a library that takes only a TCP stream. Use them only to read and write: on Unix
/// they are Unix sockets, which no other process can reach. On Windows they are connected over loopback.
pub fn pair() -> io::Result<(TcpStream, std::net::TcpStream)> {
    let (near, far) = blocking_pair()?;
    near.set_nonblocking(true)?;
    Ok((TcpStream::from_std(near)?, far))
}

#[cfg(unix)]
fn blocking_pair() -> io::Result<(std::net::TcpStream, std::net::TcpStream)> {
    use std::os::fd::OwnedFd;
    let (near, far) = std::os::unix::net::UnixStream::pair()?;
    Ok((OwnedFd::from(near).into(), OwnedFd::from(far).into()))
}

#[cfg(windows)]
fn blocking_pair() -> io::Result<(std::net::TcpStream, std::net::TcpStream)> {
    let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let near = std::net::TcpStream::connect(listener.local_addr()?)?;
    let (far, caller) = listener.accept()?;
    if caller != near.local_addr()? {
        return Err(io::Error::other(
            "another process has connected to a private port",
        ));
    }
    near.set_nodelay(true)?;
    far.set_nodelay(true)?;
    Ok((near, far))
}

/// Number of files and sockets that the process may open; `usize::MAX` without a limit.
pub fn n_open_files() -> usize {
    cfg_select! {
        unix => {
            let limits = rlimit::getrlimit(rlimit::Resource::NOFILE);
            limits.map_or(usize::MAX, |(now, _)| usize::try_from(now).unwrap_or(usize::MAX))
        }
        windows => { usize::MAX }
    }
}

/// Raises that number as far as the process may, and returns it. Windows has no such limit.
pub fn raise_n_open_files() -> io::Result<Option<u64>> {
    cfg_select! {
        unix => { rlimit::increase_nofile_limit(u64::MAX).map(Some) }
        windows => { Ok(None) }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};

    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[test]
    fn a_listener_is_found_through_each_address_that_overlaps_with_its_own() {
        let (all, loopback) = (IpAddr::from([0; 4]), IpAddr::from([127, 0, 0, 1]));
        for bound in [all, loopback] {
            let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
            socket.bind(&SocketAddr::new(bound, 0).into()).unwrap();
            let port = socket.local_addr().unwrap().as_socket().unwrap().port();
            assert!(!has_listener(SocketAddr::new(loopback, port)));
            socket.listen(8).unwrap();
            for wanted in [all, loopback, Ipv6Addr::UNSPECIFIED.into()] {
                assert!(
                    has_listener(SocketAddr::new(wanted, port)),
                    "{wanted} beside {bound}"
                );
            }
        }
    }

    #[tokio::test]
    async fn a_pair_carries_bytes_both_ways_and_ends() {
        let (mut near, mut far) = pair().unwrap();
        near.write_all(b"ping").await.unwrap();
        let mut bytes = [0; 4];
        far.read_exact(&mut bytes).unwrap();
        far.write_all(&bytes).unwrap();
        drop(far);
        let mut echo = Vec::new();
        near.read_to_end(&mut echo).await.unwrap();
        assert_eq!(echo, b"ping");
    }
}
