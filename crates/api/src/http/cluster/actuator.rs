//! `/actuator`: all metrics in the format that the caller accepts, and the health of the process.

use rollcall_app::naming::service_metrics;
use rollcall_node::Subject;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::nacos_metrics;
use crate::status_codes::HttpFailure;

handlers! {
    PROMETHEUS: waits prometheus -> Text, "Returns the metrics for Prometheus";
    HEALTH: now health -> Json, "Succeeds while the process runs";
}

/// GET prometheus: all metrics. Those with names of services or configurations are only for callers who may see the whole cluster.
async fn prometheus(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let census = app.application().scans().run(|node| node.reports.census()).await;
    let (exec, load) = (app.exec(), app.application().machine().load());
    let mut metrics = nacos_metrics::scrape(exec, &census, load, exec.now());
    if params.sender().scope.shows(Subject::Cluster) {
        metrics.extend(
            app.application()
                .scans()
                .run(service_metrics::usable_instances)
                .await,
        );
    } else {
        metrics.remove_labelled("service");
        metrics.remove_labelled("config");
    }
    Ok(Reply::Metrics(metrics))
}

/// GET health: the process answers.
fn health(_app: &HttpApp, _params: &Params) -> Result<Reply, HttpFailure> {
    Ok(Reply::Actuator(r#"{"status":"UP"}"#))
}
