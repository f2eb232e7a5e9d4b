//! Neighbouring rows of a list with their encoded text. Versions and selections of the list share them.

use std::ops::Range;
use std::sync::{Arc, OnceLock};

use bytes::{Buf, Bytes};

use crate::model::instance::Instance;
use crate::model::service_key::ServiceKey;
use crate::registry::answer_budget::{AnswerBudget, Kept};
use crate::registry::compressed_text::{CompressedText, HostCompressor};
use crate::registry::selection::{Selection, show_as_healthy};

/// Largest number of rows in a chunk.
pub(super) const MAX_CHUNK: usize = 64;

/// Writes instances in one output format. The server implements this, because only the server knows the field names.
pub trait HostEncoder {
    /// Writes one instance.
    fn encode(&self, service: &ServiceKey, instance: &Instance, out: &mut Vec<u8>);
}

/// What a chunk needs to write and keep its text.
#[derive(Clone, Copy)]
pub(super) struct Encoding<'a> {
    pub(super) service: &'a ServiceKey,
    pub(super) budget: &'a Arc<AnswerBudget>,
    pub(super) encoder: &'a dyn HostEncoder,
}

/// Some neighbouring rows of a list.
#[derive(Debug, Default)]
pub(super) struct Chunk {
    /// The rows, sorted.
    pub(super) rows: Vec<Arc<Instance>>,
    /// The [further entries](crate::model::entries) of these rows, in the same order.
    pub(super) further: Vec<Arc<Instance>>,
    /// Text of all enabled entries, each after a comma.
    encoded: OnceLock<Kept>,
    /// Length of that text, in bytes.
    encoded_len: OnceLock<usize>,
    /// That text without its first comma, compressed. It is boxed, because the chunks of short lists never have it.
    compressed: OnceLock<Box<Kept<CompressedText>>>,
}

impl Clone for Chunk {
    fn clone(&self) -> Self {
        let mut rows = Vec::with_capacity(self.rows.len() + 1);
        rows.extend(self.rows.iter().cloned());
        Chunk {
            rows,
            further: self.further.clone(),
            ..Chunk::default()
        }
    }
}

impl Chunk {
    pub(super) fn of(rows: Vec<Arc<Instance>>) -> Arc<Self> {
        Arc::new(Chunk {
            rows,
            ..Chunk::default()
        })
    }

    /// Moves the rows from `at` on into a new chunk.
    pub(super) fn split_off(&mut self, at: usize) -> Arc<Self> {
        let rows = self.rows.split_off(at);
        let n_staying = rows
            .first()
            .map_or(self.further.len(), |row| self.further_range(row.row()).start);
        Arc::new(Chunk {
            rows,
            further: self.further.split_off(n_staying),
            ..Chunk::default()
        })
    }

    /// The place of the further entries of a row.
    pub(super) fn further_range(&self, row: (&str, u16, &str)) -> Range<usize> {
        let start = self.further.partition_point(|entry| entry.row() < row);
        start..self.further.partition_point(|entry| entry.row() <= row)
    }

    /// What lists have: each row, and its further entries after it.
    pub(super) fn entries(&self) -> impl Iterator<Item = &Arc<Instance>> + Clone {
        let (mut rows, mut further) = (self.rows.iter().peekable(), self.further.iter().peekable());
        std::iter::from_fn(move || {
            let is_due = |entry: &&Arc<Instance>| rows.peek().is_none_or(|next| entry.row() < next.row());
            further.next_if(is_due).or_else(|| rows.next())
        })
    }

    /// Length of the text of all enabled rows with their commas, in bytes.
    pub(super) fn encoded_len(&self, encoding: Encoding<'_>) -> usize {
        *self.encoded_len.get_or_init(|| {
            if let Some(kept) = self.encoded.get() {
                return kept.value.len();
            }
            let (mut row, mut n_bytes) = (Vec::new(), 0);
            for instance in self.entries().filter(|i| i.enabled) {
                row.clear();
                encoding.encoder.encode(encoding.service, instance, &mut row);
                n_bytes += 1 + row.len();
            }
            n_bytes
        })
    }

    /// Text of all enabled rows, each after a comma, if there is room to keep the text for further readers.
    pub(super) fn encoded_to_keep(&self, encoding: Encoding<'_>) -> Option<Bytes> {
        let is_possible = self.encoded.get().is_some() || encoding.budget.has_room_for(self.text_size());
        is_possible.then(|| self.encoded(encoding))
    }

    fn text_size(&self) -> usize {
        self.entries().map(|i| text_size(i)).sum()
    }

