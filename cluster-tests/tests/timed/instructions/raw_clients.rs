//! Clients that send each request with one write. A library may split a request, and the work of the node with it.

use std::net::SocketAddr;

use anyhow::{Context, Result, bail, ensure};
use cluster_tests::connection::payload;
use cluster_tests::gzip;
use cluster_tests::http2_frames::{PREFACE, frame};
use cluster_tests::node::READY_WITHIN;
use prost::Message;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const SETTINGS: u8 = 4;
const WINDOW_UPDATE: u8 = 8;
const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;
/// Largest frame, in bytes.
const FRAME: usize = 16 << 10;
/// The stream of the set-up and the pushes.
const BI_STREAM: u32 = 1;

// Headers in HPACK: `POST`, `http`, the path, the authority, `content-type` and `te`.
const OF_STREAM: &[u8] =
    b"\x83\x86\x04\x20/BiRequestStream/requestBiStream\x01\x01a\x0f\x10\x10application/grpc";
const OF_FIRST_CALL: &[u8] =
    b"\x83\x86\x44\x10/Request/request\x41\x01a\x5f\x10application/grpc\x40\x02te\x08trailers";
const OF_LATER_CALLS: &[u8] = b"\x83\x86\xc1\xc0\xbf\xbe";
/// `grpc-accept-encoding: gzip`, without an entry in the table.
const WITH_GZIP: &[u8] = b"\x00\x14grpc-accept-encoding\x04gzip";
/// The same with an entry, which then comes before the four of the other headers.
const FIRST_WITH_GZIP: &[u8] = b"\x40\x14grpc-accept-encoding\x04gzip";
const OF_LATER_CALLS_WITH_GZIP: &[u8] = b"\x83\x86\xc2\xc1\xc0\xbf\xbe";

/// The envelope in a frame of gRPC, as a text.
fn text_of(frame: &[u8]) -> Result<String> {
    Ok(match frame {
        [1, _, _, _, _, member @ ..] => String::from_utf8_lossy(&gzip::unpack(member)?).into_owned(),
        _ => String::from_utf8_lossy(frame).into_owned(),
    })
}

async fn connect(address: SocketAddr) -> Result<BufReader<TcpStream>> {
    let socket = TcpStream::connect(address).await?;
    socket.set_nodelay(true)?;
    Ok(BufReader::new(socket))
}

/// A gRPC client that is set up.
pub(super) struct Grpc {
    socket: BufReader<TcpStream>,
    token: Option<String>,
    takes_gzip: bool,
    /// The stream of the last call.
    stream: u32,
    response: Vec<u8>,
    /// Unread bytes of [`BI_STREAM`].
    pushed: Vec<u8>,
}

impl Grpc {
    pub(super) async fn connect(
        address: SocketAddr,
        token: Option<String>,
        takes_gzip: bool,
    ) -> Result<Self> {
        let mut client = Grpc {
            socket: connect(address).await?,
            token,
            takes_gzip,
            stream: BI_STREAM,
            response: Vec::new(),
            pushed: Vec::new(),
        };
        let labels = json!({"source": "sdk", "module": "naming"});
        let setup = json!({"clientVersion": "Nacos-Java-Client:v2.4.3", "labels": labels});
        let window = (1u32 << 30).to_be_bytes();
        let start = [
            PREFACE.to_vec(),
            frame(SETTINGS, 0, 0, &[&[0, 4][..], &window].concat()),
            frame(WINDOW_UPDATE, 0, 0, &window),
            frame(
                HEADERS,
                END_HEADERS,
                BI_STREAM,
                &[OF_STREAM, if takes_gzip { WITH_GZIP } else { b"" }].concat(),
            ),
            frame(
                DATA,
                0,
                BI_STREAM,
                &client.message("ConnectionSetupRequest", &setup),
            ),
        ];
        client.socket.write_all(&start.concat()).await?;
        // A request waits only for a moment until the set-up is done.
        let set_up = async { while client.call("HealthCheckRequest", &json!({})).await.is_err() {} };
        timeout(READY_WITHIN, set_up).await.context("no set-up")?;
        Ok(client)
    }

    fn message(&self, kind: &str, body: &Value) -> Vec<u8> {
        let mut payload = payload(kind, body);
        if let (Some(token), Some(metadata)) = (&self.token, &mut payload.metadata) {
            metadata.headers.insert("accessToken".into(), token.clone());
        }
        let bytes = payload.encode_to_vec();
        [&[0][..], &(bytes.len() as u32).to_be_bytes(), &bytes].concat()
    }

