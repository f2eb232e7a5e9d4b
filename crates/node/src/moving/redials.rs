//! Slows down clients that cannot move.
//!
//! A Java client that was asked to move, and knows only this node, dials it again and again. It pauses only while it has no connection.
//! So repeated refusals of one address are delayed. The first ones stay fast, for clients that have other addresses to try.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use rollcall_core::sync::Mutex;
use rollcall_core::{Count, Metrics, Millis, Now};

use crate::clients::connections::Connections;
use crate::component::Component;
use crate::turn::Turn;

/// Time for which refusals are counted.
const WINDOW: Millis = Millis::secs(10);
/// Refusals of one address in that time that are not delayed.
const N_FAST: u32 = 8;
/// Delay of the others. SDKs wait three seconds for the response.
const DELAY: Millis = Millis::secs(1);
/// Largest number of addresses that are counted. Further ones are not delayed.
const ADDRESSES_MAX: usize = 1 << 16;

/// Counts the refused server checks of each address.
pub struct Redials {
    connections: Arc<Connections>,
    refusals: Mutex<Refusals>,
    delayed: Count,
}

#[derive(Default)]
struct Refusals {
    until: Millis,
    by_address: BTreeMap<IpAddr, u32>,
}

impl Redials {
    pub(crate) fn new(connections: &Arc<Connections>) -> Self {
        Redials {
            connections: connections.clone(),
            refusals: Mutex::default(),
            delayed: Count::default(),
        }
    }

    /// Notes that a new connection is refused. Returns the time for which the response waits.
    pub fn refused(&self, from: IpAddr, now: Now) -> Option<Millis> {
        if self.connections.len() == 0 {
            return None;
        }
        let mut refusals = self.refusals.lock();
        if refusals.by_address.is_empty() {
            refusals.until = now.mono + WINDOW;
        }
        if refusals.by_address.len() >= ADDRESSES_MAX && !refusals.by_address.contains_key(&from) {
            return None;
        }
        let n_refusals = refusals.by_address.entry(from).or_default();
        *n_refusals = n_refusals.saturating_add(1);
        (*n_refusals > N_FAST).then(|| {
            self.delayed.add();
            DELAY
        })
    }
}

impl Component for Redials {
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        let mut refusals = self.refusals.lock();
        if turn.now.mono >= refusals.until {
            refusals.by_address.clear();
        }
        None
    }

    fn metrics(&self, out: &mut Metrics, _: Now) {
        out.counter(
            "rollcall_refusals_delayed",
            "Refusals of new connections that have waited for a second, because their address dials again and again",
            &self.delayed,
        );
    }
}
