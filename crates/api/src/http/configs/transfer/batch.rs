//! `/rollcall/configurations/import`: one batch of `rollcall config import`.

use http::StatusCode;
use rollcall_app::configs::transfer::import::{Import, ImportFailure};
use rollcall_core::{Limit, limits};
use rollcall_transfer::import::protocol::{Batch, Imported};

use crate::http::app::HttpApp;
use crate::http::configs::ip;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::{Code, HttpFailure};

handlers! {
    POST: waits post -> Data, "Imports the configurations in the JSON body, and returns the outcome of each";
}

/// POST: imports a [`Batch`], and returns [`Imported`].
///
/// # Errors
/// 400 for a body of another form. 503 when the store does not take a text; then the same batch may come again.
async fn post(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (exec, body) = (app.exec(), params.body().clone());
    let alone = app.configurations().transfers.may_transfer().await;
    let (batch, _alone) = app
        .application()
        .scans()
        .run(move |_| (serde_json::from_slice::<Batch>(&body), alone))
        .await;
    // The message of the parser may repeat a content, so only its start is kept.
    let Batch { options, user, items } = batch.map_err(|error| {
        let cause = error.to_string();
        HttpFailure::invalid(format!(
            "the body is no batch in JSON: {}",
            limits::clipped(&cause)
        ))
    })?;
    let user = params
        .sender()
        .author(user.map(|user| user.chars().take(50).collect()));
    let import = Import {
        exec,
        configurations: app.configurations(),
        sender: params.sender(),
        author: params.sender().writer(
            options
                .origin
                .map(|origin| origin.author(user.as_deref()))
                .or(user),
            ip(params),
        ),
        options,
        note: &|changed| params.note(changed),
    };
    let imported = Imported {
        outcomes: import.publish_all(items).await?,
        message_limit: exec.node().limits().max(Limit::Message),
        awaits_import: app.configurations().copies.check_imported().is_err(),
        replaces_database: app.configurations().replaces_database(),
    };
    Ok(Reply::value(params.api(), &imported))
}

impl From<ImportFailure> for HttpFailure {
    fn from(error: ImportFailure) -> Self {
        match error {
            ImportFailure::Configuration(refusal) => refusal.into(),
            ImportFailure::Node(error) => error.into(),
            ImportFailure::NoId(id) => Self::no_number(&id),
            ImportFailure::AllForbidden(_) => {
                Self::text(StatusCode::FORBIDDEN, error.to_string()).with(Code::DENIED)
            }
            ImportFailure::NoNamespace
            | ImportFailure::Empty
            | ImportFailure::Archive(_)
            | ImportFailure::AllRefused(_) => Self::invalid(error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cause_decides_the_status_of_a_refused_zip_file() {
        let entries = vec!["a: the rule of names: it cannot be read".to_owned()];
        let refused = HttpFailure::from(ImportFailure::AllRefused(entries.clone()));
        let forbidden = HttpFailure::from(ImportFailure::AllForbidden(entries));
        assert_eq!(refused.status, StatusCode::BAD_REQUEST);
        assert_eq!(forbidden.status, StatusCode::FORBIDDEN);
    }
}
