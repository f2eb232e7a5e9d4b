//! Changes the description and the tags of a configuration.

use rollcall_app::configs::writing::metadata::MetadataChange;
use smol_str::SmolStr;

use super::{author, key, missing};
use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    UPDATE: waits update -> Data, "Changes description and tags of a configuration, and keeps its content",
        required "dataId groupName", optional "namespaceId desc configTags srcUser";
}

/// PUT and POST: sets `desc` and `configTags`, and keeps the content. A missing parameter keeps its value.
///
/// # Errors
/// 400 for a wrong parameter, 404 when there is no such configuration, 500 when its content changes at the same moment,
/// 503 when the store does not take the change.
async fn update(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (exec, key) = (app.exec(), key(params)?);
    let change = MetadataChange {
        description: params.exact("desc").map(SmolStr::new),
        tags: params.exact("configTags").map(SmolStr::new),
        author: author(params),
    };
    match app
        .configurations()
        .writes
        .change_metadata(&key, change, exec)
        .await?
    {
        true => Ok(Reply::value(params.api(), &true)),
        false => Err(missing(params.api())),
    }
}
