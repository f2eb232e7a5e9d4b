//! Computes which member owns a service, and since when that member has been getting all its heartbeats (*beats*).
//!
//! The owner expires the instances whose beats have stopped. It may count silence only for a time in which the beats
//! would have reached it. All members rank the members in the same order for each service, and beats go to the first
//! two that serve: the *owner*, and the *deputy*, who owns the service after the owner's death. So the beat history of
//! a member is complete from the moment at which it became one of these two, and `OwnershipView::judge` returns that
//! moment.
//!
//! For example, node B serves from 10 s on. One service has the rank A, B, C, and another the rank C, A, B. At 20 s A
//! dies. B now owns the first service. It was the deputy all along, so it counts silence from 10 s. It also becomes
//! the deputy of the second service. When C dies at 30 s, B owns that one too, and counts silence from 20 s. The test
//! `a_deputy_judges_from_the_first_moment_by_what_it_has_heard_before` plays this, with milliseconds for seconds.
//!
//! It would be simpler to send beats to the owner alone, and to start all time-outs anew when the owner changes. But
//! then each change would keep dead instances listed for up to a whole time-out more. Sending each beat to all members
//! avoids that, at a cost that grows with the cluster. So that is done only while member lists differ, or while no
//! majority confirms the lists of this member.

use std::fmt;
use std::sync::Arc;

use rollcall_core::member_ranking::Mapper;
use rollcall_core::registry::Judge;
use rollcall_core::{MemberId, Millis, ServiceKey};
use smol_str::SmolStr;

use crate::members::table::MemberTable;

/// The owners of all services, as this member sees them. A view never changes: a new one is computed whenever the state
/// of a member or a member list changes.
#[derive(Clone)]
pub struct OwnershipView {
    me: MemberId,
    mapper: Arc<dyn Mapper>,
    /// The member list, sorted by address.
    ids: Vec<MemberId>,
    /// The same members, at the same positions.
    listed: Vec<Listed>,
    /// Guests that serve, with their addresses.
    guests: Vec<(MemberId, SmolStr)>,
    /// Since when this member serves with this list and is not impaired.
    serves_since: Option<Millis>,
    /// Set while this member and all others that serve are impaired: since when just these have served.
    alone_since: Option<Millis>,
    /// A majority confirms the lists of this member.
    is_confirmed: bool,
    /// The last period in which lists differed, so that all members got all beats.
    differed: Option<Period>,
    /// The last view of each list with which this member has served without a break before this one, the newest first.
    earlier: Vec<OwnershipView>,
}

/// How this member takes part.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Participant {
    pub(crate) id: MemberId,
    pub(crate) serves: bool,
    pub(crate) is_impaired: bool,
    pub(crate) is_confirmed: bool,
}

/// A period of time; without an end while it lasts.
#[derive(Clone, Copy, PartialEq, Debug)]
struct Period {
    since: Millis,
    end: Option<Millis>,
}

#[derive(Clone, PartialEq, Debug)]
struct Listed {
    address: SmolStr,
    /// Until when it served without being impaired.
    served: Served,
    /// It serves and is impaired: it comes last in every rank, and owns something only if all are impaired.
    is_last: bool,
}

/// Until when a member was seen serving, in the order of time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Served {
    Never,
    Until(Millis),
    Still,
}

/// Members that get all beats of a service: its owner and the deputy.
const N_HEARERS: usize = 2;
/// Changes of the list that a beat history outlasts. One that is older counts from the oldest of these lists.
const N_EARLIER_LISTS: usize = 4;

impl fmt::Debug for OwnershipView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OwnershipView")
            .field("mapper", &self.mapper)
            .field("listed", &self.listed)
            .finish()
    }
}

