//! Handlers for services, instances, overrides, subscribers and clients.

use rollcall_api_types::naming::{
    AddInstance, BorrowedInstance, ChangeInstances, ClientInfo, CreateService, DeregisterInstance,
    DismissProblem, EndOverride, GetGraph, GetInstance, GetOverview, GetService, GetServiceFilters, Graph,
    InstanceInfo, ListBorrowedInstances, ListClients, ListInstances, ListLastReads, ListOverrides,
    ListServices, ListSubscribers, OverrideInfo, Overview, RemoveService, Search, SearchResult,
    ServiceDetail, ServiceFilters, ServiceReads, ServiceSelector, ServiceSummary, SetGuard, SetHealthCheck,
    SubscriberInfo, TouchedInstances, UpdateService, Written,
};
use rollcall_api_types::{Conditional, Name, Page};
use rollcall_app::application::Application;
use rollcall_app::naming::conditions::NamingConditions;
use rollcall_app::naming::{
    borrowed, clients, dismissal, graph, instance_changes, instances, last_reads, override_changes,
    override_ends, overrides, rights, search, service_changes, services, subscribers,
};
use rollcall_app::request::NamingError;
use rollcall_app::request::Sender;
use rollcall_app::status;
use rollcall_node::{Subject, Verb};
use serde::Serialize;
use serde_json::Value;

use crate::request::Notes;
use crate::row::service;
use crate::{Failure, Request, Row, row};

/// Largest number of changed instances that an entry of the audit log names.
const NOTED_INSTANCES: usize = 8;

/// The rows of this area.
pub(super) fn rows() -> Vec<Row> {
    use Verb::{Operate, Read, Remove, Write};
    vec![
        row::<GetOverview, _>(Read, |q| anything_in(q.namespace.as_deref()), get_overview),
        row::<DismissProblem, _>(Write, service, dismiss_problem),
        row::<Search, _>(Read, |q| anything_in(q.namespace.as_deref()), find),
        row::<ListClients, _>(Read, |q| anything_in(q.namespace.as_deref()), list_clients),
        row::<ListSubscribers, _>(Read, |q| selected(&q.services), list_subscribers),
        row::<ListLastReads, _>(Read, selected, list_last_reads),
        row::<GetGraph, _>(Read, |q| Subject::Services(q.namespace.as_deref()), get_graph),
        row::<ListServices, _>(Read, |q| selected(&q.services), list_services),
        row::<GetServiceFilters, _>(Read, |q| Subject::Services(Some(&q.namespace)), service_filters),
        row::<GetService, _>(Read, service, get_service),
        row::<CreateService, _>(Write, service, create_service),
        row::<UpdateService, _>(Write, |q| service(&q.target), update_service),
        row::<RemoveService, _>(Remove, |q| service(&q.target), remove_service),
        row::<SetHealthCheck, _>(Write, |q| service(&q.target.service), set_health_check),
        row::<ListInstances, _>(Read, |q| selected(&q.services), list_instances),
        row::<ListBorrowedInstances, _>(Read, |q| selected(&q.services), list_borrowed),
        row::<ChangeInstances, _>(Write, |q| selected(&q.services), change_instances),
        row::<GetInstance, _>(Read, |q| service(&q.service), get_instance),
        row::<AddInstance, _>(Write, |q| service(&q.target), add_instance),
        row::<DeregisterInstance, _>(Remove, |q| service(&q.target.service), deregister_instance),
        row::<ListOverrides, _>(Read, |q| selected(&q.services), list_overrides),
        row::<EndOverride, _>(
            Remove,
            |Conditional { target: q, .. }| named(&q.namespace, q.group.as_deref(), q.name.as_deref()),
            end_override,
        ),
        row::<SetGuard, _>(
            Operate,
            |Conditional { target: q, .. }| named(&q.namespace, q.group.as_deref(), q.name.as_deref()),
            set_guard,
        ),
    ]
}

/// The subject of a request about services and configurations alike.
fn anything_in(namespace: Option<&str>) -> Subject<'_> {
    namespace.map_or(Subject::Namespaces, Subject::Namespace)
}

