//! Why a host name has no address.

use std::io;

use smol_str::SmolStr;

/// Why a host name has no address. Its text names the host.
#[derive(Clone, Debug, thiserror::Error)]
#[error("cannot resolve {host}: {cause}")]
pub struct LookupError {
    pub(super) host: SmolStr,
    pub(super) cause: Cause,
}

#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum Cause {
    /// The system's reason.
    #[error("{0}")]
    Failed(String),
    /// The system's reason why no name server could say whether the name exists, as after SERVFAIL.
    #[error("{0}")]
    Outage(String),
    #[error("no name server has answered in time")]
    Late,
    #[error("too many lookups wait for a name server")]
    Busy,
}

impl LookupError {
    /// True when no answer has come, so the name may well exist.
    pub fn is_late(&self) -> bool {
        matches!(self.cause, Cause::Late | Cause::Busy)
    }

    /// True when the name is known to have no address. A failure of the name servers says nothing about it.
    pub fn is_final(&self) -> bool {
        matches!(self.cause, Cause::Failed(_))
    }

    /// The reason without the host, for an error that names the lookup itself.
    pub fn cause(&self) -> io::Error {
        io::Error::new(self.kind(), self.cause.clone())
    }

    fn kind(&self) -> io::ErrorKind {
        match self.is_late() {
            true => io::ErrorKind::TimedOut,
            false => io::ErrorKind::NotFound,
        }
    }
}

impl From<LookupError> for io::Error {
    fn from(error: LookupError) -> Self {
        io::Error::new(error.kind(), error)
    }
}
