//! What needs an operator's word: the end of the bridge, and mass removals.

use std::time::Duration;

use rollcall_api_types::ApiError;
use rollcall_api_types::bridge::{
    BridgeFindingKind as Kind, BridgeFinished, BridgePruned, BridgeStatus, BridgeVerdict,
};
use rollcall_core::registry::{NamespaceSettings, Record, RecordKey};
use rollcall_core::{ConfigurationKey, ServiceKey};
use rollcall_outbound::nacos::{AdminClient, ServiceName};
use tokio::time::{Instant, sleep};

use crate::application::Application;
use crate::bridge::comparison::Comparison;
use crate::bridge::copier::copy_all;
use crate::bridge::error::BridgeError;
use crate::bridge::link::{IfMissing, Link};
use crate::bridge::nacos::for_each;
use crate::bridge::status::status;
use crate::bridge::{convert, state};
use crate::sender::Sender;
use crate::{mirror, persistent_instances};

/// Longest wait for equal sides, and the pause between two looks.
const SETTLING: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(1));

/// The running bridge, with the version of its row.
async fn open(app: &Application) -> Result<(u64, Link), ApiError> {
    app.store().catch_up().await.map_err(ApiError::unavailable)?;
    let (version, bridge) = app.bridging().running()?;
    Ok((version, Link::new(app, bridge)?))
}

/// Removes the configurations whose removal is held back.
///
/// # Errors
/// 404 when no bridge runs; 503 when Nacos or the store fails.
pub async fn prune(app: &Application) -> Result<BridgePruned, ApiError> {
    let (_, link) = open(app).await?;
    let held = Comparison::of(&link).await?.held;
    copy_all(&link, &held, IfMissing::Remove).await?;
    *app.bridging().status.lock().await = None;
    Ok(BridgePruned {
        removed: held.iter().filter(|key| link.here(key).is_none()).count(),
    })
}

/// Takes over what only Nacos has, and ends the bridge. Can be repeated after a failure.
///
/// # Errors
/// As [`prune`], and 409 unless Nacos can be switched off. With `is_forced`, Nacos need not answer.
pub async fn finish(app: &Application, sender: &Sender, is_forced: bool) -> Result<BridgeFinished, ApiError> {
    let (version, link) = open(app).await?;
    if !is_forced {
        let status = settled_status(app, sender).await?;
        if status.verdict != BridgeVerdict::Yes {
            let reasons = status.findings.iter().filter(|finding| finding.blocks);
            let reasons: Vec<_> = reasons
                .map(|it| format!("{} ({})", it.message, it.count))
                .collect();
            return Err(ApiError::conflict(format_args!(
                "Nacos cannot be switched off yet. {}. See `rollcall bridge status`, or add --force",
                reasons.join(". ")
            )));
        }
    }
    let mut skipped = Vec::new();
    let mut step = |name: &str, result: Result<usize, BridgeError>| match result {
        Err(error) if is_forced => {
            skipped.push(format!("{name}: {error}"));
            Ok(0)
        }
        result => {
            result.map_err(|error| ApiError::unavailable(format_args!("the bridge goes on. {name}: {error}")))
        }
    };
    // The settings come first, so that no instance gets the wrong health check.
    let n_disabled = step("Settings of services", Box::pin(take_settings(&link)).await)?;
    let copied = Box::pin(take_configurations(&link)).await;
    let answers = matches!(copied, Ok(()) | Err(BridgeError::Unfit(_)));
    step("Last copy of configurations", copied.map(|()| 0))?;
    let n_mirrored = step(
        "Persistent instances",
        mirror::adopt_persistent(app).await.map_err(Into::into),
    )?;
    state::set(app.store(), version, None, None).await?;
    if answers && let Err(error) = Box::pin(take_changes(&link)).await {
        skipped.push(format!(
            "Configurations that have changed at Nacos during the end: {error}"
        ));
    }
    Ok(BridgeFinished {
        persistent_instances: n_disabled + n_mirrored,
        skipped,
    })
}

