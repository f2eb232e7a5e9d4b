//! Receives and acknowledges the UDP pushes for subscribers over HTTP.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use serde::Deserialize;
use serde_json::json;
use tokio::net::UdpSocket;
use tokio::sync::mpsc;
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, warn};

use crate::error::{Error, Result};
use crate::machine::{Input, LinkId, Push, Topic};
use crate::transport::gzip;
use crate::transport::network::too_large;
use crate::wire::{ServiceInfo, parse};

const MAX_DATAGRAM_BYTES: usize = 64 << 10;
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Datagram {
    #[serde(rename = "type")]
    kind: String,
    /// The list, as JSON in a string.
    data: String,
    /// The key of the acknowledgement.
    last_ref_time: i64,
}

/// Opens a port for pushes. A list is believed only from the `trusted` address. From any other it prompts a poll.
pub(crate) async fn listen(
    local: IpAddr,
    trusted: Option<IpAddr>,
    limit: usize,
    id: LinkId,
    inputs: mpsc::Sender<Input>,
) -> Option<(SocketAddr, AbortOnDropHandle<()>)> {
    let bound = UdpSocket::bind((local, 0))
        .await
        .and_then(|socket| Ok((socket.local_addr()?, socket)));
    let (address, socket) = bound
        .inspect_err(|error| warn!(%error, "no port for UDP pushes; polling only"))
        .ok()?;
    let task = tokio::spawn(async move {
        let mut buffer = vec![0; MAX_DATAGRAM_BYTES];
        loop {
            let Ok((length, sender)) = socket.recv_from(&mut buffer).await else {
                // Some systems report here that an acknowledgement has not arrived.
                tokio::time::sleep(Duration::from_millis(10)).await;
                continue;
            };
            match decode(&buffer[..length], limit, trusted == Some(sender.ip())) {
                Ok((push, key)) => {
                    inputs.send(Input::Push(id, push)).await.ok();
                    let ack = json!({"type": "push-ack", "lastRefTime": key.to_string(), "data": ""});
                    socket.send_to(ack.to_string().as_bytes(), sender).await.ok();
                }
                Err(error) => debug!(%sender, %error, "ignoring a datagram"),
            }
        }
    });
    Some((address, AbortOnDropHandle::new(task)))
}

fn decode(bytes: &[u8], limit: usize, is_trusted: bool) -> Result<(Push, i64)> {
    let inflated;
    let json = if bytes.starts_with(&GZIP_MAGIC) {
        inflated = gzip::unpack(bytes, limit)?;
        &inflated[..]
    } else {
        bytes
    };
    if json.len() > limit {
        return Err(too_large(limit));
    }
    let datagram: Datagram = parse(json)?;
    let info: ServiceInfo = parse(datagram.data.as_bytes())?;
    let service = info
        .service()
        .filter(|_| matches!(datagram.kind.as_str(), "dom" | "service"));
    let service = service.ok_or_else(|| Error::bad_response("a datagram has no list of a service"))?;
    let push = if is_trusted {
        Push::List(service, info.into_listing())
    } else {
        Push::Changed(Topic::Service(service))
    };
    Ok((push, datagram.last_ref_time))
}
