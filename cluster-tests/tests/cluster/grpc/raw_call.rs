//! One call of gRPC with any path and any bytes.

use std::io::Write;
use std::net::SocketAddr;

use anyhow::{Context, Result, ensure};
use bytes::{Buf, Bytes, BytesMut};
use cluster_tests::cluster::SOON;
use cluster_tests::speed::deadline;
use flate2::Compression;
use flate2::write::GzEncoder;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tonic::Status;

pub(super) const UNARY: &str = "/Request/request";
pub(super) const STREAM: &str = "/BiRequestStream/requestBiStream";

/// A message in its frame.
pub(super) fn framed(message: &[u8]) -> Vec<u8> {
    let length = u32::try_from(message.len()).unwrap_or(u32::MAX);
    [&[0][..], &length.to_be_bytes(), message].concat()
}

/// A compressed message in its frame: `part`, so many times.
pub(super) fn compressed(part: &[u8], n_times: usize) -> Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(part)?;
    Ok([&[1], &framed(&encoder.finish()?.repeat(n_times))[1..]].concat())
}

/// The response to a call.
pub(super) struct RawCall {
    body: Incoming,
    unread: BytesMut,
    status: Option<Status>,
}

impl RawCall {
    /// Sends `body` over a new connection. The call names gzip if its first message is compressed.
    pub(super) async fn send(address: SocketAddr, path: &str, body: Vec<u8>) -> Result<Self> {
        let socket = TokioIo::new(TcpStream::connect(address).await?);
        let (mut sender, connection) =
            hyper::client::conn::http2::handshake(TokioExecutor::new(), socket).await?;
        tokio::spawn(connection);
        let mut request =
            http::Request::post(format!("http://{address}{path}")).header("content-type", "application/grpc");
        if body.first() == Some(&1) {
            request = request.header("grpc-encoding", "gzip");
        }
        let request = request.body(Full::new(Bytes::from(body)))?;
        let (head, body) = timeout(deadline(SOON), sender.send_request(request))
            .await??
            .into_parts();
        ensure!(head.status == 200, "{path}: {}", head.status);
        let (unread, status) = (BytesMut::new(), Status::from_header_map(&head.headers));
        Ok(RawCall { body, unread, status })
    }

    /// The next message; `None` after the last one.
    pub(super) async fn message(&mut self) -> Result<Option<Bytes>> {
        loop {
            let length = self.unread.get(1..5).map(|mut length| length.get_u32() as usize);
            if let Some(length) = length.filter(|length| self.unread.len() >= 5 + length) {
                return Ok(Some(self.unread.split_to(5 + length).freeze().slice(5..)));
            }
            if self.status.is_some() {
                return Ok(None);
            }
            let frame = timeout(deadline(SOON), self.body.frame())
                .await?
                .context("no status")??;
            self.unread.extend(frame.data_ref().into_iter().flatten());
            self.status = frame.trailers_ref().and_then(Status::from_header_map);
        }
    }

    /// The status at the end of the call.
    pub(super) async fn status(mut self) -> Result<Status> {
        while self.message().await?.is_some() {}
        self.status.context("no status")
    }
}
