//! One configuration of a run, from its plan to its result.

use rollcall_api_types::configurations::BaselineOwner;
use rollcall_api_types::{Name, U64};

use super::decision::{Conflict, Ending, Step};
use super::survey::Target;
use crate::config::change_set::Route;
use crate::connection::Refusal;

/// A configuration with its step.
#[derive(Debug)]
pub(super) struct Item {
    pub name: Name,
    pub target: Target,
    pub step: Step,
    pub endings: Vec<Ending>,
    /// The owner to store; `None` leaves the present one.
    pub owner: Option<BaselineOwner>,
    /// Only for [`Step::Change`].
    pub route: Route,
    /// What the request for a change has given: a version unless it has removed, or the id of a proposal or rollout. `None`
    /// until it is sent.
    pub result: Option<Result<Option<U64>, Refusal>>,
    /// The id of the set of several files that has published it.
    pub change: Option<U64>,
}

impl Item {
    /// The version that was compared.
    pub(super) fn base_version(&self) -> U64 {
        self.target
            .present
            .as_ref()
            .map_or(U64(0), |present| present.revision.version)
    }

    pub(super) fn is_creation(&self) -> bool {
        self.target.facts.file.is_some() && self.target.facts.published.is_none()
    }

    pub(super) fn removes_at_once(&self) -> bool {
        self.step == Step::Change && self.route == Route::Direct && self.target.content.is_none()
    }

    pub(super) fn creates_later(&self) -> bool {
        self.is_creation()
            && match self.step {
                Step::Change => self.route != Route::Direct,
                step => step != Step::Conflict(Conflict::Removed),
            }
    }
}
