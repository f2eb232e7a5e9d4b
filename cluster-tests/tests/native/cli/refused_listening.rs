//! `config watch` at a Nacos server, for a user who may read a configuration but not listen to its namespace.

use anyhow::Result;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use super::shell::Shell;

/// Responds to one request.
async fn serve(stream: TcpStream) -> Result<()> {
    let (mut stream, mut head) = (BufReader::new(stream), String::new());
    while !head.ends_with("\r\n\r\n") && stream.read_line(&mut head).await? > 0 {}
    let status = match head {
        _ if head.contains("/listener") || head.contains("/operator/") => 403,
        _ if head.contains("/cs/configs") => 200,
        _ => 404,
    };
    let response = format!("HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: 5\r\n\r\nhello");
    stream.write_all(response.as_bytes()).await?;
    // To close with an unread body would reset the connection.
    tokio::io::copy(&mut stream, &mut tokio::io::sink()).await?;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_watch_says_that_it_may_not_listen() -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let line = format!("rollcall config watch a --http --node {}", listener.local_addr()?);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream));
        }
    });
    let shell = Shell::new()?;
    let watch = shell.start(&line)?;
    watch.prints("hello").await?;
    watch.prints("the server refuses listening").await
}
