//! The interface of all components of the node.

use rollcall_core::{Metrics, Millis, Now};

use crate::turn::Turn;

/// A feature of the node. Only the component itself changes its state, its deadlines and its counters.
///
/// To add a feature, add a folder or a file with a component, a field of `Node`, and one line in `Node::components`.
pub(crate) trait Component {
    /// Does all work that is due. Returns the time of the next work; `None` when there is none yet.
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis>;

    /// Adds the metrics of this component.
    fn metrics(&self, out: &mut Metrics, now: Now);
}
