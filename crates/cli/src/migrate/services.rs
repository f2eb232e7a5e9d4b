//! Writes the settings of services and clusters, and persistent instances, and compares them with those here.

use std::collections::BTreeMap;

use reqwest::{Method, StatusCode};
use rollcall_api_types::Name;
use rollcall_api_types::naming::{GetService, HealthCheck, ServiceCluster};
use rollcall_outbound::nacos::{Cluster, Instance, Service, ServiceDetail};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::comparison::Presence;
use super::inventory::ListedService;
use crate::config::server::Server;
use crate::connection::Refusal;
use crate::invocation::api_name;

const SERVICE: &str = "/v3/admin/ns/service";
const DEFAULT_CHECK_PORT: u16 = 80;

/// The parameters that write an item. Two items are equal if these are.
type Form = Vec<(&'static str, String)>;

/// One thing that an import brings of a service.
pub(super) struct Item {
    /// Its row in the comparison.
    pub kind: &'static str,
    pub label: String,
    pub presence: Presence,
    request: (Method, &'static str),
    form: Form,
}

/// A service of Nacos beside the same one here.
pub(super) struct ServiceImport<'a> {
    here: &'a Server,
    service: &'a ListedService,
    exists: bool,
    /// Settings come first, so that no instance gets the wrong health check.
    pub items: Vec<Item>,
    /// Persistent instances that Nacos does not have.
    pub only_here: Vec<String>,
}

/// Whether the service or one of its clusters has other settings than the defaults.
pub(super) fn has_settings(service: &Service) -> bool {
    service_form(service).is_some() || service.clusters.iter().any(|it| cluster_form(it).is_some())
}

/// `None` for the defaults.
fn service_form(service: &Service) -> Option<Form> {
    let selector = service
        .selector
        .as_ref()
        .map(|it| json!({"type": "label", "expression": it["expression"]}).to_string());
    (service.protect_threshold != 0.0 || !service.metadata.is_empty() || selector.is_some()).then(|| {
        vec![
            ("protectThreshold", service.protect_threshold.to_string()),
            ("metadata", json!(service.metadata).to_string()),
            ("selector", selector.unwrap_or_default()),
        ]
    })
}

/// `None` for the defaults. Leaves out the login that a check of MySQL has.
fn cluster_form(cluster: &Cluster) -> Option<Form> {
    let field = |key| {
        Some((
            key,
            cluster
                .health_checker
                .get(key)
                .filter(|value| !value.is_null() && *value != "")?,
        ))
    };
    let checker: BTreeMap<_, _> = ["type", "path", "headers", "expectedResponseCode"]
        .into_iter()
        .filter_map(field)
        .collect();
    let is_default =
        cluster.health_checker["type"] == "TCP" && cluster.uses_instance_port && cluster.metadata.is_empty();
    let port = if cluster.uses_instance_port {
        DEFAULT_CHECK_PORT.into()
    } else {
        cluster.check_port
    };
    (!is_default).then(|| {
        vec![
            ("clusterName", cluster.name.clone()),
            ("checkPort", port.to_string()),
            ("useInstancePort4Check", cluster.uses_instance_port.to_string()),
            ("healthChecker", json!(checker).to_string()),
            ("metadata", json!(cluster.metadata).to_string()),
        ]
    })
}

/// A cluster without instances, which only the native API shows. That has no metadata, so those of `wanted` stand in.
fn empty_cluster(check: &HealthCheck, wanted: &Cluster) -> Cluster {
    Cluster {
        health_checker: json!({
            "type": api_name(&check.kind).to_uppercase(),
            "path": check.path,
            "headers": check.headers,
            "expectedResponseCode": check.expected_status,
        }),
        check_port: check.port.unwrap_or(DEFAULT_CHECK_PORT).into(),
        uses_instance_port: check.port.is_none(),
        ..wanted.clone()
    }
}

impl<'a> ServiceImport<'a> {
    /// Reads what this cluster has of the service.
    pub(super) async fn compare(
        here: &'a Server,
        service: &'a ListedService,
        with_instances: bool,
    ) -> Result<Self, Refusal> {
        let mut import = ServiceImport {
            here,
            service,
            exists: false,
            items: Vec::new(),
            only_here: Vec::new(),
        };
        let detail: Option<ServiceDetail> = import.read(SERVICE, &[]).await?;
        import.exists = detail.is_some();
        let (present, name) = (detail.map(Service::from).unwrap_or_default(), &service.name);
        let forms = [&service.settings, &present].map(service_form);
        import.add(
            "settings of services",
            format!("service {name}"),
            (Method::PUT, SERVICE),
            forms,
        );
        let all_clusters = import.all_clusters().await?;
        for cluster in &service.settings.clusters {
            let same = present.clusters.iter().find(|it| it.name == cluster.name);
            let empty = all_clusters
                .iter()
                .find(|it| it.name == cluster.name)
                .map(|it| empty_cluster(&it.check, cluster));
            let forms = [
                cluster_form(cluster),
                same.or(empty.as_ref()).and_then(cluster_form),
            ];
            let label = format!("cluster {} of {name}", cluster.name);
            import.add(
                "settings of clusters",
                label,
                (Method::PUT, "/v3/admin/ns/cluster"),
                forms,
            );
        }
        if with_instances {
            import.compare_instances(&present.clusters).await?;
        }
        Ok(import)
    }

    async fn all_clusters(&self) -> Result<Vec<ServiceCluster>, Refusal> {
        if !self.exists {
            return Ok(Vec::new());
        }
        let name = &self.service.name;
        let name = Name::new(&name.namespace, &name.group, &name.name);
        Ok(self.here.client.call::<GetService>(&name, &()).await?.clusters)
    }

    async fn compare_instances(&mut self, clusters: &[Cluster]) -> Result<(), Refusal> {
        let key = |it: &Instance| (it.cluster.clone(), it.ip.clone(), it.port);
        let (service, mut present) = (self.service, BTreeMap::new());
        for cluster in clusters {
            let listed: Option<Vec<Instance>> = self
                .read("/v3/admin/ns/instance/list", &[("clusterName", &cluster.name)])
                .await?;
            present.extend(
                listed
                    .into_iter()
                    .flatten()
                    .filter(|it| !it.ephemeral)
                    .map(|it| (key(&it), it)),
            );
        }
        for instance in service.persistent() {
            // Each side checks the health by itself.
            let same = present.remove(&key(instance)).map(|it| Instance {
                healthy: instance.healthy,
                ..it
            });
            let forms = [Some(instance), same.as_ref()].map(|it| Some(it?.persistent_parameters().to_vec()));
            let label = format!("instance {}", service.label(instance));
            self.add(
                "persistent instances",
                label,
                (Method::POST, "/v3/admin/ns/instance"),
                forms,
            );
        }
        self.only_here = present
            .values()
            .map(|it| format!("instance {}", service.label(it)))
            .collect();
        Ok(())
    }

    fn add(
        &mut self,
        kind: &'static str,
        label: String,
        request: (Method, &'static str),
        forms: [Option<Form>; 2],
    ) {
        let (form, presence) = match forms {
            [None, _] => return,
            [Some(there), None] => (there, Presence::Missing),
            [Some(there), Some(here)] if there == here => (there, Presence::Equal),
            [Some(there), Some(_)] => (there, Presence::Different),
        };
        self.items.push(Item {
            kind,
            label,
            presence,
            request,
            form,
        });
    }

    /// `None` if the thing does not exist, or cannot with this name.
    async fn read<T: DeserializeOwned>(
        &self,
        path: &str,
        query: &[(&str, &str)],
    ) -> Result<Option<T>, Refusal> {
        let request = self
            .here
            .request(Method::GET, path)
            .query(&self.service.name.parameters());
        match self.here.send(request.query(query)).await {
            Err(refusal)
                if matches!(
                    refusal.status,
                    Some(StatusCode::BAD_REQUEST | StatusCode::NOT_FOUND)
                ) =>
            {
                Ok(None)
            }
            read => read.map(Some),
        }
    }

    /// Writes what is missing, or with `overwrites` all. Returns a line for each item that the node refuses.
    pub(super) async fn write(&self, overwrites: bool) -> Result<Vec<String>, Refusal> {
        let mut refused = Vec::new();
        if !self.exists && has_settings(&self.service.settings) {
            let is_ephemeral = self.service.persistent().next().is_none();
            let form = vec![("ephemeral", is_ephemeral.to_string())];
            // A client may create it at the same time. Any other refusal comes again for the settings.
            self.send((Method::POST, SERVICE), &form).await?;
        }
        for item in &self.items {
            if item.presence == Presence::Missing || overwrites {
                let refusal = self.send(item.request.clone(), &item.form).await?;
                refused.extend(refusal.map(|refusal| format!("{}: {refusal}", item.label)));
            }
        }
        Ok(refused)
    }

    /// Returns the refusal of just this write. Fails if the node does.
    async fn send(&self, (method, path): (Method, &str), form: &Form) -> Result<Option<Refusal>, Refusal> {
        let request = self
            .here
            .request(method, path)
            .query(&self.service.name.parameters());
        match self.here.send::<Value>(request.form(form)).await {
            Err(refusal) if refusal.status.is_some_and(|status| status.is_client_error()) => {
                Ok(Some(refusal))
            }
            sent => sent.map(|_| None),
        }
    }
}
