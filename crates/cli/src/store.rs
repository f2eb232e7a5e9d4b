//! `rollcall store`: asks a node about the replicated store, and prints the answer as text.

use std::fmt::Write;
use std::time::Duration;

use clap::{Args, Subcommand};
use reqwest::{Method, Response};
use rollcall_api_types::administration::{ListNodes, RemoveStoreMember, StoreMemberId};
use rollcall_api_types::naming::ProblemKind;
use rollcall_api_types::{MissingReason, Paging};
use rollcall_outbound::RequestError;
use rollcall_platform::printable::Printable;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::timeout;

use crate::cluster::problem_words::{finding, sentence};
use crate::common_flags::json;
use crate::connection::Refusal;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::{Output, note};

/// Longest wait for the problems of the other members.
const SURVEY_TIMEOUT: Duration = Duration::from_secs(5);

/// The parts of the answer that are printed.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Status {
    role: String,
    leader: Option<String>,
    term: u64,
    last: u64,
    applied: u64,
    members: Vec<Member>,
    problems: Vec<String>,
}

#[derive(Debug, Deserialize)]
struct Member {
    id: String,
    address: String,
    votes: bool,
    position: Option<u64>,
    answers: bool,
    stalled: bool,
}

/// Shows the replicated store as the node sees it: leader, members, and what is wrong
#[derive(Args)]
#[command(arg = json())]
pub(crate) struct Store {
    #[command(subcommand)]
    action: Option<StoreAction>,
}

#[derive(Subcommand)]
enum StoreAction {
    /// Removes a member that is gone for ever
    Remove {
        /// the id that `rollcall store` shows
        id: String,
    },
}

/// Runs the command.
pub(crate) async fn run(call: &Invocation, arguments: Store) -> Result<Outcome, CommandError> {
    if let Some(StoreAction::Remove { id }) = arguments.action {
        call.connection
            .call::<RemoveStoreMember>(&StoreMemberId { id }, &())
            .await?;
        return Ok(Outcome::silent());
    }
    let answer = ask(call).await?;
    let body = answer.bytes().await.map_err(RequestError::Http)?;
    let mut whole: Value = serde_json::from_slice(&body).map_err(RequestError::NotANode)?;
    let mut status = Status::deserialize(&whole).map_err(RequestError::NotANode)?;
    if status.role != "off" {
        let further = further_problems(call, &status).await;
        status.problems.extend(further);
        if let Some(problems) = whole.get_mut("problems") {
            *problems = status.problems.clone().into();
        }
    }
    Ok(call.show(&whole, |_| Output::Text(status_lines(&status))).into())
}

/// The first problem that the store of the asked node reports. Later ones often follow from it.
pub(crate) async fn first_problem(call: &Invocation) -> Option<String> {
    let body = ask(call).await.ok()?.bytes().await.ok()?;
    let status: Status = serde_json::from_slice(&body).ok()?;
    status.problems.into_iter().next()
}

/// What endangers the store beyond the problems in `status`. A follower cannot see that the leader fails to replicate, and "all is
/// well" is the condition for a restart.
async fn further_problems(call: &Invocation, status: &Status) -> Vec<String> {
    let (known, paging) = (&status.problems, Paging::default());
    let listing = call.connection.list::<ListNodes, _>(&paging, usize::MAX);
    let Ok(Ok(members)) = timeout(SURVEY_TIMEOUT, listing).await else {
        note("the other members could not be asked, so this is the view of one node");
        return Vec::new();
    };
    let mut further = Vec::new();
    for member in members.items {
        further.extend(
            member
                .problems
                .iter()
                .flatten()
                .filter_map(|problem| match problem.kind {
                    ProblemKind::Store | ProblemKind::ReplicasDiffer | ProblemKind::DiskSlow => {
                        let is_known = problem.message.as_ref().is_some_and(|text| known.contains(text));
                        (!is_known).then(|| finding(problem))
                    }
                    ProblemKind::LinkFailing
                    | ProblemKind::ClockAhead
                    | ProblemKind::ClockBehind
                    | ProblemKind::CertificateExpired
                    | ProblemKind::TlsFilesBroken => Some(sentence(problem)),
                    _ => None,
                }),
        );
    }
    // The store takes some seconds to notice that a member has stopped, but this survey has just asked it.
    if known.is_empty() && further.is_empty() {
        for missing in members.missing {
            let is_member = status.members.iter().any(|it| it.address == missing.node);
            if is_member && missing.reason == MissingReason::Silent {
                further.push(format!("{} does not answer", missing.node));
            }
        }
    }
    further
}

/// `--json` prints the response of the older path, which has more fields than that of the native API.
async fn ask(call: &Invocation) -> Result<Response, Refusal> {
    let request = call.connection.request(Method::GET, "/rollcall/store");
    call.connection.send(request).await
}

fn status_lines(status: &Status) -> String {
    if status.role == "off" {
        return "This node has no replicated store, because data_dir is none. It keeps nothing on disk.\n"
            .into();
    }
    let mut out = String::new();
    let leader = Printable(status.leader.as_deref().unwrap_or("none"));
    // Writing to a string does not fail.
    let _ = writeln!(out, "leader: {leader} (election {})", status.term);
    let _ = writeln!(
        out,
        "this node: {}, has applied {} of {}",
        Printable(&status.role),
        status.applied,
        status.last
    );
    for member in &status.members {
        let position = member
            .position
            .map_or_else(String::new, |position| format!(", at {position}"));
        let votes = if member.votes {
            "votes"
        } else {
            "receives data, no vote yet"
        };
        let answers = match (member.answers, member.stalled) {
            (false, _) => ", does not answer",
            (true, true) => ", makes no progress",
            (true, false) => "",
        };
        let _ = writeln!(
            out,
            "member {} {}: {votes}{position}{answers}",
            Printable(&member.id),
            Printable(&member.address)
        );
    }
    for problem in &status.problems {
        let _ = writeln!(out, "problem: {}", Printable(problem));
    }
    if status.problems.is_empty() {
        out.push_str("all is well\n");
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_state_is_readable() {
        let status = r#"{"id":"1f","role":"follower","leader":"b:1","term":3,"last":9,"applied":8,"logBytes":5,
            "members":[{"id":"1f","address":"a:1","votes":true,"position":null,"answers":true,"stalled":false},
                {"id":"2e","address":"b:1","votes":false,"position":7,"answers":false,"stalled":false},
                {"id":"3d","address":"c:1","votes":true,"position":2,"answers":true,"stalled":true}],
            "problems":["b:1 does not answer"]}"#;
        let status = serde_json::from_str(status).unwrap();
        assert_eq!(
            status_lines(&status),
            "leader: b:1 (election 3)\nthis node: follower, has applied 8 of 9\nmember 1f a:1: votes\n\
             member 2e b:1: receives data, no vote yet, at 7, does not answer\n\
             member 3d c:1: votes, at 2, makes no progress\nproblem: b:1 does not answer\n"
        );
    }

    #[test]
    fn a_node_without_a_store_says_so() {
        let none = serde_json::to_vec(&rollcall_consensus::Status::default()).unwrap();
        let said = status_lines(&serde_json::from_slice(&none).unwrap());
        assert!(said.contains("data_dir is none"), "{said}");
    }
}