fn selected(services: &ServiceSelector) -> Subject<'_> {
    match (services.namespace.as_deref(), services.group.as_deref()) {
        (Some(namespace), group @ Some(_)) => named(namespace, group, services.name.as_deref()),
        (namespace, _) => Subject::Services(namespace),
    }
}

/// A service, or without a name all of a namespace.
fn named<'a>(namespace: &'a str, group: Option<&'a str>, name: Option<&'a str>) -> Subject<'a> {
    name.map_or(Subject::Services(Some(namespace)), |name| Subject::Service {
        namespace,
        group: group.unwrap_or_default(),
        name,
    })
}

impl From<NamingError> for Failure {
    fn from(error: NamingError) -> Self {
        match error {
            NamingError::Request(error) => error.into(),
            NamingError::Node(error) => error.into(),
        }
    }
}

/// Adds the texts and numbers of a body to the entry in the audit log.
fn note_scalars(notes: &Notes, body: &impl Serialize) {
    let Ok(Value::Object(fields)) = serde_json::to_value(body) else {
        return;
    };
    for (name, value) in fields {
        match value {
            Value::String(text) => notes.parameter(&name, text),
            Value::Number(_) | Value::Bool(true) => notes.parameter(&name, value),
            _ => {}
        }
    }
}

async fn get_overview(request: Request<GetOverview>) -> Result<Overview, Failure> {
    Ok(status::overview(request.app.application(), &request.sender, &request.query).await?)
}

async fn dismiss_problem(request: Request<DismissProblem>) -> Result<(), Failure> {
    Ok(dismissal::dismiss(request.app.application(), &request.sender, &request.query).await?)
}

async fn find(request: Request<Search>) -> Result<SearchResult, Failure> {
    Ok(search::search(request.app.application(), &request.sender, &request.query).await?)
}

async fn list_clients(request: Request<ListClients>) -> Result<Page<ClientInfo>, Failure> {
    Ok(clients::list(request.app.application(), &request.sender, &request.query).await?)
}

async fn list_subscribers(request: Request<ListSubscribers>) -> Result<Page<SubscriberInfo>, Failure> {
    Ok(subscribers::list(request.app.application(), &request.sender, &request.query).await?)
}

async fn list_last_reads(request: Request<ListLastReads>) -> Result<Page<ServiceReads>, Failure> {
    Ok(last_reads::list(request.app.application(), &request.sender, &request.query).await?)
}

async fn get_graph(request: Request<GetGraph>) -> Result<Graph, Failure> {
    Ok(graph::get(request.app.application(), &request.sender, &request.query).await?)
}

async fn list_services(request: Request<ListServices>) -> Result<Page<ServiceSummary>, Failure> {
    Ok(services::list(request.app.application(), request.sender, request.query).await?)
}

async fn service_filters(request: Request<GetServiceFilters>) -> Result<ServiceFilters, Failure> {
    Ok(services::filters(request.app.application(), request.sender, request.query.namespace).await?)
}

async fn get_service(request: Request<GetService>) -> Result<ServiceDetail, Failure> {
    Ok(services::get(request.app.application(), request.sender, &request.query).await?)
}

async fn written_service(
    app: &Application,
    sender: &Sender,
    name: &Name,
) -> Result<Written<ServiceDetail>, Failure> {
    Ok(rights::written(sender, name, services::get(app, sender.clone(), name)).await?)
}

async fn create_service(request: Request<CreateService>) -> Result<Written<ServiceDetail>, Failure> {
    let app = request.app.application();
    service_changes::create(app, &request.query, &request.body)?;
    written_service(app, &request.sender, &request.query).await
}

async fn update_service(request: Request<UpdateService>) -> Result<Written<ServiceDetail>, Failure> {
    let (app, sender, name) = (request.app.application(), &request.sender, &request.query.target);
    let _held = NamingConditions { app, sender }.service(&request.query).await?;
    service_changes::update(app, name, &request.body)?;
    written_service(app, sender, name).await
}

