//! Responds to the polls of other sites.

use std::io::{self, Write};

use flate2::Compression;
use flate2::write::GzEncoder;
use rollcall_api_types::site_polls::{ListsRequest, ListsResponse, ListsUnready};
use rollcall_api_types::{ApiError, ErrorCode};
use rollcall_node::rights::Scope;
use rollcall_sites::sender::{PAGE_BYTES, Poll};

use crate::application::Application;
use crate::namespaces::production_flag;
use crate::request::sender::Sender;
use crate::sites::lending;
use crate::sites::polls::vouching::{doubt, has_majority, keeps_unproven_list, serves};

/// Largest number of polls that wait for a builder.
const MAX_WAITING: usize = 256;
/// Size from which a response is compressed, in bytes. Smaller ones fit into a packet.
const GZIP_FROM: usize = 1024;

/// What the headers of a poll accept.
#[derive(Clone, Copy, Default, Debug)]
pub struct Accepted {
    /// A compressed response.
    pub gzip: bool,
    /// Lists for which this node cannot vouch.
    pub unready: bool,
    /// The mark of a drain.
    pub drained: bool,
}

/// The response to a poll.
pub struct EncodedLists {
    /// The JSON of a [`ListsResponse`].
    pub body: Vec<u8>,
    /// True when the body is compressed.
    pub is_gzip: bool,
    /// True when the namespace is drained.
    pub is_drained: bool,
    /// True when at least half of the members are down, as this node sees it.
    pub lacks_majority: bool,
}

/// Builds the response to a poll outside the clients' runtime. Notes the header
/// [`LENDING_RULES`](rollcall_api_types::site_polls::LENDING_RULES).
///
/// # Errors
/// The poll is malformed, the namespace is unknown, or too many polls wait.
pub async fn respond_to_poll(
    app: &Application,
    caller: &Sender,
    namespace: &str,
    request: &ListsRequest,
    accepted: Accepted,
    lending_rules: Option<&[u8]>,
) -> Result<EncodedLists, ApiError> {
    let told = lending_rules.and_then(lending::decode);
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
            let response = build(&app, &caller.scope, &namespace, poll.as_ref(), accepted)?;
            if poll.is_some() {
                app.site_polls()
                    .note_reader(&caller, &namespace, accepted.drained, told);
            }
            let (body, is_gzip) =
                encode(&response, accepted).map_err(|error| ApiError::new(ErrorCode::Internal, error))?;
            Ok(EncodedLists {
                body,
                is_gzip,
                is_drained: app.executor().node().fallbacks.is_namespace_drained(&namespace),
                lacks_majority: !has_majority(&app),
            })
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
    accepted: Accepted,
) -> Result<ListsResponse, ApiError> {
    let exec = app.executor();
    let registry = exec.node().registry();
    let store_id = app.store().cluster_id();
    let mut head = ListsResponse {
        unready: doubt(app),
        node: store_id.is_none().then(|| exec.node().address().to_string()),
        cluster_id: store_id.unwrap_or_else(|| random_id(app)),
        production: production_flag::is_set(exec, namespace),
        ..ListsResponse::default()
    };
    let services = registry.catalog().in_namespace(namespace);
    let knows_namespaces =
        matches!(head.unready, None | Some(ListsUnready::Providers)) && !exec.node().lists.awaits_store();
    if knows_namespaces && services.is_empty() && !app.namespaces().exists(namespace) {
        return Err(ApiError::not_found(format_args!(
            "there is no namespace {namespace}"
        )));
    }
    let is_wanted = head.unready.is_none() || (accepted.unready && serves(app));
    let Some(poll) = poll.filter(|_| is_wanted) else {
        head.buckets = head.unready.is_none().then(Vec::new);
        return Ok(head);
    };
    let readable = services.iter().filter(|key| scope.shows(*key));
    let views: Vec<_> = readable
        .filter_map(|key| {
            let service = registry.service(key)?;
            Some(if keeps_unproven_list(app, key) {
                service.view()
            } else {
                service.shown()
            })
        })
        .collect();
    // The node may have begun to stop while the views were read.
    if !serves(app) {
        head.unready = Some(ListsUnready::Unconfirmed);
        return Ok(head);
    }
    let lists = app.site_polls().digests.lock().digest(&views, exec.now().mono);
    Ok(poll.respond(&lists, head, PAGE_BYTES))
}

/// Returns the body, and whether it is compressed.
fn encode(response: &ListsResponse, accepted: Accepted) -> io::Result<(Vec<u8>, bool)> {
    let mut body = serde_json::to_vec(response)?;
    let is_gzip = accepted.gzip && body.len() >= GZIP_FROM;
    if is_gzip {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(&body)?;
        body = encoder.finish()?;
    }
    Ok((body, is_gzip))
}
