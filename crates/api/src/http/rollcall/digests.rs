//! `/rollcall/digests`, `/rollcall/repairs` and `/rollcall/agreement`: whether the members hold the same data.

use std::collections::BTreeMap;

use rollcall_app::cluster::requests;
use rollcall_app::cluster::store_digests;
use rollcall_core::MemberId;
use rollcall_outbound::compare_members::digests::{Digests, Hex, Origin};
use serde_json::json;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    GET: waits get -> Json, "Returns digests of the data by member, by bucket or by service",
        optional "origin bucket withStore";
    REPAIRS: now repairs -> Json, "Lists the last differences between members that were repaired";
    AGREEMENT: waits agreement -> Json, "Checks whether all members have the same data";
}

/// GET digests: one digest for the rows that each member wrote. With `origin`, one digest for each bucket of that
/// member. With `origin` and `bucket`, one digest for each service in that bucket. Comparisons of members use these
/// digests. `withStore` adds those of configurations and users.
///
/// # Errors
/// 400 for an illegal origin or bucket.
async fn get(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let node = app.exec().node();
    let Some(origin) = params.get("origin") else {
        let mut store = None;
        if params.choice("withStore", false)? {
            let application = app.application().clone();
            let digests = app
                .application()
                .scans()
                .run(move |_| store_digests(&application))
                .await;
            store = Some(digests.into_iter().map(|(name, sum)| (name, Hex(sum))).collect());
        }
        let all = node.reports.digests().into_iter();
        let origins = all.map(|origin| Origin {
            id: Hex(origin.id.0),
            member: origin.address.into(),
            digest: Hex(origin.root),
        });
        return Ok(Reply::bare(&Digests {
            ready: node.is_ready(),
            origins: origins.collect(),
            store,
        }));
    };
    let origin = Hex::read(origin).ok_or_else(|| HttpFailure::invalid("origin is no hexadecimal number"))?;
    let origin = MemberId(origin.0);
    let buckets = node.reports.bucket_digests(origin);
    let Some(bucket) = params.integer("bucket")? else {
        return Ok(Reply::bare(&buckets.into_iter().map(Hex).collect::<Vec<_>>()));
    };
    let bucket = usize::try_from(bucket).ok().filter(|at| *at < buckets.len());
    let bucket = bucket.ok_or_else(|| HttpFailure::invalid("bucket is not below 256"))?;
    let subjects = node.reports.bucket_subjects(origin, bucket).into_iter();
    let subjects: BTreeMap<_, _> = subjects.map(|(subject, sum)| (subject, Hex(sum))).collect();
    Ok(Reply::bare(&subjects))
}

/// GET repairs: the last repairs of rows that differed from other members, the newest last.
fn repairs(app: &HttpApp, _params: &Params) -> Result<Reply, HttpFailure> {
    let repairs = app.exec().node().reports.repairs().into_iter();
    let repairs = repairs.map(|(member, repair)| {
        json!({
            "at": repair.at.0,
            "member": member.as_str(),
            "subject": repair.subject,
            "taken": repair.n_taken,
            "removed": repair.n_removed,
        })
    });
    Ok(Reply::bare(&repairs.collect::<Vec<_>>()))
}

/// GET agreement: compares all members. Answers within a few seconds, even if some members are silent.
///
/// # Errors
/// 503 while another comparison is running.
async fn agreement(app: &HttpApp, _params: &Params) -> Result<Reply, HttpFailure> {
    Ok(Reply::bare(&requests::compare(app.application()).await?))
}
