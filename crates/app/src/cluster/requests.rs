//! Requests for the paths under `/rollcall` of other members, which all releases serve. A new question is a typed one
//! (`member_questions.rs`).

use std::time::Duration;

use rollcall_node::NodeError;
use rollcall_outbound::ask_members::{Asker, Question};
use rollcall_outbound::compare_members::{self, Comparison, PATIENCE};
use serde::de::DeserializeOwned;

use crate::application::Application;

/// Longest wait for an answer of another member.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Asks all other serving members. Leaves out members that do not answer in time.
pub async fn ask_others<T: DeserializeOwned>(app: &Application, question: &Question<'_>) -> Vec<T> {
    let (exec, Some(peers)) = (app.executor(), app.peers()) else {
        return Vec::new();
    };
    let members = exec.node().reports.members(exec.now()).into_iter();
    let others = members.filter(|member| member.ready && !member.is_self);
    let others: Vec<_> = others.map(|member| member.address).collect();
    let answers = Asker::of_member(peers.clone(), RESPONSE_TIMEOUT)
        .ask_all(&others, question)
        .await;
    answers.into_iter().filter_map(Result::ok).collect()
}

/// Compares the data of all members.
///
/// # Errors
/// [`NodeError::OverLimit`] during another comparison, because each one asks all members.
pub async fn compare(app: &Application) -> Result<Comparison, NodeError> {
    let permit = app.comparisons().try_take();
    let _permit = permit.ok_or(NodeError::OverLimit("comparisons of the members"))?;
    let node = app.executor().node();
    let Some(peers) = app.peers() else {
        return Ok(Comparison::of_single_node(node.address().into(), node.is_ready()));
    };
    let members = node.reports.members(app.executor().now()).into_iter();
    let members: Vec<String> = members.map(|member| member.address.into()).collect();
    let asker = |limit| Ok(Asker::of_member(peers.clone(), limit));
    Ok(compare_members::compare(&members, PATIENCE, asker).await)
}
