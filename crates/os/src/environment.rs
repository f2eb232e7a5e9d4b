//! Who runs this process, and where: the user, the host name and the time zone.

use std::path::Path;

use jiff::tz::TimeZone;

/// The variable with the directory of the user.
pub const HOME_VARIABLE: &str = if cfg!(windows) { "USERPROFILE" } else { "HOME" };
/// The variable with the name of the user.
pub const USER_VARIABLE: &str = if cfg!(windows) { "USERNAME" } else { "USER" };

/// The number of the user with whose rights this process opens files. Windows has none.
pub fn user_id() -> Option<u32> {
    cfg_select! {
        unix => { Some(rustix::process::geteuid().as_raw()) }
        windows => { None }
    }
}

/// The name of this machine; empty if it is unknown.
pub fn host_name() -> String {
    cfg_select! {
        target_os = "linux" => {
            let name = std::fs::read_to_string("/proc/sys/kernel/hostname");
            name.unwrap_or_default().trim().to_owned()
        }
        unix => { rustix::system::uname().nodename().to_string_lossy().into_owned() }
        windows => { std::env::var("COMPUTERNAME").unwrap_or_default() }
    }
}

/// The file with the time zone of this machine, if there is one. It may be a broken link.
pub fn time_zone_file() -> Option<&'static str> {
    Some("/etc/localtime").filter(|file| cfg!(unix) && Path::new(file).symlink_metadata().is_ok())
}

/// The time zone of this machine, for a process without the variable `TZ`.
pub fn time_zone() -> Option<TimeZone> {
    match time_zone_file() {
        Some(file) => TimeZone::tzif("local", &std::fs::read(file).ok()?).ok(),
        None if cfg!(windows) => TimeZone::try_system().ok(),
        None => None,
    }
}
