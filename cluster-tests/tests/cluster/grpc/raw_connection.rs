//! An HTTP/2 connection on which a test writes each frame.

use std::net::SocketAddr;

use anyhow::{Result, ensure};
use cluster_tests::client::merged;
use cluster_tests::cluster::SOON;
use cluster_tests::connection::payload;
use cluster_tests::http2_frames::{PREFACE, frame};
use cluster_tests::speed::deadline;
use cluster_tests::{ClientOptions, Instance, Node, Service};
use prost::Message;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::raw_call::{STREAM, UNARY, framed};

/// Types of frames.
pub(super) const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RESET: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GO_AWAY: u8 = 7;

/// Flags of frames.
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;

/// The stream that sets a client up.
pub(super) const OF_SETUP: u32 = 1;

/// The frame with one request of the protocol of Nacos.
pub(super) fn message(stream: u32, flags: u8, kind: &str, body: &Value) -> Vec<u8> {
    frame(DATA, flags, stream, &framed(&payload(kind, body).encode_to_vec()))
}

pub(super) struct RawConnection {
    socket: BufReader<TcpStream>,
    next_stream: u32,
}

impl RawConnection {
    pub(super) async fn open(address: SocketAddr) -> Result<Self> {
        let socket = BufReader::new(TcpStream::connect(address).await?);
        let mut connection = RawConnection {
            socket,
            next_stream: OF_SETUP,
        };
        connection
            .write(&[PREFACE, &frame(SETTINGS, 0, 0, &[])].concat())
            .await?;
        connection.goes_on().await?;
        Ok(connection)
    }

    /// A client that has registered an instance.
    pub(super) async fn provider(node: &Node, service: &Service, instance: &Instance) -> Result<Self> {
        let mut client = Self::open(node.grpc_address()).await?;
        let (_, head) = client.head(STREAM);
        let setup = message(
            OF_SETUP,
            0,
            "ConnectionSetupRequest",
            &ClientOptions::default().setup,
        );
        client.write(&[head, setup].concat()).await?;
        client.until(DATA, OF_SETUP).await?;
        let (stream, head) = client.head(UNARY);
        let request = json!({"type": "registerInstance", "instance": instance.to_json()});
        let request = message(
            stream,
            END_STREAM,
            "InstanceRequest",
            &merged(service.to_json(), request),
        );
        client.write(&[head, request].concat()).await?;
        client.until(DATA, stream).await?;
        Ok(client)
    }

    /// A new stream, and the frame that opens it.
    pub(super) fn head(&mut self, path: &str) -> (u32, Vec<u8>) {
        let stream = self.next_stream;
        self.next_stream += 2;
        // `POST` and `http` from the static table of HPACK, and the path and the authority as texts.
        let headers = [&[0x83, 0x86, 4, path.len() as u8], path.as_bytes(), b"\x01\x01x"].concat();
        (stream, frame(HEADERS, END_HEADERS, stream, &headers))
    }

    /// The frames of calls that are cancelled before their responses.
    pub(super) fn cancelled_calls(&mut self, n_calls: usize) -> Vec<u8> {
        let calls = (0..n_calls).map(|_| {
            let (stream, head) = self.head(UNARY);
            [head, frame(RESET, 0, stream, &8_u32.to_be_bytes())].concat()
        });
        calls.collect::<Vec<_>>().concat()
    }

    pub(super) async fn write(&mut self, bytes: &[u8]) -> Result<()> {
        Ok(timeout(deadline(SOON), self.socket.write_all(bytes)).await??)
    }

    /// Waits until the node has read all that was written. Fails if it ends the connection instead.
    pub(super) async fn goes_on(&mut self) -> Result<()> {
        self.write(&frame(PING, 0, 0, &[0; 8])).await?;
        self.until(PING, 0).await
    }

    async fn until(&mut self, kind: u8, stream: u32) -> Result<()> {
        loop {
            let mut head = [0; 9];
            timeout(deadline(SOON), self.socket.read_exact(&mut head)).await??;
            let mut content = vec![0; u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize];
            self.socket.read_exact(&mut content).await?;
            ensure!(head[3] != GO_AWAY, "GOAWAY {}", content.escape_ascii());
            if head[3] == kind && head[5..] == stream.to_be_bytes() {
                return Ok(());
            }
        }
    }
}
