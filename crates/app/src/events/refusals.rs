//! Keeps the registrations and heartbeats that this node has refused, so that `why` can name them.
//!
//! Anybody who reaches the node can be refused, with any names. So refusals stay out of the journal, where they would push the
//! history out. The cache prefers the entries that recur, as those of a client that tries again do.

use std::cmp::Reverse;
use std::net::IpAddr;
use std::sync::Arc;

use quick_cache::sync::Cache;
use rollcall_api_types::events::{RefusalInfo, RefusedRequest, SubjectFilter};
use rollcall_api_types::{ColdSort, Name, Time};
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_core::model::host;
use rollcall_core::{Millis, ServiceKey};
use rollcall_node::rights::{Denial, Identity, Scope};
use rollcall_node::{Subject, Verb};
use rollcall_platform::metrics::{Sources, counters};
use rollcall_runtime::executor::Executor;
use smol_str::SmolStr;

/// Largest number of refusals that are kept.
const CAPACITY: usize = 2_048;
/// Largest number of refusals in the answer of a member.
const SENT_MAX: usize = 200;
/// Time for which a refusal is shown.
const REFUSAL_TTL: Millis = Millis::secs(24 * 3600);
/// A refusal after so long a pause is counted as the first one.
const COUNT_TTL: Millis = Millis::secs(60);
/// Longest full name of a service whose refusals are kept, in bytes. No valid name is longer.
const NAME_MAX: usize = 1_024;
/// Longest address and longest reason that are kept, in bytes.
const TEXT_MAX: usize = 256;

counters! {
    struct Counts {
        /// Refused registrations and heartbeats
        refused = "rollcall_registrations_refused",
    }
}

/// A refused request about an instance.
#[derive(Debug)]
pub struct Refused<'a> {
    /// Only [`Verb::Write`] and [`Verb::Renew`] are kept.
    pub verb: Verb,
    /// The service.
    pub subject: Subject<'a>,
    /// The instance.
    pub address: Option<(&'a str, u16)>,
    /// Who has sent the request.
    pub identity: &'a Identity,
    /// From where.
    pub from: IpAddr,
    /// The reason, if it lies in the login or the rights.
    pub denial: Option<Denial>,
    /// What the sender was told.
    pub message: &'a str,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct Key {
    service: ServiceKey,
    address: Option<(SmolStr, u16)>,
    request: RefusedRequest,
    from: IpAddr,
}

/// The last refusal of a series. Times are monotonic.
#[derive(Clone)]
struct Series {
    account: Option<SmolStr>,
    is_denied: bool,
    reason: SmolStr,
    first: Millis,
    last: Millis,
    count: u32,
}

/// The latest refusals of this node.
pub struct Refusals {
    kept: Cache<Key, Series>,
    counts: Counts,
}

impl Refusals {
    /// Begins without a refusal, and adds the metrics to `sources`.
    pub(crate) fn start(sources: &Sources) -> Arc<Self> {
        let refusals = Arc::new(Refusals {
            kept: Cache::new(CAPACITY),
            counts: Counts::default(),
        });
        let counted = refusals.clone();
        sources.add(move |_, out| {
            counted.counts.metrics(out);
            out.gauge(
                "rollcall_refusals_kept",
                "Refusals that are kept for why, of at most 2,048",
                counted.kept.len(),
            );
        });
        refusals
    }

    /// Notes a refusal at the monotonic time `now`.
    #[cold]
    pub fn note(&self, refused: &Refused<'_>, now: Millis) {
        let request = match refused.verb {
            Verb::Write => RefusedRequest::Registration,
            Verb::Renew => RefusedRequest::Heartbeat,
            _ => return,
        };
        self.counts.refused.add();
        let is_possible =
            |service: &ServiceKey| !service.name().is_empty() && service.as_str().len() <= NAME_MAX;
        let Some(service) = refused.subject.service_key().filter(is_possible) else {
            return;
        };
        let cut =
            |text: &str| SmolStr::new(text.get(..text.floor_char_boundary(TEXT_MAX)).unwrap_or_default());
        let key = Key {
            service,
            address: refused.address.map(|(ip, port)| (cut(ip), port)),
            request,
            from: refused.from.to_canonical(),
        };
        let former = self
            .kept
            .get(&key)
            .filter(|former| now.since(former.last) < COUNT_TTL);
        let has_account = matches!(refused.identity, Identity::User(..) | Identity::Machine(..));
        let series = Series {
            account: has_account.then(|| cut(&refused.identity.to_string())),
            is_denied: refused.denial.is_some(),
            // The texts that clients get are the same for several denials.
            reason: cut(refused
                .denial
                .map_or(refused.message.trim(), |denial| denial.name())),
            first: former.as_ref().map_or(now, |former| former.first),
            last: now,
            count: former.map_or(1, |former| former.count.saturating_add(1)),
        };
        self.kept.insert(key, series);
    }

