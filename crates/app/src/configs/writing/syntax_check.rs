//! Checks the syntax of a text that is published.

use rollcall_configs::draft::{self, Draft, TEXT, effective_kind, is_encrypted};
use rollcall_configs::harm::Harm;
use rollcall_configs::refusal::Refusal;
use rollcall_configs::risk::Risk;
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{Attributes, ReleaseKey};
use rollcall_core::ConfigurationKey;
use rollcall_formats::syntax::{self, Mode, SyntaxError};
use rollcall_formats::warning::first_warning;
use sha2::{Digest, Sha256};
use tracing::warn;

use crate::configs::writing::content_checks::ContentChecks;

/// Length of a text whose syntax is checked at once. Longer texts are checked on another thread.
const QUICK: usize = 4 << 10;

/// Longest text that is remembered as faultless, in bytes. Hashing it lets no other task run.
const MAX_REMEMBERED: usize = 256 << 10;

/// What the check of a text has found.
#[derive(Default)]
pub(crate) struct SyntaxFindings {
    pub(crate) mistake: Option<SyntaxError>,
    /// Something that only some applications misread. It never refuses a text.
    pub(crate) warning: Option<SyntaxError>,
}

impl SyntaxFindings {
    /// Logs the findings in a text that is published.
    fn report(&self, checks: &ContentChecks, key: &ConfigurationKey) {
        let (reason, text) = match (&self.mistake, &self.warning) {
            (Some(mistake), _) => (
                mistake,
                "a configuration is published that is not what its type says",
            ),
            (None, Some(warning)) => (
                warning,
                "a configuration is published that some applications misread",
            ),
            (None, None) => return,
        };
        if self.mistake.is_some() {
            checks.counts.malformed.add();
        }
        warn!(namespace = %key.namespace(), group = %key.group(), data_id = %key.data_id(), %reason, "{text}");
    }
}

impl ContentChecks {
    /// Refuses a text with a wrong syntax, or logs it, as the setting for its namespace says.
    pub(crate) async fn check_syntax(&self, draft: Draft) -> Result<Draft, Refusal> {
        let key = draft::key(&draft.namespace, &draft.group, &draft.data_id)?;
        let (findings, draft) = self.accepted_syntax(&key, draft).await?;
        findings.report(self, &key);
        Ok(draft)
    }

    /// The same, but returns the findings in place of logging them.
    pub(super) async fn accepted_syntax(
        &self,
        key: &ConfigurationKey,
        mut draft: Draft,
    ) -> Result<(SyntaxFindings, Draft), Refusal> {
        let mode = self.settings.syntax.of(key.namespace());
        let is_encrypted = is_encrypted(&draft.data_id, &draft.attributes);
        let Some(kind) = draft
            .syntax(&self.table)
            .filter(|_| mode != Mode::Off && !is_encrypted)
        else {
            return Ok((SyntaxFindings::default(), draft));
        };
        let findings;
        (findings, draft.text) = self.syntax_of(kind, draft.text).await;
        if let Some(reason) = &findings.mistake {
            if mode == Mode::Refuse {
                return Err(Refusal::Syntax {
                    data_id: draft.data_id,
                    kind: kind.into(),
                    reason: reason.clone(),
                });
            }
            if let Some(harm) = Box::pin(self.harm_of_mistake(key, &draft, kind, reason)).await? {
                return Err(harm.into());
            }
        }
        Ok((findings, draft))
    }

    /// Checks a gray release as the content for everybody. It may have skipped the check, or its author has insisted for a few.
    pub(super) async fn check_promoted_syntax(
        &self,
        key: &ConfigurationKey,
        which: &ReleaseKey,
        writer: &Writer,
    ) -> Result<(), Refusal> {
        self.store.catch_up().await?;
        let releases = self.table.releases(key);
        let Some(gray) = releases.get(which) else {
            return Ok(());
        };
        let typed = releases
            .formal()
            .filter(|_| gray.attributes.kind.as_deref().is_none_or(|kind| kind == TEXT));
        let attributes = Attributes {
            kind: Some(effective_kind(key.data_id(), &typed.unwrap_or(gray).attributes).into()),
            ..gray.attributes.clone()
        };
        let text = String::from_utf8_lossy(&self.texts.text(gray.version).await?).into_owned();
        let draft = Draft::formal(key, text, attributes, writer.clone());
        self.accepted_syntax(key, draft).await.map(drop)
    }

    /// The harm for which the mode `protect` refuses a draft with this mistake. Programs that have always stored something else
    /// under a name such as `a.json` must go on, and so must the repair of an invalid content.
    pub(super) async fn harm_of_mistake(
        &self,
        key: &ConfigurationKey,
        draft: &Draft,
        kind: &'static str,
        reason: &SyntaxError,
    ) -> Result<Option<Harm>, Refusal> {
        if self.settings.syntax.of(key.namespace()) != Mode::Protect
            || draft.author.standing.allows(Risk::InvalidContent)
        {
            return Ok(None);
        }
        // The present content may just have been published at another member.
        self.store.catch_up().await?;
        let releases = self.table.releases(key);
        let replaced = releases.get(&draft.which().unwrap_or(ReleaseKey::Formal));
        let is_accident = match replaced.or(releases.formal()) {
            None => draft.named_kind().is_some(),
            Some(present) => {
                let typed = releases.formal().filter(|_| present.attributes.kind.is_none());
                let kind = effective_kind(key.data_id(), &typed.unwrap_or(present).attributes);
                let text = String::from_utf8_lossy(&self.texts.text(present.version).await?).into_owned();
                self.syntax_of(kind, text).await.0.mistake.is_none()
            }
        };
        Ok(is_accident.then(|| Harm::InvalidContent {
            data_id: draft.data_id.clone(),
            kind,
            reason: reason.clone(),
        }))
    }

    /// Checks the syntax of a text, and gives the text back.
    pub(crate) async fn syntax_of(&self, kind: &'static str, text: String) -> (SyntaxFindings, String) {
        let is_long = text.len() > QUICK;
        let id = (is_long && text.len() <= MAX_REMEMBERED)
            .then(|| (kind, <[u8; 32]>::from(Sha256::digest(text.as_bytes()))));
        if id.is_some_and(|id| self.faultless.0.get(&id).is_some()) {
            return (SyntaxFindings::default(), text);
        }
        let check = move || {
            let mistake = syntax::mistake(kind, &text);
            let warning = mistake.is_none().then(|| first_warning(kind, &text)).flatten();
            (SyntaxFindings { mistake, warning }, text)
        };
        let (findings, text) = match is_long {
            true => self.places.take().await.run(check).await,
            false => check(),
        };
        if let (Some(id), None, None) = (id, &findings.mistake, &findings.warning) {
            self.faultless.0.insert(id, ());
        }
        (findings, text)
    }
}