impl OwnershipView {
    /// The view of this member. `former` is the view until now: it tells since when this member has got all beats of a
    /// service.
    pub(crate) fn new(
        me: Participant,
        table: &MemberTable,
        mapper: Arc<dyn Mapper>,
        former: Option<&OwnershipView>,
        now: Millis,
    ) -> Self {
        let ids: Vec<_> = table.list().iter().map(|address| MemberId::of(address)).collect();
        let earlier = former.filter(|_| me.serves && !me.is_impaired);
        let earlier = earlier.map_or_else(Vec::new, |former| former.earlier_than(&ids));
        let former = former.filter(|former| former.ids == ids);
        let listed = ids.iter().zip(table.list()).enumerate();
        let listed: Vec<_> = listed
            .map(|(at, (id, address))| {
                let (is_serving, is_impaired) = match table.peer(*id) {
                    Some(member) => (member.is_serving(), member.is_impaired()),
                    None => (*id == me.id && me.serves, me.is_impaired),
                };
                let served = match former.and_then(|former| former.listed.get(at)).map(|m| m.served) {
                    _ if is_serving && !is_impaired => Served::Still,
                    Some(Served::Still) => Served::Until(now),
                    Some(served) => served,
                    None => Served::Never,
                };
                Listed {
                    address: address.clone(),
                    served,
                    is_last: is_serving && is_impaired,
                }
            })
            .collect();
        let guests = table.peers().iter().filter(|m| !m.is_listed && m.is_serving());
        let serves_since = || former.and_then(|f| f.serves_since).unwrap_or(now);
        let alone_since = || {
            let is_same = |f: &&OwnershipView| f.listed == listed && f.is_confirmed == me.is_confirmed;
            former.filter(is_same).and_then(|f| f.alone_since).unwrap_or(now)
        };
        let is_alone = listed.iter().all(|m| m.served != Served::Still);
        let differed = match (table.lists_agree(), former.and_then(|former| former.differed)) {
            (false, Some(period)) if period.end.is_none() => Some(period),
            (false, _) => Some(Period {
                since: now,
                end: None,
            }),
            (true, period) => period.map(|Period { since, end }| Period {
                since,
                end: end.or(Some(now)),
            }),
        };
        OwnershipView {
            me: me.id,
            mapper,
            serves_since: (me.serves && !me.is_impaired).then(serves_since),
            alone_since: (me.serves && me.is_impaired && is_alone).then(alone_since),
            listed,
            guests: guests.map(|m| (m.id, m.address.clone())).collect(),
            is_confirmed: me.is_confirmed,
            differed,
            earlier,
            ids,
        }
    }

    /// The views of earlier lists for the view that follows this one with the list `ids`.
    fn earlier_than(&self, ids: &[MemberId]) -> Vec<OwnershipView> {
        let mut earlier = self.earlier.clone();
        if self.ids != ids && self.serves_since.is_some() {
            let last = OwnershipView {
                earlier: Vec::new(),
                ..self.clone()
            };
            earlier.insert(0, last);
            earlier.truncate(N_EARLIER_LISTS);
        }
        earlier
    }

    /// True when every member that is reached has the same list.
    pub fn lists_agree(&self) -> bool {
        self.differed.is_none_or(|period| period.end.is_some())
    }

    /// The same view with no beat history: silence from before `now` says nothing.
    pub(crate) fn renewed(&self, now: Millis) -> Self {
        OwnershipView {
            serves_since: self.serves_since.map(|_| now),
            alone_since: self.alone_since.map(|_| now),
            earlier: Vec::new(),
            ..self.clone()
        }
    }

    /// A number for this view. Members that see the same members serving, and the same ones impaired, have the same number.
    pub fn number(&self) -> u64 {
        let all = 0..self.ids.len();
        let serving = all.clone().filter_map(|at| self.serving(at)).map(|id| id.0);
        // Their place alone would not set apart the members at the end of the list.
        let impaired = all
            .filter_map(|at| self.serving_last(at))
            .map(|id| id.0.swap_bytes());
        serving
            .chain(impaired)
            .fold(0, |sum: u64, id| sum.rotate_left(7) ^ id)
    }

