//! Starts and stops both halves of the bridge at this member, as the store says.

use std::future::pending;
use std::sync::Arc;

use rollcall_consensus::parts::bridge::{Bridge, State};
use tracing::{error, info};

use crate::application::Application;
use crate::bridge::copier;
use crate::bridge::link::Link;
use crate::bridge::nacos::mirror_source;
use crate::bridge::state::Backlog;
use crate::bridge::write_through::WriteThrough;
use crate::configs::upstream::Upstream;
use crate::mirror;

/// Takes the row of the store. Writes change their way before the store applies anything later.
pub(crate) fn take(app: &Application, state: State) {
    let known = &app.bridging().state;
    // A snapshot repeats the row, and a new start would end the exports for a moment.
    if known.borrow().as_ref() == Some(&state) {
        return;
    }
    let link = state.bridge.clone().and_then(|bridge| open(app, bridge));
    app.configurations()
        .set_upstream(link.map(|link| Arc::new(WriteThrough::new(link)) as Arc<dyn Upstream>));
    known.send_replace(Some(state));
}

fn open(app: &Application, bridge: Bridge) -> Option<Link> {
    Link::new(app, bridge)
        .inspect_err(|error| error!(%error, "the settings of the bridge cannot be used"))
        .ok()
}

/// Runs the bridge whenever there is one, until it is dropped.
pub async fn run(app: Application) {
    let mut states = app.bridging().state.subscribe();
    loop {
        let state = states.borrow_and_update().clone();
        let work = async {
            match state.map(|state| state.bridge) {
                Some(Some(bridge)) => Box::pin(serve(&app, bridge)).await,
                Some(None) => Box::pin(clean_up(&app)).await,
                None => {}
            }
            pending().await
        };
        tokio::select! {
            () = work => {}
            _ = states.changed() => *app.bridging().backlog.lock() = Backlog::default(),
        }
    }
}

async fn serve(app: &Application, bridge: Bridge) {
    info!(nodes = ?bridge.source.nodes, "the bridge to Nacos runs");
    let mirroring = Box::pin(mirror::run(app.clone(), mirror_source(&bridge.source)));
    if let Some(link) = open(app, bridge) {
        tokio::select! {
            Err(error) = mirroring => error!(%error, "instances cannot be mirrored"),
            never = copier::run(Arc::new(link)) => match never {},
        }
    }
    app.bridging().backlog.lock().is_failing = true;
}

async fn clean_up(app: &Application) {
    // A member that was down may have missed the start of the next bridge.
    while app.store().catch_up().await.is_err() {
        tokio::time::sleep(crate::leader_wait::LEADER).await;
    }
    mirror::remove_all(app.clone()).await;
}
