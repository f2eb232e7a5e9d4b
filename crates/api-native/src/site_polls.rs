//! The handler for the polls of other sites.

use http::header::{CONTENT_ENCODING, HeaderName, HeaderValue};
use rollcall_api::http::request::headers::takes_gzip;
use rollcall_api_types::site_polls::{
    ACCEPT_DRAINED, ACCEPT_UNREADY, DRAINED, LENDING_RULES, NO_MAJORITY, PollLists,
};
use rollcall_app::sites::{Accepted, respond_to_poll};
use rollcall_node::{Subject, Verb};

use crate::row::row_of_json;
use crate::{Failure, Request, Row};

pub(super) fn rows() -> Vec<Row> {
    // A node that does not serve still gives its cluster's id and the production mark.
    vec![
        row_of_json::<PollLists, _, _, _>(
            Verb::Read,
            |query| Subject::Services(Some(&query.namespace)),
            poll,
        )
        .in_every_state(),
    ]
}

async fn poll(request: Request<PollLists>) -> Result<Vec<u8>, Failure> {
    rollcall_core::limits::check_namespace(&request.query.namespace)?;
    let accepted = Accepted {
        gzip: takes_gzip(&request.headers),
        unready: request.headers.contains_key(ACCEPT_UNREADY),
        drained: request.headers.contains_key(ACCEPT_DRAINED),
    };
    let app = request.app.application();
    let lists = respond_to_poll(
        app,
        &request.sender,
        &request.query.namespace,
        &request.body,
        accepted,
        request.headers.get(LENDING_RULES).map(HeaderValue::as_bytes),
    )
    .await?;
    let notes = &request.notes;
    if lists.is_gzip {
        notes.header(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    }
    for (is_set, name) in [(lists.is_drained, DRAINED), (lists.lacks_majority, NO_MAJORITY)] {
        if is_set {
            notes.header(HeaderName::from_static(name), HeaderValue::from_static("true"));
        }
    }
    Ok(lists.body)
}
