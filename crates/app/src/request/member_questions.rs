//! Asks members a typed question, and names those that do not answer.
//!
//! A question travels as JSON over the peer port, with the account of the caller. Each member filters by the rights of that
//! account, so that counts and pages are right. To add a question, implement [`Question`] and add a line to
//! `startup/member_answers.rs`. Releases ask each other: add only optional fields to a released question or answer, or give it a
//! new name.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use futures_util::future::{BoxFuture, join, join_all};
use rollcall_api_types::{ColdSort, MissingMember, MissingReason};
use rollcall_node::rights::{Identity, Scope, Session};
use rollcall_node::{MemberState, MemberStatus};
use rollcall_peer::Unanswered;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;
use tracing::debug;

use crate::application::Application;
use crate::request::sender::Sender;

/// Longest wait for the answer of another member.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// The same for a member that is down or leaving, so that a lost machine does not delay every response.
const WAIT_WHEN_DOWN: Duration = Duration::from_millis(250);

/// A question that each member answers from its own data. Its JSON must stay below 32 KiB, and that of its answer below
/// 16 MiB.
pub trait Question: Serialize + DeserializeOwned + Send + 'static {
    /// A unique name, of letters only.
    const NAME: &'static str;
    /// The part of one member.
    type Answer: Serialize + DeserializeOwned + Send + 'static;

    /// Answers with what `scope` may see at this member.
    fn answer(self, app: &Application, scope: Scope) -> impl Future<Output = Self::Answer> + Send;
}

/// The query with which a question is sent.
fn encode<Q: Question>(app: &Application, sender: &Sender, question: &Q) -> String {
    let json = serde_json::to_vec(&(OnBehalfOf::of(app, sender), question)).unwrap_or_default();
    format!("{}={}", Q::NAME, URL_SAFE_NO_PAD.encode(json))
}

/// What the members have said.
#[derive(Debug)]
pub struct Answers<A> {
    /// The answers, each with the address of its member, sorted by that.
    pub answers: Vec<(SmolStr, A)>,
    /// The members without an answer.
    pub missing: Vec<MissingMember>,
}

/// Whose rights filter an answer. The asking member has checked the credentials.
#[derive(Debug, Serialize, Deserialize)]
enum OnBehalfOf {
    Everybody,
    User(SmolStr),
    Machine(SmolStr, u64),
    Nobody,
    /// A bearer token whose roles are not those of its user.
    Roles(BTreeSet<SmolStr>),
}

impl OnBehalfOf {
    fn of(app: &Application, sender: &Sender) -> Self {
        let stored = |name| app.users().directory().accounts.users.get(name).cloned();
        match (&sender.scope, &sender.identity) {
            (Scope::Of(account), Identity::User(name, Session::Bearer { .. }))
                if stored(name).is_none_or(|user| user.roles != account.roles) =>
            {
                OnBehalfOf::Roles(account.roles.clone())
            }
            (Scope::Everything, _) => OnBehalfOf::Everybody,
            (Scope::Of(_), Identity::User(name, _)) => OnBehalfOf::User(name.clone()),
            (Scope::Of(_), Identity::Machine(name, created)) => OnBehalfOf::Machine(name.clone(), *created),
            _ => OnBehalfOf::Nobody,
        }
    }

    /// `None` when this member does not know the account yet. An empty answer would then look complete.
    fn scope(self, app: &Application) -> Option<Scope> {
        let identity = match self {
            OnBehalfOf::Everybody => return Some(Scope::Everything),
            OnBehalfOf::Nobody => return Some(Scope::Nothing),
            OnBehalfOf::Roles(roles) => {
                let account = app.users().directory().accounts.with_roles(roles);
                let is_known = app.executor().node().rights().has_accounts();
                return is_known.then(|| Scope::Of(Arc::new(account)));
            }
            OnBehalfOf::User(name) => Identity::User(name, Session::Certificate), // No revocation concerns this kind.
            OnBehalfOf::Machine(name, created) => Identity::Machine(name, created),
        };
        let exec = app.executor();
        exec.node().rights().scope_with_login(&identity, exec.now()).ok()
    }
}

/// Asks all members, this node too.
pub async fn ask_all<Q: Question>(app: &Application, sender: &Sender, question: Q) -> Answers<Q::Answer> {
    let encoded = encode(app, sender, &question);
    let (own, mut all) = join(
        question.answer(app, sender.scope.clone()),
        send_to_others(app, &encoded),
    )
    .await;
    all.answers.push((app.executor().node().address().into(), own));
    all.answers.cold_sort_by(|a, b| a.0.cmp(&b.0));
    all
}

