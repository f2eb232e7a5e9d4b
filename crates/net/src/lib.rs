//! Listening ports: sockets, TLS, and the limits on connections and bytes. Does not know what a request means.
//!
//! Begin with [`listen::serve`]. It accepts connections, reads a PROXY header, terminates TLS, and hands each HTTP/1 or
//! HTTP/2 request to a [`listen::App`]. All requests of a connection share its [`client_connection::Transport`].
//!
//! | modules | contents |
//! |---|---|
//! | `sockets` | [`sockets::Listener`] and [`sockets::Dialer`], which tests replace with a simulated network |
//! | `tls` | certificates of clients, members and commands, and their reload |
//! | `caller_address`, `proxy_faults` | the address of a caller behind trusted proxies; signs of a misconfigured proxy |
//! | `priority`, `priority_sockets` | tasks that must not wait behind clients, such as the traffic between members |
//! | `resolver` | resolves the host names of all outgoing calls |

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
