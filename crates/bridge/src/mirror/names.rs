//! Polls the names of the services of Nacos, which has no pushes for them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rollcall_app::application::Application;
use rollcall_core::ServiceKey;
use rollcall_core::model::service_key::{DEFAULT_NAMESPACE, GROUP_SEPARATOR};
use rollcall_migration::Nacos;
use rollcall_migration::nacos::{AdminClient, ErrorKind, NacosError};

use crate::attached::Attached;
use crate::mirror::state::Running;

/// Pause between two polls.
const POLL: Duration = Duration::from_secs(5);

struct Names<'a> {
    app: &'a Application,
    running: &'a Running,
    /// What the machine has, as `GROUP@@NAME` by namespace. Has no empty list.
    known: BTreeMap<String, Vec<String>>,
}

/// Gives the machine the names in the namespaces of both sides, and in those that the operator has named.
pub(super) async fn poll(app: &Application, running: &Running) -> ! {
    let mut names = Names {
        app,
        running,
        known: BTreeMap::new(),
    };
    loop {
        let result = names.read(&running.source().nacos).await;
        if result.is_err() {
            app.mirror().n_failures.add();
        }
        *running.names.lock() = Some(result.map_err(|error| error.to_string()));
        tokio::time::sleep(POLL).await;
    }
}

impl Names<'_> {
    async fn read(&mut self, nacos: &Nacos) -> Result<(), NacosError> {
        let Some(mut all) = nacos.read(AdminClient::service_names).await? else {
            return self.read_each(nacos).await;
        };
        for namespace in self.known.keys() {
            all.entry(namespace.clone()).or_default();
        }
        all.into_iter()
            .for_each(|(namespace, names)| self.set(namespace, names));
        Ok(())
    }

    /// A namespace that fails does not hold up the others.
    async fn read_each(&mut self, nacos: &Nacos) -> Result<(), NacosError> {
        let mut namespaces: BTreeSet<_> = nacos.read(AdminClient::naming_namespaces).await?;
        let here = self.app.executor().node().registry().catalog().namespaces();
        namespaces.extend(here.into_iter().map(String::from));
        namespaces.extend(
            self.running
                .source()
                .namespaces
                .iter()
                .chain(self.known.keys())
                .cloned(),
        );
        namespaces.insert(DEFAULT_NAMESPACE.into());
        namespaces.remove("");
        let mut result = Ok(());
        for namespace in namespaces {
            let listed = nacos.list(|node| node.services(&namespace)).await;
            match listed {
                Ok(listed) => {
                    let names = listed
                        .iter()
                        .map(|it| [&it.group, GROUP_SEPARATOR, &it.name].concat());
                    self.set(namespace, names.collect());
                }
                Err(error) if matches!(error.kind, ErrorKind::Unreachable(_)) => return Err(error),
                Err(error) => result = Err(error),
            }
        }
        result
    }

    fn set(&mut self, namespace: String, names: Vec<String>) {
        if self.known.remove(&namespace).unwrap_or_default() != names {
            let pairs = names.iter().filter_map(|name| name.split_once(GROUP_SEPARATOR));
            let keys = pairs.map(|(group, name)| ServiceKey::new(&namespace, group, name));
            self.running.machine.lock().set_names(&namespace, keys.collect());
        }
        if !names.is_empty() {
            self.known.insert(namespace, names);
        }
    }
}
