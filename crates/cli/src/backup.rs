//! `rollcall backup`: saves the data of a running cluster in a file.

use std::fs::{File, OpenOptions};
use std::io::{self, BufRead, BufReader, IsTerminal, Write};
use std::time::Duration;

use clap::{Args, ValueHint};
use reqwest::Method;
use rollcall_api_types::naming::{GetOverview, OverviewQuery, Problem, ProblemKind};
use rollcall_platform::files::new_file::NewFile;
use rollcall_platform::printable::Printable;
use rollcall_platform::root_cause::root_cause;
use rollcall_transfer::backup::PATH;
use rollcall_transfer::backup::whole_file::{Check, Fault};

use crate::connection::{Connection, Refusal, Retry};
use crate::output::complain;
use crate::progress::Progress;

/// For the requests of a backup and of a restore.
pub(crate) const RETRY: Retry = Retry {
    patience: Duration::from_secs(60),
    pause: Duration::from_millis(500),
};
/// Names of standard output.
const OUTPUT: [&str; 2] = ["-", "/dev/stdout"];

/// Why there is no backup.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BackupError {
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error("the node has broken off the backup: {}", root_cause(.0))]
    BrokenOff(reqwest::Error),
    #[error("cannot write {0}: {1}")]
    Write(String, io::Error),
    #[error(
        "{0} is not replaced, because this cluster awaits its data, and the file may be their last copy. Restore it, or run \
         `rollcall config complete` if nothing is missing, or save under another name"
    )]
    AwaitsData(String),
    #[error(
        "{0} is not replaced, because this cluster is empty, and the file may be the last copy of its data. Restore it, or save \
         under another name"
    )]
    Empty(String),
    /// What the node sends is no whole backup.
    #[error(transparent)]
    Received(#[from] Fault),
}

/// Saves persistent data, credentials and all settings of operators in a file, while the cluster runs
#[derive(Args)]
pub(crate) struct Backup {
    /// the backup, - for standard output
    #[arg(value_hint = ValueHint::FilePath)]
    file: String,
    /// for staging: leave out passwords, tokens, keys, sites and webhooks
    #[arg(long)]
    without_credentials: bool,
    /// has no effect: credentials are saved by default
    #[arg(long, conflicts_with = "without_credentials")]
    with_hashes: bool,
}

/// Saves the data of the cluster in a file or a pipe. `-` stands for standard output. Returns
/// what to print.
///
/// # Errors
/// The reason why there is no backup. An existing file is then as it was.
pub(crate) async fn run(client: &Connection, arguments: Backup) -> Result<String, BackupError> {
    let (file, with_credentials) = (arguments.file.as_str(), !arguments.without_credentials);
    let is_output = OUTPUT.contains(&file);
    let check = match is_output {
        true => download(client, with_credentials, &mut io::stdout(), None).await,
        false => download_to(client, with_credentials, file).await,
    }?;
    let secrets = check.left_out().secrets();
    let secrets = secrets.map(|secrets| format!("left out: {secrets}\n"));
    if is_output {
        if let Some(secrets) = secrets {
            complain(secrets.trim_end());
        }
        return Ok(String::new());
    }
    let (n_items, history) = (check.n_items(), check.left_out().history());
    let (file, secrets) = (Printable(file), secrets.unwrap_or_default());
    Ok(format!("saved {n_items} items in {file}\n{history}{secrets}"))
}

async fn download_to(client: &Connection, with_credentials: bool, file: &str) -> Result<Check, BackupError> {
    let unwritten = |error| BackupError::Write(file.into(), error);
    // A new file would take the place of a pipe or a device.
    if std::fs::metadata(file).is_ok_and(|metadata| !metadata.is_file()) {
        let mut pipe = OpenOptions::new().write(true).open(file).map_err(unwritten)?;
        return download(client, with_credentials, &mut pipe, Some(file)).await;
    }
    // A job with a fixed name goes on running after the loss of a store.
    let replaces_items = has_items(file);
    if replaces_items && awaits_data(client).await {
        return Err(BackupError::AwaitsData(file.into()));
    }
    let mut new = NewFile::create(file).map_err(unwritten)?;
    let check = download(client, with_credentials, &mut new, Some(file)).await?;
    if replaces_items && check.n_items() == 0 {
        return Err(BackupError::Empty(file.into()));
    }
    new.finish().map_err(unwritten)?;
    Ok(check)
}

/// True when the file begins like a backup with at least one item.
fn has_items(file: &str) -> bool {
    let mut check = Check::default();
    let lines = File::open(file)
        .into_iter()
        .flat_map(|file| BufReader::new(file).split(b'\n'));
    // The head, and the first item.
    let mut lines = lines.map_while(Result::ok).take(2);
    lines.all(|line| check.take(&line).and_then(|()| check.take(b"\n")).is_ok()) && check.n_items() > 0
}

/// True when the cluster says that it awaits an import, or that clients have configurations which it lacks.
async fn awaits_data(client: &Connection) -> bool {
    let problems = problems(client).await;
    problems
        .iter()
        .any(|problem| problem.kind == ProblemKind::AwaitsImport)
}

/// What `status` reports; nothing if the node does not say.
pub(crate) async fn problems(client: &Connection) -> Vec<Problem> {
    let query = OverviewQuery {
        namespace: None,
        minutes: Some(0),
    };
    let overview = client.call::<GetOverview>(&query, &()).await;
    overview.map(|overview| overview.problems).unwrap_or_default()
}

/// Copies the backup of a node, and checks that it is whole. `file` is `None` for standard output.
async fn download(
    client: &Connection,
    with_credentials: bool,
    to: &mut impl Write,
    file: Option<&str>,
) -> Result<Check, BackupError> {
    let request = || {
        client
            .request(Method::GET, PATH)
            .query(&["withHashes", "withTimes", "withKeys"].map(|name| (name, with_credentials)))
    };
    let mut response = RETRY.run(async || client.send(request()).await).await?;
    let unwritten = |error| BackupError::Write(file.unwrap_or("standard output").into(), error);
    // On a terminal, the progress would stand between the lines of the backup.
    let mut progress = (file.is_some() || !io::stdout().is_terminal()).then(|| Progress::new("Saved", None));
    let mut check = Check::default();
    while let Some(bytes) = response.chunk().await.map_err(BackupError::BrokenOff)? {
        let n_before = check.n_items();
        check.take(&bytes)?;
        to.write_all(&bytes).map_err(unwritten)?;
        if let Some(progress) = &mut progress {
            progress.add(check.n_items() - n_before);
        }
    }
    to.flush().map_err(unwritten)?;
    check.finish()?;
    Ok(check)
}
