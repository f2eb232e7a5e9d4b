//! Receives signals, for a node and for commands that run until a signal ends them.

use std::io;
use std::task::Poll;

use tokio::signal::unix::{Signal, SignalKind, signal};

/// Listeners for some signals.
#[derive(Debug)]
pub struct Signals(Vec<(SignalKind, Signal)>);

impl Signals {
    /// Listens for `SIGTERM` and `SIGINT`, from now on, and for `SIGHUP` unless the process was started to ignore it, as
    /// with `nohup`.
    ///
    /// # Errors
    /// The error of the operating system.
    pub fn listen() -> io::Result<Self> {
        // Check this before listening, because a listener changes it.
        let hangup = (!ignores_hangup()).then(SignalKind::hangup);
        Signals(Vec::new()).and(
            [SignalKind::terminate(), SignalKind::interrupt()]
                .into_iter()
                .chain(hangup),
        )
    }

    /// Listens for further signals.
    pub(crate) fn and(mut self, kinds: impl IntoIterator<Item = SignalKind>) -> io::Result<Self> {
        for kind in kinds {
            self.0.push((kind, signal(kind)?));
        }
        Ok(self)
    }

    /// Completes when one of the signals arrives. Cancel safe.
    pub async fn received(&mut self) -> SignalKind {
        std::future::poll_fn(|context| {
            let mut all = self.0.iter_mut();
            let kind = all.find_map(|(kind, signal)| signal.poll_recv(context).is_ready().then_some(*kind));
            kind.map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }
}

/// True when the process was started with `SIGHUP` ignored. False if the system does not say.
fn ignores_hangup() -> bool {
    std::fs::read_to_string("/proc/self/status").is_ok_and(|status| has_hangup_ignored(&status))
}

/// Reads the mask of ignored signals from `/proc/self/status`. Its lowest bit is `SIGHUP`.
fn has_hangup_ignored(status: &str) -> bool {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    mask.is_some_and(|mask| mask & 1 == 1)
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
}