async fn remove_service(request: Request<RemoveService>) -> Result<(), Failure> {
    let (app, sender) = (request.app.application(), &request.sender);
    let _held = NamingConditions { app, sender }.service(&request.query).await?;
    Ok(service_changes::remove(app, &request.query.target)?)
}

async fn set_health_check(request: Request<SetHealthCheck>) -> Result<Written<ServiceDetail>, Failure> {
    let (app, sender, query) = (request.app.application(), &request.sender, &request.query);
    let _held = NamingConditions { app, sender }.health_check(query).await?;
    service_changes::set_check(app, &query.target, &request.body)?;
    written_service(app, sender, &query.target.service).await
}

async fn list_instances(request: Request<ListInstances>) -> Result<Page<InstanceInfo>, Failure> {
    Ok(instances::list(request.app.application(), request.sender, request.query).await?)
}

async fn list_borrowed(request: Request<ListBorrowedInstances>) -> Result<Page<BorrowedInstance>, Failure> {
    Ok(borrowed::list(request.app.application(), request.sender, request.query).await?)
}

async fn change_instances(request: Request<ChangeInstances>) -> Result<TouchedInstances, Failure> {
    let (app, sender, notes) = (request.app.application(), &request.sender, &request.notes);
    note_scalars(notes, &request.body);
    if request.body.dry_run {
        notes.dry_run();
    }
    let held = NamingConditions { app, sender }
        .instances(&request.body.instances)
        .await?;
    let mut done = instance_changes::change(app, sender, &request.query, &request.body).await?;
    drop(held);
    if !request.body.dry_run {
        instance_changes::confirm(app, &mut done).await;
    }
    notes.parameter("touched", done.touched);
    for (number, key) in (1..=NOTED_INSTANCES).zip(&done.instances) {
        let instance = format!("{} {}:{} {}", key.service, key.ip, key.port, key.cluster);
        notes.parameter(&format!("instance{number}"), instance);
    }
    Ok(done)
}

async fn get_instance(request: Request<GetInstance>) -> Result<InstanceInfo, Failure> {
    Ok(instances::get(
        request.app.application(),
        &request.sender,
        &request.query,
    )?)
}

async fn add_instance(request: Request<AddInstance>) -> Result<Written<InstanceInfo>, Failure> {
    let (app, sender, query) = (request.app.application(), &request.sender, &request.query);
    note_scalars(&request.notes, &request.body);
    let held = NamingConditions { app, sender }
        .replaced_instance(query, &request.body)
        .await?;
    let added = held
        .write(instance_changes::add(app, sender, &query.target, &request.body))
        .await??;
    let read = async { instances::get(app, sender, &added) };
    Ok(rights::written(sender, &query.target, read).await?)
}

async fn deregister_instance(request: Request<DeregisterInstance>) -> Result<(), Failure> {
    let (app, sender) = (request.app.application(), &request.sender);
    let held = NamingConditions { app, sender }.instance(&request.query).await?;
    Ok(held
        .write(instance_changes::deregister(app, sender, &request.query.target))
        .await??)
}

async fn list_overrides(request: Request<ListOverrides>) -> Result<Page<OverrideInfo>, Failure> {
    Ok(overrides::list(request.app.application(), request.sender, request.query).await?)
}

async fn end_override(request: Request<EndOverride>) -> Result<(), Failure> {
    let (app, sender) = (request.app.application(), &request.sender);
    let _held = NamingConditions { app, sender }
        .one_override(&request.query)
        .await?;
    Ok(override_ends::end(app, sender, &request.query.target).await?)
}

async fn set_guard(request: Request<SetGuard>) -> Result<OverrideInfo, Failure> {
    let (app, sender) = (request.app.application(), &request.sender);
    note_scalars(&request.notes, &request.body);
    let _held = NamingConditions { app, sender }.guard(&request.query).await?;
    Ok(override_changes::set_guard(
        app,
        sender,
        &request.query.target,
        &request.body,
    )?)
}
