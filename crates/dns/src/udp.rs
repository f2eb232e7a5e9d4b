//! Serves queries over UDP on one thread of its own, with two system calls for each.
//!
//! So a flood takes at most one processor, and delays no task of the node. The only queue is that of the kernel.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use rollcall_core::Millis;
use rollcall_os::udp_socket::UdpSocket;
use rollcall_platform::clock::Clock;
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use crate::metrics::{Dropped, Transport};
use crate::query::MAX_QUERY;
use crate::responder::{Responder, Scratch};

/// Pause after a failure of the socket.
const FAILURE_BACKOFF: Duration = Duration::from_millis(100);
/// Longest time for which queries wait while the node starts. It is below the 5 s after which most clients ask again.
const START_TIMEOUT: Millis = Millis::secs(3);
/// Time between two looks at whether the node has its data.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Serves until `stop`, after which the socket must be interrupted.
pub(crate) fn serve(socket: &UdpSocket, responder: &Responder, clock: &Clock, stop: &CancellationToken) {
    // nginx, dnsmasq and CoreDNS pass SERVFAIL on instead of asking another node. A late answer serves them better.
    let deadline = clock.now().mono + START_TIMEOUT;
    while !responder.node().is_complete() && clock.now().mono <= deadline && !stop.is_cancelled() {
        std::thread::sleep(POLL_INTERVAL);
    }
    let (mut buffer, mut scratch) = (vec![0; MAX_QUERY], Scratch::default());
    loop {
        let received = socket.receive(&mut buffer);
        if stop.is_cancelled() {
            return;
        }
        let (n_bytes, route) = match received {
            Ok(Some(received)) => received,
            Ok(None) => continue,
            Err(error) => {
                warn!(%error, "cannot receive a DNS query");
                std::thread::sleep(FAILURE_BACKOFF);
                continue;
            }
        };
        let source = (route.remote.ip(), Transport::Udp);
        // A panic costs only its query. The next one replaces all that is in the scratch memory.
        let sent = catch_unwind(AssertUnwindSafe(|| {
            let response = responder.respond(&buffer[..n_bytes], source, clock.now(), &mut scratch);
            response.map_or(Ok(0), |response| socket.send(response, route))
        }));
        if let Ok(Err(error)) = &sent {
            debug!(%error, remote = %route.remote, "cannot send a DNS response");
        }
        if !matches!(sent, Ok(Ok(_))) {
            responder.metrics.note_dropped(Dropped::Failed);
        }
    }
}
