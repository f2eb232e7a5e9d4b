//! Receives signals, for a node and for commands that run until a signal ends them. On Windows, events of the console
//! stand for them.

use std::io;
use std::task::{Context, Poll};

/// A signal that the program handles.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Signal {
    /// The terminal was closed.
    Hangup,
    /// Ctrl-C.
    Interrupt,
    /// Ctrl-\ on Unix.
    Quit,
    /// A request to end. On Windows it is Ctrl-Break.
    Terminate,
    /// For the receiver to define.
    User1,
    /// For the receiver to define.
    User2,
}

impl Signal {
    /// Its name on Unix.
    pub fn name(self) -> &'static str {
        match self {
            Signal::Hangup => "SIGHUP",
            Signal::Interrupt => "SIGINT",
            Signal::Quit => "SIGQUIT",
            Signal::Terminate => "SIGTERM",
            Signal::User1 => "SIGUSR1",
            Signal::User2 => "SIGUSR2",
        }
    }

    /// Its number on this system. Windows has those of Linux.
    pub fn number(self) -> i32 {
        let (user1, user2) = cfg_select! {
            unix => (rustix::process::Signal::USR1.as_raw(), rustix::process::Signal::USR2.as_raw()),
            windows => (10, 12),
        };
        // POSIX fixes the other numbers.
        match self {
            Signal::Hangup => 1,
            Signal::Interrupt => 2,
            Signal::Quit => 3,
            Signal::Terminate => 15,
            Signal::User1 => user1,
            Signal::User2 => user2,
        }
    }
}

/// Polls for one signal.
type Listener = Box<dyn FnMut(&mut Context<'_>) -> Poll<Option<()>> + Send + Sync>;

/// Listeners for some signals.
pub struct Signals(Vec<(Signal, Listener)>);

impl Signals {
    /// Listens for `SIGTERM` and `SIGINT`, from now on, and for `SIGHUP` unless the process was started to ignore it, as
    /// with `nohup`.
    ///
    /// # Errors
    /// The error of the operating system.
    pub fn listen() -> io::Result<Self> {
        // Check this before listening, because a listener changes it.
        let signals: &[Signal] = match ignores_hangup() {
            true => &[Signal::Terminate, Signal::Interrupt],
            false => &[Signal::Terminate, Signal::Interrupt, Signal::Hangup],
        };
        Signals(Vec::new()).and(signals)
    }

    /// Listens for further signals.
    ///
    /// # Errors
    /// The error of the operating system.
    pub fn and(mut self, signals: &[Signal]) -> io::Result<Self> {
        for &signal in signals {
            self.0.push((signal, listener(signal)?));
        }
        Ok(self)
    }

    /// Completes when one of the signals arrives. Cancel safe.
    pub async fn received(&mut self) -> Signal {
        std::future::poll_fn(|context| {
            let mut all = self.0.iter_mut();
            let signal = all.find_map(|(signal, poll)| poll(context).is_ready().then_some(*signal));
            signal.map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }
}

#[cfg(unix)]
fn listener(signal: Signal) -> io::Result<Listener> {
    let mut stream = tokio::signal::unix::signal(signal.number().into())?;
    Ok(Box::new(move |context| stream.poll_recv(context)))
}

#[cfg(windows)]
fn listener(signal: Signal) -> io::Result<Listener> {
    use tokio::signal::windows::{ctrl_break, ctrl_c, ctrl_close};
    Ok(match signal {
        Signal::Hangup => {
            let mut stream = ctrl_close()?;
            Box::new(move |context| stream.poll_recv(context))
        }
        Signal::Interrupt => {
            let mut stream = ctrl_c()?;
            Box::new(move |context| stream.poll_recv(context))
        }
        Signal::Terminate => {
            let mut stream = ctrl_break()?;
            Box::new(move |context| stream.poll_recv(context))
        }
        Signal::Quit | Signal::User1 | Signal::User2 => Box::new(|_| Poll::Pending),
    })
}

/// True when the process was started with `SIGHUP` ignored. False if the system does not say.
fn ignores_hangup() -> bool {
    cfg!(unix)
        && match std::fs::read_to_string("/proc/self/status") {
            Ok(status) => has_hangup_ignored(&status),
            Err(_) => survives_hangup(&mut std::process::Command::new("sh")),
        }
}

/// Reads the mask of ignored signals from `/proc/self/status`. Its lowest bit is `SIGHUP`.
fn has_hangup_ignored(status: &str) -> bool {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    mask.is_some_and(|mask| mask & 1 == 1)
}

/// A child inherits ignored signals, so a shell that sends itself one can tell. `sigaction` would need unsafe code.
fn survives_hangup(shell: &mut std::process::Command) -> bool {
    let ended = shell.args(["-c", "kill -HUP $$"]).output();
    ended.is_ok_and(|ended| ended.status.success())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whether_a_hangup_is_ignored_is_the_lowest_bit() {
        for (line, is_ignored) in [
            ("SigIgn:\t0000000000000001\n", true),
            ("SigIgn:\t0000000000001001\n", true),
            ("SigIgn:\t0000000000001000\n", false),
            ("SigBlk:\t0000000000000001\n", false),
            ("SigIgn:\tnothing\n", false),
        ] {
            let status = format!("Name:\trollcall\n{line}SigCgt:\t0000000000000001\n");
            assert_eq!(has_hangup_ignored(&status), is_ignored, "{line}");
        }
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_shell_survives_a_hangup_only_if_that_is_ignored() {
        for (flag, survives) in [("--ignore-signal=HUP", true), ("--default-signal=HUP", false)] {
            let mut shell = std::process::Command::new("env");
            assert_eq!(survives_hangup(shell.args([flag, "sh"])), survives, "{flag}");
        }
    }
}
