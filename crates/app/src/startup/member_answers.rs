//! The table of the questions that this member answers. See `request/member_questions.rs`.

use futures_util::future::BoxFuture;
use rollcall_outbound::compare_members::digests::DigestsQuery;
use rollcall_peer::Peers;

use crate::application::Application;
use crate::cluster;
use crate::events::history::EventSearch;
use crate::naming;
use crate::request::member_questions::{Question, answer};
use crate::startup::newer_members::StorePosition;
use crate::status;
use crate::why::refusals::RefusalsHere;

/// The name of a question, and the function that answers its argument.
pub type QuestionRow = (
    &'static str,
    fn(Application, String) -> BoxFuture<'static, Option<Vec<u8>>>,
);

/// The row of a question.
pub const fn question_row<Q: Question>() -> QuestionRow {
    (Q::NAME, answer::<Q>)
}

const QUESTIONS: &[QuestionRow] = &[
    // Services, instances and clients.
    question_row::<naming::busiest::BusiestHere>(),
    question_row::<naming::clients::ClientsHere>(),
    question_row::<naming::graph::GraphHere>(),
    question_row::<naming::last_reads::LastReadsHere>(),
    question_row::<naming::dismissal::IsLost>(),
    question_row::<naming::override_ends::ReleaseList>(),
    question_row::<naming::override_writes::WriteOverrides>(),
    question_row::<status::collect::OverviewHere>(),
    question_row::<naming::search::Wanted>(),
    question_row::<naming::subscribers::SubscribersHere>(),
    question_row::<cluster::subscribers::SimilarSubscribers>(),
    question_row::<crate::startup::operator_retention::HeldSince>(),
    question_row::<crate::sites::report::SitesHere>(),
    question_row::<crate::sites::drained_calls::DrainedCallsHere>(),
    question_row::<crate::sites::polls::GraceLeft>(),
    // Events.
    question_row::<EventSearch>(),
    question_row::<RefusalsHere>(),
    question_row::<crate::why::checks::CheckFailuresHere>(),
    question_row::<crate::why::fetched::FetchesHere>(),
    question_row::<crate::why::neighbours::FetchersHere>(),
    // Configurations.
    question_row::<crate::configs::reading::listeners::ListenersQuestion>(),
    question_row::<cluster::listeners::ListenedContents>(),
    question_row::<crate::rules::census::ServedFor>(),
    question_row::<crate::secrets::administration::KeyIds>(),
    question_row::<crate::rollouts::status::ProgressQuestion>(),
    question_row::<crate::rollouts::survey::PublishersHere>(),
    question_row::<crate::rollouts::traces::TracesHere>(),
    // The cluster and its administration.
    question_row::<crate::auth::sign_out::EndSession>(),
    question_row::<crate::auth::sign_out::EndedSessionsHere>(),
    question_row::<cluster::access_logs::AccessLogHere>(),
    question_row::<cluster::audit_logs::Entries>(),
    question_row::<cluster::audit_logs::LastEntries>(),
    question_row::<cluster::clients::Move>(),
    question_row::<cluster::clients::EvenOutBy>(),
    question_row::<DigestsQuery>(),
    question_row::<status::health::Echo>(),
    question_row::<status::health::Report>(),
    question_row::<cluster::nodes::Repairs>(),
    question_row::<cluster::process::LogLevels>(),
    question_row::<cluster::process::Settings>(),
    question_row::<cluster::store::StoreView>(),
    question_row::<StorePosition>(),
];

/// The questions that do not wait behind clients: without their answers, `status` would blame the network.
const WITH_PRIORITY: [&str; 2] = [status::health::Echo::NAME, status::health::Report::NAME];

/// Answers the questions of other members from now on, also `further` ones of the crates above.
pub fn answer_questions(app: &Application, peers: &Peers, further: &'static [QuestionRow]) {
    let app = app.clone();
    peers.answer_questions_with(move |name, argument| {
        let Some((_, answer)) = QUESTIONS.iter().chain(further).find(|(known, _)| *known == name) else {
            return Box::pin(async { None });
        };
        let answering = answer(app.clone(), argument.to_owned());
        if WITH_PRIORITY.contains(&name) {
            return answering;
        }
        let tasks = app.executor().priority_tasks();
        Box::pin(async move { tasks.run_on_workers(answering).await.flatten() })
    });
}
