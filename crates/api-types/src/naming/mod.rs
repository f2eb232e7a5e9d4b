//! Services, instances, overrides, subscribers and clients.

mod borrowed;
mod busiest;
mod clients;
mod graph;
mod instances;
mod overrides;
mod overview;
mod problems;
#[cfg(test)]
mod problems_tests;
mod reported_rule;
mod search;
mod selector;
mod services;

pub use borrowed::*;
pub use busiest::*;
pub use clients::*;
pub use graph::*;
pub use instances::*;
pub use overrides::*;
pub use overview::*;
pub use problems::*;
pub use search::*;
pub use selector::*;
pub use services::*;

use crate::{Conditional, InNamespace, Json, Name, Nothing, Page};

crate::endpoints! {
    /// Shows counts, problems and the last 24 hours.
    ///
    /// Asks all members.
    GetOverview: GET "overview" (OverviewQuery, Nothing) -> Json<Overview>;
    /// Ends the problem of a service that has lost its last instance without a deregistration, or that has only subscribers.
    ///
    /// 404 when no member knows such a problem.
    DismissProblem: DELETE "overview/problem" (Name, Nothing) -> Nothing;
    /// Lists services, without `sort` by namespace, group and name.
    ListServices: GET "services" (ServicesQuery, Nothing) -> Json<Page<ServiceSummary>>;
    /// Lists the groups that the services of a namespace have.
    GetServiceFilters: GET "services/filters" (InNamespace, Nothing) -> Json<ServiceFilters>;
    /// Shows a service with its clusters and settings.
    GetService: GET "service" (Name, Nothing) -> Json<ServiceDetail>;
    /// Creates a service, which then stays listed without instances.
    CreateService: POST "service" (Name, Json<NewService>) -> Json<Written<ServiceDetail>>;
    /// Changes the settings of a service. What the body leaves out stays.
    UpdateService: PATCH "service" (Conditional<Name>, Json<ServiceChange>) -> Json<Written<ServiceDetail>>;
    /// Removes a service with its settings.
    ///
    /// 409 while it has instances.
    RemoveService: DELETE "service" (Conditional<Name>, Nothing) -> Nothing;
    /// Sets the health check for the persistent instances of a cluster.
    ///
    /// 409 for a service that takes only ephemeral instances, unless the kind is `none`.
    SetHealthCheck: PUT "service/check" (Conditional<ServiceClusterQuery>, Json<HealthCheck>) -> Json<Written<ServiceDetail>>;
    /// Lists instances, by service and address. Has also those that are hidden from clients.
    ListInstances: GET "instances" (InstancesQuery, Nothing) -> Json<Page<InstanceInfo>>;
    /// Lists the instances that services borrow by fallback rules, by service and address.
    ///
    /// The query must have `name`, and takes no patterns. Needs no permission for the sources.
    ListBorrowedInstances: GET "instances/borrowed" (InstancesQuery, Nothing) -> Json<Page<BorrowedInstance>>;
    /// Disables, enables or quarantines instances, or overrides their weight or metadata.
    ///
    /// Name the instances by `ip` or `metadata` in the query, or by `instances` in the body. 404 when nothing matches. 403, and no
    /// change, when the caller may read a matching service but not change it.
    ///
    /// With the name of a service, `quarantine` also finds the instances of its sources at other sites, and hides them in this
    /// cluster only. `enable` ends that.
    ChangeInstances: PATCH "instances" (InstanceSelector, Json<InstanceChange>) -> Json<TouchedInstances>;
    /// Shows an instance.
    GetInstance: GET "instance" (InstanceQuery, Nothing) -> Json<InstanceInfo>;
    /// Registers a persistent instance, or replaces the one at its address. With `ifMatch=none`, it replaces none.
    AddInstance: POST "instance" (Conditional<Name>, Json<NewInstance>) -> Json<Written<InstanceInfo>>;
    /// Deregisters an instance.
    ///
    /// 409 when a live connection publishes it: quarantine it instead. A client that sends heartbeats registers again.
    DeregisterInstance: DELETE "instance" (Conditional<InstanceQuery>, Nothing) -> Nothing;
    /// Lists what makes clients see something else than what is registered.
    ListOverrides: GET "overrides" (OverridesQuery, Nothing) -> Json<Page<OverrideInfo>>;
    /// Ends an override.
    ///
    /// Only operators may end a quarantine, a guard or a kept list.
    EndOverride: DELETE "overrides" (Conditional<OverrideKey>, Nothing) -> Nothing;
    /// Sets a guard against empty lists, for a service or for a namespace. For operators.
    SetGuard: PUT "guard" (Conditional<GuardQuery>, Json<NewGuard>) -> Json<OverrideInfo>;
    /// Finds services, instances, metadata, applications, clients and configurations.
    ///
    /// Asks all members.
    Search: GET "search" (SearchQuery, Nothing) -> Json<SearchResult>;
    /// Lists subscriptions with their last push, by service and client.
    ///
    /// Asks all members.
    ListSubscribers: GET "subscribers" (SubscribersQuery, Nothing) -> Json<Page<SubscriberInfo>>;
    /// Lists when and from where the lists of services were last read, also without a subscription.
    ///
    /// Asks all members. The query must have `name`, and takes no patterns. Has the first 100 services of that name.
    ListLastReads: GET "subscribers/reads" (ServiceSelector, Nothing) -> Json<Page<ServiceReads>>;
    /// Lists clients with what they register, subscribe and listen to, by IP address.
    ///
    /// Asks all members. An instance with heartbeats has no client here: see `instances`.
    ListClients: GET "clients" (ClientsQuery, Nothing) -> Json<Page<ClientInfo>>;
    /// Lists the callers with the most requests or errors in the last five minutes, over gRPC and HTTP.
    ///
    /// Asks all members, each for its first 1,000. Needs the right to read the cluster.
    ListBusiestCallers: GET "clients/busiest" (BusiestQuery, Nothing) -> Json<Page<BusyCaller>>;
    /// Shows who subscribes to whom. It does not show traffic, nor services that subscribe to themselves.
    ///
    /// Asks all members.
    GetGraph: GET "graph" (GraphQuery, Nothing) -> Json<Graph>;
}
