//! `rollcall backup`: saves the data of a running cluster in a file.

mod predecessor;

use std::fs::OpenOptions;
use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use clap::{Args, ValueHint};
use reqwest::Method;
use rollcall_platform::files::new_file::NewFile;
use rollcall_platform::printable::Printable;
use rollcall_platform::root_cause::root_cause;
use rollcall_transfer::backup::PATH;
use rollcall_transfer::backup::origin::{Gap, Origin};
use rollcall_transfer::backup::whole_file::{Check, Fault};

use self::predecessor::Placement;
use crate::connection::{Connection, Refusal, Retry};
use crate::output::complain;
use crate::progress::Progress;

/// For the requests of a backup and of a restore.
pub(crate) const RETRY: Retry = Retry {
    patience: Duration::from_mins(1),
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
        "{file} is kept, because {gap}. The new backup is in {file}.new. If this cluster has lost data, restore {file}. If not, back \
         up at another node, or repeat this with --replace"
    )]
    Kept { file: String, gap: Gap },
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
    /// also replace a file that is from another store, or has later writes
    #[arg(long)]
    replace: bool,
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
    if OUTPUT.contains(&file) {
        let check = download(client, with_credentials, &mut io::stdout(), None).await?;
        remarks(&check).lines().for_each(complain);
        return Ok(String::new());
    }
    let unwritten = |error| BackupError::Write(file.into(), error);
    // A new file would take the place of a pipe or a device.
    let (check, moved) = if std::fs::metadata(file).is_ok_and(|metadata| !metadata.is_file()) {
        let mut pipe = OpenOptions::new().write(true).open(file).map_err(unwritten)?;
        (
            download(client, with_credentials, &mut pipe, Some(file)).await?,
            None,
        )
    } else {
        let mut new = NewFile::create(file).map_err(unwritten)?;
        let check = download(client, with_credentials, &mut new, Some(file)).await?;
        let placement = match arguments.replace {
            true => new.finish().map(|()| Placement::InPlace),
            false => predecessor::place(new, file, check.origin()),
        };
        match placement.map_err(unwritten)? {
            Placement::InPlace => (check, None),
            Placement::Moved(to) => (check, Some(to)),
            Placement::Beside(gap) => {
                return Err(BackupError::Kept {
                    file: file.into(),
                    gap,
                });
            }
        }
    };
    let moved = moved.map(|to| {
        let to = Printable(to);
        format!("moved the former file to {to}, because it or the node does not say which store it is from\n")
    });
    let (n_items, history) = (check.n_items(), check.left_out().history());
    let (file, moved, remarks) = (Printable(file), moved.unwrap_or_default(), remarks(&check));
    Ok(format!(
        "saved {n_items} items in {file}\n{history}{moved}{remarks}"
    ))
}

/// The lines about what a backup lacks.
fn remarks(check: &Check) -> String {
    let secrets = check.left_out().secrets();
    let secrets = secrets.map(|secrets| format!("left out: {secrets}\n"));
    secrets.unwrap_or_default() + check.origin().and_then(Origin::warning).unwrap_or_default()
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