    /// The members that serve, in the order of their rank for `service`. The first is the owner.
    pub fn ranked(&self, service: &ServiceKey) -> impl Iterator<Item = MemberId> + '_ {
        let order = self.mapper.order(service, self.ids.len());
        let first = order.positions(&self.ids).filter_map(|at| self.serving(at));
        first.chain(order.positions(&self.ids).filter_map(|at| self.serving_last(at)))
    }

    /// The owner of `service`.
    pub fn owner(&self, service: &ServiceKey) -> Option<MemberId> {
        self.ranked(service).next()
    }

    /// The members that get every beat of `service`: its owner, and the deputy, who must know after the owner's death
    /// who has been silent. While lists differ, some member may take any other for the owner, so all of them get every
    /// beat. They also do without a majority: each then finds the silent instances by itself, and objects to what the majority
    /// has expired meanwhile.
    pub fn hearers(&self, service: &ServiceKey) -> impl Iterator<Item = MemberId> + '_ {
        let n_listed = if self.lists_agree() && self.is_confirmed {
            N_HEARERS
        } else {
            usize::MAX
        };
        let n_guests = if self.lists_agree() { 0 } else { usize::MAX };
        let guests = self.guests.iter().map(|guest| guest.0).take(n_guests);
        self.ranked(service).take(n_listed).chain(guests)
    }

    /// How this member judges the beats of `service`. While lists differ, two members may each take the other for the
    /// owner. So all members judge then, as all get every beat.
    pub fn judge(&self, service: &ServiceKey) -> Judge {
        if self.serves_since.is_none() {
            return match self.alone_since {
                Some(since) if self.owner(service) == Some(self.me) => Judge::Since(since),
                _ => Judge::Elsewhere,
            };
        }
        let [last, last_but_one] = self.served_before_me(service);
        let judges = last != Served::Still || !self.lists_agree();
        let Some(mut since) = self.heard_since(last_but_one).filter(|_| judges) else {
            return Judge::Elsewhere;
        };
        // If this member has got the beats ever since the member list changed, it may have got them before that too. So
        // the history goes back through the earlier lists until it finds a break.
        let mut list_since = self.serves_since;
        for view in &self.earlier {
            if list_since != Some(since) {
                break;
            }
            let [_, last_but_one] = view.served_before_me(service);
            let Some(before) = view.heard_since(last_but_one) else {
                break;
            };
            (since, list_since) = (before, view.serves_since);
        }
        Judge::Since(since)
    }

    /// Since when this member has got all beats of a service with this list, if it gets them. `last_but_one`: see
    /// [`Self::served_before_me`].
    fn heard_since(&self, last_but_one: Served) -> Option<Millis> {
        let serves_since = self.serves_since?;
        let as_one_of_two = match last_but_one {
            Served::Never => Some(serves_since),
            Served::Until(end) => Some(end),
            Served::Still => None,
        };
        let is_unbroken = |period: &Period| match (period.end, as_one_of_two) {
            (None, _) => true,
            (Some(end), since) => since.is_some_and(|since| since.max(serves_since) <= end),
        };
        let as_one_of_all = self.differed.filter(is_unbroken).map(|period| period.since);
        let since = as_one_of_two.into_iter().chain(as_one_of_all).min()?;
        Some(since.max(serves_since))
    }

    /// Returns until when the last two members served that rank before this one for `service`, the later time first.
    /// This member is the owner if the first value is not `Served::Still`, and the owner or the deputy if the second is
    /// not.
    fn served_before_me(&self, service: &ServiceKey) -> [Served; 2] {
        let order = self.mapper.order(service, self.ids.len());
        let mut two = [Served::Never; 2];
        let Some(here) = self.ids.iter().position(|id| *id == self.me) else {
            return two;
        };
        for (at, listed) in self.listed.iter().enumerate() {
            if listed.served > two[1] && order.is_before(at, here, &self.ids) {
                two[1] = listed.served;
                two.sort_unstable_by(|a, b| b.cmp(a));
            }
        }
        two
    }

    /// The advertised address of a member that is listed, or of a guest that serves.
    pub fn address(&self, id: MemberId) -> Option<&SmolStr> {
        let at = self.ids.iter().position(|listed| *listed == id);
        let listed = at.and_then(|at| self.listed.get(at)).map(|m| &m.address);
        listed.or_else(|| self.guests.iter().find(|m| m.0 == id).map(|m| &m.1))
    }

    fn serving(&self, at: usize) -> Option<MemberId> {
        let is_serving = self.listed.get(at).is_some_and(|m| m.served == Served::Still);
        self.ids.get(at).copied().filter(|_| is_serving)
    }

    fn serving_last(&self, at: usize) -> Option<MemberId> {
        let is_last = self.listed.get(at).is_some_and(|m| m.is_last);
        self.ids.get(at).copied().filter(|_| is_last)
    }
}
