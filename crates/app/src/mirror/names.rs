//! Polls the names of the services of Nacos, which has no pushes for them.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use rollcall_core::ServiceKey;
use rollcall_core::model::service_key::DEFAULT_NAMESPACE;
use rollcall_outbound::nacos::{AdminClient, ErrorKind, NacosError};

use crate::application::Application;
use crate::mirror::state::Running;

/// Pause between two polls.
const POLL: Duration = Duration::from_secs(5);

/// Gives the machine the names in the namespaces of both sides, and in the `named` ones.
pub(super) async fn poll(app: &Application, running: &Running, named: &[String]) -> Infallible {
    let mut with_services = BTreeSet::new();
    loop {
        let mut result = Ok(());
        for admin in running.admins_in_turn() {
            result = read(app, running, admin, named, &mut with_services).await;
            if result.is_ok() {
                *running.last_answer.lock() = Some(app.executor().now().mono);
                break;
            }
            app.mirror().n_failures.add();
        }
        *running.names.lock() = Some(result.map_err(|error| error.to_string()));
        tokio::time::sleep(POLL).await;
    }
}

/// `with_services` has the namespaces that had services at the last poll. One that fails does not hold up the others.
async fn read(
    app: &Application,
    running: &Running,
    admin: &AdminClient,
    named: &[String],
    with_services: &mut BTreeSet<String>,
) -> Result<(), NacosError> {
    let mut namespaces = admin.naming_namespaces().await?;
    let here = app.executor().node().registry().catalog().namespaces();
    namespaces.extend(here.into_iter().map(String::from));
    namespaces.extend(
        named
            .iter()
            .chain(&*with_services)
            .filter(|id| !id.is_empty())
            .cloned(),
    );
    namespaces.insert(DEFAULT_NAMESPACE.into());
    let mut result = Ok(());
    for namespace in namespaces {
        let names = match admin.services(&namespace).await {
            Ok(names) => names,
            Err(error) if matches!(error.kind, ErrorKind::Unreachable(_)) => return Err(error),
            Err(error) => {
                result = Err(error);
                continue;
            }
        };
        let keys = names
            .iter()
            .map(|it| ServiceKey::new(&namespace, &it.group, &it.name))
            .collect();
        running.machine.lock().set_names(&namespace, keys);
        match names.is_empty() {
            true => with_services.remove(&namespace),
            false => with_services.insert(namespace),
        };
    }
    result
}
