//! The names under which release 0.4.0 exported items of this crate, so that programs written against it still compile.

use std::sync::Arc;

use arc_swap::Guard;

use crate::node::Node;
use crate::operators::switches::Switches;

pub use rollcall_distro::Basis;

pub use crate::action::Ticket;
pub use crate::call::Who;
pub use crate::operators::switches::Heeded;

#[doc(hidden)]
pub mod door {
    pub use crate::admission::Admission as Door;
}

#[doc(hidden)]
pub mod ephemeral_copy {
    pub use crate::disk_snapshots::DiskSnapshots as Copies;
}

#[doc(hidden)]
impl Node {
    pub fn basis(&self) -> Basis {
        self.serving_source()
    }
}

#[doc(hidden)]
impl Switches {
    pub fn heeded(&self) -> Guard<Arc<Heeded>> {
        self.effective()
    }
}
