//! Starts and stops both halves of the bridge at this member, as the store says.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use rollcall_app::application::Application;
use rollcall_app::configs::upstream::Upstream;
use rollcall_consensus::parts::bridge::{Bridge, State};
use tokio::sync::{mpsc, watch};
use tokio::time::sleep;
use tracing::{error, info};

use crate::attached::Attached;
use crate::copier;
use crate::link::Link;
use crate::mirror;
use crate::state::Backlog;
use crate::write_through::WriteThrough;

/// Pause after the clients for Nacos could not be made.
const RETRY_BACKOFF: Duration = Duration::from_secs(30);

/// Takes the row of the store. Writes change their way before the store applies anything later.
pub(crate) fn apply_change(app: &Application, state: State) {
    let known = &app.bridging().state;
    // A snapshot repeats the row, which is no reason to reconnect.
    if known.borrow().as_ref() == Some(&state) {
        return;
    }
    let upstream = state
        .bridge
        .clone()
        .map(|bridge| WriteThrough::new(app.clone(), bridge));
    app.configurations()
        .upstream
        .set(upstream.map(|upstream| Arc::new(upstream) as Arc<dyn Upstream>));
    known.send_replace(Some(state));
}

/// Runs the bridge whenever there is one, until it is dropped.
#[inline(never)]
pub fn run(app: Application) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let mut states = app.bridging().state.subscribe();
        loop {
            // The mirror outlives changes of the settings, so that no exported instance goes with them.
            let (sources, received) = mpsc::channel(1);
            let has_ended = tokio::select! {
                has_ended = follow(&app, &mut states, &sources) => has_ended,
                never = Box::pin(mirror::run(app.clone(), received)) => match never {},
            };
            *app.bridging().shared.lock() = None;
            let cleaning = async {
                if has_ended {
                    Box::pin(mirror::remove_all(&app)).await;
                }
                pending().await
            };
            tokio::select! {
                // The cleaning must not go on after it has learnt of the next bridge.
                biased;
                _ = states.changed() => {}
                () = cleaning => {}
            }
        }
    })
}

/// Serves each state that has a bridge. Returns whether there has ever been one.
async fn follow(
    app: &Application,
    states: &mut watch::Receiver<Option<State>>,
    sources: &mpsc::Sender<mirror::MirroredNacos>,
) -> bool {
    loop {
        let state = states.borrow_and_update().clone();
        let Some(State {
            bridge: Some(bridge), ..
        }) = state
        else {
            return state.is_some();
        };
        tokio::select! {
            never = Box::pin(serve(app, Arc::new(bridge), sources)) => match never {},
            _ = states.changed() => *app.bridging().backlog.lock() = Backlog::default(),
        }
    }
}

async fn serve(app: &Application, bridge: Arc<Bridge>, sources: &mpsc::Sender<mirror::MirroredNacos>) -> ! {
    let link = loop {
        let opened = Link::shared(app, &bridge);
        app.bridging().backlog.lock().is_failing = opened.is_err();
        match opened {
            Ok(link) => break link,
            Err(error) => {
                error!(%error, "the settings of the bridge cannot be used; repeat `rollcall bridge start`")
            }
        }
        app.bridging().counts.failures.add();
        sleep(RETRY_BACKOFF).await;
    };
    info!(nodes = ?bridge.source.nodes, "the bridge to Nacos runs");
    let source = mirror::MirroredNacos {
        nacos: link.nacos.clone(),
        namespaces: bridge.source.namespaces.clone(),
    };
    sources.send(source).await.ok();
    copier::run(Arc::new(link)).await
}
