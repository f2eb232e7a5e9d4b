//! Connects to a host that has several addresses, of which some may drop all packets.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::net::TcpStream;
use tokio::time::sleep;

/// Time after which the next address is tried beside the silent ones (RFC 8305, 5).
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// The connection to the first address that responds. The caller limits the time.
///
/// # Errors
/// That of the address that has failed last.
#[inline(never)]
pub fn first_responding(addresses: Vec<SocketAddr>) -> BoxFuture<'static, io::Result<TcpStream>> {
    Box::pin(async move {
        let (mut waiting, mut attempts) = (addresses.into_iter(), FuturesUnordered::new());
        let mut failure = io::Error::from(io::ErrorKind::AddrNotAvailable);
        loop {
            attempts.extend(waiting.next().map(TcpStream::connect));
            tokio::select! {
                ended = attempts.next() => match ended {
                    Some(Ok(stream)) => return stream.set_nodelay(true).map(|()| stream),
                    Some(Err(error)) => failure = error,
                    None => return Err(failure),
                },
                () = sleep(ATTEMPT_DELAY), if waiting.len() > 0 => {}
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use tokio::net::{TcpListener, TcpSocket};
    use tokio::time::timeout;

    use super::*;

    #[tokio::test]
    async fn a_silent_address_and_a_refusing_one_are_passed() {
        let [silent, refusing] = [(); 2].map(|()| {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
            socket
        });
        let good = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addresses = [silent.local_addr(), refusing.local_addr(), good.local_addr()].map(Result::unwrap);
        // A listener whose backlog is full drops packets.
        let (_silent, mut backlog) = (silent.listen(1).unwrap(), Vec::new());
        while let Ok(Ok(stream)) = timeout(ATTEMPT_DELAY, TcpStream::connect(addresses[0])).await {
            backlog.push(stream);
        }
        let connected = timeout(Duration::from_mins(1), first_responding(addresses.into())).await;
        assert_eq!(connected.unwrap().unwrap().peer_addr().unwrap(), addresses[2]);
        let refused = first_responding(vec![addresses[1]]).await;
        assert_eq!(refused.unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
    }
}
