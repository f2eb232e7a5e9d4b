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
    app.bridge()
        .and_then(|bridge| (bridge as &dyn Any).downcast_ref::<Halves>())
        .unwrap_or_else(|| &IDLE)
}
