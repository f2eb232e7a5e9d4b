//! The table of the questions that this member answers. See `member_questions.rs`.

use futures_util::future::BoxFuture;
use rollcall_peer::Peers;

use crate::application::Application;
use crate::cluster;
use crate::events::history::EventSearch;
use crate::member_questions::{Question, answer};
use crate::naming;
use crate::why::refusals::RefusalsHere;

/// The name of a question, and the function that answers its argument.
pub type Row = (
    &'static str,
    fn(Application, String) -> BoxFuture<'static, Option<Vec<u8>>>,
);

/// The row of a question.
pub const fn row<Q: Question>() -> Row {
    (Q::NAME, answer::<Q>)
}

const QUESTIONS: &[Row] = &[
    // Services, instances and clients.
    row::<naming::busiest::BusiestHere>(),
    row::<naming::clients::ClientsHere>(),
    row::<naming::graph::GraphHere>(),
    row::<naming::dismissal::IsLost>(),
    row::<naming::override_changes::ReleaseList>(),
    row::<naming::overview::OverviewHere>(),
    row::<naming::search::Wanted>(),
    row::<naming::subscribers::SubscribersHere>(),
    row::<crate::operator_retention::HeldSince>(),
    row::<crate::sites::report::SitesHere>(),
    // Events.
    row::<EventSearch>(),
    row::<RefusalsHere>(),
    row::<crate::why::fetched::FetchesHere>(),
    // Configurations.
    row::<crate::configs::listeners::ListenersQuestion>(),
    row::<crate::rules::census::ServedFor>(),
    row::<crate::secrets::administration::KeyIds>(),
    row::<crate::rollouts::status::ProgressQuestion>(),
    row::<crate::rollouts::survey::PublishersHere>(),
    row::<crate::rollouts::traces::TracesHere>(),
    // The cluster and its administration.
    row::<cluster::access_logs::AccessLogHere>(),
    row::<cluster::audit_logs::Entries>(),
    row::<cluster::clients::Move>(),
    row::<cluster::health::Echo>(),
    row::<cluster::health::Report>(),
    row::<cluster::nodes::Repairs>(),
    row::<cluster::process::LogLevels>(),
    row::<cluster::process::Settings>(),
    row::<cluster::store::StoreView>(),
];

/// The questions that do not wait behind clients: without their answers, `status` would blame the network.
const WITH_PRIORITY: [&str; 2] = [cluster::health::Echo::NAME, cluster::health::Report::NAME];

/// Answers the questions of other members from now on, also `further` ones of the crates above.
pub fn serve(app: &Application, peers: &Peers, further: &'static [Row]) {
    let app = app.clone();
    peers.answer_typed_questions_with(move |query| {
        let (name, argument) = query.split_once('=').unwrap_or_default();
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
