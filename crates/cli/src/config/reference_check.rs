//! Lets a node check the references to secrets in a content. Only it knows which versions exist.

use rollcall_api_types::Name;
use rollcall_api_types::configurations::{CheckBody, CheckConfiguration, ConfigurationType};
use rollcall_domain::secrets::references;
use rollcall_platform::printable::Printable;

use crate::connection::{Connection, Refusal};
use crate::output::note;

/// Prints the warning of the node about a reference. Returns what is wrong with one that the node would refuse.
pub(super) async fn wrong_reference(
    connection: &Connection,
    name: &Name,
    content: &str,
) -> Result<Option<String>, Refusal> {
    if !references::has_any(content.as_bytes()) {
        return Ok(None);
    }
    // A text has no syntax, so each finding is one of a reference.
    let body = CheckBody {
        content: content.to_owned(),
        kind: Some(ConfigurationType::Text),
    };
    let result = match connection.call::<CheckConfiguration>(name, &body).await {
        // The caller may only write. The publication has the same check.
        Err(refusal) if refusal.status.is_some_and(|status| status.is_client_error()) => return Ok(None),
        result => result?,
    };
    if let Some(warning) = result.warning {
        note(format_args!(
            "warning: {name}: line {}: {}",
            warning.line,
            Printable(warning.message)
        ));
    }
    Ok(result
        .error
        .map(|error| format!("line {}: {}", error.line, error.message)))
}
