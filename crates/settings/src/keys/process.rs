//! The keys for the process: its log, threads and memory.

use jiff::tz::TimeZone;
use rollcall_core::Millis;
use rollcall_os::memory_use::MemoryLimit;
use rollcall_platform::log::timestamps::time_zone;

use crate::error::ValueError;
use crate::keys::topic::topic;
use crate::log_format::LogFormat;
use crate::values::{count, log_filter, memory, size, time};

topic! {
    "The process";
    log_level: String = value "info", "filter", log_filter,
        "error, warn, info, debug or trace. Modules may have levels of their own, as in `info,rollcall_peer=debug`. \
         `rollcall_server` stands for all crates but `core`, `distro`, `node`, `consensus` and `client`";
    log_format: LogFormat = value "text", "text or json", log_format,
        "form of the log, which is written to standard error";
    time_zone: TimeZone = value "UTC", "name", time_zone,
        "time zone of the times in the log, such as Europe/Berlin. All names are in the program. The path of a file such \
         as `/etc/localtime` is also possible";
    drain_time: Millis = value "3s", "time", time, "time in which a graceful shutdown sends the clients to other members";
    worker_threads: usize = optional "number of cores", "threads", count(1, 1024), "threads that run tasks";
    memory_limit: MemoryLimit = value "75%", "size or percent", memory,
        "memory that the process may use, as a size (at least 64MiB) or as a share of the memory of the machine or the \
         container. The node [refuses](#memory) new connections above 75 % of the limit, and writes above 85 %. 0 for no \
         limit";
    answer_budget: usize = value "64MiB", "size", size,
        "memory for encoded responses. With it a list is encoded only once per change";
    busy_after: Millis = value "2s", "time", time,
        "overload limit: the time that tasks wait before they run. When every task waits longer, the node refuses new \
         connections after 0.3 s, and after 2 s also registrations, subscriptions and queries. It never \
         refuses heartbeats, removals and health checks. 0s never refuses anything";
}

fn log_format(text: &str) -> Result<LogFormat, ValueError> {
    match text {
        "text" => Ok(LogFormat::Text),
        "json" => Ok(LogFormat::Json),
        _ => Err(ValueError::Neither(text.into(), "text", "json")),
    }
}
