//! `/v2/ns/catalog`: instances for consoles of v2.

use rollcall_wire::api_version::{Api, MissingText};
use rollcall_wire::json;
use rollcall_wire::service_info::write_host;

use super::v1::page;
use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::paging;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    INSTANCES: now instances -> Json, "Lists the instances of a service, in pages",
        required "serviceName pageNo pageSize", optional "namespaceId groupName healthyOnly enabledOnly";
}

/// GET instances: a page of the instances of all clusters. Answers have the form of v2, and errors the form of v1.
///
/// # Errors
/// 400 for a missing parameter.
fn instances(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let params = params.clone().of(Api::V1, MissingText::Parameter);
    let checked = app.check(&params)?;
    let key = checked.require_service()?;
    let (no, size) = page(&params)?;
    let wanted = |name| {
        let is_given = params.get(name).is_some();
        is_given.then(|| params.choice(name, false)).transpose()
    };
    let (healthy, enabled) = (wanted("healthyOnly")?, wanted("enabledOnly")?);
    let answer = app.exec().node().lists.registered(key, app.exec().now());
    let is_wanted = |wanted: Option<bool>, is: bool| wanted.is_none_or(|wanted| wanted == is);
    let found: Vec<_> = answer
        .view
        .instances()
        .filter(|i| is_wanted(healthy, i.healthy) && is_wanted(enabled, i.enabled))
        .cloned()
        .collect();
    let (page, key) = (paging::slice(&found, no, size).to_vec(), key.clone());
    Ok(Reply::data(Api::V2, |out| {
        out.push(b'{');
        if !page.is_empty() {
            out.extend_from_slice(b"\"instances\":");
            out.list(page, move |out, row| write_host(out, &key, &row));
            out.push(b',');
        }
        out.extend_from_slice(b"\"count\":");
        json::unsigned(out, found.len() as u64);
        out.push(b'}');
    }))
}
