//! The header with which a writer insists on a change that is refused for its harm, in each HTTP API.

use http::HeaderMap;
use rollcall_api_types::configurations::ALLOW_RISKS;
use rollcall_configs::risk::AllowedRisks;

/// The risks that a request names.
pub fn of(headers: &HeaderMap) -> AllowedRisks {
    let lines = headers
        .get_all(ALLOW_RISKS)
        .iter()
        .filter_map(|line| line.to_str().ok());
    AllowedRisks::named(lines.flat_map(|line| line.split(',')))
}
