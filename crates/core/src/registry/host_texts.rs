//! The text of a long list in pieces. A piece is written when the reader needs the piece, so that many readers of long
//! lists need little memory.

use std::sync::Arc;

use bytes::Bytes;

use crate::registry::chunk::{HostEncoder, SelectedChunks, without_comma};
use crate::registry::selection::Selection;
use crate::registry::view::ServiceView;

/// Length from which on rows become a piece of their own, in bytes.
const PIECE: usize = 64 << 10;

/// The instances for a reader as an iterator of texts. Together, the texts are all instances, separated by commas.
pub struct HostTexts<E> {
    view: Arc<ServiceView>,
    encoder: E,
    selected: SelectedChunks,
    /// Chunk and row of the next text.
    at: (usize, usize),
    has_begun: bool,
}

impl<E: HostEncoder> HostTexts<E> {
    /// The texts of the instances that `selection` takes from `view`.
    pub fn new(view: &Arc<ServiceView>, selection: &Selection<'_>, encoder: E) -> Self {
        HostTexts {
            view: view.clone(),
            encoder,
            selected: view.selected_chunks(selection),
            at: (0, 0),
            has_begun: false,
        }
    }

    /// See [`Selected::reach_protection`](crate::registry::Selected::reach_protection).
    pub fn reach_protection(&self) -> bool {
        self.selected.reach_protection
    }

    /// Length of all texts together, in bytes. May take some time.
    pub fn n_bytes(&self) -> usize {
        let encoding = self.view.encoding(&self.encoder);
        let lengths = self.selected.chunks.iter().map(|chunk| {
            // The text is needed soon.
            let text = chunk.encoded_to_keep(encoding);
            text.map_or_else(|| chunk.encoded_len(encoding), |text| text.len())
        });
        lengths.sum::<usize>().saturating_sub(1)
    }

    /// The next text, with a comma before each row. May be empty.
    fn next_text(&mut self) -> Option<Bytes> {
        let (at_chunk, at_row) = self.at;
        let chunk = self.selected.chunks.get(at_chunk)?;
        if at_row == 0
            && let Some(text) = chunk.encoded_to_keep(self.view.encoding(&self.encoder))
        {
            self.at = (at_chunk + 1, 0);
            return Some(text);
        }
        let mut text = Vec::new();
        for (at, instance) in chunk.entries().enumerate().skip(at_row) {
            if text.len() >= PIECE {
                self.at = (at_chunk, at);
                return Some(text.into());
            }
            if instance.enabled {
                text.push(b',');
                self.encoder.encode(self.view.service(), instance, &mut text);
            }
        }
        self.at = (at_chunk + 1, 0);
        Some(text.into())
    }
}

impl<E: HostEncoder> Iterator for HostTexts<E> {
    type Item = Bytes;

    fn next(&mut self) -> Option<Bytes> {
        loop {
            let text = self.next_text()?;
            if text.is_empty() {
                continue;
            }
            if !std::mem::replace(&mut self.has_begun, true) {
                return Some(without_comma(text));
            }
            return Some(text);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use crate::model::instance::Instance;
    use crate::model::service_key::ServiceKey;
    use crate::registry::answer_budget::AnswerBudget;

    /// Counts the encoded rows, each of 300 bytes.
    impl HostEncoder for &Cell<usize> {
        fn encode(&self, _: &ServiceKey, _: &Instance, out: &mut Vec<u8>) {
            self.set(self.get() + 1);
            out.extend([b'x'; 300]);
        }
    }

    /// 500 instances in the clusters `a` and `b`. The first is unhealthy.
    fn list(budget: &Arc<AnswerBudget>, protection: Option<f64>) -> Arc<ServiceView> {
        let rows = Vec::from_iter((0..500).map(|port| {
            let mut instance = Instance::at("10.0.0.1", port);
            instance.cluster = if port % 2 == 0 { "a" } else { "b" }.into();
            instance.healthy = port != 0;
            (instance.row_key(), Some(Arc::new(instance)))
        }));
        let empty = ServiceView::empty(ServiceKey::new("", "", "s"), 0, budget.clone());
        Arc::new(empty.changed(1, &rows, protection))
    }

    /// The number of rows that three readers make the node encode.
    fn n_encoded(view: &Arc<ServiceView>, clusters: &str, healthy_only: bool) -> usize {
        let (count, clusters) = (Cell::new(0), clusters.into());
        for _ in 0..3 {
            let texts = HostTexts::new(
                view,
                &Selection {
                    clusters: Some(&clusters),
                    healthy_only,
                },
                &count,
            );
            assert_eq!(texts.n_bytes(), texts.map(|text| text.len()).sum());
        }
        count.get()
    }

    #[test]
    fn a_filtered_or_protected_list_is_encoded_once_for_all_readers() {
        let budget = Arc::new(AnswerBudget::new(1 << 20));
        let view = list(&budget, None);
        assert_eq!(n_encoded(&view, "", false), 500);
        assert_eq!(
            n_encoded(&view, "", true),
            31,
            "only the chunk of the unhealthy one"
        );
        assert_eq!(n_encoded(&view, "b", false), 250);
        assert_eq!(n_encoded(&list(&budget, Some(1.0)), "", false), 500);
    }

    #[test]
    fn filtered_lists_stay_within_the_budget_and_give_it_back() {
        let budget = Arc::new(AnswerBudget::new(200_000));
        let view = list(&budget, None);
        for other in 0..20 {
            n_encoded(&view, &format!("a,{other}"), false);
            assert!((75_000..=200_000).contains(&budget.used()), "{}", budget.used());
        }
        drop(view);
        assert_eq!(budget.used(), 0);
    }
}
