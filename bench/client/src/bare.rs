//! The child process that does the least that a subscriber can do. It parses nothing and builds no list: it searches the
//! bytes of each push for the number of the change, and acknowledges the push.

use std::net::SocketAddr;

use anyhow::{Context, Result};
use bytes::{Buf, Bytes, BytesMut};
use h2::client::{ResponseFuture, SendRequest};
use h2::{RecvStream, SendStream};
use tokio::net::TcpStream;

use crate::consumer::{Reporter, SETTLE};
use crate::{CHANGE, N_SERVICES, service};

/// A field of protobuf with a length below 16,384.
fn field(number: u8, value: &[u8]) -> Vec<u8> {
    let length = [value.len() as u8 | 0x80, (value.len() >> 7) as u8];
    [&[number << 3 | 2][..], &length, value].concat()
}

fn message(kind: &str, json: &str) -> Bytes {
    let metadata = field(2, &field(3, kind.as_bytes()));
    let payload = [metadata, field(3, &field(2, json.as_bytes()))].concat();
    [&[0][..], &(payload.len() as u32).to_be_bytes(), &payload]
        .concat()
        .into()
}

async fn post(sender: &SendRequest<Bytes>, path: &str) -> Result<(ResponseFuture, SendStream<Bytes>)> {
    let head = http::Request::post(format!("http://node{path}")).header("content-type", "application/grpc");
    Ok(sender
        .clone()
        .ready()
        .await?
        .send_request(head.body(())?, false)?)
}

async fn next_chunk(body: &mut RecvStream) -> Result<Option<Bytes>> {
    let chunk = body.data().await.transpose()?;
    body.flow_control()
        .release_capacity(chunk.as_ref().map_or(0, Bytes::len))?;
    Ok(chunk)
}

/// Returns whether the response reports success.
async fn call(sender: &SendRequest<Bytes>, kind: &str, json: &str) -> Result<bool> {
    let (response, mut request) = post(sender, "/Request/request").await?;
    request.send_data(message(kind, json), true)?;
    let (mut body, mut bytes) = (response.await?.into_body(), Vec::new());
    while let Some(chunk) = next_chunk(&mut body).await? {
        bytes.extend(chunk);
    }
    Ok(String::from_utf8_lossy(&bytes).contains(r#""resultCode":200"#))
}

/// The string after `start`.
fn string_after<'a>(json: &'a str, start: &str) -> Option<&'a str> {
    json.split_once(start)?.1.split('"').next()
}

async fn read_pushes(response: ResponseFuture, mut acks: SendStream<Bytes>, change: u64) -> Result<()> {
    let (mut body, mut buffer) = (response.await?.into_body(), BytesMut::new());
    let start = format!(r#""{CHANGE}":""#);
    while let Some(chunk) = next_chunk(&mut body).await? {
        buffer.extend_from_slice(&chunk);
        while let Some(length) = buffer.get(1..5).map(|mut length| 5 + length.get_u32() as usize)
            && buffer.len() >= length
        {
            let push = buffer.split_to(length);
            let at = push
                .windows(2)
                .position(|pair| pair == b"{\"")
                .context("no JSON")?;
            let json = std::str::from_utf8(&push[at..])?;
            // The node pushes each change once.
            Reporter(change.into()).report(string_after(json, &start));
            if let Some(id) = string_after(json, r#""requestId":""#) {
                let ack = format!(r#"{{"resultCode":200,"success":true,"requestId":"{id}"}}"#);
                acks.send_data(message("NotifySubscriberResponse", &ack), false)?;
            }
        }
    }
    Ok(())
}

pub async fn run(server: SocketAddr, change: u64) -> Result<()> {
    let socket = TcpStream::connect((server.ip(), server.port() + 1000)).await?;
    socket.set_nodelay(true)?;
    let mut builder = h2::client::Builder::new();
    builder
        .initial_window_size(2 << 20)
        .initial_connection_window_size(5 << 20);
    let (sender, connection) = builder.handshake(socket).await?;
    tokio::spawn(connection);
    let (response, mut acks) = post(&sender, "/BiRequestStream/requestBiStream").await?;
    let setup = r#"{"clientVersion":"bare","labels":{"source":"sdk","module":"naming"}}"#;
    acks.send_data(message("ConnectionSetupRequest", setup), false)?;
    let pushes = tokio::spawn(read_pushes(response, acks, change));
    for name in (0..N_SERVICES).map(service) {
        let json = format!(
            r#"{{"namespace":"public","groupName":"DEFAULT_GROUP","serviceName":"{name}","subscribe":true}}"#
        );
        // The first one may overtake the setup.
        while !call(&sender, "SubscribeServiceRequest", &json).await? {
            tokio::time::sleep(SETTLE / 100).await;
        }
    }
    tokio::time::sleep(SETTLE).await;
    println!("NaN NaN NaN");
    // A node closes a connection that stays silent.
    tokio::spawn(async move {
        while call(&sender, "HealthCheckRequest", "{}").await.is_ok() {
            tokio::time::sleep(SETTLE).await;
        }
    });
    pushes.await?.ok();
    Ok(())
}
