//! `namespaces` and `namespace`.

use rollcall_api_types::administration::{
    CreateNamespace, ListNamespaces, Namespace, RemoveNamespace, UpdateNamespace,
};
use rollcall_api_types::{DEFAULT_NAMESPACE, Page};
use rollcall_app::namespaces::changes;
use rollcall_node::{Subject, Verb};

use crate::native::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    let rows = [
        row::<ListNamespaces, _>(Verb::Read, |_| Subject::Namespaces, list),
        row::<CreateNamespace, _>(
            Verb::Write,
            |query| Subject::Namespace(query.namespace.as_deref().unwrap_or_default()),
            create,
        ),
        row::<UpdateNamespace, _>(Verb::Write, |query| Subject::Namespace(&query.namespace), update),
        row::<RemoveNamespace, _>(Verb::Remove, |query| Subject::Namespace(&query.namespace), remove),
    ];
    rows.map(Row::in_every_state).into()
}

async fn list(request: Request<ListNamespaces>) -> Result<Page<Namespace>, Failure> {
    let all = request.app.application().namespaces().shown(&request.sender);
    let key = |namespace: &Namespace| (namespace.id != DEFAULT_NAMESPACE, namespace.id.clone());
    Ok(Page::of(all, &request.query, key)?)
}

async fn create(request: Request<CreateNamespace>) -> Result<Namespace, Failure> {
    let all = request.app.application().namespaces();
    let id = changes::create(&all, request.query.namespace.as_deref(), &request.body)?;
    request.notes.parameter("namespace", &id);
    Ok(changes::find(&all, &request.sender, &id)?)
}

async fn update(request: Request<UpdateNamespace>) -> Result<Namespace, Failure> {
    let (all, id) = (request.app.application().namespaces(), &request.query.namespace);
    if let Some(is_production) = request.body.production {
        request.notes.parameter("production", is_production);
    }
    changes::update(&all, &request.sender, id, request.body)?;
    Ok(changes::find(&all, &request.sender, id)?)
}

async fn remove(request: Request<RemoveNamespace>) -> Result<(), Failure> {
    let all = request.app.application().namespaces();
    Ok(changes::remove(&all, &request.sender, &request.query.namespace)?)
}
