//! A row of the table: an endpoint with its verb, its subject and its handler.

use std::future::ready;
use std::sync::Arc;

use axum::body::Body;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::Response;
use rollcall_api::http::request::params::Params;
use rollcall_api_types::endpoint::{Data, Declaration};
use rollcall_api_types::query::{self, Parameter};
use rollcall_api_types::{ApiError, Consistency, Endpoint, ErrorDetail, Json, Name};
use rollcall_node::{Subject, Surface, Verb};

use crate::failure::Failure;
use crate::payload::{Incoming, Outgoing, json_response};
use crate::request::{Admitted, Request};

/// An endpoint with its rules and its handler.
pub struct Row {
    pub(crate) declaration: Declaration,
    pub(crate) parameters: Vec<Parameter>,
    pub(crate) verb: Verb,
    pub(super) surface: Surface<'static>,
    pub(super) has_texts: bool,
    decode: Decode,
}

type Pairs<'a> = dyn Iterator<Item = (&'a str, &'a str)> + 'a;
type Decode = Box<dyn Fn(&[Parameter], &mut Pairs<'_>) -> Result<Box<dyn Decoded>, ApiError> + Send + Sync>;
type Pending = BoxFuture<'static, Result<Response<Body>, Failure>>;

/// A request whose query has been read.
pub(crate) trait Decoded: Send + Sync {
    /// What admission control checks.
    fn subject(&self) -> Subject<'_>;
    /// Decodes the body, calls the handler, and encodes its result.
    fn serve(&self, admitted: Admitted, body: Bytes) -> Pending;
}

/// What the response of `E` is made from.
type Output<E> = <<E as Endpoint>::Response as Outgoing>::Value;

/// A handler with a boxed future, which also encodes the result. A trait for handlers would make the compiler prove again and
/// again that each future is `Send`.
type Handler<E> = Arc<dyn Fn(Request<E>) -> Pending + Send + Sync>;

/// Finds the subject in a query.
pub type SubjectOf<Q> = fn(&Q) -> Subject<'_>;

struct Typed<E: Endpoint<Body: Incoming, Response: Outgoing>> {
    query: E::Query,
    subject: SubjectOf<E::Query>,
    handler: Handler<E>,
}

impl<E: Endpoint<Body: Incoming, Response: Outgoing>> Decoded for Typed<E> {
    fn subject(&self) -> Subject<'_> {
        (self.subject)(&self.query)
    }

    fn serve(&self, admitted: Admitted, body: Bytes) -> Pending {
        match <E::Body as Incoming>::decode(body) {
            Ok(body) => (self.handler)(admitted.with::<E>(self.query.clone(), body)),
            Err(error) => Box::pin(ready(Err(error.into()))),
        }
    }
}

/// The row of the endpoint `E`. Requests with the verbs `Write`, `Remove` and `Operate` stand in the audit log.
pub fn row<E, F>(verb: Verb, subject: SubjectOf<E::Query>, handler: fn(Request<E>) -> F) -> Row
where
    E: Endpoint<Body: Incoming, Response: Outgoing>,
    F: Future<Output = Result<Output<E>, Failure>> + Send + 'static,
{
    let handler: Handler<E> = Arc::new(move |request| {
        Box::pin(async move { <E::Response as Outgoing>::encode(handler(request).await?) })
    });
    row_of(verb, subject, handler)
}

/// As [`row`], for a handler that encodes its response itself, because callers share parts of it, or it is compressed.
pub(super) fn row_of_json<E, T, B, F>(
    verb: Verb,
    subject: SubjectOf<E::Query>,
    handler: fn(Request<E>) -> F,
) -> Row
where
    E: Endpoint<Body: Incoming, Response = Json<T>>,
    T: Data,
    B: Into<Body>,
    F: Future<Output = Result<B, Failure>> + Send + 'static,
{
    let handler: Handler<E> = Arc::new(move |request| {
        Box::pin(async move { Ok(json_response::<T>(handler(request).await?.into())) })
    });
    row_of(verb, subject, handler)
}

fn row_of<E>(verb: Verb, subject: SubjectOf<E::Query>, handler: Handler<E>) -> Row
where
    E: Endpoint<Body: Incoming, Response: Outgoing>,
{
    Row {
        declaration: E::DECLARATION,
        parameters: query::parameters(E::DECLARATION.query),
        verb,
        surface: Surface::Operators,
        has_texts: <E::Body as Incoming>::IS_FILE,
        decode: Box::new(move |known, pairs| {
            let query = query::from_pairs(known, pairs)?;
            Ok(Box::new(Typed::<E> {
                query,
                subject,
                handler: Arc::clone(&handler),
            }))
        }),
    }
}

impl Row {
    /// The same row, served also while the node starts, leaves or is unlisted. For rows that need no data of the registry.
    #[must_use]
    pub fn in_every_state(self) -> Self {
        Row {
            surface: Surface::Process,
            ..self
        }
    }

    /// The same row, whose body may have the whole text of a configuration.
    #[must_use]
    pub fn with_texts(self) -> Self {
        Row {
            has_texts: true,
            ..self
        }
    }

    /// The name of the row in the audit log.
    pub(crate) fn call_name(&self) -> String {
        format!("{} {}", self.declaration.method, self.declaration.path)
    }

    /// How fresh the data of this request must be, if it is a read.
    pub(super) fn consistency(&self, params: &Params) -> Result<Option<Consistency>, ApiError> {
        Ok(Consistency::asked(params.pairs())?.or(self.declaration.consistency))
    }

    /// Reads the parameters of the endpoint's own query.
    pub(crate) fn decode(&self, params: &Params) -> Result<Box<dyn Decoded>, ApiError> {
        let is_read = self.declaration.consistency.is_some();
        let mut own = (params.pairs()).filter(move |(name, _)| !is_read || *name != Consistency::PARAMETER);
        (self.decode)(&self.parameters, &mut own).map_err(|error| {
            let known = self
                .parameters
                .iter()
                .find(|known| Some(&known.name) == error.field.as_ref());
            let detail = known.map(|known| match params.get(&known.name) {
                Some(_) => ErrorDetail::Malformed,
                None => ErrorDetail::Required,
            });
            error.because(detail)
        })
    }
}

/// The service with this name, as a subject.
pub fn service(name: &Name) -> Subject<'_> {
    Subject::Service {
        namespace: &name.namespace,
        group: &name.group,
        name: &name.name,
    }
}

/// The configuration with this name, as a subject.
pub fn configuration(name: &Name) -> Subject<'_> {
    Subject::Configuration {
        namespace: &name.namespace,
        group: &name.group,
        data_id: &name.name,
    }
}
