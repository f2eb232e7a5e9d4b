//! A 1.x client that receives pushes: a UDP socket on loopback that polls lists, reads datagrams and acknowledges them.

use std::io::Read;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use flate2::read::GzDecoder;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::UdpSocket;
use tokio::time::timeout;

use crate::http::{INSTANCE, Reply, joined};
use crate::model::{List, Service};
use crate::node::Node;
use crate::speed;

/// `User-Agent` of the official 1.x Java client.
pub const JAVA: &str = "Nacos-Java-Client:v1.4.7";

/// A receiver of pushes.
#[derive(Debug)]
pub struct UdpReceiver {
    socket: UdpSocket,
    ip: IpAddr,
    agent: String,
}

/// A received datagram.
#[derive(Clone, PartialEq, Debug)]
pub struct Datagram {
    /// The sender, which also receives the acknowledgement.
    pub from: SocketAddr,
    /// Its bytes.
    pub bytes: Vec<u8>,
    /// True when the datagram was compressed.
    pub is_compressed: bool,
    /// Length of the text.
    pub length: usize,
    /// The text as JSON.
    pub json: Value,
    /// The list, which the JSON has as a text.
    pub list: Value,
}

impl Datagram {
    /// Reads a datagram as clients do. The first two bytes show whether it is compressed.
    ///
    /// # Errors
    /// The datagram is not a push.
    pub fn read(from: SocketAddr, bytes: Vec<u8>) -> Result<Self> {
        let is_compressed = bytes.starts_with(&[0x1f, 0x8b]);
        let mut text = String::new();
        match is_compressed {
            true => GzDecoder::new(&*bytes).read_to_string(&mut text)?,
            false => (&*bytes).read_to_string(&mut text)?,
        };
        let json: Value = serde_json::from_str(&text).with_context(|| format!("no JSON in {text}"))?;
        let inner = json["data"].as_str().context("no list in the datagram")?;
        Ok(Datagram {
            list: serde_json::from_str(inner)?,
            length: text.len(),
            from,
            bytes,
            is_compressed,
            json,
        })
    }

    /// The key under which the Java client stores the list: the name with its group, and the clusters if there are any.
    ///
    /// # Errors
    /// The list has no name.
    pub fn cache_key(&self) -> Result<String> {
        let name = self.list["name"].as_str().context("no name")?;
        Ok(match self.list["clusters"].as_str() {
            None | Some("") => name.to_owned(),
            Some(clusters) => format!("{name}@@{clusters}"),
        })
    }

    /// The acknowledgement as Java and Go clients send it, with the time as a text.
    pub fn ack(&self) -> Value {
        json!({"type": "push-ack", "lastRefTime": self.json["lastRefTime"].to_string(), "data": ""})
    }
}

impl UdpReceiver {
    /// Opens a receiver on `127.0.0.1` with the `User-Agent` of the Java client.
    ///
    /// # Errors
    /// No port is free.
    pub async fn open() -> Result<Self> {
        Self::open_as(Ipv4Addr::LOCALHOST.into(), JAVA).await
    }

    /// Opens a receiver on this address with this `User-Agent`.
    ///
    /// # Errors
    /// No port is free.
    pub async fn open_as(ip: IpAddr, agent: &str) -> Result<Self> {
        Ok(UdpReceiver {
            socket: UdpSocket::bind((ip, 0)).await?,
            ip,
            agent: agent.to_owned(),
        })
    }

    /// Uses another `User-Agent` from now on, as when another client has opened the port.
    pub fn rename(&mut self, agent: &str) {
        agent.clone_into(&mut self.agent);
    }

    /// The port for pushes.
    ///
    /// # Errors
    /// The operating system reports an error.
    pub fn port(&self) -> Result<u16> {
        Ok(self.socket.local_addr()?.port())
    }

    /// Polls a list as the Java client does. This also subscribes.
    ///
    /// # Errors
    /// The node does not answer, or the answer is not a list.
    pub async fn poll(&self, node: &Node, service: &Service, clusters: &str) -> Result<List> {
        let ip = self.ip.to_string();
        List::from_json(self.poll_with(node, service, clusters, &ip).await?.json()?)
    }

    /// Polls with this `clientIP`.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn poll_with(
        &self,
        node: &Node,
        service: &Service,
        clusters: &str,
        client_ip: &str,
    ) -> Result<Reply> {
        let http = node.http();
        let params = joined(
            service,
            [
                ("clusters", clusters),
                ("udpPort", &self.port()?.to_string()),
                ("clientIP", client_ip),
                ("healthyOnly", "false"),
            ]
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .to_vec(),
        );
        let request = http
            .request(Method::GET, &format!("{INSTANCE}/list"))
            .query(&params)
            .header("User-Agent", &self.agent);
        http.send(request).await
    }

    /// Returns the next datagram without acknowledging it.
    ///
    /// # Errors
    /// No datagram comes in time, or it is not a push.
    pub async fn next(&self, within: Duration) -> Result<Datagram> {
        let mut buffer = vec![0u8; 1 << 16];
        let (length, from) = timeout(
            speed::deadline_unless_short(within),
            self.socket.recv_from(&mut buffer),
        )
        .await
        .context("no datagram in time")??;
        buffer.truncate(length);
        Datagram::read(from, buffer)
    }

    /// Reads and acknowledges datagrams until one has exactly these instances.
    ///
    /// # Errors
    /// No datagram comes in time.
    pub async fn pushed(
        &self,
        service: &Service,
        addresses: &[impl AsRef<str>],
        within: Duration,
    ) -> Result<Datagram> {
        let deadline = tokio::time::Instant::now() + speed::deadline_unless_short(within);
        loop {
            let left = deadline.duration_since(tokio::time::Instant::now());
            let datagram = self.next(left).await?;
            self.ack(&datagram).await?;
            ensure!(
                datagram.list["name"] == service.grouped(),
                "a push of another service: {datagram:?}"
            );
            if List::from_json(datagram.list.clone())?.expect(addresses).is_ok() {
                return Ok(datagram);
            }
        }
    }

    /// Acknowledges as the Java client does.
    ///
    /// # Errors
    /// The acknowledgement cannot be sent.
    pub async fn ack(&self, datagram: &Datagram) -> Result<()> {
        self.send(datagram.from, datagram.ack().to_string().as_bytes())
            .await
    }

    /// Sends any bytes from the port for pushes.
    ///
    /// # Errors
    /// The bytes cannot be sent.
    pub async fn send(&self, to: SocketAddr, bytes: &[u8]) -> Result<()> {
        self.socket.send_to(bytes, to).await?;
        Ok(())
    }
}
