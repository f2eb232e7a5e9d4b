//! Who owns which service, and by which beats an owner judges.

use std::fmt;
use std::sync::Arc;

use rollcall_core::member_ranking::Mapper;
use rollcall_core::registry::Judge;
use rollcall_core::{MemberId, Millis, ServiceKey};
use smol_str::SmolStr;

use crate::members::table::MemberTable;

/// Who owns what. Computed anew whenever the state of a member or a list changes, and never changed.
///
/// All members rank each service in the same order. Beats go to the first two members of the rank that serve: the
/// *owner* judges by them, and the *deputy* owns the service after the owner's death. So the beat history of a member
/// is complete from the moment at which it became one of the two. It gives every row a full time-out from then on.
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
    /// service. After a change of the list nothing of that counts.
    pub(crate) fn new(
        me: Participant,
        table: &MemberTable,
        mapper: Arc<dyn Mapper>,
        former: Option<&OwnershipView>,
        now: Millis,
    ) -> Self {
        let ids: Vec<_> = table.list().iter().map(|address| MemberId::of(address)).collect();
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
            let is_same = |f: &&OwnershipView| f.listed == listed;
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
            ids,
        }
    }

    /// True when every member that is reached has the same list.
    pub fn lists_agree(&self) -> bool {
        self.differed.is_none_or(|period| period.end.is_some())
    }

    /// The same view with no beat history: silence from before `now` says nothing.
    pub(crate) fn renewed(&self, now: Millis) -> Self {
        OwnershipView {
            me: self.me,
            mapper: self.mapper.clone(),
            ids: self.ids.clone(),
            listed: self.listed.clone(),
            guests: self.guests.clone(),
            serves_since: self.serves_since.map(|_| now),
            alone_since: self.alone_since.map(|_| now),
            differed: self.differed,
            is_confirmed: self.is_confirmed,
        }
    }

    /// A number for this view. Members that see the same members serving have the same number.
    pub fn number(&self) -> u64 {
        let all = 0..self.ids.len();
        let serving = all.clone().filter_map(|at| self.serving(at));
        let serving = serving.chain(all.filter_map(|at| self.serving_last(at)));
        serving.fold(0, |sum: u64, id| sum.rotate_left(7) ^ id.0)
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
        let Some(serves_since) = self.serves_since else {
            return match self.alone_since {
                Some(since) if self.owner(service) == Some(self.me) => Judge::Since(since),
                _ => Judge::Elsewhere,
            };
        };
        let [last, last_but_one] = self.served_before_me(service);
        let as_one_of_two = match last_but_one {
            Served::Never => Some(serves_since),
            Served::Until(end) => Some(end.max(serves_since)),
            Served::Still => None,
        };
        let is_owner = last != Served::Still;
        match (self.differed, as_one_of_two) {
            (
                Some(Period {
                    since: all,
                    end: None,
                }),
                since,
            ) => Judge::Since(since.map_or(all, |since| since.min(all)).max(serves_since)),
            (
                Some(Period {
                    since: all,
                    end: Some(end),
                }),
                Some(since),
            ) if is_owner && since <= end => Judge::Since(since.min(all).max(serves_since)),
            (_, Some(since)) if is_owner => Judge::Since(since),
            _ => Judge::Elsewhere,
        }
    }

    /// Looks at the members that rank before this one for `service`. Returns until when the two served that served
    /// last.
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
