//! Change sets: configurations of one namespace that change completely or not at all. A publication is a set of one file.
//!
//! | file | contents |
//! |---|---|
//! | `checks.rs` | checks a set, for its publication, its proposal and its rollout |
//! | `publish.rs` | publishes one, or says what the rules ask for |
//! | `recorded.rs`, [`history`] | sets in the history; lists them with their changed keys |
//! | `undo.rs` | takes one back |
//! | [`export`], [`take_over`] | saves changes for another environment; merges them there |

pub(crate) mod checks;
pub mod export;
pub mod history;
mod publish;
mod recorded;
pub mod take_over;
mod undo;

use super::writing::edit::Editor;

/// The change sets of one caller.
#[derive(Clone, Copy)]
pub struct ChangeSets<'a> {
    editor: Editor<'a>,
}

impl<'a> From<Editor<'a>> for ChangeSets<'a> {
    fn from(editor: Editor<'a>) -> Self {
        ChangeSets { editor }
    }
}
