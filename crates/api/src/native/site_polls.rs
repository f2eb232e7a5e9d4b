//! The handler for the polls of other sites.

use rollcall_api_types::site_polls::PollLists;
use rollcall_app::site_polls;
use rollcall_node::{Subject, Verb};

use crate::native::row::row_of_json;
use crate::native::{Failure, Request, Row};

pub(super) fn rows() -> Vec<Row> {
    // A node that does not serve still gives its cluster's id and the production mark.
    vec![
        row_of_json::<PollLists, _, _>(
            Verb::Read,
            |query| Subject::Services(Some(&query.namespace)),
            poll,
        )
        .in_every_state(),
    ]
}

async fn poll(request: Request<PollLists>) -> Result<String, Failure> {
    rollcall_core::limits::check_namespace(&request.query.namespace)?;
    Ok(site_polls::respond(
        request.app.application(),
        &request.sender,
        &request.query.namespace,
        &request.body,
    )
    .await?)
}
