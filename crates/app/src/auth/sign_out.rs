//! Ends one session at all members, without a quorum.
//!
//! The node that is asked tells the others at once, and each member keeps asking for what it has missed.

use std::time::Duration;

use futures_util::future::BoxFuture;
use rollcall_api_types::MissingReason;
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use crate::application::Application;
use crate::auth::ended_sessions::EndedSession;
use crate::request::member_questions::{Question, ask_all, ask_others};
use crate::request::sender::Sender;

/// Time between two comparisons with the other members.
const INTERVAL: Duration = Duration::from_secs(10);
/// The same while this node starts, or a member does not answer.
const INTERVAL_WHILE_APART: Duration = Duration::from_secs(1);

/// Tells a member of a sign-out.
#[derive(Serialize, Deserialize)]
pub(crate) struct EndSession(EndedSession);

impl Question for EndSession {
    const NAME: &'static str = "endSession";
    type Answer = ();

    async fn answer(self, app: &Application, _: Scope) {
        app.users().sign_outs.take(&[self.0], app.executor()).await;
    }
}

/// Asks a member for its ended sessions, unless they have this checksum.
#[derive(Serialize, Deserialize)]
pub(crate) struct EndedSessionsHere(u64);

impl Question for EndedSessionsHere {
    const NAME: &'static str = "endedSessions";
    type Answer = Vec<EndedSession>;

    async fn answer(self, app: &Application, _: Scope) -> Vec<EndedSession> {
        let ended = &app.users().sign_outs;
        match ended.checksum() == self.0 {
            true => Vec::new(),
            false => ended.all(),
        }
    }
}

/// Ends the session with this signed text at all members that answer. Any other text is ignored, so nobody fills the set without a login.
pub async fn sign_out(app: &Application, text: &str) {
    if let Ok((_, _, session)) = app.users().open_session(text) {
        // In a task of its own, so that it goes on when the caller hangs up.
        let app = app.clone();
        let ending =
            tokio::spawn(async move { drop(ask_all(&app, &Sender::default(), EndSession(session)).await) });
        let _ = ending.await; // It fails only when the process ends.
    }
}

/// Takes the sign-outs that this node has missed from the other members, until it is dropped.
#[inline(never)]
pub fn follow_sign_outs(app: Application) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let (sign_outs, exec) = (&app.users().sign_outs, app.executor());
        loop {
            let (checksum, is_ready) = (sign_outs.checksum(), exec.node().is_ready());
            let told = ask_others(&app, &Sender::default(), EndedSessionsHere(checksum)).await;
            let sessions = Vec::from_iter(told.answers.into_iter().flat_map(|(_, all)| all));
            sign_outs.take(&sessions, exec).await;
            let is_apart = !is_ready || told.missing.iter().any(|it| it.reason == MissingReason::Silent);
            sleep(if is_apart { INTERVAL_WHILE_APART } else { INTERVAL }).await;
        }
    })
}
