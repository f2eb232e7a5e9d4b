//! Tells a caller why its connection is refused before any request is read.

use std::io;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};

use crate::sockets::Dialed;

/// Largest number of bytes that are read from a refused connection.
const REFUSED_BYTES: u64 = 64 << 10;
const HEAD: &str =
    "HTTP/1.1 400 Bad Request\r\nconnection: close\r\ncontent-type: text/plain;charset=UTF-8\r\n\r\n";

/// Responds with 400 and the reason. It needs a time limit.
pub(crate) async fn refuse(mut stream: Dialed, reason: &str) -> io::Result<u64> {
    stream.write_all(format!("{HEAD}{reason}\n").as_bytes()).await?;
    stream.shutdown().await?;
    discard_rest(stream, REFUSED_BYTES).await
}

/// Reads what a refused caller still sends. The kernel resets a connection that is closed with unread bytes, and the caller may
/// then lose the answer.
pub(crate) async fn discard_rest(stream: impl AsyncRead + Unpin, max_bytes: u64) -> io::Result<u64> {
    tokio::io::copy(&mut stream.take(max_bytes), &mut tokio::io::sink()).await
}
