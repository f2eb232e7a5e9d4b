//! Collects what the applications of one feature have held.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::{Duration, Instant};

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::timeline::Timeline;

/// The context of an error that "Known limits" of `guarantees.md` describes.
#[derive(Debug)]
pub(super) struct KnownLimit;

impl fmt::Display for KnownLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a known limit")
    }
}

/// One cell of the table.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Outcome {
    /// The first broken promise of each application.
    pub(super) findings: Vec<String>,
    has_met_limit: bool,
    /// True when a check has passed after the repair.
    is_checked: bool,
}

impl Outcome {
    pub(super) fn holds(&self) -> bool {
        self.findings.is_empty() && self.is_checked
    }

    pub(super) fn word(&self) -> &'static str {
        match self.holds() {
            true if self.has_met_limit => "limit",
            true => "ok",
            false if self.findings.is_empty() => "not run",
            false => "FAILED",
        }
    }
}

pub(super) struct Judge<'a> {
    feature: &'static str,
    timeline: &'a Timeline,
    /// The failure begins when this is true for all features.
    pub(super) is_set_up: Cell<bool>,
    /// The run goes on while this is true.
    pub(super) is_busy: Cell<bool>,
    wrong_since: RefCell<BTreeMap<String, Instant>>,
    failed: RefCell<BTreeSet<String>>,
    outcome: RefCell<Outcome>,
}

impl<'a> Judge<'a> {
    pub(super) fn new(feature: &'static str, timeline: &'a Timeline) -> Self {
        Judge {
            feature,
            timeline,
            is_set_up: Cell::default(),
            is_busy: Cell::default(),
            wrong_since: RefCell::default(),
            failed: RefCell::default(),
            outcome: RefCell::default(),
        }
    }

    /// Notes whether an application is right now.
    pub(super) fn check(&self, application: &str, result: Result<()>) {
        self.check_unless(false, application, result);
    }

    /// The same where the manual may name a limit. A wrong application then breaks no promise, but `status` must still show it.
    pub(super) fn check_unless(&self, is_limit: bool, application: &str, result: Result<()>) {
        let mut wrong_since = self.wrong_since.borrow_mut();
        let Err(error) = result else {
            self.outcome.borrow_mut().is_checked |= self.timeline.repaired.get().is_some();
            if wrong_since.remove(application).is_some() {
                self.log(&format!("{application} is right again"));
            }
            return;
        };
        wrong_since.entry(application.to_owned()).or_insert_with(|| {
            self.log(&format!("{application} is wrong: {error:#}"));
            Instant::now()
        });
        if is_limit || error.is::<KnownLimit>() {
            self.outcome.borrow_mut().has_met_limit = true;
        } else {
            self.fail(application, &format!("{error:#}"));
        }
    }

    pub(super) fn fail(&self, application: &str, reason: &str) {
        if self.failed.borrow_mut().insert(application.to_owned()) {
            self.log(&format!("FAILED {application}: {reason}"));
            let finding = format!("{}: {application}: {reason}", self.timeline.show(Instant::now()));
            self.outcome.borrow_mut().findings.push(finding);
        }
    }

    pub(super) fn log(&self, text: &str) {
        self.timeline.log(&format!("{}: {text}", self.feature));
    }

    /// The longest time for which an application has been wrong, if one still is.
    pub(super) fn wrong_for(&self) -> Option<Duration> {
        self.wrong_since.borrow().values().min().map(Instant::elapsed)
    }

    pub(super) fn finish(&self) -> Outcome {
        for application in self.wrong_since.borrow().keys() {
            self.fail(application, "it is still wrong at the end");
        }
        if self.is_busy.get() {
            self.fail("the feature", "it has not finished");
        }
        self.outcome.take()
    }
}
