//! Checks the syntax of a text that is published.

use rollcall_core::model::configuration_key::namespace_of;
use rollcall_domain::configs::draft::{Draft, is_encrypted};
use rollcall_domain::configs::syntax::{self, Mode, SyntaxError};
use rollcall_domain::configs::warning::first_warning;
use tracing::warn;

use super::{Configurations, Refusal};

/// Length of a text whose syntax is checked at once. Longer texts are checked on another thread.
const QUICK: usize = 4 << 10;

/// What the check of a text has found.
pub(super) struct SyntaxFindings {
    pub(super) mistake: Option<SyntaxError>,
    /// Something that only some applications misread. It never refuses a text.
    pub(super) warning: Option<SyntaxError>,
}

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
        let (findings, draft) = self.syntax_of(kind, draft).await;
        let Some(reason) = findings.mistake else {
            if let Some(reason) = findings.warning {
                warn!(
                    namespace = %draft.namespace, group = %draft.group, data_id = %draft.data_id, %reason,
                    "a configuration is published that some applications misread"
                );
            }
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
    pub(super) async fn syntax_of(&self, kind: &'static str, draft: Draft) -> (SyntaxFindings, Draft) {
        let is_long = draft.text.len() > QUICK;
        let check = move || {
            let findings = SyntaxFindings {
                mistake: syntax::check(kind, &draft.text).err(),
                warning: first_warning(kind, &draft.text),
            };
            (findings, draft)
        };
        match is_long {
            true => self.checks.take().await.run(check).await,
            false => check(),
        }
    }
}
