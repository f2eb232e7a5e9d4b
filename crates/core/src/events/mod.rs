//! Events: the changes that readers see, each with its time, cause and author. `docs/use/events.md` describes them.
//!
//! | file | contents |
//! |---|---|
//! | `provenance` | why, when, where and by whom something was written; travels between members |
//! | `event` | one change |
//! | `announcements` | the provenance of writes to the replicated store, which has no room for it |
//! | `recorder` | the bounded queue from which the journal takes events |

mod announcements;
mod event;
mod provenance;
mod recorder;

pub use announcements::Announcements;
pub use event::{
    Change, ConfigurationChange, ConfigurationVersion, Event, InstanceView, MemberChange, Milestone,
    OverrideChange,
};
pub use provenance::{Author, Cause, Provenance, Since};
pub use recorder::{Lapse, LapseReason, Recorder, SET_BACK, Taken};
