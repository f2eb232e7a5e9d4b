//! Data of one call to the node.

use std::ops::{Deref, DerefMut};

use crate::action::{Action, Actions, MovingReport};
use crate::clients::close_reason::{CloseReason, Ending};
use crate::request::ConnectionId;
use crate::timer::Timer;

/// Data of one call: its time, the changes so far, and the actions for the server.
///
/// This type extends the turn of the replication, which extends the turn of the registry. Each layer adds its own
/// fields.
pub struct Turn<'a> {
    distro: rollcall_distro::Turn<'a>,
    actions: &'a mut Actions,
    /// Connections to close at the end of the turn, each with the cause for the removal of its rows.
    pub(crate) closing: Vec<(ConnectionId, Ending)>,
}

impl<'a> Turn<'a> {
    pub(crate) fn new(distro: rollcall_distro::Turn<'a>, actions: &'a mut Actions) -> Self {
        Turn {
            distro,
            actions,
            closing: Vec::new(),
        }
    }

    /// Adds an action for the server.
    pub(crate) fn ask(&mut self, action: Action) {
        self.actions.push(action);
    }

    /// Writes to the log that clients begin or stop moving.
    pub(crate) fn report(&mut self, report: MovingReport) {
        self.ask(Action::Moving(report));
    }

    /// Removes a connection at the end of the turn, and asks the server to close it.
    pub(crate) fn close(&mut self, connection: ConnectionId, reason: CloseReason) {
        self.close_with(connection, reason, reason.cause().into());
    }

    /// Does the same, with more about the cause than `reason` says.
    pub(crate) fn close_with(&mut self, connection: ConnectionId, reason: CloseReason, ending: Ending) {
        self.closing.push((connection, ending));
        self.ask(Action::Close { connection, reason });
    }

    /// Ends the turn. Call `Node::settle` before.
    pub(crate) fn end(self, timer: &Timer) {
        if self
            .deadline
            .is_some_and(|deadline| timer.must_wake_for(deadline))
        {
            self.actions.push(Action::Wake);
        }
    }
}

impl<'a> Deref for Turn<'a> {
    type Target = rollcall_distro::Turn<'a>;

    fn deref(&self) -> &Self::Target {
        &self.distro
    }
}

impl DerefMut for Turn<'_> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.distro
    }
}
