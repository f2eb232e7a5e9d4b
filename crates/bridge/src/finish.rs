//! What needs an operator's word: the end of the bridge, and what it holds back.

use std::time::Duration;

use rollcall_api_types::ApiError;
use rollcall_api_types::bridge::{
    BridgeFindingKind as Kind, BridgeFinished, BridgePruned, BridgeStatus, BridgeVerdict,
};
use rollcall_app::application::Application;
use rollcall_app::naming::persistent_instances;
use rollcall_app::request::Sender;
use rollcall_consensus::parts::bridge::Command;
use rollcall_core::registry::RecordKey;
use rollcall_migration::{Difference, Presence, Subject, Value};
use rollcall_mirror::Side;
use tokio::time::{Instant, sleep};

use crate::attached::Attached;
use crate::comparison::Comparison;
use crate::copier::{copy_all, round};
use crate::error::BridgeError;
use crate::link::{Accept, Link};
use crate::mirror;
use crate::mirror::{members, removals};
use crate::sides::{Sides, follows_nacos};
use crate::status::status;
use crate::{agreements, state};

/// Longest wait for equal sides.
const SETTLING_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause between two comparisons.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The running bridge, with the version of its row.
pub(crate) async fn open(app: &Application) -> Result<(u64, Link), ApiError> {
    app.store().catch_up().await.map_err(ApiError::unavailable)?;
    let (version, bridge) = app.bridging().running()?;
    Ok((version, Link::new(app, bridge)?))
}

/// Accepts the removals and changes at Nacos that are held back.
///
/// # Errors
/// 404 when no bridge runs; 503 when Nacos or the store fails.
pub async fn prune(app: &Application) -> Result<BridgePruned, ApiError> {
    let (_, link) = open(app).await?;
    let mut found = Comparison::of(&link).await?;
    found.confirm(&link).await?;
    copy_all(&link, &found.held, Accept::Anything).await?;
    let unfit = copy_all(&link, &found.withheld, Accept::Anything).await?;
    Ok(BridgePruned {
        removed: found.held.iter().filter(|key| link.here(key).is_none()).count(),
        replaced: found.withheld.len() - unfit.len(),
        instances: decided(app, Side::Nacos).await?,
    })
}

/// Applies an operator's decision to the instances that wait for one, and returns their number.
pub(crate) async fn decided(app: &Application, winner: Side) -> Result<usize, BridgeError> {
    removals::forget(app).await?;
    let n_instances = members::settle(app, winner).await;
    app.bridging().wake_copier.notify_one();
    *app.bridging().status.lock().await = None;
    Ok(n_instances)
}

/// Takes over what only Nacos has, and ends the bridge. Can be repeated after a failure.
///
/// # Errors
/// As [`prune`], and 409 unless Nacos can be switched off. With `is_forced`, Nacos need not answer.
pub async fn finish(app: &Application, sender: &Sender, is_forced: bool) -> Result<BridgeFinished, ApiError> {
    let (version, link) = open(app).await?;
    if !is_forced {
        let status = settled_status(&link, sender).await?;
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
    let mut differences = Vec::new();
    let n_disabled = step(
        "Settings of services",
        Box::pin(take_settings(&link, &mut differences)).await,
    )?;
    let copied = Box::pin(take_configurations(&link)).await;
    let answers = matches!(copied, Ok(()) | Err(BridgeError::Unfit(_)));
    step("Last copy of configurations", copied.map(|()| 0))?;
    let n_mirrored = step("Persistent instances", Box::pin(take_instances(app)).await)?;
    state::set(app.store(), version, None, None).await?;
    if answers && let Err(error) = Box::pin(take_changes(&link)).await {
        skipped.push(format!(
            "Configurations that have changed at Nacos during the end: {error}"
        ));
    }
    Ok(BridgeFinished {
        persistent_instances: n_disabled + n_mirrored,
        skipped,
        differences,
    })
}

/// A change that is on its way between the sides shows as a difference, and is no reason to refuse the end.
async fn settled_status(link: &Link, sender: &Sender) -> Result<BridgeStatus, ApiError> {
    let deadline = Instant::now() + SETTLING_TIMEOUT;
    loop {
        let status = status(&link.app, sender, true).await?;
        let mut obstacles = status.findings.iter().filter(|finding| finding.blocks);
        let may_pass = obstacles.all(|it| matches!(it.kind, Kind::ListsDiffer | Kind::ConfigurationsDiffer));
        if status.verdict == BridgeVerdict::Yes || !may_pass || Instant::now() >= deadline {
            return Ok(status);
        }
        // The copier may rest for longer than this waits. Removals are left to it, and a failure shows in the next status.
        let _ = Box::pin(round(link, Some(&mut removals::Gathering::new()))).await;
        sleep(POLL_INTERVAL).await;
    }
}

/// Reads each configuration, because neither a list nor a push shows a change of attributes alone.
async fn take_configurations(link: &Link) -> Result<(), BridgeError> {
    let unfit = copy_all(link, &Comparison::of(link).await?.equal, Accept::Changes).await;
    unfit.and_then(all_fit).and(take_changes(link).await)
}

/// Copies what a list shows to differ. Nacos cannot be paused, so this also runs once the bridge has ended.
async fn take_changes(link: &Link) -> Result<(), BridgeError> {
    all_fit(round(link, None).await?.unfit)
}

/// Fails with the reason of one of the things that could not be taken over.
fn all_fit(mut unfit: Vec<String>) -> Result<(), BridgeError> {
    unfit
        .pop()
        .map_or(Ok(()), |reason| Err(BridgeError::Unfit(reason)))
}

/// Stores the mirrored persistent instances, and returns their number.
async fn take_instances(app: &Application) -> Result<usize, BridgeError> {
    let n_adopted = mirror::adopt_persistent(app).await?;
    for rows in app.executor().node().persistent.rows().chunks(agreements::BATCH) {
        let keys = rows
            .iter()
            .map(|(service, row)| persistent_instances::key(service, &row.ip, row.port));
        agreements::execute(app, Command::AgreeOnInstances(keys.collect())).await?;
    }
    Ok(n_adopted)
}

/// Takes over namespaces and settings, and names those that stay different, with the accounts. Returns the number of disabled
/// persistent instances that the mirror lacked.
async fn take_settings(link: &Link, differences: &mut Vec<String>) -> Result<usize, BridgeError> {
    let app = &link.app;
    let mut sides = Sides::read(link).await?;
    let accounts = sides.add_accounts(link).await;
    let mut unfit = sides.there.refused.clone();
    let mut n_disabled = 0;
    for difference in sides.differences() {
        let Difference {
            subject,
            presence,
            there,
            ..
        } = difference;
        let taken = match (subject, there) {
            (Subject::Setting(key), Some(Value::Setting(record))) if follows_nacos(link, key, presence) => {
                app.executor()
                    .with_node(|node, turn| node.records.set(key, Some(record.clone()), turn))
            }
            (Subject::Instance(service, ..), Some(Value::Instance(it)))
                if presence == Presence::Missing && !it.enabled =>
            {
                n_disabled += 1;
                persistent_instances::store(app, service, it.clone(), None).await
            }
            (Subject::Instance(..) | Subject::Setting(RecordKey::Namespace(_)), _) => Ok(()),
            _ => {
                differences.push(difference.to_string());
                Ok(())
            }
        };
        unfit.extend(taken.err().map(|error| format!("{subject}: {error}")));
    }
    accounts.and(all_fit(unfit)).map(|()| n_disabled)
}
