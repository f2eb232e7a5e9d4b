//! Makes the compressed form of a long list from that of its chunks. A change then costs the compression of one chunk.

use crate::registry::answer_budget::Kept;
use crate::registry::chunk::{Encoding, HostEncoder, SelectedChunks};
use crate::registry::compressed_lists::{CompressedHosts, CompressedList, Lookup};
use crate::registry::compressed_text::{CompressedText, HostCompressor};
use crate::registry::selection::Selection;
use crate::registry::view::ServiceView;

/// Length from which on the text of a list is compressed, in bytes. A shorter one would save the node less than 10 µs, and
/// cost the Java SDK up to 12 % more CPU time.
const COMPRESS_FROM: usize = 16 << 10;

impl ServiceView {
    /// False when no selection is long enough to be compressed. Costs nothing.
    #[inline]
    pub fn is_compressible(&self) -> bool {
        // Each row has the name of the service twice.
        self.text_size() + 2 * self.len() * self.service().grouped_name().len() >= COMPRESS_FROM
    }

    /// The instances that `selection` takes, compressed. `None` for a short list, and when the result cannot be kept for
    /// further readers. All callers must use encoders and compressors that write the same bytes.
    pub fn compressed(
        &self,
        selection: &Selection<'_>,
        encoder: &dyn HostEncoder,
        compressor: &dyn HostCompressor,
    ) -> Option<CompressedHosts> {
        if !self.is_compressible() {
            return None;
        }
        let encoding = self.encoding(encoder);
        let mut found = self.compressed_lists.get(selection);
        // A full budget is not remembered, because it may soon have room again.
        if matches!(found, Lookup::Untried) && encoding.budget.has_room_for(COMPRESS_FROM) {
            let selected = self.selected_chunks(selection);
            let hosts = compress(&selected, encoding, compressor);
            let list = CompressedList::new(selection, hosts, selected.reach_protection);
            self.compressed_lists.keep(selection, list);
            found = self.compressed_lists.get(selection);
        }
        match found {
            Lookup::Compressed(hosts) => Some(hosts),
            Lookup::Plain | Lookup::Untried => None,
        }
    }
}

