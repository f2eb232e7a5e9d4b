//! Reads the administrator's list of a service. Only that tells a disabled instance from one that is gone.

use std::collections::BTreeSet;

use rollcall_core::{Instance, Millis, RowKey};

use crate::message::Failure;

/// Shortest time between two requests.
const REQUEST_INTERVAL: Millis = Millis::secs(1);
/// Pause after a failure.
const RETRY_BACKOFF: Millis = Millis::secs(5);

#[derive(Debug, Default)]
pub(crate) struct Inspection {
    /// When the next request is due.
    due: Option<Millis>,
    not_before: Millis,
    /// When the open request was made.
    asked: Option<Millis>,
    /// True when a list has come since the last request.
    is_overtaken: bool,
    /// The rows of the last response, while no list has come since its request.
    present: Option<BTreeSet<RowKey>>,
    /// The disabled instances of the last response; `None` before the first.
    pub(crate) disabled: Option<Vec<Instance>>,
    pub(crate) failure: Option<String>,
}

impl Inspection {
    /// Notes a new list.
    pub(crate) fn outdate(&mut self) {
        self.is_overtaken = true;
        self.present = None;
    }

    /// Asks for one more request.
    pub(crate) fn renew(&mut self) {
        self.due = Some(self.not_before);
    }

    /// Whether Nacos is known not to have a row, neither enabled nor disabled. Otherwise it will be asked.
    pub(crate) fn confirms_absence(&mut self, row: &RowKey) -> bool {
        let is_absent = self
            .present
            .as_ref()
            .is_some_and(|present| !present.contains(row));
        if !is_absent && self.asked.is_none() {
            self.renew();
        }
        is_absent
    }

    /// Returns true when a request begins now.
    pub(crate) fn ask(&mut self, now: Millis) -> bool {
        let is_due = self.due().is_some_and(|due| due <= now);
        if is_due {
            self.due = None;
            self.not_before = now + REQUEST_INTERVAL;
            self.asked = Some(now);
            self.is_overtaken = false;
        }
        is_due
    }

    pub(crate) fn due(&self) -> Option<Millis> {
        self.due.filter(|_| self.asked.is_none())
    }

    /// Takes the response to the request of the time `asked`.
    pub(crate) fn responded(&mut self, asked: Millis, result: Result<Vec<Instance>, Failure>, now: Millis) {
        if self.asked.take_if(|open| *open == asked).is_none() {
            return;
        }
        match result {
            Ok(mut instances) => {
                self.present =
                    (!self.is_overtaken).then(|| instances.iter().map(Instance::row_key).collect());
                instances.retain(|instance| !instance.enabled);
                self.disabled = Some(instances);
                self.failure = None;
            }
            Err(Failure::Refused(reason) | Failure::Unavailable(reason)) => {
                self.failure = Some(reason);
                self.not_before = now + RETRY_BACKOFF;
                self.renew();
            }
        }
    }
}
