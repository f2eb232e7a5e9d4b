//! What every part of the program needs from the machine: clocks, files, the log, metrics and supervised tasks. Knows
//! neither settings nor protocols. Calls that differ between operating systems are in `rollcall_os`.
//!
//! Three types run through the whole server. [`clock::Clock`] is the source of time, which tests can simulate.
//! [`supervision::Supervisor`] reports the loss of an essential task, so that the process exits. [`metrics::Sources`]
//! collects the metrics of all parts.
//!
//! | modules | contents |
//! |---|---|
//! | `files` | writes private files, and replaces files atomically |
//! | `log`, `printable` | log levels and timestamps; escapes the text of clients for the log and for terminals |
//! | `destinations`, `ip_network` | SSRF protection for health checks and webhooks; networks in CIDR notation |
//! | `work_limit`, `address_queues`, `wakeup` | limits on concurrent work, fair queues for callers, and waking a thread |

pub mod address_queues;
pub mod clock;
pub mod destinations;
pub mod files;
pub mod ip_network;
pub mod log;
pub mod metrics;
pub mod opaque_arc;
pub mod printable;
pub mod root_cause;
pub mod supervision;
pub mod wakeup;
pub mod work_limit;
