//! Polls all sources on one thread, which starts with the first site.
//!
//! Only this thread gives remote lists to the node, and never awaits between a change of a reader and that call. So an
//! aborted task leaves both with the same lists.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rollcall_core::{Freshness, RemoteList, RemoteNamespace};
use rollcall_outbound::site_client::ResponseLimits;
use rollcall_platform::clock::duration;
use rollcall_platform::printable::Printable;
use rollcall_platform::supervision::SUPERVISOR;
use rollcall_sites::error::PollError;
use rollcall_sites::reader::PollOutcome;
use rollcall_sites::response::{MAX_RESPONSE_BYTES, Response};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use tracing::{error, info, warn};

use crate::application::Application;
use crate::sites::lending;
use crate::sites::polls::files;
use crate::sites::polls::polled_namespace::{PolledData, PolledNamespace};
use crate::sites::polls::requests::Requester;

/// The time ends a response that drips. It lets 4 MiB pass at 1.2 Mbit/s.
const LIMITS: ResponseLimits = ResponseLimits {
    time: Duration::from_secs(30),
    n_bytes: MAX_RESPONSE_BYTES,
};
/// Longest time between two saves.
const SAVE_INTERVAL: Duration = Duration::from_mins(1);
/// The name of this work for the supervisor.
const TASK: &str = "the polls of sites";

struct Running {
    source: Arc<PolledNamespace>,
    task: JoinHandle<()>,
}

/// Makes the sources match the rows of the store.
pub(crate) fn follow_rows(app: &Application) {
    let polls = app.site_polls();
    let now = app.executor().now().mono;
    let mut sources = polls.sources.lock();
    let former = std::mem::take(&mut *sources);
    for (site_name, site) in app.site_rows().all() {
        for namespace in &site.namespaces {
            let name = RemoteNamespace::new(namespace, &site_name);
            let source = match former.get(&name).filter(|known| known.site.id == site.id) {
                Some(known) if known.site == site => known.clone(),
                known => Arc::new(PolledNamespace {
                    name: name.clone(),
                    site: site.clone(),
                    progress: Mutex::default(),
                    data: match known {
                        Some(known) => known.data.clone(),
                        None => Arc::new(PolledData {
                            began: now,
                            ..PolledData::default()
                        }),
                    },
                }),
            };
            sources.insert(name, source);
        }
    }
    // A crash may have left the files of the last site behind.
    let has_work = !sources.is_empty() || polls.directory.get().is_some_and(|directory| directory.exists());
    drop(sources);
    polls.sources_changed.notify_one();
    if has_work && polls.began.set(now).is_ok() {
        start_thread(app.clone());
    }
}

/// The thread ends with the caller's runtime. If it ends earlier or cannot start, the supervisor ends the process.
fn start_thread(app: Application) {
    let (mut alive, ended) = oneshot::channel::<()>();
    tokio::spawn(SUPERVISOR.service(TASK, ended));
    let run = move || match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => {
            runtime.spawn(SUPERVISOR.service(TASK, run_sources(app.clone())));
            runtime.spawn(SUPERVISOR.service(TASK, save_regularly(app)));
            runtime.block_on(alive.closed());
        }
        Err(error) => error!(%error, "cannot start the runtime that polls sites"),
    };
    if let Err(error) = std::thread::Builder::new().name("sites".into()).spawn(run) {
        error!(%error, "cannot start the thread that polls sites");
    }
}

async fn save_regularly(app: Application) {
    loop {
        let _ = timeout(SAVE_INTERVAL, app.site_polls().save_now.notified()).await;
        files::save_lists(&app).await;
    }
}

/// Keeps one task for each source.
async fn run_sources(app: Application) {
    let polls = app.site_polls();
    let mut running = BTreeMap::<RemoteNamespace, Running>::new();
    loop {
        let wanted = polls.sources.lock().clone();
        running.retain(|name, old| {
            let new = wanted.get(name);
            if new.is_some_and(|new| Arc::ptr_eq(new, &old.source)) {
                return true;
            }
            old.task.abort();
            if new.is_none_or(|new| !Arc::ptr_eq(&new.data, &old.source.data)) {
                app.executor()
                    .with_node(|node, turn| node.fallbacks.remove_remote(name, turn));
                polls.save_now.notify_one();
            }
            false
        });
        for (name, source) in wanted {
            running.entry(name).or_insert_with(|| Running {
                task: tokio::spawn(SUPERVISOR.service(TASK, run_source(app.clone(), source.clone()))),
                source,
            });
        }
        polls.sources_changed.notified().await;
    }
}

