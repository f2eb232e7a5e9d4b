//! Carries the [`ErrorDetail`] of a refusal from the use case to the response.
//!
//! Suppose that `namespaces::create` finds that `prod` exists. Its error has the message "the namespace prod exists", and the response
//! shall also have the code `exists` and the name. The simple way would be a field of the error. But `ApiError` and the errors that
//! wrap it are released types, which cannot grow. So the use case calls [`Because::because`], which notes the detail for the task
//! that serves the request, and the API asks [`detail_of`] when it writes the response.
//!
//! A detail is noted under its whole message. So an error that a caller handles, or puts in other words, lends its detail to no other
//! error. Work that a request hands to another thread must be wrapped in `on_behalf`, as `Scans` does it. A crate without I/O
//! returns a [`Detailed`] instead.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;

use parking_lot::Mutex;
use rollcall_api_types::{ApiError, Detailed, ErrorDetail};

tokio::task_local! {
    /// At most one for each item of the request.
    static DETAILS: Arc<Mutex<BTreeMap<String, ErrorDetail>>>;
}

/// Serves one request, and keeps the details of its refusals meanwhile. Outside of such work, nothing is noted.
pub fn with_error_details<F: Future>(work: F) -> impl Future<Output = F::Output> {
    DETAILS.scope(Arc::default(), work)
}

/// Lets `work` note details for the present request, on whichever thread it runs.
pub(crate) fn on_behalf<T>(work: impl FnOnce() -> T) -> impl FnOnce() -> T {
    let details = DETAILS.try_with(Arc::clone).unwrap_or_default();
    move || DETAILS.sync_scope(details, work)
}

/// The detail that this request has noted for exactly this message.
pub fn detail_of(message: &str) -> Option<ErrorDetail> {
    let found = DETAILS.try_with(|all| all.lock().get(message).cloned());
    found.ok().flatten()
}

fn note(message: &dyn Display, detail: Option<ErrorDetail>) {
    if let Some(detail) = detail {
        let message = message.to_string();
        let _ = DETAILS.try_with(|all| all.lock().insert(message, detail));
    }
}

/// An error, or the English reason in a response.
pub trait Because: Display + Sized {
    /// Notes that this message means `detail`.
    #[must_use]
    fn because(self, detail: impl Into<Option<ErrorDetail>>) -> Self {
        note(&self, detail.into());
        self
    }
}

impl Because for ApiError {}

impl Because for String {}

/// The error of a crate without I/O, after noting its detail.
pub(crate) fn noted(error: impl Into<Detailed<ApiError>>) -> ApiError {
    let error = error.into();
    error.item.because(error.detail.map(|it| *it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_detail_belongs_to_one_message_of_one_request() {
        let refuse = || ApiError::conflict("no leader").because(ErrorDetail::NoLeader);
        with_error_details(async {
            let error = std::thread::spawn(on_behalf(refuse)).join().unwrap();
            assert_eq!(detail_of(&error.message), Some(ErrorDetail::NoLeader));
            assert_eq!(detail_of("no leader, it seems"), None);
        })
        .await;
        assert_eq!(with_error_details(async { detail_of("no leader") }).await, None);
        assert_eq!(detail_of(&refuse().message), None);
    }
}
