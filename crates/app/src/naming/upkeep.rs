//! The task that ends overrides whose time is over, removes notes and dismissals that no longer count, and takes samples.

use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::future::join;
use rollcall_api_types::Time;
use rollcall_api_types::naming::SeriesName;
use rollcall_core::events::Cause;
use rollcall_core::registry::Override;
use rollcall_core::{RowKey, ServiceKey};
use rollcall_node::Node;
use rollcall_node::rights::Scope;
use tokio::time::sleep;
use tracing::warn;

use crate::application::Application;
use crate::naming::aspects::Aspect;
use crate::naming::notes::Note;
use crate::naming::override_changes::end_target;
use crate::naming::override_writes::other_owner;
use crate::naming::target::Target;
use crate::naming::{dismissal, followed_values};

/// Time between two looks at the notes with an end.
const ROUND: Duration = Duration::from_millis(500);

/// Number of rounds in which each note without an end gets one look.
const ROUNDS: usize = 32;

/// Number of rounds between two searches for the overrides of instances that have gone.
const EXPIRY_ROUNDS: usize = 4;

/// Milliseconds for which the other members leave a note to the owner of its service. They act too, because the owner may have failed.
const OWNER_FIRST: u64 = 3_000;

/// Milliseconds for which a new or restored note may lack its override, which is still on its way.
const NEW_NOTE: u64 = 10_000;

/// Largest number of notes that one round handles.
const AT_A_TIME: usize = 1_000;

/// Time between two samples.
const SAMPLE_PERIOD: Duration = Duration::from_secs(15);

/// Runs until it is dropped.
#[inline(never)]
pub fn run(app: Application) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let ending = async {
            for round in (0..ROUNDS).cycle() {
                sleep(ROUND).await;
                let is_ready = app.executor().node().is_ready();
                app.serving_time().sample(is_ready, app.executor().now().mono);
                if is_ready {
                    end_overrides(&app, round);
                }
                if round % EXPIRY_ROUNDS == 0 {
                    app.executor().with_node(|node, turn| {
                        node.override_expiry
                            .end_due(&|service, row, over| is_native(node, service, row, over), turn);
                    });
                }
            }
        };
        let sampling = async {
            loop {
                // A node that still loads would show a dip that never was.
                if !app.executor().node().is_ready() {
                    sleep(ROUND).await;
                    continue;
                }
                let application = app.clone();
                let looking = app.scans().run(move |_| {
                    sample(&application);
                    application.self_checks().run(application.executor());
                    dismissal::end_outdated(application.executor());
                });
                looking.await;
                sleep(SAMPLE_PERIOD).await;
            }
        };
        join(ending, sampling).await;
    })
}

fn end_overrides(app: &Application, round: usize) {
    let exec = app.executor();
    let (node, now) = (exec.node(), exec.now());
    let notes = Note::ending_or_in(node, |bucket| bucket % ROUNDS == round).into_iter();
    let due = notes.filter_map(|entry| {
        // For a restored note, this is the time of the restore.
        let (note, written) = (entry.value, Time(entry.stamp.millis().0));
        let target = Target::read(&note.about).ok()?;
        let (namespace, service) = target.place();
        let service = service
            .cloned()
            .unwrap_or_else(|| ServiceKey::new(namespace, "", ""));
        let delay = other_owner(app, &service).map_or(0, |_| OWNER_FIRST);
        let counts = still_counts(node, &target, &note);
        let is_due = match counts {
            true if delay == 0 && is_enabled_anyway(node, &target) => true,
            true => note
                .intent
                .until
                .is_some_and(|until| note.has_passed(node, until, delay, now)),
            false => note.has_passed(node, written, NEW_NOTE + delay, now),
        };
        is_due.then_some((target, note, counts))
    });
    for (target, note, counts) in due.take(AT_A_TIME) {
        let _alone = app.override_lock();
        let ended = exec.with_node(|node, turn| {
            if Note::stored(node, &target).as_ref() != Some(&note) {
                return Ok(()); // Somebody has just set the override anew.
            }
            if !counts {
                Note::remove(node, &note.about, turn);
                return Ok(());
            }
            node.registry()
                .because(Cause::Expired, turn, |turn| end_target(node, &target, turn))
        });
        if let Err(error) = ended {
            warn!(subject = %target.subject(), %error, "an override cannot end");
        }
    }
}

/// True when somebody has set a part of an override through the native API. A bridge only repeats calls of the Nacos API.
/// If the override disables its instance, only the call that has done so counts: it would hide the next process.
fn is_native(node: &Node, service: &ServiceKey, row: &RowKey, over: &Override) -> bool {
    Aspect::ALL.into_iter().any(|aspect| {
        let note = Note::stored(node, &Target::Row(service.clone(), row.clone(), aspect));
        note.is_some_and(|note| {
            let decides = over.enabled != Some(false) || aspect == Aspect::Disabled || note.is_all_of(over);
            decides && note.fits_row(aspect, over) && note.intent.by != followed_values::AUTHOR
        })
    })
}

/// True for an `enable` against a registration that has enabled its instance since. It would only disarm the next shutdown hook.
fn is_enabled_anyway(node: &Node, target: &Target) -> bool {
    let Target::Row(service, row, Aspect::Enabled) = target else {
        return false;
    };
    let details = node
        .registry()
        .service(service)
        .and_then(|service| service.details(row));
    details.is_some_and(|details| details.shown.instance.enabled)
}

fn still_counts(node: &Node, target: &Target, note: &Note) -> bool {
    let registry = node.registry();
    match target {
        Target::Row(service, row, aspect) => {
            let over = registry
                .service(service)
                .and_then(|service| service.override_of(row));
            over.is_some_and(|over| note.fits_row(*aspect, &over.value))
        }
        _ => {
            let record = target.record_key().and_then(|key| registry.records().get(&key));
            record.is_some_and(|record| note.fits_record(&record))
        }
    }
}

fn sample(app: &Application) {
    let (node, now) = (app.executor().node(), app.executor().now());
    let rows = node.registry().row_counts();
    let metrics = node.metrics(now);
    let sum = |names: &[&str]| names.iter().filter_map(|name| metrics.get(name)).sum();
    app.series().sample(now.steady, |name| match name {
        SeriesName::Services => node.registry().catalog().len() as u64,
        SeriesName::Instances => rows.total() as u64,
        SeriesName::UnhealthyInstances => rows.unhealthy as u64,
        SeriesName::HiddenInstances => (rows.disabled + rows.quarantined) as u64,
        SeriesName::Configurations => {
            app.configurations()
                .reads
                .count(&Scope::Everything, None)
                .configurations as u64
        }
        SeriesName::NodesUp => node
            .reports
            .members(now)
            .iter()
            .filter(|member| member.ready)
            .count() as u64,
        SeriesName::Connections => sum(&["rollcall_connections"]),
        SeriesName::Subscriptions => sum(&["rollcall_subscriptions", "rollcall_udp_subscriptions"]),
        SeriesName::Listeners => sum(&[
            "rollcall_configuration_listeners",
            "rollcall_configuration_long_polls",
        ]),
        SeriesName::Pushes => sum(&["rollcall_pushes_sent", "rollcall_udp_pushes_sent"]),
        SeriesName::FailedPushes => sum(&[
            "rollcall_pushes_failed",
            "rollcall_pushes_timed_out",
            "rollcall_udp_pushes_failed",
            "rollcall_udp_pushes_timed_out",
        ]),
        SeriesName::StoreWrites => app.store().status().writes.done,
        SeriesName::MemoryMib => (node.memory.used() >> 20) as u64,
    });
}