/// Asks all other members.
pub async fn ask_others<Q: Question>(app: &Application, sender: &Sender, question: Q) -> Answers<Q::Answer> {
    send_to_others(app, &encode(app, sender, &question)).await
}

/// Asks the member with the advertised `address`, which may be this node.
///
/// # Errors
/// The member has not answered. An address that is not in the member list is not asked, and counts as silent.
pub(crate) async fn ask_one<Q: Question>(
    app: &Application,
    sender: &Sender,
    address: &str,
    question: Q,
) -> Result<Q::Answer, MissingMember> {
    let answer = answer_of(app, sender, address, question).await;
    answer.map_err(|error| missing(address, &error))
}

/// As [`ask_one`], with the cause of a failure.
pub(crate) async fn answer_of<Q: Question>(
    app: &Application,
    sender: &Sender,
    address: &str,
    question: Q,
) -> Result<Q::Answer, Unanswered> {
    match members(app).into_iter().find(|member| member.address == address) {
        Some(member) if member.is_self => Ok(question.answer(app, sender.scope.clone()).await),
        Some(member) => decode(&send(app, &member, &encode(app, sender, &question)).await?),
        None => Err(failed("is no member")),
    }
}

/// Answers the `argument` of a query for the question `Q`. `None` when this release cannot read it.
pub(crate) fn answer<Q: Question>(app: Application, argument: String) -> BoxFuture<'static, Option<Vec<u8>>> {
    Box::pin(async move {
        let json = URL_SAFE_NO_PAD.decode(argument).ok()?;
        let (on_behalf_of, question): (OnBehalfOf, Q) = serde_json::from_slice(&json).ok()?;
        let answer = match on_behalf_of.scope(&app) {
            Some(scope) => Some(question.answer(&app, scope).await),
            None => None,
        };
        // A list of one answer or of none, because an answer itself may be `null`.
        serde_json::to_vec(answer.as_slice()).ok()
    })
}

fn members(app: &Application) -> Vec<MemberStatus> {
    let exec = app.executor();
    exec.node().reports.members(exec.now())
}

async fn send_to_others<A: DeserializeOwned>(app: &Application, query: &str) -> Answers<A> {
    let (mut answers, mut absent) = (Vec::new(), Vec::new());
    for (address, sent) in bodies_of_others(app, query).await {
        match sent.and_then(|body| decode(&body)) {
            Ok(answer) => answers.push((address, answer)),
            Err(error) => absent.push(missing(&address, &error)),
        }
    }
    Answers {
        answers,
        missing: absent,
    }
}

/// The responses of all other members, with their addresses. Not generic, so that it is not compiled for each question.
async fn bodies_of_others(app: &Application, query: &str) -> Vec<(SmolStr, Result<Bytes, Unanswered>)> {
    let mut others = members(app);
    others.retain(|member| !member.is_self);
    let results = join_all(others.iter().map(|member| send(app, member, query))).await;
    others
        .into_iter()
        .map(|member| member.address)
        .zip(results)
        .collect()
}

async fn send(app: &Application, to: &MemberStatus, query: &str) -> Result<Bytes, Unanswered> {
    let wait = match to.state {
        MemberState::Down => WAIT_WHEN_DOWN,
        _ => RESPONSE_TIMEOUT,
    };
    let peers = app.peers().ok_or_else(|| failed("is no member"))?;
    let answer = tokio::time::timeout(wait, peers.ask(&to.address, query)).await;
    answer.map_err(|_| failed("operation timed out"))?
}

fn decode<A: DeserializeOwned>(body: &[u8]) -> Result<A, Unanswered> {
    let mut answer: Vec<A> = serde_json::from_slice(body).map_err(|_| Unanswered::NotKnown)?;
    answer
        .pop()
        .ok_or_else(|| failed("does not know the account yet"))
}

fn failed(cause: &str) -> Unanswered {
    Unanswered::Failed(cause.to_owned())
}

fn missing(address: &str, error: &Unanswered) -> MissingMember {
    debug!(member = address, %error, "a member has not answered a question");
    MissingMember {
        node: address.to_owned(),
        reason: match error {
            Unanswered::NotKnown => MissingReason::Older,
            Unanswered::Failed(_) => MissingReason::Silent,
        },
    }
}
