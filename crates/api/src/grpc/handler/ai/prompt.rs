//! `QueryPromptRequest`. A subscription of an SDK repeats it with the MD5 of what it has.

use rollcall_ai::artifact::{ArtifactId, ArtifactKind};
use rollcall_app::ai::artifacts::{self, Wanted};
use rollcall_node::{Subject, Verb};
use rollcall_wire::grpc::lenient_json::{Text, object};

use super::{answer, subject};
use crate::grpc::handler::{Context, Later, Request};
use crate::status_codes::GrpcFailure;

/// Clients expect the form of a refusal. Metrics and the access log count it as a success.
const NOT_MODIFIED: &[u8] = br#"{"resultCode":500,"errorCode":304,"message":"not modified","success":false}"#;

object! {
    /// A question for a prompt.
    QueryPromptRequest<'a> {
        /// Namespace.
        namespace ("namespaceId"): Text<'a> = Text(None),
        /// Name of the prompt.
        name ("promptKey"): Text<'a> = Text(None),
        /// Version.
        version ("version"): Text<'a> = Text(None),
        /// Label, which counts without a version.
        label ("label"): Text<'a> = Text(None),
        /// The MD5 of what the client has.
        md5 ("md5"): Text<'a> = Text(None),
    }
}

impl<'a> Request<'a> for QueryPromptRequest<'a> {
    type Done = Later;
    const VERB: Verb = Verb::Read;

    fn subject(&self) -> Subject<'_> {
        subject(&self.namespace, self.name.as_str())
    }

    fn handle(self, context: &Context<'_>) -> Result<Later, GrpcFailure> {
        let name = ("promptKey", self.name.as_str());
        let id = ArtifactId::new(ArtifactKind::Prompt, self.namespace.as_str(), name)?;
        let [version, label, md5] =
            [self.version, self.label, self.md5].map(|it| it.as_str().trim().to_owned());
        let (app, sender) = (context.app.clone(), context.sender.clone());
        Ok(Box::pin(async move {
            let wanted = Wanted::new(&version, &label, &md5);
            Ok(match artifacts::serve(&app, &sender, &id, wanted).await? {
                (_, Some(prompt)) => answer("promptInfo", |out| out.append_shared(prompt)),
                (_, None) => NOT_MODIFIED.to_vec().into(),
            })
        }))
    }
}
