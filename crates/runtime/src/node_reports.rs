//! Writes reports of the node about itself and other members to the log.

use rollcall_core::MemberId;
use rollcall_core::expiry::silence::Silence;
use rollcall_node::action::Silenced;
use rollcall_node::{Death, MovingReport, Report, ServingSource};
use smol_str::SmolStr;
use tracing::{info, warn};

/// Logs a report. `address` finds the address of a member.
pub(crate) fn log(report: Report, address: impl Fn(MemberId) -> Option<SmolStr>) {
    match report {
        Report::Ready { complete: true } => info!("ready: the data of all live members has come"),
        Report::Ready { complete: false } => {
            warn!("ready without the data of all members, since gate_limit is over");
        }
        Report::Barred => warn!(
            "still not ready after gate_limit: members answer, but their data does not come; look at `trouble` in \
             /rollcall/state, and check that they list this node, that they reach the peer port of its advertised \
             address, and that the settings agree"
        ),
        Report::Basis(ServingSource::Copy) => warn!(
            "most members do not answer: this node serves its disk snapshot, and no instance of it expires until they do, \
             for five minutes at most"
        ),
        Report::Basis(ServingSource::Nothing) => warn!(
            "most members do not answer, and there is no disk snapshot: this node takes registrations, but refuses to say \
             that a list is empty until they do, for five minutes at most"
        ),
        Report::Basis(ServingSource::Cluster) => info!("no longer waiting for the data of other members"),
        Report::Confirmed(false) => warn!(
            "the data of most members do not arrive: this node keeps its lists, which may be old, and expires no instance; \
             after unconfirmed_limit it hides silent ones"
        ),
        Report::Confirmed(true) => info!("the data of most members arrive again: the lists are confirmed"),
        Report::CatchingUp => {
            warn!("this process stood still: it serves nothing until it has the newest data")
        }
        Report::MemberDead(id, Death::Gone) => {
            warn!(
                member = address(id).as_deref(),
                "member is down: its address refuses connections"
            );
        }
        Report::MemberDead(id, Death::Unreachable) => {
            warn!(
                member = address(id).as_deref(),
                "member is down: it does not answer"
            );
        }
        Report::MemberCut(id) => {
            warn!(
                member = address(id).as_deref(),
                "member answers other members but not this node: its data comes through them"
            );
        }
        Report::MemberBack(id) => info!(member = address(id).as_deref(), "member answers again"),
        Report::Impaired(true) => {
            warn!("the disk hangs: other members take writes for this node until it works again");
        }
        Report::Impaired(false) => info!("the disk works again"),
        Report::Unlisted => {
            warn!("no other member lists this one: it serves reads only and sends its clients to the others")
        }
        Report::Listed => {
            info!("another member lists this one again: it gets the newest data before it serves")
        }
    }
}

/// Logs that this node begins or stops asking clients to move.
pub(crate) fn log_moving(report: MovingReport) {
    match report {
        MovingReport::EveningOut => {
            info!("members have uneven numbers of connections: this node asks clients to move")
        }
        MovingReport::EveningOutEnds => info!("members have even numbers of connections again"),
        MovingReport::InMinority { n_reached, n_cut_off } => warn!(
            n_reached,
            n_cut_off,
            "cut off with the fewer members: clients are asked to move to the others, and those that stay are served"
        ),
        MovingReport::StoreBehind => {
            warn!("this node stays behind the store: clients are asked to move to the other members")
        }
        MovingReport::MinorityOver => info!("no longer cut off with the fewer members"),
    }
}

/// Logs that many instances or connections fell silent at once, or that this is over.
pub(crate) fn log_silence(what: Silenced, silence: Silence, holds: bool) {
    let Silence {
        n_silent, n_known, ..
    } = silence;
    let what = match what {
        Silenced::Beats => "instances",
        Silenced::Connections => "connections",
    };
    match holds {
        true => warn!(
            n_silent,
            n_known,
            "many {what} fell silent at once: perhaps this node does not hear them, so none of them expires yet \
             (expiry_brake)"
        ),
        false => info!(n_silent, n_known, "no longer are many {what} silent at once"),
    }
}
