//! Logs the words that scripts and tests for Nacos wait for, once the node serves and takes writes.

use std::time::Duration;

use rollcall_app::application::Application;
use rollcall_settings::Config;
use tracing::info;

/// Time between two checks of whether the node serves.
const READINESS_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Does so only for a node that takes the place of a Nacos server.
pub(crate) fn log_when_ready(config: &Config, app: Application) {
    if !config.has_nacos_home {
        return;
    }
    let mode = if config.is_cluster() {
        "cluster"
    } else {
        "stand alone"
    };
    tokio::spawn(async move {
        while !is_ready(&app).await {
            tokio::time::sleep(READINESS_POLL_INTERVAL).await;
        }
        info!("ready (for scripts that wait for \"Nacos started successfully in {mode} mode\")");
    });
}

async fn is_ready(app: &Application) -> bool {
    let store = app.store();
    app.executor().node().is_ready() && (store.check().is_err() || store.catch_up().await.is_ok())
}
