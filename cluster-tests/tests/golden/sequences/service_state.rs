//! Follows who has registered what in a sequence, as far as is needed to tell when a step meets a deliberate difference.

use std::collections::BTreeSet;

use super::steps::{Call, Entry, Step};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Publisher {
    Connection(u8),
    Http,
    Store,
}

/// The slot and the cluster.
type Row = (u16, String);

fn row_of(entry: &Entry) -> Row {
    (entry.slot, entry.cluster_or_default().into())
}

/// All that readers see of an entry.
fn values(entry: &Entry) -> impl PartialEq {
    (
        row_of(entry),
        entry.weight.unwrap_or(1.0),
        entry.disabled,
        entry.unhealthy,
        &entry.metadata,
    )
}

#[derive(Default)]
pub(super) struct ServiceState {
    registered: Vec<(Publisher, Entry)>,
    /// Whether the service is persistent; `None` while it does not exist.
    is_persistent: Option<bool>,
    /// True when v1 has created it as ephemeral, and so Nacos as persistent.
    is_ephemeral_only_here: bool,
    has_settings: bool,
    overridden: BTreeSet<Row>,
    /// Overrides that only Nacos still has.
    ended: BTreeSet<Row>,
    /// The rows whose weight and `enabled` a change of metadata has reset at Nacos.
    reset: BTreeSet<Row>,
    /// The slots that HTTP v2 has registered last. Nacos gives them an id of another form.
    of_v2: BTreeSet<u16>,
    /// True from a change of the threshold on. Nacos pushes the list only with its next change.
    has_new_threshold: bool,
    /// The names of the differences that the present step meets.
    met: Vec<&'static str>,
}

