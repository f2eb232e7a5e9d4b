//! What each observer must see. There is one rule: an observer must see what is demanded from its deadline on, and from the
//! first time that it has seen it. So a right list never becomes wrong.

use std::collections::BTreeMap;

use cluster_tests::List;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::findings::Fault;

/// An instance: the name of its service, and `ip:port`.
pub(super) type RowName = (String, String);

/// What a list must say about an instance.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Presence {
    /// It has the instance, as healthy.
    Listed,
    /// It does not have the instance.
    Gone,
}

/// How an observer gets lists.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Way {
    /// It asks again and again.
    Queries,
    /// It has subscribed, and so also sees lists that last only a moment.
    Pushes,
}

#[derive(Debug)]
struct Demand {
    presence: Presence,
    deadline: Option<Instant>,
    is_seen: bool,
}

/// The demands on all observers.
#[derive(Debug, Default)]
pub(super) struct Demands(Mutex<BTreeMap<(usize, Way), BTreeMap<RowName, Demand>>>);

impl Demands {
    /// Demands something of a node, without a deadline. Call this before the change.
    pub(super) fn set(&self, node: usize, row: &RowName, presence: Presence) {
        for way in [Way::Queries, Way::Pushes] {
            let demand = Demand {
                presence,
                deadline: None,
                is_seen: false,
            };
            self.0
                .lock()
                .entry((node, way))
                .or_default()
                .insert(row.clone(), demand);
        }
    }

    /// Lets a node list the instance or not.
    pub(super) fn release(&self, node: usize, row: &RowName) {
        let mut all = self.0.lock();
        for (_, demands) in all.iter_mut().filter(|((at, _), _)| *at == node) {
            demands.remove(row);
        }
    }

    /// Gives a deadline to each demand on a node that has none, or only to that for one instance.
    pub(super) fn set_deadline(&self, node: usize, only: Option<&RowName>, deadline: Instant) {
        let mut all = self.0.lock();
        let of_node = all.iter_mut().filter(|((at, _), _)| *at == node);
        for (row, demand) in of_node.flat_map(|(_, demands)| demands) {
            if only.is_none_or(|only| only == row) {
                demand.deadline.get_or_insert(deadline);
            }
        }
    }

    /// A demand that an observer at one of these nodes has not seen met yet, if there is one.
    pub(super) fn unmet(&self, nodes: &[usize]) -> Option<String> {
        let all = self.0.lock();
        let mut of_nodes = all.iter().filter(|((node, _), _)| nodes.contains(node));
        of_nodes.find_map(|((node, way), demands)| {
            let ((service, address), demand) = demands.iter().find(|(_, demand)| !demand.is_seen)?;
            let presence = demand.presence;
            Some(format!(
                "{way:?} of node {node} have not shown {address} of {service} as {presence:?}"
            ))
        })
    }

    /// Judges a list that a node had at the time `at`, or later.
    pub(super) fn judge(
        &self,
        observer: (usize, Way),
        service: &str,
        list: &List,
        at: Instant,
    ) -> Vec<(Fault, String)> {
        let mut all = self.0.lock();
        let demands = all.entry(observer).or_default().iter_mut();
        let mut faults = Vec::new();
        for ((_, address), demand) in demands.filter(|((name, _), _)| name == service) {
            let instance = list.hosts.iter().find(|host| host.address() == *address);
            let is_met = match demand.presence {
                Presence::Listed => instance.is_some_and(|instance| instance.healthy),
                Presence::Gone => instance.is_none(),
            };
            demand.is_seen |= is_met;
            if is_met || (!demand.is_seen && demand.deadline.is_none_or(|deadline| at < deadline)) {
                continue;
            }
            let (fault, verb) = match demand.presence {
                Presence::Listed if list.hosts.is_empty() => (Fault::EmptyList, "lack"),
                Presence::Listed if instance.is_some() => (Fault::ShortList, "show as unhealthy"),
                Presence::Listed => (Fault::ShortList, "lack"),
                Presence::Gone if demand.is_seen => (Fault::Revival, "have again"),
                Presence::Gone => (Fault::LateList, "still have"),
            };
            let (node, way) = observer;
            faults.push((
                fault,
                format!("{way:?} of node {node} {verb} {address} of {service}"),
            ));
        }
        faults
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use cluster_tests::Instance;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn row() -> RowName {
        ("orders".into(), "192.0.2.1:1".into())
    }

    fn faults(demands: &Demands, ports: &[u16], at: Instant) -> Vec<Fault> {
        let list = List {
            hosts: ports
                .iter()
                .map(|port| Instance::at("192.0.2.1", *port))
                .collect(),
            json: serde_json::Value::Null,
        };
        let found = demands.judge((0, Way::Queries), "orders", &list, at);
        found.into_iter().map(|(fault, _)| fault).collect()
    }

    #[test]
    fn a_right_list_must_stay_right() {
        let (demands, now) = (Demands::default(), Instant::now());
        demands.set(0, &row(), Presence::Listed);
        assert_eq!(faults(&demands, &[], now), []);
        assert_eq!(faults(&demands, &[1], now), []);
        assert_eq!(faults(&demands, &[2], now), [Fault::ShortList]);
        assert_eq!(faults(&demands, &[], now), [Fault::EmptyList]);
        demands.set(0, &row(), Presence::Gone);
        assert_eq!(faults(&demands, &[1], now), []);
        assert_eq!(faults(&demands, &[], now), []);
        assert_eq!(faults(&demands, &[1], now), [Fault::Revival]);
        demands.release(0, &row());
        assert_eq!(faults(&demands, &[1], now), []);
    }

    #[test]
    fn a_list_must_be_right_from_its_first_deadline_on() {
        let (demands, now) = (Demands::default(), Instant::now());
        demands.set(0, &row(), Presence::Gone);
        demands.set_deadline(0, Some(&row()), now + SECOND);
        demands.set_deadline(0, None, now + 9 * SECOND);
        assert_eq!(faults(&demands, &[1], now), []);
        assert_eq!(faults(&demands, &[1], now + SECOND), [Fault::LateList]);
        assert!(demands.unmet(&[0]).is_some() && demands.unmet(&[1]).is_none());
    }
}
