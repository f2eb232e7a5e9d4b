//! Faults between members. A TCP proxy for each pair of members and direction can pass bytes on, delay them, hold
//! them back, cut the connection or refuse it.
//!
//! The link from A to B has everything that A sends to the peer port of B: the stream of A, its probes and its
//! forwarded writes. Nodes find the proxies by the setting `peer_addresses`.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Result, bail};
use futures_util::FutureExt;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::watch;
use tokio::task::unconstrained;
use tokio::time::{Instant, sleep, sleep_until};

use crate::ports::Block;

/// Largest number of reads that are on their way in one direction of a delayed connection.
const IN_FLIGHT: usize = 256;

/// How a link treats bytes and connections.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LinkState {
    /// Bytes pass in both directions.
    Open,
    /// Connections stay open and new ones are accepted, but no byte passes.
    Paused,
    /// Connections are reset, also new ones.
    Cut,
    /// Connections are reset and the port is closed, as when the process has ended. New connections are refused.
    Refused,
}

/// The proxies between the nodes of a cluster.
#[derive(Debug)]
pub struct Links {
    proxies: BTreeMap<(usize, usize), Proxy>,
}

impl Links {
    /// Starts a proxy for each two nodes and direction.
    ///
    /// # Panics
    /// A port cannot be opened.
    pub fn between(block: &Block, n_nodes: usize) -> Self {
        let mut proxies = BTreeMap::new();
        for from in 0..n_nodes {
            for to in (0..n_nodes).filter(|to| *to != from) {
                let target = block.place(to).peer();
                match Proxy::start((block.proxy_ip(), 0).into(), target) {
                    Ok(proxy) => proxies.insert((from, to), proxy),
                    Err(error) => panic!("no proxy from node {from} to node {to}: {error:#}"),
                };
            }
        }
        Links { proxies }
    }

    /// The address at which node `from` reaches node `to`.
    pub fn address(&self, from: usize, to: usize) -> SocketAddr {
        self.proxies[&(from, to)].address
    }

    /// Sets the state of the link from node `from` to node `to`.
    pub fn set(&self, from: usize, to: usize, state: LinkState) {
        self.proxies[&(from, to)].set(state);
    }

    /// Sets the state of both links between two nodes.
    pub fn set_pair(&self, a: usize, b: usize, state: LinkState) {
        self.set(a, b, state);
        self.set(b, a, state);
    }

    /// Sets the state of all links between one node and the others.
    pub fn set_around(&self, node: usize, state: LinkState) {
        for ((from, to), proxy) in &self.proxies {
            if *from == node || *to == node {
                proxy.set(state);
            }
        }
    }

    /// Gives both links between two nodes this round-trip time. A new connection takes one round trip, as in TCP.
    pub fn set_round_trip(&self, a: usize, b: usize, time: Duration) {
        self.proxies[&(a, b)].set_round_trip(time);
        self.proxies[&(b, a)].set_round_trip(time);
    }

    /// Limits the link from node `from` to node `to`. See [`Proxy::set_rate`].
    pub fn set_rate(&self, from: usize, to: usize, bits_per_second: u64) {
        self.proxies[&(from, to)].set_rate(bits_per_second);
    }

    /// Lets a connection never arrive that is begun and given up while its link is paused, as when packets are lost.
    /// Otherwise each attempt of a long pause arrives at its end, as at a process that was frozen.
    pub fn lose_abandoned_connections(&self) {
        for proxy in self.proxies.values() {
            proxy.lose_abandoned_connections();
        }
    }

    /// Opens all links.
    pub fn heal(&self) {
        for proxy in self.proxies.values() {
            proxy.set(LinkState::Open);
        }
    }

    /// Bytes that passed on connections of node `from` to node `to`: sent, and received.
    pub fn bytes(&self, from: usize, to: usize) -> (u64, u64) {
        let proxy = &self.proxies[&(from, to)];
        (proxy.bytes_sent(), proxy.bytes_received())
    }
}

