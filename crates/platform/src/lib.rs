//! What every part of the program needs from the machine: clocks, files, the log, metrics and supervised tasks.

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
