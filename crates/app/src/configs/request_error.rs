//! Why a request of the native API about configurations fails.

use rollcall_api_types::{ApiError, Name};
use rollcall_configs::refusal::Refusal;
use rollcall_consensus::StoreError;
use rollcall_core::{AboveLimit, Violation};
use rollcall_node::{NodeError, Subject};

use crate::request::sender::Sender;

/// A failed request.
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    /// An error that only the native API has.
    #[error(transparent)]
    Api(#[from] ApiError),
    /// A rule for configurations is broken, or the store does not answer.
    #[error(transparent)]
    Configuration(#[from] Refusal),
    /// The caller lacks a right, or the node has no room.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// The caller may not read this further resource of the request.
    #[error("this call needs the permission r on {0}")]
    Unreadable(String),
    /// The caller may not write this one.
    #[error("this call needs the permission w on {0}")]
    Unwritable(String),
    /// One file of a set has this error.
    #[error("{0}: {1}")]
    InFile(Box<Name>, Box<RequestError>),
}

impl RequestError {
    /// The same error about one of so many files. With several, it names that one.
    pub(crate) fn in_file(self, name: &Name, n_files: usize) -> Self {
        match n_files {
            0 | 1 => self,
            _ => RequestError::InFile(Box::new(name.clone()), Box::new(self)),
        }
    }
}

/// Checks a resource that a request reads beside the one that admission control has checked.
pub(crate) fn check_readable<'a>(
    sender: &Sender,
    subject: impl Into<Subject<'a>>,
) -> Result<(), RequestError> {
    let subject = subject.into();
    let refusal = || RequestError::Unreadable(subject.to_string());
    sender.may(subject).read.then_some(()).ok_or_else(refusal)
}

impl From<StoreError> for RequestError {
    fn from(error: StoreError) -> Self {
        Refusal::from(error).into()
    }
}

impl From<Violation> for RequestError {
    fn from(violation: Violation) -> Self {
        Refusal::from(violation).into()
    }
}

impl From<AboveLimit> for RequestError {
    fn from(above: AboveLimit) -> Self {
        Refusal::from(above).into()
    }
}