#[derive(Debug, Default)]
struct Traffic {
    there: AtomicU64,
    back: AtomicU64,
    round_trip: Mutex<Duration>,
    /// Bits a second; 0 is no limit.
    rate: AtomicU64,
    loses_abandoned: AtomicBool,
}

impl Traffic {
    fn transmission_time(&self, n_bytes: usize) -> Duration {
        let nanos = (n_bytes as u64 * 8_000_000_000).checked_div(self.rate.load(Ordering::Relaxed));
        Duration::from_nanos(nanos.unwrap_or(0))
    }
}

/// A TCP proxy with a switch.
#[derive(Debug)]
pub struct Proxy {
    address: SocketAddr,
    state: watch::Sender<LinkState>,
    traffic: Arc<Traffic>,
}

impl Proxy {
    /// Starts a proxy that listens at `listen` (port 0: any) and connects to `target` for each connection.
    ///
    /// # Errors
    /// The port cannot be opened.
    pub fn start(listen: SocketAddr, target: SocketAddr) -> Result<Self> {
        let _runtime = background().enter();
        let listener = open(listen)?;
        let address = listener.local_addr()?;
        let (state, seen) = watch::channel(LinkState::Open);
        let traffic = Arc::new(Traffic::default());
        let proxy = Proxy {
            address,
            state,
            traffic: Arc::clone(&traffic),
        };
        background().spawn(async move {
            // Ends with an error when the `Proxy` is dropped.
            let _ = accept_all(listener, address, target, seen, traffic).await;
        });
        Ok(proxy)
    }

    /// Starts a proxy on a free port of the target's IP address, so that the target's certificate fits it too.
    ///
    /// # Errors
    /// No port can be opened.
    pub fn before(target: SocketAddr) -> Result<Self> {
        Self::start((target.ip(), 0).into(), target)
    }

    /// The address at which the proxy listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Changes the behaviour for present and new connections.
    pub fn set(&self, state: LinkState) {
        self.state.send_replace(state);
    }

    /// Delays each direction of present and new connections by half of this time.
    pub fn set_round_trip(&self, time: Duration) {
        *self.traffic.round_trip.lock() = time;
    }

    /// Limits each direction of each connection. 0 ends the limit.
    pub fn set_rate(&self, bits_per_second: u64) {
        self.traffic.rate.store(bits_per_second, Ordering::Relaxed);
    }

    /// As [`Links::lose_abandoned_connections`].
    pub fn lose_abandoned_connections(&self) {
        self.traffic.loses_abandoned.store(true, Ordering::Relaxed);
    }

    /// Bytes that have passed to the target.
    pub fn bytes_sent(&self) -> u64 {
        self.traffic.there.load(Ordering::Relaxed)
    }

    /// Bytes that have passed from the target.
    pub fn bytes_received(&self) -> u64 {
        self.traffic.back.load(Ordering::Relaxed)
    }
}

/// Returns a runtime that is not tied to a test, because proxies live longer than the runtime of the test that started
/// them.
fn background() -> &'static Handle {
    static RUNTIME: OnceLock<Runtime> = OnceLock::new();
    RUNTIME
        .get_or_init(
            || match Builder::new_multi_thread().worker_threads(1).enable_all().build() {
                Ok(runtime) => runtime,
                Err(error) => panic!("no runtime for proxies: {error}"),
            },
        )
        .handle()
}

fn open(address: SocketAddr) -> Result<TcpListener> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    Ok(socket.listen(1024)?)
}

async fn accept_all(
    listener: TcpListener,
    address: SocketAddr,
    target: SocketAddr,
    mut state: watch::Receiver<LinkState>,
    traffic: Arc<Traffic>,
) -> Result<()> {
    let mut listener = Some(listener);
    loop {
        let now = *state.borrow_and_update();
        if now == LinkState::Refused {
            listener = None;
        } else if listener.is_none() {
            listener = Some(open(address)?);
        }
        let Some(open) = &listener else {
            state.changed().await?;
            continue;
        };
        tokio::select! {
            changed = state.changed() => changed?,
            accepted = open.accept() => {
                let (stream, _) = accepted?;
                let (state, traffic) = (state.clone(), Arc::clone(&traffic));
                tokio::spawn(async move {
                    // Ignores errors: breaking connections is the purpose of a proxy.
                    let _ = serve(stream, target, state, traffic).await;
                });
            }
        }
    }
}

