//! `namespaces` and `namespace`.

use rollcall_api_types::administration::{
    CreateNamespace, ListNamespaces, Namespace, NamespaceTexts, RemoveNamespace, UpdateNamespace,
};
use rollcall_api_types::{ApiError, DEFAULT_NAMESPACE, ErrorCode, Page};
use rollcall_app::namespaces::NamespaceError;
use rollcall_app::sender::Sender;
use rollcall_core::limits;
use rollcall_node::{Subject, Verb};

use crate::http::app::HttpApp;
use crate::native::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    let rows = [
        row::<ListNamespaces>(Verb::Read, |_| Subject::Namespaces, list),
        row::<CreateNamespace>(
            Verb::Write,
            |query| Subject::Namespace(query.namespace.as_deref().unwrap_or_default()),
            create,
        ),
        row::<UpdateNamespace>(Verb::Write, |query| Subject::Namespace(&query.namespace), update),
        row::<RemoveNamespace>(Verb::Remove, |query| Subject::Namespace(&query.namespace), remove),
    ];
    rows.map(Row::in_every_state).into()
}

async fn list(request: Request<ListNamespaces>) -> Result<Page<Namespace>, Failure> {
    let all = request.app.namespaces().shown(&request.sender);
    let key = |namespace: &Namespace| (namespace.id != DEFAULT_NAMESPACE, namespace.id.clone());
    Ok(Page::of(all, &request.query, key)?)
}

fn find(app: &HttpApp, sender: &Sender, id: &str) -> Result<Namespace, Failure> {
    let found = app
        .namespaces()
        .shown(sender)
        .into_iter()
        .find(|namespace| namespace.id == id);
    Ok(found.ok_or_else(|| ApiError::not_found(format_args!("there is no namespace with the id {id:?}")))?)
}

/// As [`find`], for a change.
fn find_own(app: &HttpApp, sender: &Sender, id: &str) -> Result<Namespace, Failure> {
    match id {
        DEFAULT_NAMESPACE => {
            Err(ApiError::invalid("namespace", "the default namespace cannot be changed").into())
        }
        id => find(app, sender, id),
    }
}

fn check(texts: &NamespaceTexts) -> Result<(), Failure> {
    if texts.name.as_ref().is_some_and(|name| name.trim().is_empty()) {
        return Err(ApiError::invalid("name", "it must not be blank").into());
    }
    limits::check_namespace_name(texts.name.as_deref().unwrap_or_default())?;
    Ok(limits::check_namespace_desc(
        texts.description.as_deref().unwrap_or_default(),
    )?)
}

async fn create(request: Request<CreateNamespace>) -> Result<Namespace, Failure> {
    let Request {
        app,
        sender,
        query,
        body,
        notes,
        ..
    } = request;
    let id = query
        .namespace
        .as_deref()
        .map(str::trim)
        .filter(|id| !id.is_empty());
    limits::check_namespace(id.unwrap_or_default())?;
    check(&body)?;
    let name = body.name.as_deref().or(id);
    let name = name.ok_or_else(|| ApiError::invalid("name", "a namespace without an id needs it"))?;
    let id = match app
        .namespaces()
        .create(id, name, body.description.as_deref().unwrap_or_default())
    {
        Ok(id) => id,
        Err(error @ NamespaceError::Exists(_)) => {
            return Err(ApiError::conflict(error).at("namespace").into());
        }
        Err(NamespaceError::Random(error)) => return Err(ApiError::new(ErrorCode::Internal, error).into()),
        Err(NamespaceError::Node(error)) => return Err(error.into()),
    };
    notes.parameter("namespace", &id);
    find(&app, &sender, &id)
}

async fn update(request: Request<UpdateNamespace>) -> Result<Namespace, Failure> {
    let Request {
        app,
        sender,
        query,
        body,
        ..
    } = request;
    check(&body)?;
    let present = find_own(&app, &sender, &query.namespace)?;
    let (name, description) = (
        body.name.unwrap_or(present.name),
        body.description.unwrap_or(present.description),
    );
    app.namespaces().update(&present.id, &name, &description)?;
    find(&app, &sender, &present.id)
}

async fn remove(request: Request<RemoveNamespace>) -> Result<(), Failure> {
    let Namespace {
        id,
        services,
        configurations,
        ..
    } = find_own(&request.app, &request.sender, &request.query.namespace)?;
    match (services.unwrap_or_default(), configurations.unwrap_or_default()) {
        (0, 0) => Ok(request.app.namespaces().remove(&id)?),
        (services, configurations) => Err(ApiError::conflict(format_args!(
            "the namespace {id} is in use: remove its services ({services}) and its configurations ({configurations}) first"
        ))
        .into()),
    }
}
