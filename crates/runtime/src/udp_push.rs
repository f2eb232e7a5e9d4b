//! Pushes to 1.x clients over UDP. One socket sends the pushes and receives the acknowledgements.
//!
//! The node decides which clients get a push, and when. Pushes and acknowledgements have the same form as in Nacos
//! 2.5.1.

use std::io::{self, Write};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use rollcall_core::ClusterFilter;
use rollcall_node::PushWay;
use rollcall_node::action::UdpPush;
use rollcall_node::request::UdpTarget;
use rollcall_os::sockets::{bind_udp, is_about_earlier_datagram};
use rollcall_platform::metrics::{Sources, counters};
use rollcall_platform::supervision::SUPERVISOR;
use rollcall_wire::generation::Generation;
use rollcall_wire::json;
use rollcall_wire::service_info::{self, Header};
use serde::Deserialize;
use serde_json::Value;
use smol_str::{SmolStr, format_smolstr};
use tokio::net::UdpSocket;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use crate::node_driver::NodeDriver;

/// Smallest size at which a datagram is compressed. Clients recognise a compressed datagram by its first two bytes.
const COMPRESSED_FROM: usize = 1024;
/// Largest datagram of IPv4. A longer list is not sent, and the client gets the list with its next poll.
const DATAGRAM_MAX: usize = 65_507;
/// Largest number of pushes that wait for the socket.
const QUEUE: usize = 4096;
/// Pause after a failed receipt, so that a broken socket does not keep a core busy.
const RECEIVE_BACKOFF: Duration = Duration::from_millis(50);

counters! {
    /// Counters of the socket.
    struct Counts {
        /// Pushes over UDP delayed because the queue of the socket was full
        overflows = "rollcall_udp_overflows",
        /// Pushes over UDP not sent because the list is too large for a datagram
        too_large = "rollcall_udp_too_large",
        /// Received datagrams that are not an acknowledgement
        bad_acks = "rollcall_udp_bad_acks",
        /// Polls that got no subscription over UDP because they name a host instead of an IP address. The node looks up no such name
        lookups_refused = "rollcall_udp_lookups_refused",
    }
}

/// Sends pushes over the socket.
#[derive(Debug)]
pub struct Udp {
    queue: mpsc::Sender<UdpPush>,
    counts: Arc<Counts>,
}

/// Binds the socket. Port 0 means any free port.
///
/// # Errors
/// The error of the operating system.
pub fn bind(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = bind_udp(address)?;
    socket.set_nonblocking(true)?;
    UdpSocket::from_std(socket)
}

impl Udp {
    /// Counts a poll whose host name is not looked up.
    pub fn note_refused_lookup(&self) {
        self.counts.lookups_refused.add();
    }

    /// Starts the tasks that send and receive until `stop`.
    pub fn start(
        socket: UdpSocket,
        exec: impl NodeDriver,
        sources: &Sources,
        stop: CancellationToken,
    ) -> Self {
        let (sender, receiver) = mpsc::channel(QUEUE);
        let (socket, counts) = (Arc::new(socket), Arc::new(Counts::default()));
        sources.add({
            let (queue, counts) = (sender.clone(), counts.clone());
            move |_, out| {
                let n_waiting = queue.max_capacity() - queue.capacity();
                counts.metrics(out);
                out.gauge(
                    "rollcall_udp_pushes_waiting",
                    "Pushes over UDP that wait for the socket",
                    n_waiting,
                );
            }
        });
        let (sending, receiving) = (
            send(socket.clone(), exec.clone(), receiver, counts.clone()),
            receive(socket, exec, counts.clone()),
        );
        tokio::spawn(SUPERVISOR.service("pushes over UDP", async move {
            tokio::select! {
                () = sending => {}
                () = receiving => {}
                () = stop.cancelled() => {}
            }
        }));
        Udp {
            queue: sender,
            counts,
        }
    }

    /// Adds a push to the queue.
    ///
    /// # Errors
    /// The push, when the queue is full.
    pub fn push(&self, push: UdpPush) -> Result<(), Box<UdpPush>> {
        self.queue.try_send(push).map_err(|error| {
            self.counts.overflows.add();
            match error {
                mpsc::error::TrySendError::Full(push) | mpsc::error::TrySendError::Closed(push) => {
                    Box::new(push)
                }
            }
        })
    }
}

/// The canonical text of an address, for a [`UdpTarget`].
pub fn ip_text(ip: IpAddr) -> SmolStr {
    format_smolstr!("{}", ip.to_canonical())
}