/// A change that is on its way between the sides shows as a difference, and is no reason to refuse the end.
async fn settled_status(app: &Application, sender: &Sender) -> Result<BridgeStatus, ApiError> {
    let deadline = Instant::now() + SETTLING.0;
    loop {
        let status = status(app, sender, true).await?;
        let mut obstacles = status.findings.iter().filter(|finding| finding.blocks);
        let may_pass = obstacles.all(|it| matches!(it.kind, Kind::ListsDiffer | Kind::ConfigurationsDiffer));
        if status.verdict == BridgeVerdict::Yes || !may_pass || Instant::now() >= deadline {
            return Ok(status);
        }
        sleep(SETTLING.1).await;
    }
}

/// Reads each configuration, because neither a list nor a push shows a change of attributes alone.
async fn take_configurations(link: &Link) -> Result<(), BridgeError> {
    let equal = copy_each(link, &Comparison::of(link).await?.equal, IfMissing::Keep).await;
    equal.and(take_changes(link).await)
}

/// Copies what a list shows to differ. Nacos cannot be paused, so this also runs once the bridge has ended.
async fn take_changes(link: &Link) -> Result<(), BridgeError> {
    let found = Comparison::of(link).await?;
    let changed = copy_each(link, &found.changed, IfMissing::Keep).await;
    changed.and(copy_each(link, &found.removed, IfMissing::Remove).await)
}

/// Copies all that can be copied, and fails with the reason of one that cannot.
async fn copy_each(link: &Link, keys: &[ConfigurationKey], if_missing: IfMissing) -> Result<(), BridgeError> {
    let mut unfit = copy_all(link, keys, if_missing).await?;
    unfit
        .pop()
        .map_or(Ok(()), |reason| Err(BridgeError::Unfit(reason)))
}

/// Takes over namespaces and services. Returns the number of disabled persistent instances.
async fn take_settings(link: &Link) -> Result<usize, BridgeError> {
    for namespace in link.nacos.read(AdminClient::namespaces).await? {
        if !link.app.namespaces().is_created(namespace.normal_id()) {
            let settings = NamespaceSettings {
                name: namespace.name.into(),
                description: namespace.description.unwrap_or_default().into(),
            };
            set_if_absent(
                &link.app,
                &RecordKey::Namespace(namespace.id.into()),
                Record::Namespace(settings.into()),
            )?;
        }
    }
    let names = link.services().await?;
    let taken = for_each(&names, |name| async move {
        match take_service(link, name).await {
            Err(BridgeError::Node(error)) => Ok(Err(BridgeError::Unfit(format!("{name}: {error}")))),
            other => other.map(Ok),
        }
    });
    taken.await?.into_iter().map(|(_, n_disabled)| n_disabled).sum()
}

/// Takes over the settings of a service, and its disabled persistent instances, which no push has. Returns their number.
async fn take_service(link: &Link, name: &ServiceName) -> Result<usize, BridgeError> {
    let service = link
        .nacos
        .read(|node| node.service(name))
        .await?
        .unwrap_or_default();
    let mut instances = link
        .nacos
        .read(|node| node.instances_in(name, &service.clusters))
        .await?;
    let (app, key) = (
        &link.app,
        ServiceKey::new(&name.namespace, &name.group, &name.name),
    );
    for (key, record) in convert::records(
        &key,
        &service,
        instances.iter().all(|instance| instance.ephemeral),
    ) {
        set_if_absent(app, &key, record)?;
    }
    instances.retain(|it| {
        !it.ephemeral
            && !it.enabled
            && app
                .executor()
                .node()
                .persistent
                .row(&key, &it.ip, it.port)
                .is_none()
    });
    for found in &instances {
        persistent_instances::store(app, &key, convert::instance(found), None).await?;
    }
    Ok(instances.len())
}

/// What an operator has set here stays.
fn set_if_absent(app: &Application, key: &RecordKey, record: Record) -> Result<(), BridgeError> {
    if app.executor().node().registry().record(key).is_none() {
        app.executor()
            .with_node(|node, turn| node.records.set(key, Some(record), turn))?;
    }
    Ok(())
}
