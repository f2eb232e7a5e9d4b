//! Rights that the door cannot judge, because they depend on the body of a request or on what it matches.

use rollcall_api_types::{ApiError, ErrorCode};
use rollcall_node::rights::{Identity, Scope};
use rollcall_node::{NodeError, Subject};

use crate::naming::error::NamingError;
use crate::sender::Sender;

pub(super) fn check_write<'a>(sender: &Sender, subject: impl Into<Subject<'a>>) -> Result<(), ApiError> {
    let subject = subject.into();
    let refusal = || {
        ApiError::new(
            ErrorCode::Forbidden,
            format!("this call needs the permission w on {subject}"),
        )
    };
    sender.may(subject).write.then_some(()).ok_or_else(refusal)
}

/// Only operators may set and end quarantines and guards.
pub(super) fn check_operator(sender: &Sender) -> Result<(), NamingError> {
    match (sender.may_operate, &sender.identity) {
        (true, _) => Ok(()),
        (false, Identity::Unknown(denial)) => Err(NodeError::NoOperator(*denial).into()),
        (false, _) => {
            let message =
                "this call needs the role ROLE_OPERATOR, because it sets or ends a quarantine or a guard";
            Err(ApiError::new(ErrorCode::Forbidden, message).into())
        }
    }
}

/// True when a scope has all services and configurations, and the state of the cluster.
pub(super) fn shows_all(scope: &Scope) -> bool {
    scope.shows(Subject::Cluster)
}
