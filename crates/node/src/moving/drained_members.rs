//! Which members operators have drained. A drained member sends its clients away, and takes no new ones.
//!
//! The mark of each member is a switch of its own. So it reaches all members and outlasts restarts, and members of earlier
//! releases pass it on.

use rollcall_core::registry::{Record, RecordKey};
use smol_str::format_smolstr;

use crate::base::Base;
use crate::turn::Turn;

/// The start of the names of these switches. The address of the member follows.
pub const DRAIN_SWITCH: &str = "drained ";

fn key(address: &str) -> RecordKey {
    RecordKey::Switch(format_smolstr!("{DRAIN_SWITCH}{address}"))
}

pub(crate) fn has(base: &Base, address: &str) -> bool {
    base.registry.record(&key(address)).is_some()
}

pub(crate) fn set(base: &Base, address: &str, is_drained: bool, turn: &mut Turn<'_>) {
    if has(base, address) != is_drained {
        let record = is_drained.then(|| Record::Switch("true".into()));
        base.registry.set_record(&key(address), record, turn);
        turn.wake();
    }
}

/// True when this member is drained, and its clients have another member to go to.
pub(crate) fn refuses_clients(base: &Base) -> bool {
    let others = || base.engine.members().into_iter();
    has(base, &base.config.self_address)
        && others().any(|other| other.is_serving() && !has(base, &other.address))
}