async fn run_source(app: Application, source: Arc<PolledNamespace>) {
    let reader = &source.data.reader;
    if source.data.freshness.lock().is_none() {
        let lists = files::load(&app, &source).await;
        publish(&app, &source, lists);
    } else {
        // The site was set again, and its probe has found only one cluster.
        reader.lock().expect_cluster(None);
    }
    let mut requester = Requester::new(&app, &source.site, LIMITS).await;
    reader
        .lock()
        .start(source.site.urls.len(), app.executor().now().mono);
    loop {
        let pause = reader.lock().due().since(app.executor().now().mono);
        let url = source
            .site
            .urls
            .get(reader.lock().url())
            .map_or("", String::as_str);
        let exchange = async {
            sleep(duration(pause)).await;
            let request = reader.lock().request();
            let accepts_unready = reader.lock().accepts_unready(app.executor().now().mono);
            let node = app.executor().node();
            let is_drained = node.fallbacks.is_namespace_drained(&source.name.to_string());
            let lending_rules = is_drained.then(|| lending::header_for(node, &source.name));
            match &requester {
                Ok(requester) => requester
                    .send(
                        url,
                        &source.name.namespace,
                        &request,
                        accepts_unready,
                        lending_rules.as_deref(),
                    )
                    .await
                    .map_err(PollError::from),
                Err(error) => Err(PollError::Transport(error.to_string())),
            }
        };
        let response = while_aging(&app, &source, exchange).await;
        let has_ended = take_response(&app, &source, url, response);
        if has_ended && let Ok(requester) = &mut requester {
            let has_failed = source.progress.lock().last_error.is_some();
            requester.end_poll(url, has_failed || reader.lock().reads_minority());
        }
    }
}

/// Awaits `work`, and meanwhile tells the node when the lists become stale or missing.
async fn while_aging<T>(app: &Application, source: &PolledNamespace, work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    loop {
        // In this order, a change between the two lines is not missed.
        let lasts = source
            .data
            .reader
            .lock()
            .freshness_lasts(app.executor().now().mono);
        publish(app, source, Vec::new());
        if let Ok(result) = timeout(lasts.map_or(Duration::MAX, duration), &mut work).await {
            return result;
        }
    }
}

/// Returns false while the poll continues.
fn take_response(
    app: &Application,
    source: &PolledNamespace,
    url: &str,
    response: Result<Response, PollError>,
) -> bool {
    let data = &source.data;
    let room = app.site_polls().room_for(source);
    let outcome = data
        .reader
        .lock()
        .on_response(response, room, app.executor().now().mono);
    let error = match outcome {
        PollOutcome::More => return false,
        PollOutcome::Success(lists) => {
            let is_drained = data.reader.lock().is_drained();
            app.executor()
                .with_node(|node, turn| node.fallbacks.mark_remote(&source.name, is_drained, turn));
            publish(app, source, lists);
            data.reader.lock().doubt().map(PollError::Unready)
        }
        PollOutcome::Failure(error) => Some(error),
    };
    let last_error = error.map(|error| format!("{url}: {}", Printable(error)));
    if last_error.is_some() {
        data.failures.add();
    }
    data.polls.add();
    let has_polled = data.reader.lock().has_polled();
    let mut progress = source.progress.lock();
    if has_polled
        && !progress.has_polled
        && let Some(error) = &last_error
    {
        warn!(source = %source.name, %error, "cannot read a site yet");
    }
    progress.has_polled = has_polled;
    progress.last_error = last_error;
    true
}

/// Gives the node changed lists and the present state. Logs only changes of the state.
fn publish(app: &Application, source: &PolledNamespace, lists: Vec<RemoteList>) {
    let freshness = source.data.reader.lock().freshness(app.executor().now().mono);
    let former = *source.data.freshness.lock();
    if lists.is_empty() && former == Some(freshness) {
        return;
    }
    app.executor()
        .with_node(|node, turn| node.fallbacks.update_remote(&source.name, lists, freshness, turn));
    *source.data.freshness.lock() = Some(freshness);
    if former.is_none_or(|former| former == freshness) {
        return;
    }
    if freshness == Freshness::Current {
        info!(source = %source.name, "the lists of a site are current");
        app.site_polls().save_now.notify_one();
    } else {
        let error = source.progress.lock().last_error.clone();
        warn!(source = %source.name, state = ?freshness, error = error.as_deref(), "cannot read a site");
    }
}