async fn send(
    socket: Arc<UdpSocket>,
    exec: impl NodeDriver,
    mut queue: mpsc::Receiver<UdpPush>,
    counts: Arc<Counts>,
) {
    let is_v6 = socket.local_addr().is_ok_and(|address| address.is_ipv6());
    let mut last = Datagrams::default();
    while let Some(push) = queue.recv().await {
        let datagram = last.of(&push);
        if datagram.len() > DATAGRAM_MAX {
            counts.too_large.add();
            continue;
        }
        let sent = match address(&push.target, is_v6) {
            Some(address) => socket.send_to(&datagram, address).await.map(|_| ()),
            None => Err(io::ErrorKind::AddrNotAvailable.into()),
        };
        match sent {
            Ok(()) => exec.node().pushes.left(PushWay::Udp, push.changed, exec.now()),
            Err(error) => {
                debug!(ip = %push.target.ip, port = push.target.port, %error, "cannot send a push over UDP");
                exec.with_node(|node, turn| node.pushes.udp_failed(&push.target, push.stamp, turn));
            }
        }
    }
}

/// The address for the socket. An IPv6 socket needs IPv4 addresses in their mapped form.
fn address(target: &UdpTarget, is_v6: bool) -> Option<SocketAddr> {
    let ip = match target.ip.parse().ok()? {
        IpAddr::V4(ip) if is_v6 => IpAddr::V6(ip.to_ipv6_mapped()),
        ip => ip,
    };
    Some(SocketAddr::new(ip, target.port))
}

async fn receive(socket: Arc<UdpSocket>, exec: impl NodeDriver, counts: Arc<Counts>) {
    let mut buffer = vec![0u8; 1 << 16];
    loop {
        match socket.recv_from(&mut buffer).await {
            Ok((length, from)) => {
                let stamp = buffer.get(..length).and_then(acknowledged);
                match stamp {
                    Some(stamp) => {
                        let target = UdpTarget {
                            ip: ip_text(from.ip()),
                            port: from.port(),
                        };
                        exec.node().pushes.udp_acked(&target, stamp, exec.now());
                    }
                    None => counts.bad_acks.add(),
                }
            }
            Err(error) if is_about_earlier_datagram(&error) => {}
            Err(error) => {
                debug!(%error, "cannot receive over UDP");
                tokio::time::sleep(RECEIVE_BACKOFF).await;
            }
        }
    }
}

/// The datagrams of the last stamp, by clusters text. Subscribers with the same list share a datagram.
#[derive(Default)]
struct Datagrams {
    stamp: u64,
    made: Vec<SharedDatagram>,
}

struct SharedDatagram {
    clusters: ClusterFilter,
    /// Tells the whole list from the one without repeated addresses.
    n_rows: usize,
    bytes: Bytes,
}

impl Datagrams {
    /// Largest number of shared datagrams. Further ones are made for each subscriber.
    const KEPT: usize = 16;

    fn of(&mut self, push: &UdpPush) -> Bytes {
        if self.stamp != push.stamp {
            self.stamp = push.stamp;
            self.made.clear();
        }
        let n_rows = push.view.len();
        if let Some(shared) = self
            .made
            .iter()
            .find(|shared| shared.clusters == push.clusters && shared.n_rows == n_rows)
        {
            return shared.bytes.clone();
        }
        let datagram = Bytes::from(compressed(document(push)));
        if self.made.len() < Self::KEPT {
            self.made.push(SharedDatagram {
                clusters: push.clusters.clone(),
                n_rows,
                bytes: datagram.clone(),
            });
        }
        datagram
    }
}

/// The JSON of a push. It contains the list as a text.
fn document(push: &UdpPush) -> Vec<u8> {
    let mut list = Vec::new();
    let header = Header {
        name: Some(push.service.grouped_name()),
        group: None,
        clusters: Some(&push.clusters),
        last_ref_time: push.last_ref_time,
        cache: push.cache,
        generation: Generation::Two,
    };
    service_info::write_unprotected(&mut list, header, &push.view);
    let mut out = Vec::with_capacity(list.len() + list.len() / 4 + 64);
    out.extend_from_slice(b"{\"type\":\"dom\",\"data\":");
    json::string(&mut out, &String::from_utf8_lossy(&list));
    out.extend_from_slice(b",\"lastRefTime\":");
    json::unsigned(&mut out, push.stamp);
    out.push(b'}');
    out
}

fn compressed(document: Vec<u8>) -> Vec<u8> {
    if document.len() < COMPRESSED_FROM {
        return document;
    }
    let mut encoder = GzEncoder::new(Vec::with_capacity(document.len() / 2), Compression::default());
    // Writing to a vector never fails. Clients can also read the plain form.
    match encoder.write_all(&document).and_then(|()| encoder.finish()) {
        Ok(bytes) => bytes,
        Err(_) => document,
    }
}

#[derive(Deserialize)]
struct Ack {
    #[serde(rename = "lastRefTime")]
    stamp: Value,
}

