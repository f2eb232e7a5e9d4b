//! The listeners of one configuration.

use std::collections::BTreeSet;

use crate::action::CorrelationId;
use crate::request::ConnectionId;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ListenerKey {
    Connection(ConnectionId),
    Poll(CorrelationId),
}

/// A sorted set that allocates nothing for a single listener. Each long poll enters and leaves the sets of all its keys.
#[derive(Debug, Default)]
pub(super) struct ListenerSet {
    least: Option<ListenerKey>,
    others: BTreeSet<ListenerKey>,
}

impl ListenerSet {
    pub(super) fn insert(&mut self, listener: ListenerKey) {
        let least = self.least.get_or_insert(listener);
        if *least != listener {
            self.others.insert(listener.max(*least));
            *least = listener.min(*least);
        }
    }

    pub(super) fn remove(&mut self, listener: ListenerKey) {
        if self.least == Some(listener) {
            self.least = self.others.pop_first();
        } else {
            self.others.remove(&listener);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.least.is_none()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = ListenerKey> {
        self.least.into_iter().chain(self.others.iter().copied())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listener_set_acts_as_a_sorted_set() {
        let mut random = fastrand::Rng::with_seed(1);
        let (mut set, mut model) = (ListenerSet::default(), BTreeSet::new());
        for _ in 0..2_000 {
            let listener = ListenerKey::Poll(CorrelationId(random.u64(..4)));
            if random.bool() {
                set.insert(listener);
                model.insert(listener);
            } else {
                set.remove(listener);
                model.remove(&listener);
            }
            assert_eq!(Vec::from_iter(set.iter()), Vec::from_iter(model.clone()));
            assert_eq!(set.is_empty(), model.is_empty());
        }
    }
}
