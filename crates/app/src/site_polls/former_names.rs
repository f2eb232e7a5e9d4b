//! What release 0.6.0 exported of this module, so that programs written against it still compile.

use rollcall_api_types::ApiError;
use rollcall_api_types::site_polls::ListsRequest;

use crate::application::Application;
use crate::sender::Sender;
use crate::site_polls::responses::{Accepted, respond_with};

/// [`respond_with`] for a poll without headers.
///
/// # Errors
/// The same.
pub async fn respond(
    app: &Application,
    caller: &Sender,
    namespace: &str,
    request: &ListsRequest,
) -> Result<String, ApiError> {
    let lists = respond_with(app, caller, namespace, request, Accepted::default()).await?;
    Ok(String::from_utf8_lossy(&lists.body).into_owned())
}
