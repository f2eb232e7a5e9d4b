//! Warns an author whose change supersedes a rollout. An undo and a withdrawal do not warn: ending it is their purpose.

use rollcall_api_types::Name;
use rollcall_api_types::rollouts::{ListRollouts, Rollout, RolloutsQuery};
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_platform::printable::Printable;

use crate::connection::Connection;
use crate::output::{counted, note};

/// The rollouts that run or are paused.
#[derive(Default)]
pub(super) struct OpenRollouts(Vec<Rollout>);

impl OpenRollouts {
    /// Those of one namespace, or of all. Read them before the write. A caller who may not read learns of none.
    pub(super) async fn read(connection: &Connection, namespace: Option<&str>) -> Self {
        let query = RolloutsQuery {
            namespace: namespace.map(str::to_owned),
            ..RolloutsQuery::default()
        };
        let listed = Box::pin(connection.list::<ListRollouts, Rollout>(&query, usize::MAX)).await;
        let mut open = listed.map(|page| page.items).unwrap_or_default();
        open.retain(|rollout| rollout.state.is_gray());
        OpenRollouts(open)
    }

    pub(super) fn warn_of_change(&self, name: &Name) {
        let name = Name::new(namespace_of(&name.namespace), &name.group, &name.name);
        if let Some(rollout) = self.0.iter().find(|rollout| rollout.file(&name).is_some()) {
            note(format_args!(
                "warning: {name}: this change ends rollout {} of {} at step {} of {}, and discards its content, which is with {} of {}",
                rollout.id,
                Printable(rollout.author.as_deref().unwrap_or("anonymous")),
                rollout.step,
                rollout.steps.len(),
                if rollout.held_back { 0 } else { rollout.chosen },
                counted(rollout.listeners, "listener")
            ));
        }
    }
}

/// For a command that is about to change one configuration.
pub(super) async fn warn_of_rollout(connection: &Connection, name: &Name) {
    OpenRollouts::read(connection, Some(&name.namespace))
        .await
        .warn_of_change(name);
}
