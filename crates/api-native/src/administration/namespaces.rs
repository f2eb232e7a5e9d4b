//! `namespaces` and `namespace`.

use rollcall_api_types::administration::{
    CreateNamespace, ListNamespaces, Namespace, NamespaceId, RemoveNamespace, UpdateNamespace,
};
use rollcall_api_types::{ApiError, Conditional, DEFAULT_NAMESPACE, ErrorDetail, Page};
use rollcall_app::application::Application;
use rollcall_app::namespaces::changes;
use rollcall_app::namespaces::reuse::{self, ReuseError};
use rollcall_app::request::Sender;
use rollcall_app::request::conditions::{HeldCondition, Replication, hold};
use rollcall_node::{Subject, Verb};

use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    let rows = [
        row::<ListNamespaces, _>(Verb::Read, |_| Subject::Namespaces, list),
        row::<CreateNamespace, _>(
            Verb::Write,
            |query| Subject::Namespace(query.namespace.as_deref().unwrap_or_default()),
            create,
        ),
        row::<UpdateNamespace, _>(
            Verb::Write,
            |query| Subject::Namespace(&query.target.namespace),
            update,
        ),
        row::<RemoveNamespace, _>(
            Verb::Remove,
            |query| Subject::Namespace(&query.target.namespace),
            remove,
        ),
    ];
    rows.map(Row::in_every_state).into()
}

async fn list(request: Request<ListNamespaces>) -> Result<Page<Namespace>, Failure> {
    let all = request.app.application().namespaces().shown(&request.sender);
    let key = |namespace: &Namespace| (namespace.id != DEFAULT_NAMESPACE, namespace.id.clone());
    Ok(Page::of(all, &request.query, key)?)
}

async fn create(request: Request<CreateNamespace>) -> Result<Namespace, Failure> {
    let (app, id) = (request.app.application(), request.query.namespace.as_deref());
    reuse::check(app, &request.sender, id)
        .await
        .map_err(|error| match error {
            ReuseError::Store(error) => Failure::from(error),
            error => ApiError::conflict(error)
                .because(ErrorDetail::ReusedNamespace)
                .into(),
        })?;
    let all = app.namespaces();
    let id = changes::create(&all, id, &request.body)?;
    request.notes.parameter("namespace", &id);
    Ok(changes::find(&all, &request.sender, &id)?)
}

async fn unchanged<'a>(
    app: &'a Application,
    sender: &Sender,
    query: &Conditional<NamespaceId>,
) -> Result<HeldCondition<'a>, Failure> {
    let present = async {
        let found = changes::find(&app.namespaces(), sender, &query.target.namespace);
        Ok(found.ok().and_then(|namespace| namespace.etag))
    };
    hold(
        app,
        (Replication::Distro, "the namespace"),
        query.if_match.as_ref(),
        present,
    )
    .await
}

async fn update(request: Request<UpdateNamespace>) -> Result<Namespace, Failure> {
    let app = request.app.application();
    let _held = unchanged(app, &request.sender, &request.query).await?;
    let (all, id) = (app.namespaces(), &request.query.target.namespace);
    if let Some(is_production) = request.body.production {
        request.notes.parameter("production", is_production);
    }
    changes::update(&all, &request.sender, id, request.body)?;
    Ok(changes::find(&all, &request.sender, id)?)
}

async fn remove(request: Request<RemoveNamespace>) -> Result<(), Failure> {
    let (app, id) = (request.app.application(), &request.query.target.namespace);
    let _held = unchanged(app, &request.sender, &request.query).await?;
    Ok(changes::remove(&app.namespaces(), &request.sender, id)?)
}
