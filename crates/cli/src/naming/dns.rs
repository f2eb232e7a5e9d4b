//! `rollcall dns`.

use clap::Subcommand;
use rollcall_api_types::naming::{BorrowedInstance, GetService, InstancesQuery};
use rollcall_core::model::dns_label::{self, CLUSTER_OF, MAX_NAME};
use serde_json::json;

use super::borrowed;
use crate::common_flags::{InGroup, json};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::{Output, counted, note};

/// Largest number of borrowed instances whose clusters are compared.
const MAX_BORROWED: usize = 1_000;

/// Shows how programs find services by DNS
#[derive(Subcommand)]
pub(crate) enum Dns {
    /// Prints the DNS name of a service
    #[command(arg = json(), mut_arg("group", |group| group.help("group of the service")))]
    Name {
        /// name of the service, or group@@name
        service: String,
        #[command(flatten)]
        place: InGroup,
        /// only this cluster
        #[arg(long, value_name = "name")]
        cluster: Option<String>,
        /// the name that never stands for another service
        #[arg(long)]
        hashed: bool,
    },
}

/// Runs `rollcall dns name`.
pub(crate) async fn run(call: &Invocation, action: Dns) -> Result<Outcome, CommandError> {
    let Dns::Name {
        service,
        place,
        cluster,
        hashed,
    } = action;
    let name = call.name(&service, &place).await?;
    let service = call
        .connection
        .call::<GetService>(&name, &())
        .await
        .map_err(CommandError::from);
    if service.as_ref().is_err_and(CommandError::is_not_found) {
        let query = InstancesQuery {
            services: name.into(),
            ..InstancesQuery::default()
        };
        let instances = borrowed::instances(call, &query, MAX_BORROWED).await?;
        if !instances.is_empty() {
            let name = borrowed_name(&instances, cluster.as_deref(), hashed)?;
            return Ok(call.show(&json!({"name": name}), |_| Output::line(&name)).into());
        }
    }
    let service = service?;
    let off = || CommandError::Failed("this node answers no DNS queries. Start it with --dns-port".into());
    let mut names = service.dns.ok_or_else(off)?;
    if let Some(cluster) = cluster {
        let label = label_of(&cluster, service.clusters.iter().map(|other| &other.name))?;
        names.hashed_name = of_cluster(&label, &names.hashed_name);
        let short = Some(of_cluster(&label, &names.name)).filter(|name| name.len() <= MAX_NAME);
        names.name = short.unwrap_or_else(|| names.hashed_name.clone());
    }
    if let Some(count) = names.without_address {
        note(format_args!(
            "warning: no A or AAAA record for {} of this service. A host name is in SRV records, and is a CNAME only while no \
             instance has an address. A link-local address with a zone is in no record",
            counted(count, "instance")
        ));
    }
    let output = call.show(&names, |names| match hashed {
        true => Output::line(&names.hashed_name),
        false => Output::line(&names.name),
    });
    Ok(output.into())
}

/// The name of a service that has only these borrowed instances, and is not listed itself.
fn borrowed_name(
    instances: &[BorrowedInstance],
    cluster: Option<&str>,
    hashed: bool,
) -> Result<String, CommandError> {
    let mut name = instances.first().and_then(|first| first.dns_name.clone());
    if let Some(cluster) = cluster {
        let label = label_of(cluster, instances.iter().map(|instance| &instance.cluster))?;
        name = name.map(|name| of_cluster(&label, &name));
    }
    let advice = match name {
        _ if hashed => "Create the service in this namespace to give it one",
        Some(name) if name.len() <= MAX_NAME => return Ok(name),
        _ => {
            "No other name stands for it either. Check that the node has --dns-port, or create the service in this namespace"
        }
    };
    Err(CommandError::Failed(format!(
        "this service is only borrowed, so it has no hashed name. {advice}"
    )))
}

fn of_cluster(label: &str, name: &str) -> String {
    format!("{label}.{}.{name}", CLUSTER_OF.join("."))
}

/// The label of a cluster. Warns when it may stand for another one of `all`.
fn label_of<'a>(cluster: &str, mut all: impl Iterator<Item = &'a String>) -> Result<String, CommandError> {
    let label = dns_label::of_cluster(cluster);
    if label.is_empty() {
        return Err(CommandError::Failed(format!(
            "the cluster {cluster:?} has no letter or digit, and so no DNS name"
        )));
    }
    let is_rival = |name: &&String| *name != cluster && dns_label::of_cluster(name) == label;
    if let Some(rival) = all.find(is_rival).filter(|_| label != cluster) {
        note(format_args!(
            "warning: the label {label} may stand for the cluster {rival}"
        ));
    }
    Ok(label)
}
