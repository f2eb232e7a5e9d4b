//! What a handler gets.

use std::collections::BTreeMap;
use std::sync::Arc;

use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue};
use parking_lot::Mutex;
use rollcall_api::http::app::HttpApp;
use rollcall_api::http::request::params::NOTED_CHANGES;
use rollcall_api_types::{Endpoint, May, Name};
use rollcall_app::audit::{Changed, Entry, short};
use rollcall_app::request::Sender;
use rollcall_net::client_connection::Transport;
use rollcall_node::Subject;

use crate::payload::Incoming;

/// A request that has passed admission control, decoded.
pub struct Request<E: Endpoint<Body: Incoming>> {
    /// The node.
    pub app: HttpApp,
    /// Who asks, and what the caller may do.
    pub sender: Sender,
    /// The query.
    pub query: E::Query,
    /// The body: the value for JSON, the bytes for a file, or `()`.
    pub body: <E::Body as Incoming>::Value,
    /// The headers.
    pub headers: HeaderMap,
    /// True when the connection to this node has TLS.
    pub has_tls: bool,
    /// Takes what the handler adds to the audit log and to the headers of the response.
    pub notes: Notes,
}

impl<E: Endpoint<Body: Incoming>> Request<E> {
    /// What the caller may do with `subject`.
    pub fn may<'a>(&self, subject: impl Into<Subject<'a>>) -> May {
        self.sender.may(subject)
    }
}

/// The part of a request that is the same for all endpoints.
pub(crate) struct Admitted {
    app: HttpApp,
    sender: Sender,
    headers: HeaderMap,
    has_tls: bool,
    notes: Notes,
}

impl Admitted {
    pub(super) fn new(app: &HttpApp, sender: Sender, parts: &Parts, notes: &Notes) -> Self {
        let transport = parts.extensions.get::<Arc<Transport>>();
        Admitted {
            app: app.clone(),
            sender,
            headers: parts.headers.clone(),
            has_tls: transport.is_some_and(|transport| transport.has_tls()),
            notes: notes.clone(),
        }
    }

    pub(super) fn with<E: Endpoint<Body: Incoming>>(
        self,
        query: E::Query,
        body: <E::Body as Incoming>::Value,
    ) -> Request<E> {
        Request {
            app: self.app,
            sender: self.sender,
            query,
            body,
            headers: self.headers,
            has_tls: self.has_tls,
            notes: self.notes,
        }
    }
}

/// What a handler says beside its result. Clones share it.
#[derive(Clone, Default)]
pub struct Notes(Arc<Mutex<Noted>>);

#[derive(Default)]
struct Noted {
    changes: Vec<Changed>,
    parameters: BTreeMap<String, String>,
    headers: HeaderMap,
    is_dry_run: bool,
}

impl Notes {
    /// Says that the call changes nothing on purpose. Only its refusal then stands in the audit log.
    pub fn dry_run(&self) {
        self.0.lock().is_dry_run = true;
    }

    pub(super) fn is_dry_run(&self) -> bool {
        self.0.lock().is_dry_run
    }

    /// Adds changes to the entry in the audit log. The state of the row's subject before and after is there already.
    pub fn changed(&self, changed: impl IntoIterator<Item = Changed>) {
        let changes = &mut self.0.lock().changes;
        let room = NOTED_CHANGES.saturating_sub(changes.len());
        changes.extend(changed.into_iter().take(room));
    }

    /// Adds a value of the body to the entry in the audit log. Those of the query are there already. Never a secret.
    pub fn parameter(&self, name: &str, value: impl ToString) {
        self.0
            .lock()
            .parameters
            .insert(name.to_owned(), short(&value.to_string()));
    }

    /// Names all files of a set in the entry in the audit log.
    pub fn files(&self, names: impl Iterator<Item = Name>) {
        let names = Vec::from_iter(names.map(|name| short(&name.to_string())));
        if !names.is_empty() {
            self.0
                .lock()
                .parameters
                .insert("files".to_owned(), names.join(","));
        }
    }

    /// Adds a header to the response.
    pub fn header(&self, name: HeaderName, value: HeaderValue) {
        self.0.lock().headers.append(name, value);
    }

    pub(super) fn move_to(&self, entry: &mut Entry) {
        let mut noted = self.0.lock();
        entry.parameters.append(&mut noted.parameters);
        entry.changes.append(&mut noted.changes);
    }

    pub(super) fn take_headers(&self) -> HeaderMap {
        std::mem::take(&mut self.0.lock().headers)
    }
}
