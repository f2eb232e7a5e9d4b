//! Checks `ifMatch` of the writes about services, instances and overrides.
//!
//! Each function fails with 409 when the condition does not hold, and with 403 for a caller who may not read the service: a
//! condition would confirm a guess of its settings.

use rollcall_api_types::naming::{
    GuardQuery, InstanceKey, InstanceQuery, NewInstance, OverrideKey, ServiceClusterQuery, ServiceDetail,
};
use rollcall_api_types::{ApiError, Conditional, ErrorCode, ErrorDetail, Etag, Name};
use rollcall_consensus::parts::conditions;
use rollcall_core::ServiceKey;
use rollcall_node::Subject;

use crate::application::Application;
use crate::naming::instance_selection::row_of;
use crate::naming::overrides::Overrides;
use crate::naming::target::{Target, guarded};
use crate::naming::{instances, persistent_instances, services};
use crate::request::conditions::Replication::{self, Distro, Raft};
use crate::request::conditions::{HeldCondition, check, hold, lock_operator_data};
use crate::request::names;
use crate::request::sender::Sender;

/// The conditions of one caller.
#[derive(Clone, Copy)]
pub struct NamingConditions<'a> {
    /// The node.
    pub app: &'a Application,
    /// Who asks.
    pub sender: &'a Sender,
}

type Checked<'a> = Result<HeldCondition<'a>, ApiError>;

impl<'a> NamingConditions<'a> {
    /// For the settings of a service.
    pub async fn service(self, query: &Conditional<Name>) -> Checked<'a> {
        let present = async { Ok(self.find_service(&query.target).await?.and_then(|it| it.etag)) };
        hold(
            self.app,
            (Distro, "the service"),
            query.if_match.as_ref(),
            present,
        )
        .await
    }

    /// For the health check of a cluster.
    pub async fn health_check(self, query: &Conditional<ServiceClusterQuery>) -> Checked<'a> {
        let present = async {
            let name = names::cluster_or_default(query.target.cluster.as_deref())?;
            let service = self.find_service(&query.target.service).await?;
            let mut clusters = service.into_iter().flat_map(|service| service.clusters);
            Ok(clusters
                .find(|it| it.name == name.as_str())
                .and_then(|it| it.etag))
        };
        hold(
            self.app,
            (Distro, "the health check"),
            query.if_match.as_ref(),
            present,
        )
        .await
    }

    /// For a guard. That of a namespace does not count as the guard of its services.
    pub async fn guard(self, query: &Conditional<GuardQuery>) -> Checked<'a> {
        let GuardQuery {
            namespace,
            group,
            name,
        } = &query.target;
        let present = async {
            let guarded = guarded(namespace, group.as_deref(), name.as_deref())?;
            self.override_etag(&Target::Guard(guarded))
        };
        hold(self.app, (Distro, "the guard"), query.if_match.as_ref(), present).await
    }

    /// For one override.
    pub async fn one_override(self, query: &Conditional<OverrideKey>) -> Checked<'a> {
        let present = async { self.override_etag(&Target::read(&query.target)?) };
        hold(
            self.app,
            (Distro, "the override"),
            query.if_match.as_ref(),
            present,
        )
        .await
    }

    /// For the deregistration of an instance. That of an ephemeral one may wait for the owner, so it holds up no other write.
    pub async fn instance(self, query: &Conditional<InstanceQuery>) -> Checked<'a> {
        let (Some(expected), target) = (&query.if_match, &query.target) else {
            return Ok(HeldCondition::default());
        };
        let (service, ip) = (names::service_key(&target.service)?, names::ip(&target.ip)?);
        if self
            .app
            .executor()
            .node()
            .persistent
            .row(&service, ip, target.port)
            .is_none()
        {
            check("the instance", expected, self.instance_etag(target)?)?;
            return Ok(HeldCondition::default());
        }
        let (stored, present) = (stored_at(&service, ip, target.port), async {
            self.instance_etag(target)
        });
        hold(self.app, (stored, "the instance"), Some(expected), present).await
    }

    /// For the persistent instance that `new` would replace, which may be of another cluster.
    pub async fn replaced_instance(self, query: &Conditional<Name>, new: &NewInstance) -> Checked<'a> {
        let (service, ip) = (names::service_key(&query.target)?, names::ip(&new.ip)?);
        let present = async {
            let stored = self.app.executor().node().persistent.row(&service, ip, new.port);
            self.instance_etag(&InstanceQuery {
                service: query.target.clone(),
                ip: new.ip.clone(),
                port: new.port,
                cluster: stored.map(|row| row.cluster.to_string()),
            })
        };
        hold(
            self.app,
            (stored_at(&service, ip, new.port), "the instance"),
            query.if_match.as_ref(),
            present,
        )
        .await
    }

    /// For all instances that a change names with a condition.
    pub async fn instances(self, named: &[Conditional<InstanceKey>]) -> Checked<'a> {
        let mut expected = Vec::new();
        for Conditional { target, if_match } in named {
            let Some(etag) = if_match else { continue };
            let (service, row) = row_of(target)?;
            self.check_read(Subject::from(&service))?;
            expected.push((service, row, etag.clone()));
        }
        if expected.is_empty() {
            return Ok(HeldCondition::default());
        }
        let held = lock_operator_data(self.app).await;
        let (sender, now) = (self.sender.clone(), self.app.executor().now());
        let checking = self.app.scans().page(move |node, _| {
            let reader = Overrides {
                node,
                sender: &sender,
                now,
            };
            expected.iter().try_for_each(|(service, row, etag)| {
                let what = format!(
                    "the instance {}:{} of service {}",
                    row.ip,
                    row.port,
                    names::name_of(service)
                );
                check(&what, etag, Some(reader.row_etag(service, row)))
            })
        });
        checking.await.map(|()| held)
    }

    async fn find_service(self, name: &Name) -> Result<Option<ServiceDetail>, ApiError> {
        self.check_read(Subject::from(&names::service_key(name)?))?;
        if_found(services::get(self.app, self.sender.clone(), name).await)
    }

    fn instance_etag(self, query: &InstanceQuery) -> Result<Option<Etag>, ApiError> {
        self.check_read(Subject::from(&names::service_key(&query.service)?))?;
        Ok(if_found(instances::get(self.app, self.sender, query))?.and_then(|it| it.etag))
    }

    fn override_etag(self, target: &Target) -> Result<Option<Etag>, ApiError> {
        self.check_read(target.subject())?;
        let (node, now, sender) = (self.app.executor().node(), self.app.executor().now(), self.sender);
        Ok(Overrides { node, sender, now }.get(target).and_then(|it| it.etag))
    }

    fn check_read(self, subject: Subject<'_>) -> Result<(), ApiError> {
        let refusal = || {
            let message = format!("ifMatch needs the permission r on {subject}");
            ApiError::new(ErrorCode::Forbidden, message).because(ErrorDetail::NeedsRead {
                resource: subject.to_string(),
            })
        };
        self.sender.may(subject).read.then_some(()).ok_or_else(refusal)
    }
}

fn stored_at(service: &ServiceKey, ip: &str, port: u16) -> Replication {
    Raft(conditions::Subject::Instance(persistent_instances::key(
        service, ip, port,
    )))
}

fn if_found<T>(read: Result<T, ApiError>) -> Result<Option<T>, ApiError> {
    match read {
        Err(error) if error.code == ErrorCode::NotFound => Ok(None),
        read => read.map(Some),
    }
}