    /// The newest refusals that match `filter` and that `scope` shows.
    pub(crate) fn find(&self, exec: &Executor, filter: &SubjectFilter, scope: &Scope) -> Vec<RefusalInfo> {
        let now = exec.now();
        let is_meant = |(key, series): &(Key, Series)| {
            now.mono.since(series.last) <= REFUSAL_TTL && key.matches(filter) && scope.shows(&key.service)
        };
        let mut found: Vec<_> = self.kept.iter().filter(is_meant).collect();
        found.cold_sort_by_key(|(_, series)| Reverse(series.last));
        let date = |time: Millis| Time((now.wall - now.mono.since(time)).0);
        let shows_accounts = scope.shows(Subject::Users);
        let info = |(key, series): (Key, Series)| RefusalInfo {
            service: Name::new(key.service.namespace(), key.service.group(), key.service.name()),
            ip: key.address.as_ref().map(|(ip, _)| ip.to_string()),
            port: key.address.map(|(_, port)| port),
            request: key.request,
            from: key.from.to_string(),
            account: series.account.filter(|_| shows_accounts).map(Into::into),
            denied: series.is_denied,
            reason: series.reason.into(),
            node: exec.node().address().to_owned(),
            time: date(series.last),
            first_time: date(series.first),
            repetitions: series.count,
        };
        found.into_iter().take(SENT_MAX).map(info).collect()
    }
}

impl Key {
    fn matches(&self, filter: &SubjectFilter) -> bool {
        let is = |wanted: &Option<String>, text: &str| wanted.as_ref().is_none_or(|wanted| wanted == text);
        let (ip, port) = self.address.as_ref().map(|(ip, port)| (ip, *port)).unzip();
        let is_at = |wanted: &String| {
            ip.is_some_and(|ip| host::is_same(wanted, ip)) || host::ip_of(wanted) == Some(self.from)
        };
        filter
            .namespace
            .as_deref()
            .is_none_or(|id| namespace_of(id) == self.service.namespace())
            && is(&filter.group, self.service.group())
            && is(&filter.name, self.service.name())
            && filter.ip.as_ref().is_none_or(is_at)
            && (filter.port.is_none() || filter.port == port)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_names_is_bounded_and_leaves_a_client_that_tries_again() {
        let (refusals, long) = (Refusals::start(&Sources::default()), "é".repeat(5_000));
        let refuse = |name: &str, now| {
            let refused = Refused {
                verb: Verb::Write,
                subject: Subject::Service {
                    namespace: "",
                    group: "",
                    name,
                },
                address: Some((&long, 80)),
                identity: &Identity::default(),
                from: [10, 0, 0, 1].into(),
                denial: None,
                message: &long,
            };
            refusals.note(&refused, now);
        };
        let of_orders = || {
            let found = refusals
                .kept
                .iter()
                .find(|(key, _)| key.service.name() == "orders");
            found.map(|(_, series)| (series.first, series.count, series.reason.len()))
        };
        refuse(&long, Millis(0));
        assert!(refusals.kept.is_empty());
        for number in 0..3 * CAPACITY {
            refuse(&number.to_string(), Millis(1));
            refuse("orders", Millis(1));
        }
        assert!(refusals.kept.len() <= CAPACITY);
        assert_eq!(of_orders(), Some((Millis(1), 3 * CAPACITY as u32, TEXT_MAX)));
        refuse("orders", Millis(1) + COUNT_TTL);
        assert_eq!(of_orders(), Some((Millis(1) + COUNT_TTL, 1, TEXT_MAX)));
    }
}