fn compress(
    selected: &SelectedChunks,
    encoding: Encoding<'_>,
    compressor: &dyn HostCompressor,
) -> Option<Kept<CompressedText>> {
    let (chunks, mut n_bytes) = (&selected.chunks, 0);
    // Each row counts with a comma, which the first one does not have.
    chunks.iter().find(|chunk| {
        n_bytes += chunk.encoded_len(encoding);
        n_bytes > COMPRESS_FROM
    })?;
    let listed = chunks
        .iter()
        .filter(|chunk| chunk.entries().any(|row| row.enabled));
    let texts: Option<Vec<_>> = listed
        .map(|chunk| chunk.compressed(encoding, compressor))
        .collect();
    encoding.budget.keep(compressor.join(&texts?))
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::sync::Arc;

    use bytes::Bytes;

    use super::*;
    use crate::model::instance::Instance;
    use crate::model::service_key::ServiceKey;
    use crate::registry::answer_budget::AnswerBudget;
    use crate::registry::compressed_lists::MAX_FILTERS;

    /// Writes rows of 399 bytes, and compresses a text to a tenth. Counts the texts.
    #[derive(Default)]
    struct Tenth(Cell<usize>);

    impl HostEncoder for Tenth {
        fn encode(&self, _: &ServiceKey, _: &Instance, out: &mut Vec<u8>) {
            out.extend([b'x'; 399]);
        }
    }

    impl HostCompressor for Tenth {
        fn compress(&self, text: &[u8]) -> Option<CompressedText> {
            self.0.set(self.0.get() + 1);
            Some(CompressedText::new(
                &text[..text.len().div_ceil(10)],
                0,
                text.len(),
            ))
        }

        fn join(&self, texts: &[CompressedText]) -> CompressedText {
            let bytes: Vec<_> = texts.iter().flat_map(|text| text.bytes.clone()).collect();
            let n_bytes: usize = texts.iter().map(|text| text.plain_len + 1).sum();
            CompressedText::new(&bytes, 0, n_bytes - 1)
        }
    }

    impl Tenth {
        fn read(&self, view: &ServiceView, clusters: &str) -> Option<CompressedText> {
            let selection = Selection {
                clusters: Some(&clusters.into()),
                healthy_only: false,
            };
            view.compressed(&selection, self, self).map(|list| list.hosts)
        }
    }

    /// Sets the rows with these ports. Port 0 is in the cluster `b`, all others are in `a`.
    fn with_rows(view: &ServiceView, ports: std::ops::Range<u16>) -> ServiceView {
        let rows = Vec::from_iter(ports.map(|port| {
            let mut instance = Instance::at("10.0.0.1", port);
            instance.cluster = if port == 0 { "b" } else { "a" }.into();
            (instance.row_key(), Some(Arc::new(instance)))
        }));
        view.changed(view.version() + 1, &rows, None)
    }

    fn list(n_rows: u16, budget: &Arc<AnswerBudget>) -> ServiceView {
        let service = ServiceKey::new("", "", "a-service");
        with_rows(&ServiceView::empty(service, 0, budget.clone()), 0..n_rows)
    }

    #[test]
    fn readers_share_a_list_and_a_change_costs_one_chunk() {
        let (tenth, budget) = (Tenth::default(), Arc::new(AnswerBudget::new(1 << 20)));
        let view = list(500, &budget);
        let first = tenth.read(&view, "").unwrap();
        assert_eq!((first.plain_len, tenth.0.take()), (500 * 400 - 1, 15));
        assert_eq!(
            tenth.read(&view, "").unwrap().bytes.as_ptr(),
            first.bytes.as_ptr()
        );
        assert_eq!(tenth.0.take(), 0);

        tenth.read(&with_rows(&view, 250..251), "").unwrap();
        assert_eq!(tenth.0.take(), 1, "the changed chunk");
        tenth.read(&view, "a").unwrap();
        assert_eq!(tenth.0.take(), 1, "the chunk that has another cluster too");
    }

    #[test]
    fn short_lists_and_short_selections_stay_plain() {
        let (tenth, budget) = (Tenth::default(), Arc::new(AnswerBudget::new(1 << 20)));
        assert!(tenth.read(&list(40, &budget), "").is_none());
        assert!(tenth.read(&list(500, &budget), "b").is_none());
        assert_eq!(tenth.0.get(), 0);
        assert!(tenth.read(&list(42, &budget), "").is_some());
    }

    #[test]
    fn chunks_and_joined_lists_count_in_the_budget_and_no_plain_text_is_kept() {
        let (tenth, budget) = (Tenth::default(), Arc::new(AnswerBudget::new(1 << 20)));
        let view = list(500, &budget);
        let n_bytes = tenth.read(&view, "").unwrap().bytes.len();
        assert_eq!(budget.used(), 2 * n_bytes);
        drop(view);
        assert_eq!(budget.used(), 0);
    }

    #[test]
    fn a_full_budget_means_plain_lists_until_it_has_room_again() {
        let (tenth, budget) = (Tenth::default(), Arc::new(AnswerBudget::new(100_000)));
        let view = list(500, &budget);
        let others = budget.keep(Bytes::from(vec![0; 99_000]));
        assert!(tenth.read(&view, "").is_none());
        assert_eq!(tenth.0.get(), 0);
        drop(others);
        assert!(tenth.read(&view, "").is_some());
    }

    #[test]
    fn a_list_that_does_not_fit_is_not_compressed_again_for_each_reader() {
        // In the first budget some chunks have room, and in the second all, but not their joined text.
        for limit in [20_000, 39_000] {
            let (tenth, budget) = (Tenth::default(), Arc::new(AnswerBudget::new(limit)));
            let view = list(500, &budget);
            assert!(tenth.read(&view, "").is_none());
            assert!(tenth.0.take() > 0);
            assert!(tenth.read(&view, "").is_none());
            assert_eq!(tenth.0.get(), 0);
            assert!(budget.used() <= limit);
        }
    }

    #[test]
    fn many_filters_get_plain_lists_and_take_nothing_from_other_readers() {
        let (tenth, budget) = (Tenth::default(), Arc::new(AnswerBudget::new(1 << 20)));
        let view = list(100, &budget);
        for _ in 0..2 {
            for other in 0..2 * MAX_FILTERS {
                let hosts = tenth.read(&view, &format!("a,{other}"));
                assert_eq!(hosts.is_some(), other < MAX_FILTERS, "{other}");
            }
        }
        assert_eq!(tenth.0.get(), MAX_FILTERS + 2, "the first chunk for each filter");
        assert!(tenth.read(&view, "").is_some());
    }
}
