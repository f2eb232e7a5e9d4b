//! The subscription to one service at Nacos.

use std::collections::BTreeSet;

use rollcall_core::events::Cause;
use rollcall_core::registry::BridgedRows;
use rollcall_core::{Millis, RowKey, ServiceKey, Turn};

use crate::comparison::{SortedList, compare};
use crate::links::{Links, Purpose};
use crate::member::{Member, Role};
use crate::message::{Failure, LinkId, NacosList, Request};
use crate::report::Refused;

/// Age of a connection from which its lists count as complete. A Nacos node that has just started lacks rows.
const WARM_UP: Millis = Millis::secs(30);
/// Time after which a list is read again, in case a push was lost.
const READ_AGAIN: Millis = Millis::secs(300);
/// Time after which something refused is tried again.
const RETRY: Millis = Millis::secs(30);

#[derive(Debug, Default)]
pub(crate) struct Import {
    /// The deputy has one too, so that it is warm when the owner dies.
    pub(crate) link: Option<LinkId>,
    pub(crate) is_owner: bool,
    /// True when the last request has asked for pushes.
    is_subscribed: bool,
    is_asking: bool,
    /// True when a push has come since the last request. The response may then be older.
    is_overtaken: bool,
    read_at: Millis,
    /// The last list, and when it came.
    pub(crate) list: Option<(SortedList, Millis)>,
    /// Rows of earlier lists since the last comparison. If one is missing now, it has left, also during the warm-up.
    listed_before: BTreeSet<RowKey>,
    pub(crate) refused: Vec<Refused>,
    /// True when the mirrored rows are as the list wants them.
    pub(crate) is_equal: bool,
}

impl Import {
    /// True while the owner waits for a list.
    pub(crate) fn is_pending(&self) -> bool {
        self.is_owner && self.list.is_none() && self.refused.is_empty()
    }

    pub(crate) fn lost(&mut self) {
        *self = Import {
            link: self.link,
            ..Import::default()
        };
    }

    /// Drops the list, which may be outdated.
    pub(crate) fn forget_list(&mut self) {
        (self.list, self.read_at, self.is_overtaken, self.is_equal) = (None, Millis(0), false, false);
        self.listed_before.clear();
        self.refused.clear();
    }

    pub(crate) fn listed(&mut self, service: &ServiceKey, list: NacosList, now: Millis) {
        if !self.is_subscribed {
            return;
        }
        if let Some((former, _)) = self.list.replace((SortedList::new(service, list), now)) {
            self.listed_before.extend(former.foreign.into_keys());
        }
        // The hash spreads the reads of all services over a minute.
        self.read_at = now + READ_AGAIN - Millis(service.stable_hash() % 60_000);
        self.is_overtaken = true;
    }

    pub(crate) fn responded(
        &mut self,
        service: &ServiceKey,
        result: Result<Option<NacosList>, Failure>,
        now: Millis,
    ) {
        self.is_asking = false;
        match result {
            Ok(Some(list)) if !self.is_overtaken => self.listed(service, list, now),
            Err(Failure::Refused(reason)) => {
                self.forget_list();
                self.refused = vec![Refused {
                    address: "*".into(),
                    by_nacos: true,
                    reason,
                }];
                self.read_at = now + RETRY;
            }
            Ok(_) | Err(Failure::Unavailable(_)) => {}
        }
    }

    /// Joins or leaves a link, and ends the subscription of a former owner.
    pub(crate) fn take_role(
        &mut self,
        service: &ServiceKey,
        role: Option<Role>,
        links: &mut Links,
        now: Millis,
    ) {
        let is_unused = role.is_none() && !self.is_subscribed && !self.is_asking;
        if let Some(link) = self
            .link
            .filter(|link| is_unused || !links.serves(*link, Purpose::Import))
        {
            links.leave(link, service);
            *self = Import::default();
        }
        if role.is_some() && self.link.is_none() {
            self.link = Some(links.join(Purpose::Import, service, 0));
        }
        self.is_owner = matches!(role, Some(Role::Owner | Role::Sole));
        if let Some(link) = self.link.filter(|_| !self.is_owner) {
            self.forget_list();
            if self.is_subscribed
                && !self.is_asking
                && links.send(link, service, now, || Request::Unsubscribe)
            {
                (self.is_subscribed, self.is_asking) = (false, true);
            }
        }
    }

    /// Makes the mirrored rows follow the list, and reads that when it is due. Returns when to come back.
    pub(crate) fn follow(
        &mut self,
        service: &ServiceKey,
        here: &BridgedRows,
        member: &dyn Member,
        links: &mut Links,
        turn: &mut Turn<'_>,
    ) -> Option<Millis> {
        let (link, now) = (self.link.filter(|_| self.is_owner)?, turn.now.mono);
        let warm_at = links.get(link)?.opened.unwrap_or(now) + WARM_UP;
        let nothing = SortedList::default();
        let (list, is_complete) = self
            .list
            .as_ref()
            .map_or((&nothing, false), |(list, at)| (list, *at >= warm_at));
        let listed_before = std::mem::take(&mut self.listed_before);
        let found = compare(
            here,
            list,
            member.registry().clock().wall(turn.now),
            |row| is_complete || listed_before.contains(row),
            |instance, is_new| member.refusal(service, instance, is_new),
        );
        member
            .registry()
            .write_mirrored(service, found.writes, Cause::Mirrored, turn);
        if self.list.is_some() {
            self.is_equal = !found.keeps_unlisted;
            self.refused = found.refused;
            if found.keeps_unlisted {
                self.read_at = self.read_at.min(warm_at);
            }
            if !self.refused.is_empty() {
                self.read_at = self.read_at.min(now + RETRY);
            }
        }
        if now >= self.read_at && !self.is_asking && links.send(link, service, now, || Request::Subscribe) {
            (self.is_subscribed, self.is_asking, self.is_overtaken) = (true, true, false);
        }
        let times = [Some(self.read_at), found.valid_for.map(|time| now + time)];
        times.into_iter().flatten().filter(|at| *at > now).min()
    }
}
