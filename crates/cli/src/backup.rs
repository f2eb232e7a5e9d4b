//! `rollcall backup`: saves the data of a running cluster in a file.

use std::fs::OpenOptions;
use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use clap::{Args, ValueHint};
use reqwest::Method;
use rollcall_domain::backup::PATH;
use rollcall_domain::backup::whole_file::{Check, Fault};
use rollcall_platform::files::new_file::NewFile;
use rollcall_platform::printable::Printable;
use rollcall_platform::root_cause::root_cause;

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
    let secrets = match with_credentials {
        true => (!check.has_keys()).then(|| {
            "left out: signing keys and sites, which a node before 0.9.0 does not give out\n".to_owned()
        }),
        false => check
            .left_out()
            .secrets()
            .map(|secrets| format!("left out: {secrets}\n")),
    };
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
    let mut new = NewFile::create(file).map_err(unwritten)?;
    let check = download(client, with_credentials, &mut new, Some(file)).await?;
    new.finish().map_err(unwritten)?;
    Ok(check)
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
