//! Handlers for events, their stream, and `why`.

mod stream;

use rollcall_api_types::events::{Explanation, ListEvents, StreamEvents, Why};
use rollcall_app::ai::why;
use rollcall_app::events::list;
use rollcall_node::{Subject, Verb};

use crate::failure::Failure;
use crate::request::Request;
use crate::row::{Row, row, row_of_json};

/// The rows of this area.
pub(super) fn rows() -> Vec<Row> {
    vec![
        row_of_json::<ListEvents, _, _, _>(Verb::Read, |query| stream::subject(&query.filter), list),
        row::<StreamEvents, _>(Verb::Read, stream::subject, stream::open),
        row::<Why, _>(
            Verb::Read,
            |query| Subject::Services(query.subject.namespace.as_deref()),
            why,
        ),
    ]
}

async fn list(request: Request<ListEvents>) -> Result<String, Failure> {
    Ok(list::page(request.app.application(), &request.sender, request.query).await?)
}

async fn why(request: Request<Why>) -> Result<Explanation, Failure> {
    let (app, sender) = (request.app.application(), &request.sender);
    Ok(why::explain(app, sender, request.query).await?)
}