async fn serve(
    mut dialler: TcpStream,
    target: SocketAddr,
    mut state: watch::Receiver<LinkState>,
    traffic: Arc<Traffic>,
) -> Result<()> {
    let may_be_lost = *state.borrow() == LinkState::Paused && traffic.loses_abandoned.load(Ordering::Relaxed);
    if until_open(&mut state).await.is_err() || (may_be_lost && is_abandoned(&dialler)) {
        return reset(&dialler);
    }
    let handshake = *traffic.round_trip.lock();
    if !handshake.is_zero() {
        sleep(handshake).await;
    }
    let mut acceptor = TcpStream::connect(target)
        .await
        .inspect_err(|_| drop(reset(&dialler)))?;
    dialler.set_nodelay(true)?;
    acceptor.set_nodelay(true)?;
    let (from_dialler, to_dialler) = dialler.split();
    let (from_acceptor, to_acceptor) = acceptor.split();
    let end = tokio::try_join!(
        pump(from_dialler, to_acceptor, state.clone(), &traffic.there, &traffic),
        pump(from_acceptor, to_dialler, state.clone(), &traffic.back, &traffic),
    );
    if end.is_err() {
        reset(&dialler)?;
        reset(&acceptor)?;
    }
    Ok(())
}

/// True when the other end has closed the connection, whatever it has sent before.
fn is_abandoned(stream: &TcpStream) -> bool {
    let ready = unconstrained(stream.ready(Interest::READABLE)).now_or_never();
    ready.is_some_and(|ready| ready.is_ok_and(|ready| ready.is_read_closed()))
}

/// Makes the connection end by a reset instead of an orderly close, as a broken cable does.
fn reset(stream: &TcpStream) -> Result<()> {
    Ok(socket2::SockRef::from(stream).set_linger(Some(Duration::ZERO))?)
}

async fn pump(
    mut from: ReadHalf<'_>,
    mut to: WriteHalf<'_>,
    mut state: watch::Receiver<LinkState>,
    counter: &AtomicU64,
    traffic: &Traffic,
) -> Result<()> {
    let mut buffer = vec![0; 16 * 1024];
    // What was read, with the time at which it arrives. An empty read is the end of the stream.
    let mut in_flight: VecDeque<(Instant, Vec<u8>)> = VecDeque::new();
    let mut busy_until = Instant::now();
    loop {
        until_open(&mut state).await?;
        let next = in_flight.front().map(|(due, _)| *due);
        if next.is_some_and(|due| due <= Instant::now())
            && let Some((_, bytes)) = in_flight.pop_front()
        {
            if bytes.is_empty() {
                return Ok(to.shutdown().await?);
            }
            tokio::select! {
                done = to.write_all(&bytes) => done?,
                cut = until_cut(state.clone()) => cut?,
            }
            counter.fetch_add(bytes.len() as u64, Ordering::Relaxed);
            continue;
        }
        let has_ended = in_flight.back().is_some_and(|(_, bytes)| bytes.is_empty());
        tokio::select! {
            changed = state.changed() => changed?,
            () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => {}
            n = from.read(&mut buffer), if !has_ended && in_flight.len() < IN_FLIGHT => {
                let bytes = buffer[..n?].to_vec();
                busy_until = busy_until.max(Instant::now()) + traffic.transmission_time(bytes.len());
                in_flight.push_back((busy_until + *traffic.round_trip.lock() / 2, bytes));
            }
        }
    }
}

/// Waits while the link is paused.
async fn until_open(state: &mut watch::Receiver<LinkState>) -> Result<()> {
    loop {
        match *state.borrow_and_update() {
            LinkState::Open => return Ok(()),
            LinkState::Paused => {}
            LinkState::Cut | LinkState::Refused => bail!("cut"),
        }
        state.changed().await?;
    }
}

