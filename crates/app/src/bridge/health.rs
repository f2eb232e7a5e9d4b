//! How the bridge fares at this member, for the problems of the overview. Asks nobody.

use serde::{Deserialize, Serialize};

use crate::application::Application;

/// The default without a bridge.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct BridgeHealth {
    /// True while requests to Nacos fail.
    pub(crate) is_failing: bool,
    /// Configurations and instances that are refused or held. No two members count the same.
    pub(crate) n_stuck: usize,
}

pub(crate) fn health(app: &Application) -> BridgeHealth {
    let backlog = *app.bridging().backlog.lock();
    let totals = app.mirror().totals();
    BridgeHealth {
        is_failing: backlog.is_failing || totals.error.is_some(),
        n_stuck: backlog.n_stuck + totals.n_refused + totals.n_held,
    }
}
