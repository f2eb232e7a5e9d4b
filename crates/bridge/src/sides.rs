//! The namespaces, settings, persistent instances and accounts of both sides, ready for their comparison.

use std::collections::BTreeSet;
use std::sync::Arc;

use rollcall_app::naming::persistent_instances;
use rollcall_consensus::parts::users::{Provider, Row};
use rollcall_consensus::parts::{bridge_agreements, instances};
use rollcall_core::registry::{RecordKey, RowOp};
use rollcall_migration::nacos::AdminClient;
use rollcall_migration::{Difference, Holdings, Inventory, Presence, Subject};
use rollcall_node::Node;
use rollcall_node::config::Login;
use rollcall_users::external::prefix;
use rollcall_users::item::UserItem;

use crate::error::BridgeError;
use crate::link::Link;
use crate::mirror;

pub(crate) struct Sides {
    pub(crate) inventory: Inventory,
    pub(crate) there: Holdings,
    here: Holdings,
}

/// The settings, and the stored and the mirrored persistent instances.
fn of_node(node: &Node) -> Holdings {
    let registry = node.registry();
    let mut here = Holdings::default();
    for (key, record) in registry.records().all() {
        here.add_setting(key, record);
    }
    let mirrored = mirror::persistent_instances(registry).into_iter();
    let mirrored = mirrored.map(|(service, instance)| (service, instance.row_key()));
    for (service, row) in node.persistent.rows().into_iter().chain(mirrored) {
        if let Some(details) = registry.service(&service).and_then(|found| found.details(&row)) {
            here.add_instance(service, Arc::unwrap_or_clone(details.effective));
        }
    }
    here
}

impl Sides {
    /// Reads all but the accounts.
    pub(crate) async fn read(link: &Link) -> Result<Self, BridgeError> {
        let inventory = link.inventory().await?;
        Ok(Sides {
            there: Holdings::of_nacos(&inventory),
            here: link.app.scans().run(of_node).await,
            inventory,
        })
    }

    /// Adds the accounts, if both sides have logins.
    pub(crate) async fn add_accounts(&mut self, link: &Link) -> Result<(), BridgeError> {
        if link.app.executor().node().rights().login() == Login::Off || link.bridge.source.login.is_none() {
            return Ok(());
        }
        let version = link.nacos.read(AdminClient::server).await?.version;
        self.there
            .add_accounts(&link.nacos.accounts(&version).await?.records);
        let directory = link.app.users().directory();
        // Nacos cannot have the users of OIDC.
        let is_of_oidc =
            |row: &Row| matches!(row, Row::User(user) if user.name.starts_with(prefix(Provider::Oidc)));
        let rows = directory.rows.values().filter(|row| !is_of_oidc(row)).cloned();
        rows.filter_map(UserItem::with_hashes)
            .for_each(|item| self.here.add_access(item));
        Ok(())
    }

    /// All that is not equal. The first login creates a user of LDAP, on either side.
    pub(crate) fn differences(&self) -> Vec<Difference<'_>> {
        let mut all = self.there.compare(&self.here);
        all.retain(|it| match it.subject {
            Subject::User(name) if name.starts_with(prefix(Provider::Ldap)) => false,
            _ => it.presence != Presence::Equal,
        });
        all
    }
}

pub(crate) fn is_account(subject: &Subject) -> bool {
    !matches!(subject, Subject::Setting(_) | Subject::Instance(..))
}

/// Whether the end of the bridge gives a setting the value of Nacos: nobody has changed it here since the start. Defaults never
/// replace a setting, since that is all that a Nacos has which has lost its data.
pub(crate) fn follows_nacos(link: &Link, key: &RecordKey, presence: Presence) -> bool {
    let changed_at = match link.app.executor().node().registry().records().op(key) {
        Some(RowOp::Record { stamp, .. }) => stamp.millis().0,
        _ => 0,
    };
    presence != Presence::OnlyHere && changed_at < link.bridge.started
}

/// The persistent instances that both sides had at the end of the last bridge.
pub(crate) async fn formerly_shared(link: &Link) -> Result<BTreeSet<Subject>, BridgeError> {
    let keys = link
        .app
        .configurations()
        .history
        .read_rows(bridge_agreements::instances)
        .await?;
    let subject =
        |key: instances::Key| Subject::Instance(persistent_instances::service_of(&key), key.ip, key.port);
    Ok(keys.into_iter().map(subject).collect())
}