async fn until_cut(mut state: watch::Receiver<LinkState>) -> Result<()> {
    let is_cut = |state: &LinkState| matches!(state, LinkState::Cut | LinkState::Refused);
    state.wait_for(is_cut).await?;
    bail!("cut")
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use tokio::time::timeout;

    use super::*;

    /// Starts a proxy before an echo server and connects through it.
    async fn echo() -> Result<(Proxy, TcpStream)> {
        let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let proxy = Proxy::start((Ipv4Addr::LOCALHOST, 0).into(), server.local_addr()?)?;
        tokio::spawn(async move {
            while let Ok((stream, _)) = server.accept().await {
                let (mut from, mut to) = stream.into_split();
                tokio::spawn(async move { tokio::io::copy(&mut from, &mut to).await });
            }
        });
        let stream = TcpStream::connect(proxy.address()).await?;
        Ok((proxy, stream))
    }

    async fn round_trip(stream: &mut TcpStream) -> Result<()> {
        stream.write_all(b"x").await?;
        stream.read_exact(&mut [0]).await?;
        Ok(())
    }

    #[tokio::test]
    async fn what_is_held_back_while_paused_passes_after_healing() -> Result<()> {
        let (proxy, mut stream) = echo().await?;
        round_trip(&mut stream).await?;
        proxy.set(LinkState::Paused);
        let held = timeout(Duration::from_millis(100), round_trip(&mut stream)).await;
        assert!(held.is_err(), "nothing passes while paused");
        proxy.set(LinkState::Open);
        stream.read_exact(&mut [0]).await?;
        Ok(())
    }

    #[tokio::test]
    async fn a_delayed_link_takes_its_round_trip_and_keeps_the_order() -> Result<()> {
        let (proxy, mut stream) = echo().await?;
        let (time, began) = (Duration::from_millis(100), Instant::now());
        proxy.set_round_trip(time);
        let sent: Vec<u8> = (0..50_000_u32).map(|i| (i % 251) as u8).collect();
        stream.write_all(&sent).await?;
        stream.shutdown().await?;
        let mut received = Vec::new();
        stream.read_to_end(&mut received).await?;
        assert!(received == sent && began.elapsed() >= time);
        Ok(())
    }

    #[tokio::test]
    async fn a_limited_link_keeps_its_rate_and_counts_the_bytes() -> Result<()> {
        let (proxy, mut stream) = echo().await?;
        proxy.set_rate(4_000_000);
        let began = Instant::now();
        stream.write_all(&vec![0; 50_000]).await?;
        stream.shutdown().await?;
        stream.read_to_end(&mut Vec::new()).await?;
        assert!(began.elapsed() >= Duration::from_millis(100));
        assert_eq!([proxy.bytes_sent(), proxy.bytes_received()], [50_000; 2]);
        Ok(())
    }

    #[tokio::test]
    async fn a_cut_resets_and_healing_allows_new_connections() -> Result<()> {
        let (proxy, mut stream) = echo().await?;
        round_trip(&mut stream).await?;
        proxy.set(LinkState::Cut);
        let end = timeout(Duration::from_secs(5), stream.read(&mut [0])).await?;
        assert!(end.is_err(), "reset, not closed: {end:?}");
        proxy.set(LinkState::Open);
        round_trip(&mut TcpStream::connect(proxy.address()).await?).await
    }

    #[tokio::test]
    async fn a_refused_link_has_no_listener() -> Result<()> {
        let (proxy, _stream) = echo().await?;
        proxy.set(LinkState::Refused);
        crate::wait::eventually("refused", Duration::from_secs(5), || async {
            anyhow::ensure!(TcpStream::connect(proxy.address()).await.is_err(), "connected");
            Ok(())
        })
        .await;
        proxy.set(LinkState::Open);
        crate::wait::eventually("healed", Duration::from_secs(5), || async {
            round_trip(&mut TcpStream::connect(proxy.address()).await?).await
        })
        .await;
        Ok(())
    }
}
