//! Finds the state of the bridge in an [`Application`].

use std::any::Any;
use std::sync::{Arc, LazyLock};

use rollcall_app::application::Application;

use crate::mirror::state::Mirror;
use crate::state::Bridging;

/// Both halves of the bridge at this member.
#[derive(Default)]
pub(crate) struct Halves {
    pub(crate) bridging: Arc<Bridging>,
    pub(crate) mirror: Arc<Mirror>,
}

/// What an application holds of its bridge. Both live as long as the process.
pub(crate) struct Attachment {
    pub(crate) app: Application,
    pub(crate) halves: Halves,
}

/// An application without an attached bridge has halves that never run.
pub(crate) trait Attached {
    fn bridging(&self) -> &Bridging;
    fn mirror(&self) -> &Mirror;
}

impl Attached for Application {
    fn bridging(&self) -> &Bridging {
        &halves(self).bridging
    }

    fn mirror(&self) -> &Mirror {
        &halves(self).mirror
    }
}

fn halves(app: &Application) -> &Halves {
    static IDLE: LazyLock<Halves> = LazyLock::new(Halves::default);
    let attachment = app
        .bridge()
        .and_then(|bridge| (bridge as &dyn Any).downcast_ref::<Attachment>());
    attachment.map_or_else(|| &*IDLE, |attachment| &attachment.halves)
}
