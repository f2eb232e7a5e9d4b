//! Tells the service manager (systemd) when the node serves, that it lives, and when it ends.
//!
//! The service manager kills and restarts a process that it hears nothing of for the time of its watchdog. So this says
//! that the node lives only while the node is ticked. It does the same to a process whose start takes too long, and the next one would
//! load its data from the beginning. So a node that is ticked asks for more time until it serves.

use std::time::Duration;
use std::{io, thread};

use rollcall_core::Millis;
use rollcall_os::service_manager::{self, Notice};
use rollcall_platform::supervision::SUPERVISOR;
use rollcall_runtime::executor::Executor;
use tokio_util::sync::CancellationToken;
use tracing::warn;

/// Time between two looks at the node.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Time between two requests for a longer start.
const EXTENSION_INTERVAL: Millis = Millis::secs(1);
/// The time that each asks for. A node that hangs in its start is restarted after it.
const EXTENSION: Duration = Duration::from_mins(3);

/// What the service manager can know of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    Loading,
    Serving,
    Leaving,
}

/// What has been told, and when.
struct Reports {
    /// Time after which the service manager kills a silent process, if it does so at all.
    watchdog: Option<Millis>,
    phase: Option<Phase>,
    lived: Option<Millis>,
    /// The tick for which the start was last extended; `None` once the start is over.
    extended: Option<Millis>,
}

/// Reports until `stop`. Does nothing when no service manager wants reports.
pub fn report(exec: Executor, stop: CancellationToken) {
    if !service_manager::wants_reports() {
        return;
    }
    let watchdog = service_manager::watchdog().map(|time| Millis(time.as_millis() as u64));
    let mut reports = Reports::new(watchdog);
    // A separate thread, because sending waits when the service manager is busy.
    let reporting = move || {
        while !stop.is_cancelled() {
            let node = exec.node();
            let phase = match (node.is_leaving(), node.is_ready()) {
                (true, _) => Phase::Leaving,
                (false, true) => Phase::Serving,
                (false, false) => Phase::Loading,
            };
            if let Err(error) = reports.send(phase, exec.now().mono, node.last_tick()) {
                warn!(%error, "cannot reach the service manager (NOTIFY_SOCKET)");
            }
            thread::sleep(POLL_INTERVAL);
        }
    };
    thread::spawn(|| SUPERVISOR.blocking_job("the service manager", reporting));
}

impl Reports {
    fn new(watchdog: Option<Millis>) -> Self {
        Reports {
            watchdog,
            phase: None,
            lived: None,
            extended: Some(Millis(0)),
        }
    }

    fn send(&mut self, phase: Phase, now: Millis, last_tick: Millis) -> io::Result<()> {
        match self.due(phase, now, last_tick) {
            due if due.is_empty() => Ok(()),
            due => service_manager::notify(&due),
        }
    }

    /// What the service manager must hear now.
    fn due(&mut self, phase: Phase, now: Millis, last_tick: Millis) -> Vec<Notice> {
        let mut due = Vec::new();
        if self.phase != Some(phase) {
            self.phase = Some(phase);
            due.extend(match phase {
                Phase::Loading => vec![Notice::Status("loading the data of the other members")],
                Phase::Serving => vec![Notice::Ready, Notice::Status("serving")],
                Phase::Leaving => vec![
                    Notice::Stopping,
                    Notice::Status("sending the clients to other members"),
                ],
            });
        }
        self.extended = self.extended.filter(|_| phase == Phase::Loading);
        if self
            .extended
            .is_some_and(|at| last_tick.since(at) >= EXTENSION_INTERVAL)
        {
            self.extended = Some(last_tick);
            due.push(Notice::ExtendTimeout(EXTENSION));
        }
        if let Some(Millis(watchdog)) = self.watchdog {
            let is_ticked = now.since(last_tick) < Millis(watchdog / 2);
            let is_time = self.lived.is_none_or(|at| now.since(at) >= Millis(watchdog / 4));
            if is_ticked && is_time {
                self.lived = Some(now);
                due.push(Notice::Watchdog);
            }
        }
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(reports: &mut Reports, phase: Phase, now: u64, last_tick: u64) -> Vec<String> {
        let due = reports.due(phase, Millis(now), Millis(last_tick));
        due.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn each_phase_is_told_once() {
        let mut reports = Reports::new(None);
        let loading = ["STATUS=loading the data of the other members"];
        assert_eq!(texts(&mut reports, Phase::Loading, 1, 1), loading);
        assert_eq!(texts(&mut reports, Phase::Loading, 2, 2), [""; 0]);
        assert_eq!(
            texts(&mut reports, Phase::Serving, 3, 3),
            ["READY=1", "STATUS=serving"]
        );
        assert_eq!(texts(&mut reports, Phase::Serving, 4, 4), [""; 0]);
        assert_eq!(texts(&mut reports, Phase::Leaving, 5, 5)[0], "STOPPING=1");
    }

    #[test]
    fn oa6_5_a_start_is_extended_while_the_node_is_ticked_until_it_serves() {
        let mut reports = Reports::new(None);
        let mut is_extended = |phase, now, last_tick| {
            let texts = texts(&mut reports, phase, now, last_tick);
            texts.contains(&"EXTEND_TIMEOUT_USEC=180000000".to_owned())
        };
        assert!(is_extended(Phase::Loading, 1_100, 1_000));
        assert!(!is_extended(Phase::Loading, 1_300, 1_200), "too early");
        assert!(!is_extended(Phase::Loading, 60_000, 1_200), "it hangs");
        assert!(is_extended(Phase::Loading, 3_600_000, 3_599_900));
        assert!(!is_extended(Phase::Serving, 3_700_000, 3_699_900));
        assert!(
            !is_extended(Phase::Loading, 3_800_000, 3_799_900),
            "the start is over"
        );
    }

    #[test]
    fn the_watchdog_hears_of_a_node_only_while_it_is_ticked() {
        let mut reports = Reports::new(Some(Millis(20_000)));
        let mut is_told = |now, last_tick| {
            let texts = texts(&mut reports, Phase::Serving, now, last_tick);
            texts.contains(&"WATCHDOG=1".to_owned())
        };
        assert!(is_told(1_000, 900));
        assert!(!is_told(5_000, 5_000), "too early");
        assert!(is_told(6_000, 5_900));
        assert!(!is_told(16_000, 5_900), "not ticked for half of the time");
        assert!(is_told(16_200, 16_100));
    }
}
