//! Listening ports: sockets, TLS, and the limits on connections and bytes. Also the resolver of outgoing calls.

mod bad_request;
pub mod caller_address;
pub mod client_connection;
pub mod listen;
pub mod log_pause;
pub mod priority;
pub mod priority_sockets;
pub mod proxy_faults;
pub mod resolver;
pub mod sockets;
pub mod tls;
