//! Starts other programs, and sends them signals.

use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};

use crate::signals::Signal;

/// The editor of a user who names none.
pub const DEFAULT_EDITOR: &str = if cfg!(windows) { "notepad" } else { "vi" };

/// Lets the shell run a command line of the user, with `file` as one more argument, and waits for its end.
pub fn run_on_file(command_line: &str, file: &Path) -> io::Result<ExitStatus> {
    cfg_select! {
        unix => { Command::new("sh").args(["-c", &format!("{command_line} \"$0\"")]).arg(file).status() }
        windows => {
            // cmd drops the outer quotes. It replaces the variable once, so a `%` in the path stays.
            use std::os::windows::process::CommandExt;
            let line = format!(r#"/D /S /C "{command_line} "%EDITED_FILE%"""#);
            Command::new("cmd").raw_arg(line).env("EDITED_FILE", file).status()
        }
    }
}

/// What to start for a name that a user has typed. Windows itself tries only `.exe`, and its shells all endings of `PATHEXT`:
/// `npm` is `npm.cmd` there.
pub fn find_program(name: &OsStr) -> PathBuf {
    cfg_select! {
        unix => { name.into() }
        windows => { which::which(name).unwrap_or_else(|_| name.into()) }
    }
}

/// Starts a program in a process group of its own, which Ctrl-C in the terminal does not reach.
pub fn spawn_in_own_group(command: &mut tokio::process::Command) -> io::Result<tokio::process::Child> {
    cfg_select! {
        unix => { command.process_group(0).spawn() }
        windows => {
            const CREATE_NEW_PROCESS_GROUP: u32 = 0x200;
            command.creation_flags(CREATE_NEW_PROCESS_GROUP).spawn()
        }
    }
}

/// Sends a signal to a program of [`spawn_in_own_group`]. Those of keys go to its whole group, as from a terminal.
#[cfg(unix)]
pub fn send(process_id: u32, signal: Signal) -> io::Result<()> {
    use rustix::process::{self, Pid};
    let pid = i32::try_from(process_id).ok().and_then(Pid::from_raw);
    let (Some(pid), Some(sent)) = (pid, process::Signal::from_named_raw(signal.number())) else {
        return Err(io::ErrorKind::InvalidInput.into());
    };
    match signal {
        Signal::Interrupt | Signal::Quit => Ok(process::kill_process_group(pid, sent)?),
        _ => Ok(process::kill_process(pid, sent)?),
    }
}

/// Kills a program of [`spawn_in_own_group`] and its children. Windows has no signals to send.
#[cfg(windows)]
pub fn send(process_id: u32, _: Signal) -> io::Result<()> {
    let mut taskkill = Command::new("taskkill");
    taskkill.args(["/T", "/F", "/PID", &process_id.to_string()]);
    taskkill.output().map(drop)
}

/// The number of the signal that has ended a program, if one has.
pub fn ending_signal(status: ExitStatus) -> Option<i32> {
    cfg_select! {
        unix => { std::os::unix::process::ExitStatusExt::signal(&status) }
        windows => {
            let _ = status;
            None
        }
    }
}