/// Reads the stamp of an acknowledgement, which is a number or a text. Ignores all other data in the datagram.
pub fn acknowledged(datagram: &[u8]) -> Option<u64> {
    if !datagram.trim_ascii_start().starts_with(b"{") {
        return None; // The parser also accepts an array.
    }
    let ack = serde_json::Deserializer::from_slice(datagram)
        .into_iter::<Ack>()
        .next()?
        .ok()?;
    match ack.stamp {
        Value::String(text) => text.trim().parse().ok(),
        Value::Number(number) => number.as_u64().or_else(|| {
            let float = number.as_f64()?;
            // Above this number, a float cannot have every whole number.
            (float.fract() == 0.0 && (0.0..=9_007_199_254_740_992.0).contains(&float)).then_some(float as u64)
        }),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use rollcall_core::registry::AnswerBudget;
    use rollcall_core::{Millis, ServiceKey, ServiceView};

    use super::*;

    fn push(clusters: &str, stamp: u64) -> UdpPush {
        let service = ServiceKey::new("", "", "udp-unknown");
        UdpPush {
            target: UdpTarget {
                ip: "127.0.0.1".into(),
                port: 7,
            },
            stamp,
            view: Arc::new(ServiceView::empty(
                service.clone(),
                1,
                Arc::new(AnswerBudget::new(0)),
            )),
            service,
            clusters: clusters.into(),
            last_ref_time: Millis(17),
            changed: None,
            cache: Millis(10_000),
        }
    }

    #[test]
    fn a_push_is_a_text_within_an_object_as_recorded() {
        let text = String::from_utf8(document(&push("c9", 5_418_769))).unwrap();
        assert_eq!(
            text,
            concat!(
                r#"{"type":"dom","data":"{\"name\":\"DEFAULT_GROUP@@udp-unknown\",\"clusters\":\"c9\","#,
                r#"\"cacheMillis\":10000,\"hosts\":[],\"lastRefTime\":17,\"checksum\":\"\",\"allIPs\":false,"#,
                r#"\"reachProtectionThreshold\":false,\"valid\":true}","lastRefTime":5418769}"#
            )
        );
    }

    #[test]
    fn datagrams_are_compressed_from_1024_bytes_on() {
        assert_eq!(compressed(vec![b'x'; 1023]), vec![b'x'; 1023]);
        let packed = compressed(vec![b'x'; 1024]);
        assert!(packed.starts_with(&[0x1f, 0x8b]) && packed.len() < 100);
        let mut plain = Vec::new();
        flate2::read::GzDecoder::new(&*packed)
            .read_to_end(&mut plain)
            .unwrap();
        assert_eq!(plain, vec![b'x'; 1024]);
    }

    #[test]
    fn one_datagram_serves_all_who_get_the_same_list() {
        let mut last = Datagrams::default();
        let first = last.of(&push("", 1));
        assert_eq!(last.of(&push("", 1)).as_ptr(), first.as_ptr());
        assert_ne!(last.of(&push("c1", 1)), first);
        assert_ne!(last.of(&push("", 2)), first);
    }

    #[test]
    fn acknowledgements_are_read_as_recorded() {
        for good in [
            r#"{"type":"push-ack","lastRefTime":"123","data":""}"#,
            r#"{"type":"push-ack","lastRefTime":123,"data":""}"#,
            r#"{"lastRefTime":123}"#,
            r#"{"type":"zzz","lastRefTime":"123","data":"x","zzz":1}"#,
            "  {\n \"lastRefTime\": \" 123 \"\n} \r\n",
            "{\"lastRefTime\":\"123\"}\0",
            r#"{"lastRefTime":"123"}zzz"#,
            r#"{"lastRefTime":123.0}"#,
        ] {
            assert_eq!(acknowledged(good.as_bytes()), Some(123), "{good}");
        }
        for bad in [
            "",
            "zzz",
            "123",
            r#"[{"lastRefTime":"123"}]"#,
            r#"["123"]"#,
            r#"{"type":"push-ack","data":""}"#,
            r#"{"lastRefTime":null}"#,
            r#"{"lastRefTime":-1}"#,
            r#"{"lastRefTime":1.5}"#,
            r#"{"lastRefTime":"x"}"#,
        ] {
            assert_eq!(acknowledged(bad.as_bytes()), None, "{bad}");
        }
        assert_eq!(acknowledged(&[0x1f, 0x8b, 0]), None);
    }

    #[test]
    fn an_ipv6_socket_reaches_ipv4_targets() {
        let target = push("", 1).target;
        assert_eq!(address(&target, false), Some(([127, 0, 0, 1], 7).into()));
        assert_eq!(
            address(&target, true).unwrap().to_string(),
            "[::ffff:127.0.0.1]:7"
        );
    }
}
