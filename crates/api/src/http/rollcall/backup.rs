//! `/rollcall/backup`: gives out the replicated store and all operator data as the lines of a backup, and takes such
//! lines back. `rollcall_transfer::backup` has the form and the commands that use this path.

use axum::body::Body;
use futures_util::stream;
use http::StatusCode;
use rollcall_api_types::ErrorCode;
use rollcall_app::backup::restore::{Restore, RestoreError, RestoreOptions};
use rollcall_app::backup::save::{Backup, BackupError, SavedUsers};
use rollcall_node::error::NodeError;
use rollcall_transfer::backup::origin::Moment;
use tracing::warn;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    SAVE: waits save -> Lines, "Returns persistent data and settings of operators as the lines of a backup",
        optional "withUsers withHashes withTimes withKeys withConfigurations";
    RESTORE: waits restore -> Done, "Takes back lines of a backup", required "lines",
        optional "checkOnly withCredentials keepTimes enableWebhooks reportAccounts finishes";
}

/// Largest part of a refused line in an error, in characters.
const SHOWN: usize = 200;
/// The ends of the names of fields with secrets. An error shows a line only up to the first of them.
const SECRET_FIELDS: [&str; 4] = ["Hash\"", "\"definition\"", "\"tokenKeys\"", "\"token\""];

/// GET: all data as the lines of a backup. The persistent data are those of one moment.
///
/// # Errors
/// 503 during another backup, and while this node has not received all data.
async fn save(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    // A caller that names `withHashes` gets only what it names, because earlier command lines refuse the later forms.
    let is_whole = params.get("withHashes").is_none();
    let choices = [
        ("withUsers", true, SavedUsers::WithoutHashes),
        ("withHashes", true, SavedUsers::WithHashes),
        ("withTimes", is_whole, SavedUsers::WithTimes),
        ("withKeys", is_whole, SavedUsers::WithKeys),
    ];
    let (mut wanted, mut has_all_before) = (SavedUsers::None, true);
    for (name, default, saved) in choices {
        has_all_before &= params.choice(name, default)?;
        if has_all_before {
            wanted = saved;
        }
    }
    let with_configurations = params.choice("withConfigurations", true)?;
    let backup = begin(app, wanted).await?;
    Ok(Reply::Lines(body(match with_configurations {
        true => backup,
        false => backup.without_configurations(),
    })))
}

async fn begin(app: &HttpApp, wanted: SavedUsers) -> Result<Backup, HttpFailure> {
    let begun = Backup::begin(app.application(), &app.settings().cluster_name, wanted).await;
    begun.map_err(|error| match error {
        BackupError::Refused(error) => error.into(),
        error => unavailable(error.to_string()),
    })
}

/// The lines of a backup, which are made while the caller reads.
pub fn body(backup: Backup) -> Body {
    let parts = stream::try_unfold(backup, |mut backup| async move {
        match backup.next_part().await {
            Ok(part) => Ok(part.map(|part| (part, backup))),
            Err(reason) => {
                warn!(%reason, "a backup has broken off");
                Err(reason)
            }
        }
    });
    Body::from_stream(parts)
}

/// POST: takes items of a backup back, in `lines`. Replaces what has the same name, and keeps the rest. With
/// `checkOnly=true`, changes nothing. With `reportAccounts=true`, responds with what the lines do to accounts and webhooks.
///
/// # Errors
/// 400 with the first line that breaks a rule, or 409 for credentials that need consent; then nothing has changed. 503 when the store does not take a write; then
/// some items may be written, and the same request may come again.
async fn restore(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let finishes = params.get("finishes").map(str::parse::<Moment>).transpose();
    let finishes = finishes.map_err(|error| HttpFailure::invalid(format!("finishes: {error}")))?;
    let lines = match params.body().as_ref() {
        // A backup may have no item.
        [] if finishes.is_some() => params.get("lines").unwrap_or_default(),
        [] => params.required("lines")?,
        body => std::str::from_utf8(body).map_err(|error| HttpFailure::invalid(error.to_string()))?,
    };
    let lines = lines.lines();
    let options = RestoreOptions {
        is_check: params.choice("checkOnly", false)?,
        with_credentials: params.choice("withCredentials", false)?,
        keeps_times: params.choice("keepTimes", false)?,
        enables_webhooks: params.choice("enableWebhooks", false)?,
        finishes,
    };
    let wants_report = params.choice("reportAccounts", false)?;
    let restore = Restore(app.application());
    let known = lines.map(|line| {
        let secrets = SECRET_FIELDS.iter().filter_map(|field| line.find(field));
        let shown = secrets.min().and_then(|first| line.get(..first)).unwrap_or(line);
        restore
            .check(line)
            .map_err(HttpFailure::from)
            .map_err(|failure| HttpFailure {
                text: format!("{}, in the line {shown:.SHOWN$}", failure.text.trim_end()),
                ..failure
            })
    });
    let known: Vec<_> = known.collect::<Result<_, _>>()?;
    let report = restore.write_part(known, options).await?;
    Ok(match wants_report {
        true => Reply::bare(&report),
        false => Reply::done(params.api()),
    })
}

fn unavailable(text: impl Into<String>) -> HttpFailure {
    HttpFailure::text(StatusCode::SERVICE_UNAVAILABLE, text)
}

impl From<RestoreError> for HttpFailure {
    fn from(error: RestoreError) -> Self {
        match error {
            RestoreError::Json(_) | RestoreError::NoStore(_) => Self::invalid(error.to_string()),
            RestoreError::HasCredentials | RestoreError::DestroyedSecret(_) => {
                Self::text(StatusCode::CONFLICT, error.to_string())
            }
            RestoreError::Node(NodeError::NotStored(reason)) => unavailable(reason),
            RestoreError::Node(error) => error.into(),
            RestoreError::User(error) => error.into(),
            RestoreError::Switch(error) => error.into(),
            RestoreError::Api(error) if error.code == ErrorCode::Unavailable => unavailable(error.message),
            RestoreError::Api(error) => Self::invalid(error.message),
            RestoreError::Configuration(refusal) => refusal.into(),
        }
    }
}
