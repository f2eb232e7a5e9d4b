//! Writes a zip file with configurations while its reader takes it. Only one text is in memory.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::Stream;
use rollcall_consensus::Contents;
use rollcall_consensus::parts::configurations::{Release, text};
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_core::ConfigurationKey;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};
use tokio_stream::wrappers::ReceiverStream;
use tracing::warn;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::zip_in::{DOT, KEYS, METADATA, OLD_METADATA};

/// Number of pieces that wait for the reader.
const PIECES: usize = 4;
/// Size of a piece, in bytes.
const PIECE: usize = 64 << 10;
/// Longest time for an export. Meanwhile the store cannot use the disk space of removed texts again.
const LIMIT: Duration = Duration::from_secs(600);

type Chosen = Vec<(ConfigurationKey, Arc<Release>)>;

/// The bytes of the file. Breaks off with an error when a text cannot be read. `place` is free when the file ends.
pub(super) fn stream(
    contents: Contents,
    chosen: Chosen,
    is_old: bool,
    place: impl Send + 'static,
) -> impl Stream<Item = io::Result<Bytes>> {
    let (sender, receiver) = mpsc::channel(PIECES);
    tokio::spawn(async move {
        let pieces = Pieces {
            sender: sender.clone(),
            piece: Vec::with_capacity(PIECE),
            deadline: Instant::now() + LIMIT,
        };
        let written = contents
            .read(move |rows| write(rows, &chosen, is_old, pieces))
            .await;
        drop((contents, place));
        if let Err(error) = written {
            warn!(%error, "an export of configurations has broken off");
            let _ = sender.send(Err(io::Error::other(error))).await; // The reader may have gone.
        }
    });
    ReceiverStream::new(receiver)
}

fn write(rows: &dyn ReadRows, chosen: &Chosen, is_old: bool, pieces: Pieces) -> Result<(), RowsError> {
    let mut file = ZipWriter::new_stream(pieces);
    let options = SimpleFileOptions::default();
    for (key, release) in chosen {
        file.start_file(path_of(key), options)?;
        let text =
            text(rows, release.version)?.ok_or_else(|| format!("the text of {key} is gone; export again"))?;
        file.write_all(&text)?;
    }
    let metadata = match is_old {
        true => (OLD_METADATA, applications(chosen)),
        false => (METADATA, metadata(chosen)),
    };
    for (name, text) in [metadata, (KEYS, encrypted_keys(chosen))] {
        if !text.is_empty() {
            file.start_file(name, options)?;
            file.write_all(text.as_bytes())?;
        }
    }
    file.finish()?.into_inner().flush()?;
    Ok(())
}

/// The path of a text in the file. Escapes the names `.` and `..`, so that no text leaves the folder in which the file is unpacked.
fn path_of(key: &ConfigurationKey) -> String {
    let escaped = |name: &str| match name {
        "." | ".." => DOT.repeat(name.len()),
        name => name.to_owned(),
    };
    format!("{}/{}", escaped(key.group()), escaped(key.data_id()))
}

/// All attributes, in YAML.
fn metadata(chosen: &Chosen) -> String {
    if chosen.is_empty() {
        return "metadata: []\n".into();
    }
    let mut out = "metadata:\n".to_owned();
    for (key, release) in chosen {
        let attributes = &release.attributes;
        let fields = [
            ("appName", Some(attributes.app.as_deref().unwrap_or_default())),
            ("dataId", Some(key.data_id())),
            ("desc", attributes.description.as_deref()),
            ("group", Some(key.group())),
            ("type", attributes.kind.as_deref()),
        ];
        let given = fields.iter().filter_map(|(name, value)| Some((name, (*value)?)));
        for (at, (name, value)) in given.enumerate() {
            let start = if at == 0 { "- " } else { "  " };
            // A JSON text is a YAML text too.
            let value = serde_json::Value::from(value);
            out.push_str(&format!("{start}{name}: {value}\n"));
        }
    }
    out
}

/// The applications, in the older form.
fn applications(chosen: &Chosen) -> String {
    let lines = chosen.iter().filter_map(|(key, release)| {
        let app = release.attributes.app.as_deref().filter(|app| !app.is_empty())?;
        Some(format!(
            "{}.{}.app={app}\r\n",
            key.group(),
            key.data_id().replace('.', "~")
        ))
    });
    lines.collect()
}

/// One line for each encrypted text, with its key.
fn encrypted_keys(chosen: &Chosen) -> String {
    let lines = chosen.iter().filter_map(|(name, release)| {
        let key = release
            .attributes
            .encrypted_key
            .as_deref()
            .filter(|key| !key.is_empty())?;
        Some(format!(
            "{}/{}={}\n",
            name.group(),
            name.data_id(),
            serde_json::Value::from(key)
        ))
    });
    lines.collect()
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
            Err(_) => Err(io::Error::other(format!("the reader needs more than {LIMIT:?}"))),
        }
    }
}
