//! Responds to the polls of other sites.

use rollcall_api_types::site_polls::{ListsRequest, ListsResponse, ListsUnready};
use rollcall_api_types::{ApiError, ErrorCode};
use rollcall_node::rights::{Identity, Scope};
use rollcall_node::{Call, CallChannel, Surface, Verb};
use rollcall_sites::sender::{PAGE_BYTES, Poll};

use crate::application::Application;
use crate::production_mark;
use crate::sender::Sender;

/// Largest number of polls that wait for a builder.
const MAX_WAITING: usize = 256;

/// The JSON of a [`ListsResponse`], built outside the clients' runtime.
///
/// # Errors
/// The poll is malformed, the namespace is unknown, or too many polls wait.
pub async fn respond(
    app: &Application,
    caller: &Sender,
    namespace: &str,
    request: &ListsRequest,
) -> Result<String, ApiError> {
    let poll = (!request.probe).then_some(Poll::new(request)?);
    let builders = &app.site_polls().builders;
    if builders.n_waiting() >= MAX_WAITING {
        app.site_polls().refused.add();
        return Err(ApiError::unavailable(format_args!(
            "{MAX_WAITING} polls wait already"
        )));
    }
    let permit = builders.take().await;
    let app = app.clone();
    let caller = caller.clone();
    let namespace = namespace.to_owned();
    permit
        .run(move || {
            let response = build(&app, &caller.scope, &namespace, poll.as_ref())?;
            if poll.is_some() {
                app.site_polls().note_reader(&caller, &namespace);
            }
            serde_json::to_string(&response).map_err(|error| ApiError::new(ErrorCode::Internal, error))
        })
        .await
}

/// The id that this node gives as its cluster's.
pub(super) fn cluster_id(app: &Application) -> String {
    app.store().cluster_id().unwrap_or_else(|| random_id(app))
}

fn random_id(app: &Application) -> String {
    app.site_polls()
        .random_id
        .get_or_init(|| format!("{:032x}", fastrand::u128(..)))
        .clone()
}

/// `poll` is `None` for a probe.
fn build(
    app: &Application,
    scope: &Scope,
    namespace: &str,
    poll: Option<&Poll>,
) -> Result<ListsResponse, ApiError> {
    let exec = app.executor();
    let registry = exec.node().registry();
    let store_id = app.store().cluster_id();
    let mut head = ListsResponse {
        unready: unready(app),
        node: store_id.is_none().then(|| exec.node().address().to_string()),
        cluster_id: store_id.unwrap_or_else(|| random_id(app)),
        production: production_mark::is_set(exec, namespace),
        ..ListsResponse::default()
    };
    let services = registry.catalog().in_namespace(namespace);
    let knows_namespaces = matches!(head.unready, None | Some(ListsUnready::Providers));
    if knows_namespaces && services.is_empty() && !app.namespaces().exists(namespace) {
        return Err(ApiError::not_found(format_args!(
            "there is no namespace {namespace}"
        )));
    }
    let Some(poll) = poll.filter(|_| head.unready.is_none()) else {
        head.buckets = head.unready.is_none().then(Vec::new);
        return Ok(head);
    };
    let readable = services.iter().filter(|key| scope.shows(*key));
    let views: Vec<_> = readable
        .filter_map(|key| Some(registry.service(key)?.shown()))
        .collect();
    // The node may have begun to stop while the views were read.
    head.unready = unready(app);
    if head.unready.is_some() {
        return Ok(head);
    }
    let lists = app.site_polls().digests.lock().digest(&views, exec.now().mono);
    Ok(poll.respond(&lists, head, PAGE_BYTES))
}

/// Why the lists of this node may lack instances that live.
fn unready(app: &Application) -> Option<ListsUnready> {
    let node = app.executor().node();
    let now = app.executor().now();
    // Only admission control notices that the process has just stood still.
    let read = Call {
        who: CallChannel::Request,
        verb: Verb::Read,
        subjects: &[],
        surface: Surface::Operators,
        identity: &Identity::Member,
        needs_login: false,
    };
    if !node.is_ready() || node.door.admit(&read, now).is_err() || node.reports.unconfirmed(now).is_some() {
        Some(ListsUnready::Unconfirmed)
    } else if node.lists.awaits_store() {
        Some(ListsUnready::Store)
    } else {
        node.awaits_providers(now).then_some(ListsUnready::Providers)
    }
}
