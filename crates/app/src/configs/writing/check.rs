//! Tells an author what a publication would meet, and publishes nothing.

use rollcall_api_types::Name;
use rollcall_api_types::configurations::{CheckBody, CheckResult, ContentFinding, FoundRisk, SyntaxMistake};
use rollcall_configs::draft::TEXT;
use rollcall_configs::harm::Harm;
use rollcall_configs::secrets::SecretError;
use rollcall_consensus::parts::configurations::Attributes;
use rollcall_core::Limit;
use rollcall_formats::syntax::{Mode, SyntaxError};

use crate::application::Application;
use crate::configs::Refusal;
use crate::configs::api_values::{key_of, kind_of, type_of};
use crate::configs::request_error::RequestError;
use crate::configs::writing::delivery_warnings;
use crate::configs::writing::edit::Editor;

impl Editor<'_> {
    /// Checks a content as a publication would. Finds a wrong syntax also in a namespace that publishes without a check.
    ///
    /// # Errors
    /// A wrong name, or a content above the limit.
    pub async fn check(
        self,
        app: &Application,
        name: &Name,
        body: CheckBody,
    ) -> Result<CheckResult, RequestError> {
        let (key, configurations, limits) = (key_of(name)?, self.configurations, self.exec.node().limits());
        limits.check(Limit::Message, body.content.len())?;
        let attributes = Attributes {
            kind: body.kind.map(|kind| kind_of(kind).into()),
            ..Attributes::default()
        };
        let mut draft = self.draft(&key, body.content, attributes);
        let (kind, content) = (
            draft.syntax(&configurations.table).unwrap_or(TEXT),
            draft.text.as_bytes(),
        );
        let wrong_reference = match configurations
            .writes
            .contents
            .checked_references(&key, Some(kind), content)
            .await
        {
            Err(Refusal::Secret(SecretError::Reference { line, column, fault })) => {
                Some(SyntaxMistake::new((line, column), fault))
            }
            checked => checked.map(|_| None)?,
        };
        let reference_warning = configurations.writes.contents.reference_warning(&key, content);
        let reference_warning = reference_warning.map(|(place, finding)| SyntaxMistake::new(place, finding));
        let delivery_details = delivery_warnings::of(app, self.sender, &key, content).await;
        let mut harms = configurations
            .writes
            .contents
            .harms_of_references(&key, content, None, &draft.author, self.exec)
            .await?;
        let findings;
        (findings, draft.text) = configurations.writes.contents.syntax_of(kind, draft.text).await;
        if let Some(reason) = &findings.mistake {
            harms.extend(
                configurations
                    .writes
                    .contents
                    .harm_of_mistake(&key, &draft, kind, reason)
                    .await?,
            );
        }
        Ok(CheckResult {
            delivery_warnings: delivery_details.iter().map(ToString::to_string).collect(),
            delivery_details,
            risks: harms.iter().map(risk_of).collect(),
            kind: body.kind.unwrap_or_else(|| type_of(kind)),
            refuses: wrong_reference.is_some()
                || configurations.settings.syntax.of(key.namespace()) == Mode::Refuse,
            error: wrong_reference.or(findings.mistake.as_ref().map(mistake_of)),
            warning: reference_warning.or(findings.warning.as_ref().map(mistake_of)),
        })
    }
}

fn risk_of(harm: &Harm) -> FoundRisk {
    FoundRisk {
        allow: harm.risk().name().to_owned(),
        message: harm.to_string(),
        detail: match harm {
            Harm::CutOffListeners(listeners) => Some(ContentFinding::CutOffListeners(listeners.clone())),
            _ => None,
        },
    }
}

fn mistake_of(error: &SyntaxError) -> SyntaxMistake {
    SyntaxMistake::new(error.place(), error.cause().clone())
}
