//! Requests and errors of the busiest callers in the last five minutes, in bounded memory.
//!
//! A hash picks a shard for each caller. In a full shard, a new caller replaces the lightest one and inherits its weight
//! (the Space-Saving algorithm). So a caller that keeps sending more than a 16th of a shard's requests stays, however many others
//! come and go. Inherited weight is never shown: counts may be too low, but not too high.

use rollcall_node::ApplicationName;
use std::hash::{BuildHasher, Hash, Hasher};
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use foldhash::quality::RandomState;
use parking_lot::Mutex;
use rollcall_api_types::Time;
use rollcall_api_types::naming::{BusyCaller, CallerIdentity, UsualRequest};
use rollcall_core::{Count, Micros, Now};
use rollcall_node::rights::Identity;
use rollcall_platform::metrics::Sources;
use smol_str::SmolStr;

use super::packed_names::{PackedNames, PackedSubject};
use super::request_record::{RequestRecord, call_name};

const N_SHARDS: usize = 256;
const CALLERS_IN_SHARD: usize = 16;
/// Counts expire in steps of this length.
const PERIOD: Micros = Micros(30_000_000);
const N_PERIODS: usize = 10;
/// Bytes that are kept of what a client says about itself.
const NAME_BYTES: usize = 256;

/// The callers of this node.
pub(crate) struct CallerCounts {
    shards: Vec<Mutex<Shard>>,
    hasher: RandomState,
    evicted: Count,
}

#[derive(Default)]
struct Shard {
    /// The number of the period that the first counts of each caller are for.
    period: u64,
    callers: Vec<Counted>,
}

#[derive(Clone, Default)]
struct Counted {
    hash: u64,
    /// `inherited`, plus the requests.
    weight: u64,
    inherited: u64,
    /// By period, the current one first.
    requests: [u32; N_PERIODS],
    errors: [u32; N_PERIODS],
    last_error: Option<i32>,
    active: Micros,
    from: Option<IpAddr>,
    identity: Identity,
    /// The address that the client gives, its application, and its SDK.
    names: PackedNames,
    usual: Majority,
}

/// The request that makes up more than half of a caller's, if one does (the vote of Boyer and Moore).
#[derive(Clone, Default)]
struct Majority {
    lead: u64,
    method: &'static str,
    route: &'static str,
    subject: PackedSubject,
    connection: Option<SmolStr>,
}

impl CallerCounts {
    pub(crate) fn start(sources: &Sources) -> Arc<Self> {
        let counts = Arc::new(CallerCounts {
            shards: (0..N_SHARDS).map(|_| Mutex::default()).collect(),
            hasher: RandomState::default(),
            evicted: Count::default(),
        });
        let own = counts.clone();
        sources.add(move |_, out| {
            out.counter(
                "rollcall_callers_evicted",
                "Callers with few requests whose counts have made room for another",
                &own.evicted,
            );
        });
        counts
    }

    pub(super) fn count(&self, record: &RequestRecord<'_>, now: Micros) {
        let hash = self.hash_of_caller(record);
        let mut shard = self.shards[hash as usize % N_SHARDS].lock();
        shard.expire(now);
        let callers = &mut shard.callers;
        if let Some(known) = callers.iter_mut().find(|caller| caller.hash == hash) {
            return known.count(record, now);
        }
        if callers.len() < CALLERS_IN_SHARD {
            callers.push(Counted::default());
        } else {
            self.evicted.add();
        }
        if let Some(lightest) = callers.iter_mut().min_by_key(|caller| caller.weight) {
            lightest.replace(hash, record);
            lightest.count(record, now);
        }
    }

    /// Leaves out the connection, so that a caller that connects for each request is still one.
    fn hash_of_caller(&self, record: &RequestRecord<'_>) -> u64 {
        let source = &record.source;
        let mut hasher = self.hasher.build_hasher();
        match source.from {
            IpAddr::V4(ip) => hasher.write_u32(ip.to_bits()),
            IpAddr::V6(ip) => hasher.write_u128(ip.to_bits()),
        }
        std::mem::discriminant(&record.identity).hash(&mut hasher);
        if let Identity::User(name, _) | Identity::Machine(name, _) = &record.identity {
            hasher.write(name.as_bytes());
        }
        hasher.write(source.sdk);
        if source.connection.is_some() {
            hasher.write(source.application.as_bytes());
            hasher.write(source.client_ip.as_bytes());
        }
        hasher.finish()
    }

    /// All callers of the node with this address, in no order.
    pub(crate) fn all<'a>(&'a self, node: &'a str, now: Now) -> impl Iterator<Item = BusyCaller> + 'a {
        let copies = self.shards.iter().flat_map(move |shard| {
            let mut shard = shard.lock();
            shard.expire(now.fine);
            shard.callers.clone()
        });
        copies.map(move |caller| caller.shown(node, now))
    }
}

impl Shard {
    #[inline]
    fn expire(&mut self, now: Micros) {
        let period = now.0 / PERIOD.0;
        if period > self.period {
            let n_periods = (period - self.period).min(N_PERIODS as u64) as usize;
            self.period = period;
            self.callers.retain_mut(|caller| caller.age(n_periods));
        }
    }
}

impl Counted {
    fn replace(&mut self, hash: u64, record: &RequestRecord<'_>) {
        let source = &record.source;
        self.hash = hash;
        self.inherited = self.weight;
        self.requests = [0; N_PERIODS];
        self.errors = [0; N_PERIODS];
        self.from = Some(source.from);
        self.identity = record.identity.clone();
        self.names.set(
            [
                source.client_ip.as_bytes(),
                source.application.as_bytes(),
                source.sdk,
            ],
            NAME_BYTES,
        );
        self.usual.lead = 0;
    }

