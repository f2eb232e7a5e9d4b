//! The protocol of systemd, in which a service reports its state. Other systems than Linux have no service manager here.

use std::time::Duration;
use std::{fmt, io};

/// What a service can report.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Notice {
    /// It has started.
    Ready,
    /// It ends.
    Stopping,
    /// It lives.
    Watchdog,
    /// Its start may take this much longer.
    ExtendTimeout(Duration),
    /// A line for `systemctl status`.
    Status(&'static str),
}

/// The form in the protocol.
impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::Ready => f.write_str("READY=1"),
            Notice::Stopping => f.write_str("STOPPING=1"),
            Notice::Watchdog => f.write_str("WATCHDOG=1"),
            Notice::ExtendTimeout(time) => write!(f, "EXTEND_TIMEOUT_USEC={}", time.as_micros()),
            Notice::Status(text) => write!(f, "STATUS={text}"),
        }
    }
}

/// True when a service manager wants reports.
pub fn wants_reports() -> bool {
    cfg!(target_os = "linux") && std::env::var_os("NOTIFY_SOCKET").is_some()
}

/// Time after which the service manager kills a silent process, if it does so at all.
pub fn watchdog() -> Option<Duration> {
    cfg_select! {
        target_os = "linux" => { sd_notify::watchdog_enabled() }
        _ => { None }
    }
}

/// Sends the notices in one datagram. Waits while the service manager is busy.
pub fn notify(notices: &[Notice]) -> io::Result<()> {
    cfg_select! {
        target_os = "linux" => {
            let lines: Vec<String> = notices.iter().map(Notice::to_string).collect();
            sd_notify::notify(&[sd_notify::NotifyState::Custom(&lines.join("\n"))])
        }
        _ => {
            let _ = notices;
            Ok(())
        }
    }
}
