//! `/ns/operator/metrics` and `/push/state`: the status of this node, and counts of services, clients and pushes.

use rollcall_app::application::Application;
use rollcall_node::MemberState;
use rollcall_wire::api_version::Api;
use serde::Serialize;
use serde_json::{Value, json};

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    METRICS: waits metrics -> Data, "Returns the status of this node. With `onlyStatus=false`, also returns counts",
        optional "onlyStatus";
    PUSH_STATE: now push_state -> Json, "Returns counts of pushes", optional "detail";
}

/// GET metrics: the status of this node, and with `onlyStatus=false` also counts. The status may be one that operators
/// have set.
///
/// # Errors
/// 400 for an illegal value of `onlyStatus`, in v2 and v3. 503 for the bare status in v1, unless this node is `UP`.
async fn metrics(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let node = app.exec().node();
    let set = node.switches.effective().status;
    let state = node.reports.state();
    let status = set.map_or_else(|| state.to_string(), |set| set.name().to_owned());
    let counts = match params.choice("onlyStatus", true)? {
        // Clients 1.x take the first success for the state of the cluster, and ask another node only after an error.
        true if params.api() == Api::V1 && state != MemberState::Up => {
            return Err(HttpFailure::not_serving(state));
        }
        true => None,
        false => Some(counts(app.application(), params.api()).await),
    };
    Ok(Reply::value(params.api(), &Status { status, counts }))
}

#[derive(Serialize)]
struct Status {
    status: String,
    #[serde(flatten)]
    counts: Option<Counts>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Counts {
    service_count: u64,
    instance_count: u64,
    subscribe_count: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    responsible_instance_count: Option<usize>,
    client_count: usize,
    connection_based_client_count: usize,
    ephemeral_ip_port_client_count: usize,
    persistent_ip_port_client_count: usize,
    responsible_client_count: usize,
    #[serde(flatten)]
    machine: Option<Value>,
}

async fn counts(app: &Application, api: Api) -> Counts {
    let node = app.executor().node();
    let metrics = node.metrics(app.executor().now());
    let census = app.scans().run(|node| node.reports.census()).await;
    let metric = |name| metrics.get(name).unwrap_or_default();
    let machine = (api != Api::V3).then(|| app.machine().load());
    Counts {
        service_count: metric("rollcall_services"),
        instance_count: metric("rollcall_instances"),
        subscribe_count: metric("rollcall_subscriptions"),
        responsible_instance_count: (api == Api::V1).then_some(census.own_instances),
        client_count: census.connections + census.beating,
        connection_based_client_count: census.connections,
        ephemeral_ip_port_client_count: census.beating,
        persistent_ip_port_client_count: node.persistent.n_instances(),
        responsible_client_count: census.own_clients,
        machine: machine.map(|it| json!({"cpu": it.cpu, "load": it.load, "mem": it.memory})),
    }
}

/// Counts of pushes and of their results.
#[derive(Serialize)]
struct PushState {
    succeed: u64,
    total: u64,
    ratio: f64,
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<PushCost>,
    reset: bool,
}

/// Latencies of the pushes of this minute and the one before, in milliseconds; -1 without any push.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PushCost {
    avg_push_cost: i64,
    max_push_cost: i64,
}

/// GET push/state: counts of pushes since this node started. They cannot be reset.
fn push_state(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (node, now) = (app.exec().node(), app.exec().now());
    let metrics = node.metrics(now);
    let metric = |name| metrics.get(name).unwrap_or_default();
    let (total, succeed) = (metric("rollcall_pushes_sent"), metric("rollcall_pushes_acked"));
    let costs = node.pushes.recent_costs(now);
    let ms = |span: Option<u64>| span.map_or(-1, |micros| (micros / 1000) as i64);
    let cost = PushCost {
        avg_push_cost: ms(costs.sum.0.checked_div(costs.n_acked)),
        max_push_cost: ms(costs.max.map(|max| max.0)),
    };
    Ok(Reply::bare(&PushState {
        succeed,
        total,
        ratio: if total == 0 {
            0.0
        } else {
            succeed as f64 / total as f64
        },
        detail: params.choice("detail", false)?.then_some(cost),
        reset: false,
    }))
}
