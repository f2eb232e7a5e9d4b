//! Tells lasting refusals from passing ones, within a bounded table.

use std::collections::BTreeMap;

use rollcall_core::Millis;
use smol_str::SmolStr;

use crate::rights::Denial;

/// Time from the first to the last refusal from which on they are lasting. A client that logs in again is served long before.
const LASTING_AFTER: Millis = Millis::secs(60);
/// Time without a refusal that ends a series. The slowest clients retry once a minute.
const SERIES_TIMEOUT: Millis = Millis::secs(65);
/// Largest number of series in a table.
const CAPACITY: usize = 1_000;

/// A client, and why it is refused. Its connections count as one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct RefusedClient {
    /// The reason.
    pub denial: Denial,
    /// Such as `user app`, if the client has proven an account that exists.
    pub account: Option<SmolStr>,
    /// The address from which it calls.
    pub address: SmolStr,
    /// The address that a gRPC client gives for itself; not verified.
    pub client_ip: SmolStr,
    /// Name and version of its SDK; not verified, and empty if unknown.
    pub sdk: SmolStr,
}

/// A client that keeps being refused.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LastingRefusal {
    /// Who, and why.
    pub client: RefusedClient,
    /// Time since the first refusal.
    pub age: Millis,
}

struct Series {
    first: Millis,
    last: Millis,
}

/// The recent refusals by client. Times are monotonic.
#[derive(Default)]
pub(super) struct SeriesTable(BTreeMap<RefusedClient, Series>);

impl SeriesTable {
    /// Notes a refusal. Returns false when there is no room for its client.
    pub(super) fn note(&mut self, client: RefusedClient, now: Millis) -> bool {
        let has_room = self.0.len() < CAPACITY || self.0.contains_key(&client);
        if has_room {
            let series = self.0.entry(client).or_insert(Series {
                first: now,
                last: now,
            });
            series.last = series.last.max(now);
        }
        has_room
    }

    pub(super) fn expire(&mut self, now: Millis) {
        self.0.retain(|_, series| now.since(series.last) < SERIES_TIMEOUT);
    }

    pub(super) fn lasting(&self, now: Millis) -> Vec<LastingRefusal> {
        self.0
            .iter()
            .filter(|(_, series)| series.last.since(series.first) >= LASTING_AFTER)
            .map(|(client, series)| LastingRefusal {
                client: client.clone(),
                age: now.since(series.first),
            })
            .collect()
    }
}
