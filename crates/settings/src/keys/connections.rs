//! The keys for the connections of clients.

use rollcall_core::Millis;

use crate::error::ValueError;
use crate::keys::topic::topic;
use crate::values::{count, number, positive_time, size, time};

topic! {
    "Connections";
    message_limit: usize = value "10MiB", "size", message_limit,
        "largest gRPC message and largest HTTP body from clients. In bytes not below `metadata_limit`";
    queue_length: usize = value "4096", "messages", count(16, 1 << 20),
        "messages that may wait for one connection, beside one for each of its subscriptions. With more, the node closes \
         the connection";
    detect_after: Millis = value "10s", "time", positive_time,
        "when a gRPC client is silent for this time, the node asks whether the client lives";
    drop_after: Millis = value "14s", "time", positive_time,
        "when a gRPC client is silent for this time, the node closes its connection. Above `detect_after`";
    newcomer_limit: usize = value "512", "connections", count(1, 1 << 20),
        "largest number of connections whose first request is incomplete. Up to eight times as many may have sent \
         nothing, or wait up to 2 s for a place. With more, the oldest ones are closed: of the address that has most. A \
         connection first gets 1 s for its request, if others can wait that long";
    connection_limit: usize = value "0", "connections", count(0, 1 << 24),
        "largest number of gRPC connections of clients. Further connections are refused. 0 for no limit";
    connection_limit_per_ip: usize = value "0", "connections", count(0, 1 << 24),
        "largest number of gRPC connections from one address, as the socket or a PROXY header shows it. Not above \
         `connection_limit`. 0 for no limit";
    balance_per_minute: u32 = value "10", "percent", balance_per_minute,
        "largest share of its gRPC connections that a member moves to other members in one minute, when it has more than \
         the average. At most 60; 0 switches balancing off";
    balance_after: Millis = value "60s", "time", positive_time,
        "balancing begins when connections have been uneven for this time";
    balance_calm: Millis = value "2m", "time", time,
        "balancing begins when for this time no member has started, stopped or changed its list";
    balance_rest: Millis = value "5m", "time", time,
        "a client that has connected, or was asked to move, is not moved again for this time";
}

fn message_limit(text: &str) -> Result<usize, ValueError> {
    size(text).and_then(|size| {
        if size >= 1024 {
            Ok(size)
        } else {
            Err(ValueError::OutOfBounds("at least 1KiB"))
        }
    })
}

fn balance_per_minute(text: &str) -> Result<u32, ValueError> {
    number(text, 0, 60).map(|n| n as u32)
}
