//! A member that was cut off or swamped, or whose store was behind, ranks last as an owner until it has been well for a while.
//!
//! A member that takes its services back gives each instance a full timeout. Behind a flapping link it would do so again and
//! again, and dead instances would stay healthy.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rollcall_core::Millis;
use rollcall_core::sync::Mutex;

use crate::config::DistroConfig;
use crate::lifecycle::{Lifecycle, ServingSource};
use crate::members::Members;
use crate::members::member::Member;
use crate::members::sides::Sides;
use crate::this_member::ThisMember;
use crate::turn::Turn;

/// Time without a fault after which a member owns services again. The others can remove a dead instance in that time.
const HOLD_DOWN: Millis = Millis::secs(30);

/// Decides whether this member is held down.
pub(crate) struct HoldDown {
    config: Arc<DistroConfig>,
    lifecycle: Arc<Lifecycle>,
    members: Arc<Members>,
    is_swamped: AtomicBool,
    until: Mutex<Millis>,
}

impl HoldDown {
    pub(crate) fn new(this: &ThisMember, members: Arc<Members>) -> Self {
        HoldDown {
            config: this.config.clone(),
            lifecycle: this.lifecycle.clone(),
            members,
            is_swamped: AtomicBool::new(false),
            until: Mutex::default(),
        }
    }

    /// Notes whether this member is swamped. Afterwards, the silence of that time counts against no instance.
    pub(crate) fn note_swamped(&self, is_swamped: bool, now: Millis) {
        if self.is_swamped.swap(is_swamped, Ordering::Relaxed) && !is_swamped {
            self.members.forget_beats(now);
        }
    }

    /// Call this after the lists have been judged.
    pub(crate) fn tick(&self, turn: &mut Turn<'_>) {
        let now = turn.now.mono;
        if self.members.set_held_down(now < self.renew_end(now)) {
            self.members.renew_view(now);
            self.members.probe_all(turn);
        }
    }

    fn renew_end(&self, now: Millis) -> Millis {
        let mut until = self.until.lock();
        let needs_relief = self.is_swamped.load(Ordering::Relaxed) && !self.members.others().is_empty();
        if needs_relief || self.members.is_store_behind() || self.is_cut_off() {
            *until = now + HOLD_DOWN;
        } else if now < *until
            && self.lifecycle.is_confirmed()
            && !self.members.others().iter().any(Member::is_well)
        {
            // No other member would be a better owner.
            *until = now;
        }
        *until
    }

    /// False for a member that has merely started before the others.
    fn is_cut_off(&self) -> bool {
        !self.lifecycle.is_confirmed()
            && self.lifecycle.serving_source() == ServingSource::Cluster
            && Sides::of(&self.config.address, &self.members.others()).is_minority_here()
    }
}
