//! Which URL a reader polls next, and when.
//!
//! It stays with a URL that vouches for its lists. Otherwise it tries all in turn, and takes unready lists from only one of them,
//! the lender, so that callers do not alternate between the views of two nodes.

use std::collections::BTreeSet;

use rollcall_core::Millis;

use crate::error::PollError;

/// Time between the starts of two successful polls.
const POLL_INTERVAL: Millis = Millis::secs(1);
/// Pause after all URLs have failed.
const RETRY_DELAY: Millis = Millis::secs(3);
/// Time after which `more` fails a poll. Also the longest pause.
pub(crate) const POLL_TIMEOUT: Millis = Millis::secs(60);

/// The position among the URLs.
#[derive(Default, Debug)]
pub(crate) struct Schedule {
    n_urls: usize,
    position: usize,
    /// The lender, while it is polled out of turn.
    detour: Option<usize>,
    lender: Option<usize>,
    /// The URLs that have been unready since the last success.
    unready: BTreeSet<usize>,
    /// Failures since the last success or pause.
    n_failures: usize,
    /// How often all URLs have failed.
    pub(crate) round: u64,
    pub(crate) has_polled: bool,
    /// The start of the running poll, or else of the next.
    pub(crate) due: Millis,
}

impl Schedule {
    pub(crate) fn new(n_urls: usize, now: Millis) -> Self {
        Schedule {
            n_urls,
            due: now,
            ..Schedule::default()
        }
    }

    pub(crate) fn url(&self) -> usize {
        self.detour.unwrap_or(self.position)
    }

    /// True when all other URLs have failed since this one was unready, and none of them lends.
    pub(crate) fn may_lend(&self) -> bool {
        self.unready.contains(&self.url()) && self.lender.is_none_or(|lender| lender == self.url())
    }

    pub(crate) fn succeeded(&mut self, now: Millis) {
        *self = Schedule {
            position: self.url(),
            round: self.round,
            has_polled: true,
            ..Schedule::new(self.n_urls, now.max(self.due + POLL_INTERVAL))
        };
    }

    /// Notes that the URL has given unready lists.
    pub(crate) fn lent(&mut self, now: Millis) {
        self.unready.insert(self.url());
        self.lender = Some(self.url());
        self.advance(Millis(0), now);
    }

    pub(crate) fn failed(&mut self, error: &PollError, now: Millis) {
        let url = self.url();
        let took = now.since(self.due);
        self.lender.take_if(|lender| *lender == url);
        if matches!(error, PollError::Unready(_)) {
            self.unready.insert(url);
        }
        // Lists that do not fit are fetched in vain, which may occupy the link for only a tenth of the time.
        let pause = match error {
            PollError::Memory => Millis(9 * took.0).min(POLL_TIMEOUT),
            _ => Millis(0),
        };
        self.advance(pause, now);
        // The time-outs of several silent URLs must not add up between two polls of the lender.
        self.detour = self
            .lender
            .filter(|lender| took >= POLL_INTERVAL && *lender != self.position);
    }

    fn advance(&mut self, mut pause: Millis, now: Millis) {
        if self.detour.take().is_none() {
            self.position = (self.position + 1) % self.n_urls.max(1);
            self.n_failures += 1;
        }
        if self.n_failures >= self.n_urls {
            self.n_failures = 0;
            self.round += 1;
            self.has_polled = true;
            pause = pause.max(self.lender.map_or(RETRY_DELAY, |_| POLL_INTERVAL));
        }
        self.due = now + pause;
    }
}
