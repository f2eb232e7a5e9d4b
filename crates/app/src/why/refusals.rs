//! Collects the refusals of all members.

use std::cmp::Reverse;

use rollcall_api_types::ColdSort;
use rollcall_api_types::events::{RefusalInfo, SubjectFilter};
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::request::member_questions::{Question, ask_all};
use crate::request::sender::Sender;

/// The refusals of all members that respond, the newest first.
pub(super) async fn of_all_members(
    app: &Application,
    sender: &Sender,
    filter: &SubjectFilter,
) -> Vec<RefusalInfo> {
    let answers = ask_all(app, sender, RefusalsHere(filter.clone())).await.answers;
    let mut all: Vec<_> = answers.into_iter().flat_map(|(_, found)| found).collect();
    all.cold_sort_by_key(|refusal| Reverse(refusal.time));
    all
}

/// Asks a member for its refusals.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RefusalsHere(SubjectFilter);

impl Question for RefusalsHere {
    const NAME: &'static str = "refusals";
    type Answer = Vec<RefusalInfo>;

    async fn answer(self, app: &Application, scope: Scope) -> Self::Answer {
        app.refusals().find(app.executor(), &self.0, &scope)
    }
}