    /// Reads one frame. Returns true when it ends the response to the last call.
    async fn read(&mut self) -> Result<bool> {
        let mut head = [0; 9];
        timeout(READY_WITHIN, self.socket.read_exact(&mut head)).await??;
        let [a, b, c, kind, flags, stream @ ..] = head;
        let mut content = vec![0; u32::from_be_bytes([0, a, b, c]) as usize];
        self.socket.read_exact(&mut content).await?;
        match (kind, u32::from_be_bytes(stream)) {
            (DATA, BI_STREAM) => self.pushed.extend(content),
            (DATA, _) => self.response.extend(content),
            (HEADERS, stream) => return Ok(stream == self.stream && flags & END_STREAM != 0),
            (SETTINGS, _) if flags != ACK => self.socket.write_all(&frame(SETTINGS, ACK, 0, &[])).await?,
            (SETTINGS | WINDOW_UPDATE, _) => {}
            _ => bail!("a frame of type {kind}: {content:?}"),
        }
        Ok(false)
    }

    /// Sends a request that must succeed. Returns the envelope of the response as a text.
    pub(super) async fn call(&mut self, kind: &str, body: &Value) -> Result<String> {
        let headers = match (self.stream, self.takes_gzip) {
            (BI_STREAM, false) => OF_FIRST_CALL,
            (BI_STREAM, true) => &[OF_FIRST_CALL, FIRST_WITH_GZIP].concat(),
            (_, false) => OF_LATER_CALLS,
            (_, true) => OF_LATER_CALLS_WITH_GZIP,
        };
        self.stream += 2;
        let mut request = frame(HEADERS, END_HEADERS, self.stream, headers);
        let message = self.message(kind, body);
        let mut parts = message.chunks(FRAME).peekable();
        while let Some(part) = parts.next() {
            let flags = if parts.peek().is_none() { END_STREAM } else { 0 };
            request.extend(frame(DATA, flags, self.stream, part));
        }
        self.socket.write_all(&request).await?;
        while !self.read().await? {}
        let response = text_of(&std::mem::take(&mut self.response))?;
        ensure!(response.contains("\"resultCode\":200"), "{kind}: {response}");
        Ok(response)
    }

    /// Acknowledges the messages of the node up to the one that has `wanted`, and returns its envelope as a text.
    pub(super) async fn take_push(&mut self, wanted: &str) -> Result<String> {
        loop {
            let length = |prefix: &[u8; 5]| {
                5 + u32::from_be_bytes([prefix[1], prefix[2], prefix[3], prefix[4]]) as usize
            };
            let Some(end) = self
                .pushed
                .first_chunk()
                .map(length)
                .filter(|end| *end <= self.pushed.len())
            else {
                self.read().await?;
                continue;
            };
            let message = text_of(self.pushed.drain(..end).as_slice())?;
            let id = message
                .split("\"requestId\":\"")
                .nth(1)
                .and_then(|rest| rest.split('"').next());
            let ack = self.message(
                "NotifySubscriberResponse",
                &json!({"resultCode": 200, "requestId": id}),
            );
            self.socket.write_all(&frame(DATA, 0, BI_STREAM, &ack)).await?;
            if message.contains(wanted) {
                return Ok(message);
            }
        }
    }
}

/// An HTTP/1.1 client with the headers of the official one.
pub(super) struct Http1 {
    socket: BufReader<TcpStream>,
    headers: String,
}

impl Http1 {
    pub(super) async fn connect(
        address: SocketAddr,
        token: Option<String>,
        takes_gzip: bool,
    ) -> Result<Self> {
        const VERSION: &str = "Nacos-Java-Client:v1.4.7";
        let token = token
            .map(|token| format!("accessToken: {token}\r\n"))
            .unwrap_or_default();
        let accepted = if takes_gzip {
            "Accept-Encoding: gzip,deflate,sdch\r\n"
        } else {
            ""
        };
        let headers = format!(
            "Host: 127.0.0.1:8848\r\nUser-Agent: {VERSION}\r\nClient-Version: {VERSION}\r\nAccept: */*\r\n{token}\
             {accepted}Content-Type: application/x-www-form-urlencoded\r\n"
        );
        let socket = connect(address).await?;
        Ok(Http1 { socket, headers })
    }

    /// Sends a request that must succeed, such as `GET /path`. Returns the body of the response.
    pub(super) async fn call(&mut self, request: &str, form: &str) -> Result<String> {
        let text = format!(
            "{request} HTTP/1.1\r\n{}Content-Length: {}\r\n\r\n{form}",
            self.headers,
            form.len()
        );
        self.socket.write_all(text.as_bytes()).await?;
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            ensure!(
                timeout(READY_WITHIN, self.socket.read_line(&mut head)).await?? > 0,
                "closed after {head:?}"
            );
        }
        let length = head
            .lines()
            .find_map(|line| line.strip_prefix("content-length: "));
        let mut body = vec![0; length.context("no length")?.parse()?];
        self.socket.read_exact(&mut body).await?;
        let body = String::from_utf8(body)?;
        ensure!(head.starts_with("HTTP/1.1 200"), "{request}: {head}{body}");
        Ok(body)
    }
}
