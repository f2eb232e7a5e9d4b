//! Whether all members hold the same data, by their digests.

use std::time::Duration;

use futures_util::future::BoxFuture;
use rollcall_core::MemberId;
use rollcall_node::NodeError;
use rollcall_node::rights::Scope;
use rollcall_outbound::RequestError;
use rollcall_outbound::compare_members::digests::{DigestLevel, DigestOfOrigin, Digests, DigestsQuery, Hex};
use rollcall_outbound::compare_members::{self, Comparison, DigestSource, PATIENCE};

use crate::application::Application;
use crate::cluster::store_digests::store_digests;
use crate::request::member_questions::{Question, answer_of};
use crate::request::sender::Sender;

impl Question for DigestsQuery {
    const NAME: &'static str = "digests";
    type Answer = DigestLevel;

    async fn answer(self, app: &Application, _: Scope) -> DigestLevel {
        digests(app, self).await
    }
}

/// The digests of this node.
pub async fn digests(app: &Application, query: DigestsQuery) -> DigestLevel {
    let node = app.executor().node();
    let in_hex = |(name, sum): (String, u64)| (name, Hex(sum));
    match (query.origin, query.bucket) {
        (Some(Hex(id)), Some(bucket)) => {
            let subjects = node.reports.bucket_subjects(MemberId(id), bucket.into());
            DigestLevel::Subjects(subjects.into_iter().map(in_hex).collect())
        }
        (Some(Hex(id)), None) => {
            let buckets = node.reports.bucket_digests(MemberId(id));
            DigestLevel::Buckets(buckets.into_iter().map(Hex).collect())
        }
        (None, _) => {
            let mut store = None;
            if query.with_store {
                let own = app.clone();
                let digests = app.scans().run(move |_| store_digests(&own)).await;
                store = Some(digests.into_iter().map(in_hex).collect());
            }
            let origins = node.reports.digests().into_iter().map(|origin| DigestOfOrigin {
                id: Hex(origin.id.0),
                member: origin.address.into(),
                digest: Hex(origin.root),
            });
            DigestLevel::Root(Digests {
                ready: node.is_ready(),
                origins: origins.collect(),
                store,
            })
        }
    }
}

impl DigestSource for Application {
    fn digests<'a>(
        &'a self,
        address: &'a str,
        query: DigestsQuery,
        limit: Duration,
    ) -> BoxFuture<'a, Result<DigestLevel, RequestError>> {
        Box::pin(async move {
            let nobody = Sender::default();
            let answer = tokio::time::timeout(limit, answer_of(self, &nobody, address, query)).await;
            let answer = answer.map_err(|_| RequestError::TimedOut)?;
            answer.map_err(|error| RequestError::PeerPort(error.to_string()))
        })
    }
}

/// Compares the data of all members.
///
/// # Errors
/// [`NodeError::OverLimit`] during another comparison, because each one asks all members.
pub async fn compare(app: &Application) -> Result<Comparison, NodeError> {
    let permit = app.comparisons().try_take();
    let _permit = permit.ok_or(NodeError::OverLimit("comparisons of the members"))?;
    let node = app.executor().node();
    if app.peers().is_none() {
        return Ok(Comparison::of_single_node(node.address().into(), node.is_ready()));
    }
    let members = node.reports.members(app.executor().now()).into_iter();
    let members: Vec<String> = members.map(|member| member.address.into()).collect();
    Ok(compare_members::compare(&members, PATIENCE, |_| Ok(app.clone())).await)
}
