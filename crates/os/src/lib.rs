//! All calls that differ between Linux, macOS and Windows, and threads for blocking work.
//!
//! Each item exists on each system, so callers need no `cfg`. Linux gets every guarantee. Where another system does less,
//! the item says so, and so does docs/reference/platforms.md. Callers log; this crate does not.

pub mod blocking_work;
pub mod child_process;
pub mod environment;
pub mod files;
pub mod host_names;
pub mod machine_load;
pub mod memory_use;
pub mod mounts;
pub mod name_servers;
pub mod service_manager;
pub mod signals;
pub mod sockets;
pub mod terminal;
pub mod udp_socket;
