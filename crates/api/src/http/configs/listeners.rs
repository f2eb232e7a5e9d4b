//! Requests that wait for a change of configurations, as 1.x and Node clients send them, and who listens.

use std::borrow::Cow;
use std::time::Duration;

use axum::body::Body;
use http::{HeaderName, HeaderValue, Response, StatusCode};
use percent_encoding::percent_decode_str;
use rollcall_app::cluster::listeners::{ListenedContent, ListenedContents};
use rollcall_app::configs::reading::fetches::FetchingListener;
use rollcall_app::secrets::listening::Listener;
use rollcall_configs::draft;
use rollcall_configs::table::{Reader, Tag};
use rollcall_consensus::parts::configurations::hex;
use rollcall_core::ConfigurationKey;
use rollcall_core::limits::clipped;
use rollcall_core::model::service_key::DEFAULT_NAMESPACE;
use rollcall_node::Heard;
use rollcall_node::configurations::ListeningClient;
use rollcall_wire::api_version::Api;
use smol_str::SmolStr;

use super::{GRAY_NAME, GRAY_TAG, key, named_namespace, reader, required};
use crate::grpc::handler::configuration::listen::read_md5;
use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::{HttpFailure, HttpForm};

handlers! {
    POLL: waits poll -> Text,
        "Waits until one of the listed configurations has another text. The header `Long-Pulling-Timeout` limits the wait",
        required "Listening-Configs", optional "tag";
    OF_CONFIGURATION: waits of_configuration -> Data, "Lists the clients that listen to a configuration",
        required "dataId v1:group v3:groupName", optional "v1:tenant namespaceId aggregation",
        unsupported [GRAY_NAME, GRAY_TAG];
    OF_ADDRESS: waits of_address -> Data, "Lists the configurations to which an address listens", required "ip",
        optional "v1:tenant namespaceId all aggregation";
    HERE: now here -> Json, "Lists the clients that listen to a configuration at this node only",
        required "dataId groupName", optional "namespaceId ip";
}

const TIMEOUT: &str = "Long-Pulling-Timeout";
const NO_WAIT: &str = "Long-Pulling-Timeout-No-Hangup";
const CHANGED_OLD: HeaderName = HeaderName::from_static("probe-modify-response");
const CHANGED: HeaderName = HeaderName::from_static("probe-modify-response-new");
/// Separates the fields of a configuration in a request.
const FIELD: char = '\u{2}';
/// Ends a configuration in a request.
const END: char = '\u{1}';
/// Time by which an answer comes before the client gives up.
const MARGIN: Duration = Duration::from_millis(500);
/// Shortest wait.
const MIN_POLL_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest wait.
const MAX_POLL_TIMEOUT: Duration = Duration::from_mins(2);

/// A configuration as a client of 1.x knows it.
struct Known<'a> {
    key: ConfigurationKey,
    data_id: &'a str,
    group: &'a str,
    namespace: Option<&'a str>,
    md5: Cow<'a, str>,
}

impl<'a> Known<'a> {
    /// Reads `dataId%02group%02md5%02namespace`, without the escapes. The namespace may be missing.
    fn read(text: &'a str) -> Result<Self, HttpFailure> {
        let mut fields = text.split(FIELD);
        let [Some(data_id), Some(group), Some(md5), namespace, None] = [(); 5].map(|()| fields.next()) else {
            return Err(invalid());
        };
        Ok(Known {
            key: draft::key(namespace.unwrap_or_default(), group, data_id)?,
            data_id,
            group,
            namespace: namespace.filter(|namespace| !namespace.is_empty()),
            md5: md5.into(),
        })
    }

    /// The configuration as the client has named it, with escaped separators.
    fn escaped(&self) -> String {
        match self.namespace {
            Some(namespace) => format!("{}%02{}%02{namespace}%01", self.data_id, self.group),
            None => format!("{}%02{}%01", self.data_id, self.group),
        }
    }
}

fn invalid() -> HttpFailure {
    let text = "invalid probeModify: Listening-Configs needs dataId, group and md5 of each configuration, separated by %02, \
                with %01 at the end";
    HttpFailure::new(HttpForm::Caused, StatusCode::BAD_REQUEST, text)
}

