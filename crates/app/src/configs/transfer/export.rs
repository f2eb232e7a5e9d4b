//! Exports configurations: writes a zip file while its reader takes it. Only one text is in memory.

use std::io::{self, Seek, Write};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::Stream;
use rollcall_configs::refusal::Refusal;
use rollcall_consensus::parts::configurations::{Attributes, Release, text};
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_consensus::{Contents, StoreError};
use rollcall_core::ConfigurationKey;
use rollcall_transfer::import::archive::paths::{KEYS, METADATA, OLD_METADATA, old_metadata_name, path_of};
use rollcall_transfer::import::archive::yaml_escaped;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};
use tokio_stream::wrappers::ReceiverStream;
use tracing::warn;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use crate::configs::transfer::Transfers;

/// Number of pieces that wait for the reader.
const PIECES: usize = 4;
/// Size of a piece, in bytes.
const PIECE: usize = 64 << 10;
/// Longest time for an export. Meanwhile the store cannot use the disk space of removed texts again.
const EXPORT_TIMEOUT: Duration = Duration::from_mins(10);

/// The releases to export.
pub type Chosen = Vec<(ConfigurationKey, Arc<Release>)>;

/// Whose form a zip file has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ExportForm {
    /// That of Nacos 1, with the applications only.
    Nacos1,
    /// That of later versions, with all attributes but the tags.
    Nacos2,
    /// The same, and the tags in the field `configTags`, which Nacos 2 ignores and Nacos 3 reads.
    Rollcall,
}

impl Transfers {
    /// The bytes of a zip file with these releases. Breaks off with an error when a text cannot be read.
    /// `place` is free when the file ends.
    ///
    /// # Errors
    /// [`Refusal::Store`].
    pub async fn export<P: Send + 'static>(
        &self,
        chosen: Chosen,
        form: ExportForm,
        place: P,
    ) -> Result<impl Stream<Item = io::Result<Bytes>> + use<P>, Refusal> {
        self.store.check()?;
        let contents = self.store.contents().await.map_err(StoreError::from)?;
        Ok(stream(contents, chosen, form, place))
    }
}

fn stream(
    contents: Contents,
    chosen: Chosen,
    form: ExportForm,
    place: impl Send + 'static,
) -> impl Stream<Item = io::Result<Bytes>> {
    let (sender, receiver) = mpsc::channel(PIECES);
    tokio::spawn(async move {
        let pieces = Pieces {
            sender: sender.clone(),
            piece: Vec::with_capacity(PIECE),
            deadline: Instant::now() + EXPORT_TIMEOUT,
        };
        let written = contents
            .read(move |rows| write(rows, &chosen, form, pieces))
            .await;
        drop((contents, place));
        if let Err(error) = written {
            warn!(%error, "an export of configurations has broken off");
            let _ = sender.send(Err(io::Error::other(error))).await; // The reader may have gone.
        }
    });
    ReceiverStream::new(receiver)
}

fn write(rows: &dyn ReadRows, chosen: &Chosen, form: ExportForm, pieces: Pieces) -> Result<(), RowsError> {
    let mut file = ZipWriter::new_stream(pieces);
    // The default level needs two to four times the CPU time, for a file that is a tenth smaller.
    let options = SimpleFileOptions::default().compression_level(Some(1));
    let is_old = form == ExportForm::Nacos1;
    for (key, release) in chosen {
        file.start_file(path_of(key.group(), key.data_id(), !is_old), options)?;
        let text =
            text(rows, release.version)?.ok_or_else(|| format!("the text of {key} is gone; export again"))?;
        file.write_all(&text)?;
    }
    let all = || chosen.iter().map(|(key, release)| (key, &release.attributes));
    if is_old {
        write_lines(&mut file, OLD_METADATA, all().filter_map(application))?;
    } else {
        let head = if chosen.is_empty() {
            "metadata: []\n"
        } else {
            "metadata:\n"
        };
        write_lines(
            &mut file,
            METADATA,
            [head.to_owned()]
                .into_iter()
                .chain(all().map(|it| metadata(it, form))),
        )?;
    }
    write_lines(&mut file, KEYS, all().filter_map(encrypted_key))?;
    file.finish()?.into_inner().flush()?;
    Ok(())
}

/// Adds a file with these lines, unless there are none.
fn write_lines(
    file: &mut ZipWriter<impl Write + Seek>,
    name: &str,
    lines: impl Iterator<Item = String>,
) -> io::Result<()> {
    for (at, line) in lines.enumerate() {
        if at == 0 {
            file.start_file(name, SimpleFileOptions::default())?;
        }
        file.write_all(line.as_bytes())?;
    }
    Ok(())
}

/// The attributes of a configuration, as an entry of a list in YAML.
fn metadata((key, attributes): (&ConfigurationKey, &Attributes), form: ExportForm) -> String {
    let tags = attributes.tags.as_deref();
    let tags = tags.filter(|tags| form == ExportForm::Rollcall && !tags.is_empty());
    let fields = [
        ("appName", Some(attributes.app.as_deref().unwrap_or_default())),
        ("configTags", tags),
        ("dataId", Some(key.data_id())),
        ("desc", attributes.description.as_deref()),
        ("group", Some(key.group())),
        ("type", attributes.kind.as_deref()),
    ];
    let given = fields.iter().filter_map(|(name, value)| Some((name, (*value)?)));
    let lines = given.enumerate().map(|(at, (name, value))| {
        let start = if at == 0 { "- " } else { "  " };
        let quoted = serde_json::Value::from(value).to_string();
        format!("{start}{name}: {}\n", yaml_escaped(&quoted))
    });
    lines.collect()
}

/// The application, in the older form. That form has no escape for a line break.
fn application((key, attributes): (&ConfigurationKey, &Attributes)) -> Option<String> {
    let app = attributes.app.as_deref().filter(|app| !app.is_empty())?;
    let name = old_metadata_name(key.group(), key.data_id());
    Some(format!("{name}.app={}\r\n", app.replace(['\r', '\n'], " ")))
}

/// The line with the key of an encrypted text.
fn encrypted_key((name, attributes): (&ConfigurationKey, &Attributes)) -> Option<String> {
    let key = attributes
        .encrypted_key
        .as_deref()
        .filter(|key| !key.is_empty())?;
    Some(format!(
        "{}/{}={}\n",
        name.group(),
        name.data_id(),
        serde_json::Value::from(key)
    ))
}

/// Sends what is written to the reader of the file.
struct Pieces {
    sender: mpsc::Sender<io::Result<Bytes>>,
    piece: Vec<u8>,
    deadline: Instant,
}

impl Write for Pieces {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.piece.extend_from_slice(bytes);
        if self.piece.len() >= PIECE {
            self.flush()?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let piece = std::mem::take(&mut self.piece);
        if piece.is_empty() {
            return Ok(());
        }
        match Handle::current().block_on(timeout_at(self.deadline, self.sender.send(Ok(piece.into())))) {
            Ok(sent) => sent.map_err(|_| io::Error::other("the reader has gone")),
            Err(_) => Err(io::Error::other(format!(
                "the reader needs more than {EXPORT_TIMEOUT:?}"
            ))),
        }
    }
}