impl ServiceState {
    /// Applies a step, and returns the names of the differences that may show after it.
    pub(super) fn take(&mut self, step: &Step) -> Vec<&'static str> {
        let (entry, connection) = (step.instance(), Publisher::Connection(step.connection));
        match step.call {
            Call::Register | Call::HttpRegister if step.persistent => {
                self.register(Publisher::Store, &[entry])
            }
            Call::Deregister | Call::HttpDeregister if step.persistent => {
                self.meets("a removal creates no service", self.is_persistent.is_none());
                self.deregister(|publisher, it| publisher == Publisher::Store && it.slot == entry.slot);
            }
            Call::Register => {
                self.leave_out(connection, &[row_of(&entry)]);
                self.register(connection, &[entry]);
            }
            Call::Batch => {
                self.meets(
                    "a removal creates no service",
                    step.instances.is_empty() && self.is_persistent.is_none(),
                );
                self.meets(
                    "an empty batch always succeeds",
                    step.instances.is_empty() && self.is_persistent == Some(true),
                );
                let rows: Vec<_> = step.instances.iter().map(row_of).collect();
                self.leave_out(connection, &rows);
                self.deregister(|publisher, it| publisher == connection && !rows.contains(&row_of(it)));
                self.register(connection, &step.instances);
            }
            Call::Deregister => self.deregister_over_grpc(connection, &entry),
            Call::Close => self.registered.retain(|(publisher, _)| *publisher != connection),
            Call::HttpRegister => {
                self.name_over_http(&entry, true);
                self.of_v2.retain(|slot| *slot != entry.slot);
                self.of_v2.extend(step.v2.then_some(entry.slot));
                self.register(Publisher::Http, &[entry]);
            }
            Call::HttpDeregister => {
                self.name_over_http(&entry, entry.cluster_or_default() != "DEFAULT");
                self.deregister(|publisher, it| publisher == Publisher::Http && it.slot == entry.slot);
                self.end_override_without_row(&entry);
            }
            Call::Beat | Call::FullBeat => self.beat(entry, step.call == Call::FullBeat),
            Call::Put | Call::Patch => self.update(&entry, step.call),
            Call::SetMetadata => self.change_metadata(&entry, !entry.metadata.is_empty()),
            Call::RemoveMetadata => self.change_metadata(&entry, false),
            Call::CreateService if self.is_persistent.is_none() => {
                (self.is_persistent, self.has_settings) = (Some(step.persistent || !step.v2), true);
                self.is_ephemeral_only_here = !step.persistent && !step.v2;
            }
            Call::SetThreshold | Call::SetCluster if self.is_persistent.is_some() => {
                (self.has_settings, self.has_new_threshold) = (true, true);
            }
            Call::DeleteService if self.registered.is_empty() => {
                (self.is_persistent, self.is_ephemeral_only_here, self.has_settings) = (None, false, false)
            }
            _ => {}
        }
        self.look_at_rows();
        std::mem::take(&mut self.met)
    }

    fn meets(&mut self, difference: &'static str, does: bool) {
        self.met.extend(does.then_some(difference));
    }

    fn at(&self, row: &Row) -> Vec<Entry> {
        let entries = self.registered.iter().map(|(_, entry)| entry);
        entries.filter(|entry| row_of(entry) == *row).cloned().collect()
    }

    fn register(&mut self, by: Publisher, entries: &[Entry]) {
        self.meets(
            "v1 creates an ephemeral service on request",
            self.is_ephemeral_only_here,
        );
        let is_persistent = by == Publisher::Store;
        if *self.is_persistent.get_or_insert(is_persistent) != is_persistent {
            let is_free = is_persistent && self.registered.is_empty() && !self.has_settings;
            return self.meets("an empty service takes either kind", is_free);
        }
        let is_replaced = |it: &Entry| {
            matches!(by, Publisher::Connection(_)) || entries.iter().any(|new| new.slot == it.slot)
        };
        self.registered
            .retain(|(publisher, it)| *publisher != by || !is_replaced(it));
        self.registered
            .extend(entries.iter().map(|entry| (by, entry.clone())));
    }

    fn deregister(&mut self, is_meant: impl Fn(Publisher, &Entry) -> bool) {
        for (_, entry) in self
            .registered
            .extract_if(.., |(publisher, entry)| is_meant(*publisher, entry))
        {
            self.ended.extend(self.overridden.take(&row_of(&entry)));
        }
    }

    fn end_override_without_row(&mut self, named: &Entry) {
        let is_meant = |(slot, cluster): &Row| {
            *slot == named.slot && [cluster, "DEFAULT"].contains(&named.cluster_or_default())
        };
        let gone: Vec<_> = self
            .overridden
            .iter()
            .filter(|row| is_meant(row) && self.at(row).is_empty())
            .cloned()
            .collect();
        gone.iter()
            .for_each(|row| self.ended.extend(self.overridden.take(row)));
    }

    /// A registration deregisters the other rows of its connection.
    fn leave_out(&mut self, connection: Publisher, kept: &[Row]) {
        let is_dropped = |row: Row| {
            let is_own = |(publisher, it): &(_, Entry)| *publisher == connection && row_of(it) == row;
            !kept.contains(&row) && self.registered.iter().any(is_own)
        };
        let is_silent = |(publisher, it): &(_, Entry)| {
            *publisher == Publisher::Http && it.unhealthy && is_dropped(row_of(it))
        };
        self.meets(
            "gRPC deregisters an unhealthy instance of HTTP",
            self.registered.iter().any(is_silent),
        );
    }

    fn deregister_over_grpc(&mut self, connection: Publisher, entry: &Entry) {
        let own = self
            .registered
            .iter()
            .filter(|(publisher, _)| *publisher == connection);
        let own: BTreeSet<_> = own.map(|(_, it)| row_of(it)).collect();
        self.meets("one of a batch", own.len() > 1 && own.contains(&row_of(entry)));
        let is_silent = |(publisher, it): &(_, Entry)| {
            *publisher == Publisher::Http && it.unhealthy && it.slot == entry.slot
        };
        self.meets(
            "gRPC deregisters an unhealthy instance of HTTP",
            self.registered.iter().any(is_silent),
        );
        self.deregister(|publisher, _| publisher == connection);
        self.end_override_without_row(entry);
    }

    /// Nacos knows an instance of HTTP by its address alone.
    fn name_over_http(&mut self, named: &Entry, names_cluster: bool) {
        let is_elsewhere = |it: &Entry| it.slot == named.slot && row_of(it) != row_of(named);
        let has_other = self
            .registered
            .iter()
            .any(|(publisher, it)| *publisher == Publisher::Http && is_elsewhere(it));
        let n_rows = BTreeSet::from_iter(
            self.registered
                .iter()
                .filter(|(_, it)| it.slot == named.slot)
                .map(|(_, it)| row_of(it)),
        )
        .len();
        self.meets("another cluster", has_other && (names_cluster || n_rows > 1));
    }

    fn beat(&mut self, entry: Entry, is_full: bool) {
        self.name_over_http(&entry, is_full || entry.cluster.is_some());
        let known = self
            .registered
            .iter_mut()
            .find(|(publisher, it)| *publisher == Publisher::Http && it.slot == entry.slot);
        match known {
            Some((_, known)) => known.unhealthy = false,
            None if is_full => self.register(
                Publisher::Http,
                &[Entry {
                    disabled: false,
                    unhealthy: false,
                    ..entry
                }],
            ),
            None => {}
        }
    }

    /// Nacos gives the instance the weight 1 and enables it, also if no pair changes.
    fn change_metadata(&mut self, entry: &Entry, adds_pairs: bool) {
        let row = row_of(entry);
        let (is_gone, is_overridden) = (self.at(&row).is_empty(), self.overridden.contains(&row));
        self.meets(
            "the override of a gone instance changes in each way",
            is_gone && is_overridden,
        );
        if !is_gone && !is_overridden {
            self.overridden.extend(adds_pairs.then(|| row.clone()));
            self.reset.insert(row);
        }
    }

    fn update(&mut self, entry: &Entry, call: Call) {
        let row = row_of(entry);
        let is_known = !self.at(&row).is_empty() || self.overridden.contains(&row);
        let mut rows = self
            .registered
            .iter()
            .map(|(_, it)| row_of(it))
            .chain(self.overridden.iter().cloned());
        if !is_known && entry.cluster.is_none() && rows.any(|(slot, _)| slot == entry.slot) {
            self.meets("update without a cluster", true);
        } else if is_known {
            self.meets(
                "the override of a gone instance changes in each way",
                call == Call::Patch && self.at(&row).is_empty(),
            );
            self.overridden.insert(row.clone());
            if call == Call::Put {
                self.ended.remove(&row);
                self.reset.remove(&row);
            }
        } else {
            self.meets("update of an unknown address", self.is_persistent.is_some());
        }
    }

    /// The differences that hold for as long as some rows are registered.
    fn look_at_rows(&mut self) {
        for (publisher, entry) in self.registered.clone() {
            let row = row_of(&entry);
            let others = self
                .registered
                .iter()
                .filter(|(_, other)| row_of(other) == row && values(other) != values(&entry));
            let (own, foreign): (Vec<_>, Vec<_>) =
                others.cloned().partition(|(other, _)| *other == publisher);
            let has_other_id = publisher == Publisher::Http && self.of_v2.contains(&entry.slot);
            self.meets(
                "two publishers",
                !foreign.is_empty() || (has_other_id && self.at(&row).len() > 1),
            );
            let has_values = entry.disabled || entry.weight.is_some();
            self.meets(
                "metadata keep the other values",
                has_values && self.reset.contains(&row),
            );
            self.meets("the details of an address with several entries", !own.is_empty());
            let has_threshold = self.has_settings && self.registered.iter().any(|(_, it)| it.unhealthy);
            self.meets(
                "health is by address",
                own.iter()
                    .any(|(_, it)| it.unhealthy != entry.unhealthy || has_threshold),
            );
            self.meets("override after a deregistration", self.ended.contains(&row));
        }
        self.meets("a new threshold is pushed", self.has_new_threshold);
    }
}
