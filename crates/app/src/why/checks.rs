//! Says what the last health check of an unhealthy instance has seen. Only the member that probes it knows that.

use rollcall_api_types::Name;
use rollcall_api_types::events::{Cause, CheckFailure, ExplainedState, InstanceExplanation};
use rollcall_core::RowKey;
use rollcall_node::persistent::probes::ProbeFailure;
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::request::member_questions::{Question, ask_all};
use crate::request::names;
use crate::request::sender::Sender;

/// Largest number of instances in a question, which has a limit on its size.
const MAX_INSTANCES: usize = 25;

/// Asks a member about its last probes of these instances, each with its address, port and cluster.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct CheckFailuresHere(Vec<(Name, String, u16, String)>);

impl Question for CheckFailuresHere {
    const NAME: &'static str = "checkFailures";
    type Answer = Vec<Option<CheckFailure>>;

    async fn answer(self, app: &Application, scope: Scope) -> Self::Answer {
        let persistent = &app.executor().node().persistent;
        let failure_of = |(name, ip, port, cluster): (Name, String, u16, String)| {
            let (service, ip, cluster) = (names::known_key(&name), ip.into(), cluster.into());
            let failure = persistent.last_failure(&service, &RowKey { ip, port, cluster });
            failure.filter(|_| scope.shows(&service)).map(shown)
        };
        self.0.into_iter().take(MAX_INSTANCES).map(failure_of).collect()
    }
}

fn shown(failure: ProbeFailure) -> CheckFailure {
    match failure {
        ProbeFailure::Refused => CheckFailure::Refused,
        ProbeFailure::NoResponse => CheckFailure::NoResponse,
        ProbeFailure::Status(status) => CheckFailure::Status { status },
        ProbeFailure::UnknownHost => CheckFailure::UnknownHost,
    }
}

/// Adds the failures to the instances that a health check has marked.
pub(super) async fn add(app: &Application, sender: &Sender, items: &mut [InstanceExplanation]) {
    let failed = items
        .iter_mut()
        .filter(|item| item.state == ExplainedState::Unhealthy && item.cause == Cause::Probe);
    let mut failed = Vec::from_iter(failed.take(MAX_INSTANCES));
    if failed.is_empty() {
        return;
    }
    let wanted = failed.iter().map(|item| {
        (
            item.service.clone(),
            item.ip.clone(),
            item.port,
            item.cluster.clone(),
        )
    });
    let question = CheckFailuresHere(wanted.collect());
    for (_, answer) in ask_all(app, sender, question).await.answers {
        for (item, failure) in failed.iter_mut().zip(answer) {
            item.check = item.check.or(failure);
        }
    }
}
