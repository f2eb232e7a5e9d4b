//! The copies of one service that this member registers at Nacos. A copy goes only after its replacement has arrived, and
//! follows all changes until then.

use std::collections::BTreeMap;

use rollcall_core::registry::BridgedRows;
use rollcall_core::{Instance, Millis, RowKey, ServiceKey};

use crate::batch::{Batch, registration};
use crate::links::{Links, Purpose};
use crate::member::{Member, Role};
use crate::message::{LinkId, Rows};
use crate::report::Refused;
use crate::values::are_same;

/// Time for which a copy and its replacement both stay, so that all Nacos nodes have the replacement.
const OVERLAP: Millis = Millis::secs(5);

#[derive(Debug, Default)]
pub(crate) struct ExportedCopy {
    pub(crate) batch: Batch,
    /// When Nacos first had all its rows.
    arrived: Option<Millis>,
}

#[derive(Debug, Default)]
pub(crate) struct Export {
    pub(crate) copies: BTreeMap<LinkId, ExportedCopy>,
    /// A link on which a needed copy differs from the rows here.
    pub(crate) pending: Option<LinkId>,
    /// True until the needed copies have arrived.
    pub(crate) is_missing: bool,
    /// True while there is a copy that is no longer needed.
    pub(crate) is_handing_over: bool,
}

/// What readers here get of native ephemeral instances. An old override at Nacos would enable a disabled one. So only those that
/// were disabled at Nacos stay there, where they can be enabled again.
pub(crate) fn exportable(service: &ServiceKey, here: &BridgedRows, member: &dyn Member) -> Rows {
    let exported = here.native.iter().filter_map(|(key, row)| {
        let disabled = || {
            let view = here.adjusted.get(key)?;
            view.listed()
                .filter(|_| member.is_disabled_by_nacos(service, key))
                .cloned()
        };
        Some((key.clone(), row.listed.clone().or_else(disabled)?))
    });
    exported
        .filter(|(_, instance)| !instance.is_persistent && member.exports())
        .collect()
}

/// The nodes for a copy, the best first. That of the other copy comes last.
fn nodes(service: &ServiceKey, slot: usize, n_nodes: usize) -> impl Iterator<Item = usize> + use<> {
    let first = (service.stable_hash() >> 32) as usize % n_nodes;
    let offsets = [slot].into_iter().chain(2..n_nodes).chain([1 - slot]);
    offsets
        .take(n_nodes)
        .map(move |offset| (first + offset) % n_nodes)
}

impl Export {
    /// Whether Nacos has acknowledged a row with the values of this instance.
    pub(crate) fn has_delivered(&self, row: &RowKey, instance: &Instance) -> bool {
        let mut held = self.copies.values().filter_map(|copy| copy.batch.held.get(row));
        held.any(|held| are_same(held, instance))
    }

    /// The rows that Nacos refuses.
    pub(crate) fn refused(&self) -> impl Iterator<Item = Refused> {
        let most = self
            .copies
            .values()
            .map(|copy| &copy.batch.refused)
            .max_by_key(|refused| refused.len());
        most.into_iter()
            .flatten()
            .map(|(row, refusal)| Refused::new(row, true, &refusal.reason))
    }

    /// The links for one copy: those that fail and are tried again, and at last the one that carries it.
    fn place(&mut self, service: &ServiceKey, slot: usize, n_rows: usize, links: &mut Links) -> Vec<LinkId> {
        let mut tried = Vec::new();
        for purpose in nodes(service, slot, links.n_nodes).map(Purpose::Export) {
            let known = self.copies.keys().copied().find(|id| links.serves(*id, purpose));
            let id = known.unwrap_or_else(|| links.join(purpose, service, n_rows));
            let has_arrived = self.copies.entry(id).or_default().arrived.is_some();
            tried.push(id);
            if has_arrived || links.get(id).is_some_and(|link| link.failure.is_none()) {
                break;
            }
        }
        tried
    }

    /// Makes the copies follow `rows`. `peers_exported` is since when the other members have all their copies at Nacos.
    /// Returns when to come back.
    pub(crate) fn follow(
        &mut self,
        service: &ServiceKey,
        rows: &Rows,
        role: Option<Role>,
        peers_exported: Option<Millis>,
        links: &mut Links,
        now: Millis,
    ) -> Option<Millis> {
        let (mut needed, mut carriers) = (Vec::new(), Vec::new());
        for slot in role.filter(|_| !rows.is_empty()).map_or(&[][..], Role::slots) {
            needed.extend(self.place(service, *slot, rows.len(), links));
            carriers.extend(needed.last().copied());
        }
        self.pending = None;
        for (id, copy) in self.copies.iter_mut().filter(|(id, _)| needed.contains(id)) {
            if copy.send(*id, service, rows, links, now) {
                copy.arrived.get_or_insert(now);
            } else if carriers.contains(id) {
                self.pending = Some(*id);
            }
        }
        let arrived = carriers.iter().try_fold(Millis(0), |last, id| {
            Some(last.max(self.copies.get(id)?.arrived?))
        });
        self.is_missing = arrived.is_none();
        let replaced_at = arrived
            .zip(peers_exported)
            .map(|(own, others)| own.max(others) + OVERLAP);
        let is_replaced = rows.is_empty() || replaced_at.is_some_and(|at| now >= at);
        let nothing = Rows::new();
        self.copies.retain(|id, copy| {
            if needed.contains(id) {
                return true;
            }
            if is_replaced {
                copy.arrived = None;
            }
            let goes = copy.arrived.is_none();
            // Its login may never work again. The rows then go with the link, after its last service has left.
            let is_abandoned = goes
                && links
                    .get(*id)
                    .is_some_and(|link| link.is_retiring && link.failure.is_some());
            let is_gone = is_abandoned
                || (copy.send(*id, service, if goes { &nothing } else { rows }, links, now) && goes);
            if is_gone {
                links.leave(*id, service);
            }
            !is_gone
        });
        self.is_handing_over = self.copies.keys().any(|id| !needed.contains(id));
        let refusals = self.copies.values().flat_map(|copy| copy.batch.refused.values());
        let times = refusals
            .map(|refusal| refusal.retry_at)
            .chain(replaced_at.filter(|_| self.is_handing_over));
        times.filter(|at| *at > now).min()
    }
}

impl ExportedCopy {
    /// Sends what Nacos lacks of `rows`. Returns true when there is nothing left to do.
    fn send(
        &mut self,
        link: LinkId,
        service: &ServiceKey,
        rows: &Rows,
        links: &mut Links,
        now: Millis,
    ) -> bool {
        if self.batch.sent.is_some() {
            return false;
        }
        let Some(next) = self.batch.next(rows, now) else {
            return true;
        };
        links.resize(link, service, rows.len());
        if links.send(link, service, now, || registration(&next)) {
            self.batch.sent = Some(next);
        }
        false
    }
}