    fn count(&mut self, record: &RequestRecord<'_>, now: Micros) {
        self.weight += 1;
        self.requests[0] += 1;
        self.active = now;
        if record.error.is_some() {
            self.errors[0] += 1;
            self.last_error = record.error;
        }
        self.usual.vote(record);
    }

    /// Returns false when no request is left.
    #[cold]
    fn age(&mut self, n_periods: usize) -> bool {
        for counts in [&mut self.requests, &mut self.errors] {
            counts.rotate_right(n_periods);
            counts[..n_periods].fill(0);
        }
        let n_requests = sum(&self.requests);
        self.inherited >>= n_periods;
        self.weight = self.inherited + n_requests;
        // At most half, so that a loop that has ended does not hide the next one for long.
        self.usual.lead = self.usual.lead.min(n_requests / 2);
        n_requests > 0
    }

    fn shown(self, node: &str, now: Now) -> BusyCaller {
        let ip = self.from.unwrap_or(Ipv4Addr::UNSPECIFIED.into()).to_string();
        let [client_ip, application, sdk] = self
            .names
            .texts()
            .map(|name| (!name.is_empty()).then(|| name.into_owned()));
        let errors = sum(&self.errors);
        BusyCaller {
            identity: CallerIdentity {
                client_ip: client_ip.filter(|said| *said != ip),
                ip,
                who: Some(self.identity.to_string()),
                application: ApplicationName::of(application.as_deref().unwrap_or_default(), &self.identity)
                    .map(|name| name.shown().into()),
                sdk,
            },
            requests: sum(&self.requests),
            errors,
            last_error: self.last_error.filter(|_| errors > 0),
            active_at: Time(now.wall.0.saturating_sub(now.fine.since(self.active).0 / 1000)),
            usual: UsualRequest {
                call: call_name(self.usual.method, self.usual.route),
                subject: self.usual.subject.text(),
                client: self.usual.connection.map(Into::into),
            },
            nodes: vec![node.to_owned()],
        }
    }
}

impl Majority {
    fn vote(&mut self, record: &RequestRecord<'_>) {
        if self.lead == 0 {
            self.method = record.method;
            self.route = record.route;
            self.subject.copy_from(&record.subject);
            self.connection = record.source.connection.cloned();
            self.lead = 1;
        } else if self.subject.names == record.subject.names
            && self.route == record.route
            && self.method == record.method
            && self.connection.as_ref() == record.source.connection
        {
            self.lead += 1;
        } else {
            self.lead -= 1;
        }
    }
}

fn sum(counts: &[u32]) -> u64 {
    counts.iter().copied().map(u64::from).sum()
}

#[cfg(test)]
mod tests {
    use rollcall_core::Millis;

    use super::*;
    use crate::callers::packed_names::SUBJECT_BYTES;
    use crate::callers::request_record::RequestSource;

    fn at(seconds: u64) -> Now {
        Now::at(Millis::secs(seconds), Millis(0))
    }

    fn request(address: u32, route: &'static str) -> RequestRecord<'static> {
        RequestRecord::new(RequestSource::at(Ipv4Addr::from_bits(address).into()), "", route)
    }

    #[test]
    fn a_loop_that_begins_in_a_flood_of_addresses_is_the_busiest() {
        let counts = CallerCounts::start(&Sources::default());
        for address in 2..100_000 {
            counts.count(&request(address, "a"), at(1).fine);
            if address >= 50_000 && address % 100 == 0 {
                counts.count(&request(1, "a"), at(1).fine);
            }
        }
        assert_eq!(counts.all("n", at(1)).count(), N_SHARDS * CALLERS_IN_SHARD);
        let busy: Vec<_> = counts
            .all("n", at(1))
            .filter(|caller| caller.requests > 1)
            .collect();
        assert_eq!((busy.len(), busy[0].identity.ip.as_str()), (1, "0.0.0.1"));
        assert!((490..=500).contains(&busy[0].requests), "{busy:?}");
    }

    #[test]
    fn a_full_table_with_the_longest_names_stays_below_8_mib() {
        let largest = size_of::<Counted>() + NAME_BYTES + SUBJECT_BYTES.next_power_of_two();
        assert!(N_SHARDS * CALLERS_IN_SHARD * largest < 8 << 20, "{largest}");
    }

    #[test]
    fn requests_and_errors_count_for_five_minutes() {
        let counts = CallerCounts::start(&Sources::default());
        let mut failed = request(1, "a");
        failed.error = Some(403);
        counts.count(&failed, at(1).fine);
        counts.count(&request(1, "a"), at(100).fine);
        let seen = |seconds| {
            counts
                .all("n", at(seconds))
                .next()
                .map(|it| (it.requests, it.errors, it.last_error))
        };
        assert_eq!(seen(299), Some((2, 1, Some(403))));
        assert_eq!(seen(300), Some((1, 0, None)));
        assert_eq!(seen(90_000), None);
    }

    #[test]
    fn the_usual_request_is_neither_the_first_nor_the_last() {
        let counts = CallerCounts::start(&Sources::default());
        for route in ["login", "loop", "loop", "beat", "loop", "loop", "beat"] {
            counts.count(&request(1, route), at(1).fine);
        }
        assert_eq!(counts.all("n", at(1)).next().unwrap().usual.call, "loop");
    }
}
