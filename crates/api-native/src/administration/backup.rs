//! `backup`: the download of a backup.

use rollcall_api::http::rollcall::backup;
use rollcall_api_types::administration::DownloadBackup;
use rollcall_api_types::{ApiError, Time};
use rollcall_app::backup::save::{Backup, BackupError, SavedUsers};
use rollcall_node::{Subject, Verb};

use crate::{Download, Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    vec![row::<DownloadBackup, _>(
        Verb::Operate,
        |_| Subject::Users,
        download,
    )]
}

async fn download(request: Request<DownloadBackup>) -> Result<Download, Failure> {
    let Request { app, query, .. } = request;
    let wanted = match (query.with_users, query.with_hashes) {
        (Some(false), _) => SavedUsers::None,
        (_, Some(false)) => SavedUsers::WithoutHashes,
        _ => SavedUsers::WithKeys,
    };
    let body = match Backup::begin(app.application(), &app.settings().cluster_name, wanted).await {
        Ok(backup) => backup::body(backup),
        Err(BackupError::Refused(error)) => return Err(error.into()),
        Err(error) => return Err(ApiError::unavailable(error).into()),
    };
    let day = Time(app.exec().now().wall.0).to_string();
    Ok(Download {
        file_name: format!("{}-{day:.10}.jsonl", app.settings().cluster_name),
        body,
    })
}