/// POST: answers with the configurations of `Listening-Configs` whose text is another one than the client has. If there is
/// none, waits for the next change, as long as the header `Long-Pulling-Timeout` allows.
///
/// # Errors
/// 400 for a list in another form.
async fn poll(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let sent = required(params, "Listening-Configs")?;
    // Clients escape the list once more than forms need.
    let list = percent_decode_str(sent).decode_utf8().map_err(|_| invalid())?;
    let texts = super::batch(app, &list, END)?;
    if texts.is_empty() {
        return Err(invalid());
    }
    let exec = app.exec();
    let mut known: Vec<Known<'_>> = texts.into_iter().map(Known::read).collect::<Result<_, _>>()?;
    params.sender().keep_allowed(&mut known, |known| &known.key)?;
    let configurations = app.configurations();
    configurations.copies.check_imported()?;
    let reader = reader(params)?;
    let listener = Listener {
        app: app.application(),
        reader: &reader,
        identity: &params.sender().identity,
    };
    for known in &mut known {
        if let Some(stored) = listener.stored_md5(&known.key, read_md5(&known.md5)) {
            known.md5 = hex(&stored).into();
        }
    }

    let (correlation_id, changed) = exec.poll();
    let waiting = Waiting { app, correlation_id };
    let heard = known.iter().map(|known| {
        let heard = Heard {
            md5: read_md5(&known.md5),
            namespace: None,
        };
        (known.key.clone(), heard)
    });
    let client = listening_client(params, &reader);
    let fetching = FetchingListener::new(None, client.app.clone());
    let listeners = &exec.node().configurations;
    listeners.poll(correlation_id, client, heard.collect(), exec.now());
    let now = changed_of(&known, listener).await;
    // The client fetches what the response names, perhaps at another node.
    let note_fetch = |key: &ConfigurationKey| {
        if let Some(release) = configurations.table().release(key, &reader) {
            configurations
                .fetches
                .note_of(fetching.clone(), (&reader.ip, None), key, &release, exec.now());
        }
    };
    now.iter().for_each(|known| note_fetch(&known.key));
    let Some(timeout) = params.header(TIMEOUT)? else {
        waiting.answered();
        return Ok(in_headers(&now));
    };
    let timeout = timeout.parse().map_err(|_| {
        let text = format!("For input string: \"{timeout}\"");
        HttpFailure::new(HttpForm::Caused, StatusCode::BAD_REQUEST, text)
    })?;
    if !now.is_empty() || answers_at_once(params)? {
        waiting.answered();
        return Ok(in_body(&now));
    }
    let timeout = Duration::from_millis(timeout)
        .saturating_sub(MARGIN)
        .clamp(MIN_POLL_TIMEOUT, MAX_POLL_TIMEOUT);
    let changed = tokio::time::timeout(timeout, changed).await;
    waiting.answered();
    // The right may have ended during the wait.
    let scope = exec.node().rights().scope(&params.sender().identity, exec.now());
    let changed = changed
        .ok()
        .and_then(Result::ok)
        .filter(|key| scope.shows(key) && !listener.is_withheld(key))
        .inspect(note_fetch);
    let changed = known.iter().filter(|known| Some(&known.key) == changed.as_ref());
    Ok(in_body(&changed.collect::<Vec<_>>()))
}

/// The configurations of whose change the client must hear at once.
async fn changed_of<'a, 'b>(known: &'a [Known<'b>], listener: Listener<'_>) -> Vec<&'a Known<'b>> {
    let mut changed = Vec::from_iter(known);
    changed.retain(|known| listener.differs(&known.key, Some(&known.md5)));
    let copies = changed
        .iter()
        .filter_map(|known| Some((known.key.clone(), read_md5(&known.md5)?)));
    let (configurations, now) = (listener.app.configurations(), listener.app.executor().now());
    let kept = configurations
        .copies
        .copies_to_keep(copies.collect(), listener.reader, now)
        .await;
    changed.retain(|known| !kept.contains(&known.key));
    changed
}

/// What the sender of a poll says about itself.
fn listening_client(params: &Params, reader: &Reader) -> ListeningClient {
    let said = |header| Some(clipped(params.header(header).ok()??).into());
    ListeningClient {
        ip: reader.ip.clone(),
        tag: match &reader.tag {
            Tag::None => None,
            Tag::Own(tag) | Tag::Only(tag) => Some(clipped(tag).into()),
        },
        app: said("Client-AppName"),
        sdk: said("Client-Version").or_else(|| said("User-Agent")),
        identity: params.sender().identity.clone(),
    }
}

/// True when the client does not want to wait for a change.
fn answers_at_once(params: &Params) -> Result<bool, HttpFailure> {
    match params.header(NO_WAIT)?.map(str::to_ascii_lowercase).as_deref() {
        Some("true") => Ok(true),
        None | Some("" | "false") => Ok(false),
        Some(other) => Err(HttpFailure::invalid(format!(
            "Header '{NO_WAIT}' is illegal, it must be true or false, not {other:?}."
        ))),
    }
}

/// Ends the wait when the request ends, also when its client has gone.
struct Waiting<'a> {
    app: &'a HttpApp,
    correlation_id: rollcall_node::CorrelationId,
}