    /// Text of all enabled rows, separated by commas and compressed, if there is room to keep it for further readers. The
    /// plain text is not kept for this, because it would take fifteen times the room.
    pub(super) fn compressed(
        &self,
        encoding: Encoding<'_>,
        compressor: &dyn HostCompressor,
    ) -> Option<CompressedText> {
        if self.compressed.get().is_none() && encoding.budget.has_room_for(self.text_size()) {
            let text = match self.encoded.get() {
                Some(kept) => kept.value.clone(),
                None => self.encode(encoding),
            };
            let _ = self.encoded_len.set(text.len());
            let kept = encoding.budget.keep(compressor.compress(&without_comma(text))?)?;
            let _ = self.compressed.set(Box::new(kept));
        }
        self.compressed.get().map(|kept| kept.value.clone())
    }

    /// Must follow a change of the rows.
    pub(super) fn forget_text(&mut self) {
        (self.encoded, self.encoded_len) = (OnceLock::new(), OnceLock::new());
        self.compressed = OnceLock::new();
    }

    pub(super) fn encoded(&self, encoding: Encoding<'_>) -> Bytes {
        if let Some(kept) = self.encoded.get() {
            return kept.value.clone();
        }
        let bytes = self.encode(encoding);
        if let Some(kept) = encoding.budget.keep(bytes.clone()) {
            let _ = self.encoded.set(kept);
        }
        bytes
    }

    fn encode(&self, encoding: Encoding<'_>) -> Bytes {
        let rows = self.entries().filter(|i| i.enabled);
        join(encoding.service, rows, encoding.encoder)
    }
}

/// The rows of a long list that one selection takes.
#[derive(Clone, Debug)]
pub(super) struct SelectedChunks {
    pub(super) chunks: Arc<[Arc<Chunk>]>,
    pub(super) reach_protection: bool,
    /// Memory that the view would not need without them. Each chunk counts its text by itself.
    pub(super) n_bytes: usize,
}

impl SelectedChunks {
    /// Shares each chunk that the selection leaves as it is, so that one unhealthy instance costs the text of one chunk.
    pub(super) fn of(all: &[Arc<Chunk>], selection: &Selection<'_>, protection: Option<f64>) -> Self {
        let reach_protection =
            selection.reaches_protection(all.iter().flat_map(|chunk| &chunk.rows), protection);
        let is_intact = |chunk: &Chunk| {
            let mut written = chunk.entries().filter(|i| i.enabled);
            written.all(|i| selection.takes(i) && (i.healthy || !reach_protection))
        };
        let (mut chunks, mut n_bytes) = (Vec::new(), 0);
        for run in all.chunk_by(|a, b| !is_intact(a) && !is_intact(b)) {
            if let [only] = run
                && is_intact(only)
            {
                chunks.push(only.clone());
                continue;
            }
            let mut rows = selection
                .select(run.iter().flat_map(|chunk| chunk.entries()), None)
                .instances;
            if reach_protection {
                n_bytes += rows.iter().filter(|i| !i.healthy).count() * size_of::<Instance>();
                show_as_healthy(&mut rows);
            }
            n_bytes += size_of_val(rows.as_slice());
            chunks.extend(rows.chunks(MAX_CHUNK).map(|rows| Chunk::of(rows.to_vec())));
        }
        SelectedChunks {
            n_bytes: n_bytes + chunks.len() * size_of::<Chunk>(),
            chunks: chunks.into(),
            reach_protection,
        }
    }
}

/// Approximate length of the text of an instance, in bytes.
pub(super) fn text_size(instance: &Instance) -> usize {
    const FIELDS: usize = 350;
    /// The quotes, the colon and the comma of a pair.
    const MARKS: usize = 6;
    let pairs = instance
        .metadata
        .iter()
        .map(|(key, value)| key.len() + value.len() + MARKS);
    FIELDS + pairs.sum::<usize>()
}

/// The text of the first rows of a list.
pub(super) fn without_comma(mut text: Bytes) -> Bytes {
    text.advance(text.len().min(1));
    text
}

/// The text of some rows, each after a comma. So the texts of a long list need nothing between them.
pub(super) fn join<'a>(
    service: &ServiceKey,
    instances: impl Iterator<Item = &'a Arc<Instance>>,
    encoder: &dyn HostEncoder,
) -> Bytes {
    let mut out = Vec::new();
    for instance in instances {
        out.push(b',');
        encoder.encode(service, instance, &mut out);
    }
    out.into_boxed_slice().into()
}
