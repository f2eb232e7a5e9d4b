//! Checks the syntax of a text that is published.

use rollcall_core::model::configuration_key::namespace_of;
use rollcall_domain::configs::draft::{Draft, is_encrypted};
use rollcall_domain::configs::syntax::{Mode, SyntaxError};
use tracing::warn;

use super::{Configurations, Refusal};

/// Length of a text whose syntax is checked at once. Longer texts are checked on another thread.
const QUICK: usize = 4 << 10;

impl Configurations {
    /// Refuses a text with a wrong syntax, or warns, as the setting for its namespace says.
    pub(super) async fn check_syntax(&self, draft: Draft) -> Result<Draft, Refusal> {
        let mode = self.rules.syntax.of(namespace_of(&draft.namespace));
        let is_encrypted = is_encrypted(&draft.data_id, &draft.attributes);
        let Some(kind) = draft
            .syntax(&self.table)
            .filter(|_| mode != Mode::Off && !is_encrypted)
        else {
            return Ok(draft);
        };
        let (checked, draft) = self.syntax_of(kind, draft).await;
        let Err(reason) = checked else {
            return Ok(draft);
        };
        if mode == Mode::Refuse {
            return Err(Refusal::Syntax {
                data_id: draft.data_id,
                kind: kind.into(),
                reason,
            });
        }
        self.counts.malformed.add();
        warn!(
            namespace = %draft.namespace, group = %draft.group, data_id = %draft.data_id, %reason,
            "a configuration is published that is not what its type says"
        );
        Ok(draft)
    }

    /// Checks the syntax of a text, and gives its draft back.
    pub(super) async fn syntax_of(
        &self,
        kind: &'static str,
        draft: Draft,
    ) -> (Result<(), SyntaxError>, Draft) {
        let is_long = draft.text.len() > QUICK;
        let check = move || (rollcall_domain::configs::syntax::check(kind, &draft.text), draft);
        match is_long {
            true => self.checks.take().await.run(check).await,
            false => check(),
        }
    }
}
