//! The stream of events. It outlives its admission, so it checks its caller again and again.

use std::time::Duration;

use futures_util::stream;
use http::request::Parts;
use rollcall_api::http::app::HttpApp;
use rollcall_api_types::events::{EventFilter, LAST_EVENT_ID, StreamEvents};
use rollcall_app::events::stream::{EncodedMessage, Subscription};
use rollcall_app::request::Sender;
use rollcall_core::Millis;
use rollcall_node::rights::{Identity, Scope, Session};
use rollcall_node::{Login, Subject};

use crate::failure::Failure;
use crate::identity;
use crate::payload::{Events, ServerEvent};
use crate::request::Request;

/// Time after which the token of a stream is read again. Only that shows when it has expired.
const TOKEN_CHECK: Millis = Millis::secs(1);

/// What admission control checks. Events are about services, configurations and members, so any right in a namespace
/// lets a caller in, and each event is checked.
pub(super) fn subject(filter: &EventFilter) -> Subject<'_> {
    filter
        .subject
        .namespace
        .as_deref()
        .map_or(Subject::Namespaces, Subject::Namespace)
}

struct Reader {
    app: HttpApp,
    sender: Sender,
    filter: EventFilter,
    /// The headers with the credentials.
    head: Parts,
    checked: Millis,
    subscription: Subscription,
}

pub(super) async fn open(request: Request<StreamEvents>) -> Result<Events, Failure> {
    let Request {
        app,
        sender,
        query,
        headers,
        ..
    } = request;
    let last_id = headers.get(LAST_EVENT_ID).map(|id| id.as_bytes());
    let subscription = Subscription::open(app.application(), &query, last_id)?;
    let (mut head, ()) = http::Request::new(()).into_parts();
    head.headers = headers;
    let reader = Box::new(Reader {
        checked: app.exec().now().mono,
        app,
        sender,
        filter: query,
        head,
        subscription,
    });
    Ok(Events::new(stream::unfold(reader, |mut reader| async move {
        Some((reader.next().await?, reader))
    })))
}

impl Reader {
    /// The next message; `None` when the stream ends.
    async fn next(&mut self) -> Option<ServerEvent> {
        while !self.app.exec().node().is_leaving() {
            let scope = self.scope().await?;
            if let Some((id, EncodedMessage { name, json })) = self.subscription.next(&scope) {
                let (id, name) = (Some(id), Some(name));
                return Some(ServerEvent { id, name, json });
            }
            let _ =
                tokio::time::timeout(Duration::from_millis(TOKEN_CHECK.0), self.subscription.news()).await;
        }
        None
    }

    /// What the caller may see now; `None` when admission control would refuse the request now.
    async fn scope(&mut self) -> Option<Scope> {
        let (rights, now) = (self.app.exec().node().rights(), self.app.exec().now());
        if rights.login() != Login::On && !self.app.consoles_need_login() {
            return Some(Scope::Everything);
        }
        let has_token = !matches!(self.sender.identity, Identity::User(_, Session::Certificate));
        if has_token && now.mono.since(self.checked) >= TOKEN_CHECK {
            self.sender.identity = identity::identify(&self.app, &self.head, self.sender.from).await;
            self.checked = now.mono;
        }
        let scope = rights.scope_with_login(&self.sender.identity, now).ok();
        scope.filter(|scope| scope.shows(subject(&self.filter)))
    }
}