impl Waiting<'_> {
    /// Ends the wait with a response.
    fn answered(self) {
        let exec = self.app.exec();
        exec.node()
            .configurations
            .poll_answered(self.correlation_id, exec.now());
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.app.exec().end_poll(self.correlation_id);
    }
}

fn in_body(changed: &[&Known<'_>]) -> Reply {
    let mut text: String = changed.iter().map(|known| known.escaped()).collect();
    if !text.is_empty() {
        text.push('\n');
    }
    Reply::Whole(Response::new(Body::from(text)))
}

/// The answer for clients that do not wait.
fn in_headers(changed: &[&Known<'_>]) -> Reply {
    let old: String = changed
        .iter()
        .map(|known| format!("{}:{};", known.data_id, known.group))
        .collect();
    let new: String = changed.iter().map(|known| known.escaped()).collect();
    let mut response = Response::new(Body::empty());
    for (name, text) in [(CHANGED_OLD, old), (CHANGED, new)] {
        if let Ok(value) = HeaderValue::from_str(&text) {
            response.headers_mut().insert(name, value);
        }
    }
    Reply::Whole(response)
}

/// GET: who listens to a configuration, at all members, with the MD5 of the text that each client has.
///
/// # Errors
/// 400 for a wrong parameter.
async fn of_configuration(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let found = find(app, params, ListenedContents::of(&key(params)?)).await?;
    Ok(reply(
        params.api(),
        "config",
        found.into_iter().map(|answer| (answer.ip, answer.md5)),
    ))
}

/// GET: the configurations to which the clients at an IP address listen, at all members. A named namespace filters them,
/// unless `all` is true. As in Nacos, v1 always shows those of the default namespace.
///
/// # Errors
/// 400 when no address is named.
async fn of_address(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let ip = required(params, "ip")?;
    let (wanted, lists_all) = (named_namespace(params), params.choice("all", false)?);
    let mut found = find(app, params, ListenedContents::at(ip)).await?;
    if let Some(wanted) = wanted.filter(|_| !lists_all) {
        let is_common = |namespace: &str| params.api() == Api::V1 && namespace == DEFAULT_NAMESPACE;
        found.retain(|answer| answer.namespace == wanted || is_common(&answer.namespace));
    }
    let named = found.into_iter().map(|answer| {
        let ListenedContent {
            namespace,
            group,
            data_id,
            md5,
            ..
        } = answer;
        let key = ConfigurationKey::new(&namespace, &group, &data_id);
        let name = match super::tenant(&key) {
            "" => format!("{data_id}+{group}"),
            tenant => format!("{data_id}+{group}+{tenant}"),
        };
        (name.into(), md5)
    });
    Ok(reply(params.api(), "ip", named))
}

/// `/rollcall/configurationListeners`: the listeners of this node only.
///
/// # Errors
/// 400 for a wrong parameter.
fn here(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let named = |name| params.get(name).unwrap_or_default();
    let question = match params.get("ip") {
        Some(ip) => ListenedContents::at(ip),
        None => ListenedContents::of(&draft::key(
            named("namespaceId"),
            named("groupName"),
            named("dataId"),
        )?),
    };
    Ok(Reply::bare(&question.here(app.application())))
}

async fn find(
    app: &HttpApp,
    params: &Params,
    question: ListenedContents,
) -> Result<Vec<ListenedContent>, HttpFailure> {
    Ok(match params.choice("aggregation", true)? {
        true => question.everywhere(app.application()).await,
        false => question.here(app.application()),
    })
}

fn reply(api: Api, kind: &str, found: impl Iterator<Item = (SmolStr, String)>) -> Reply {
    let found: serde_json::Map<_, _> = found.map(|(name, md5)| (name.to_string(), md5.into())).collect();
    match api {
        // The misspelled name is that of Nacos.
        Api::V1 | Api::V2 => {
            Reply::bare(&serde_json::json!({"collectStatus": 200, "lisentersGroupkeyStatus": found}))
        }
        Api::V3 => Reply::value(
            api,
            &serde_json::json!({"queryType": kind, "listenersStatus": found}),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_configuration_is_answered_as_it_was_named() {
        for (sent, answered) in [
            ("d\u{2}g\u{2}m", "d%02g%01"),
            ("d\u{2}g\u{2}m\u{2}", "d%02g%01"),
            ("d\u{2}g\u{2}m\u{2}public", "d%02g%02public%01"),
        ] {
            let known = Known::read(sent).unwrap();
            assert_eq!((known.escaped().as_str(), &*known.md5), (answered, "m"));
            assert_eq!(known.key, ConfigurationKey::new("", "g", "d"));
        }
        for wrong in ["d", "d\u{2}g", "a\u{2}b\u{2}c\u{2}d\u{2}e", "a b\u{2}g\u{2}m"] {
            assert!(Known::read(wrong).is_err(), "{wrong:?}");
        }
    }
}
