//! Handlers for prompts and skills.

use rollcall_ai::artifact::{ArtifactId, ArtifactKind, Change};
use rollcall_api_types::artifacts::{
    Artifact, ArtifactQuery, ArtifactSummary, DownloadSkill, GetArtifact, LabelQuery, ListArtifacts,
    NamedVersion, PublishPrompt, RemoveArtifact, RemoveArtifactLabel, SetArtifactLabel,
};
use rollcall_api_types::{ApiError, ErrorCode, Page};
use rollcall_app::ai::artifacts::{self, ArtifactError, summaries};
use rollcall_node::{Subject, Verb};

use crate::{Download, Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    let of_artifact: fn(&ArtifactQuery) -> Subject<'_> = |it| subject(&it.namespace, &it.name);
    let of_label: fn(&LabelQuery) -> Subject<'_> = |it| subject(&it.namespace, &it.name);
    vec![
        // The console asks for each user whether there is anything, so the list is filtered and never refused.
        row::<ListArtifacts, _>(Verb::Read, |_| Subject::Namespaces, list),
        row::<GetArtifact, _>(Verb::Read, of_artifact, get),
        row::<DownloadSkill, _>(Verb::Read, |it| subject(&it.namespace, &it.name), download),
        row::<RemoveArtifact, _>(Verb::Remove, of_artifact, remove),
        row::<SetArtifactLabel, _>(Verb::Write, of_label, set_label),
        row::<RemoveArtifactLabel, _>(Verb::Remove, of_label, remove_label),
        row::<PublishPrompt, _>(Verb::Write, |it| subject(&it.namespace, &it.name), publish).with_texts(),
    ]
}

impl From<ArtifactError> for Failure {
    fn from(error: ArtifactError) -> Self {
        let code = match error {
            ArtifactError::Configuration(refusal) => return refusal.into(),
            ArtifactError::Node(error) => return error.into(),
            ArtifactError::Spec(_) => ErrorCode::Invalid,
            ArtifactError::NotFound(..) => ErrorCode::NotFound,
            ArtifactError::Conflict(..) => ErrorCode::Conflict,
            ArtifactError::Ruled(_) | ArtifactError::ForbiddenCopy(_) => ErrorCode::Forbidden,
            ArtifactError::Damaged(_) => ErrorCode::Unavailable,
        };
        ApiError::new(code, error).into()
    }
}

fn subject<'a>(namespace: &'a str, name: &'a str) -> Subject<'a> {
    Subject::AiResource { namespace, name }
}

fn id(kind: ArtifactKind, namespace: &str, name: &str) -> Result<ArtifactId, ArtifactError> {
    Ok(ArtifactId::new(kind, namespace, ("name", name))?)
}

async fn list(request: Request<ListArtifacts>) -> Result<Page<ArtifactSummary>, Failure> {
    let (app, sender, query) = (request.app.application(), &request.sender, &request.query);
    let part = query.search.as_deref().unwrap_or_default().to_lowercase();
    let matches = |name: &str| name.to_lowercase().contains(&part);
    let all = artifacts::list(app, sender, (query.kind, &query.namespace), &matches)?;
    let (page, mut items) = (Page::of(all, &query.paging, |id| id.name.clone())?, Vec::new());
    for id in &page.items {
        items.push(summaries::summary(
            sender,
            id,
            &artifacts::manifest(app, id).await?.0,
        ));
    }
    Ok(Page {
        next: page.next,
        total: page.total,
        ..Page::whole(items)
    })
}

async fn get(request: Request<GetArtifact>) -> Result<Artifact, Failure> {
    let (app, query) = (request.app.application(), &request.query);
    let id = id(query.kind, &query.namespace, &query.name)?;
    Ok(summaries::artifact(app, &request.sender, &id, query.version.as_deref()).await?)
}

async fn download(request: Request<DownloadSkill>) -> Result<Download, Failure> {
    let (app, query) = (request.app.application(), &request.query);
    let id = id(ArtifactKind::Skill, &query.namespace, &query.name)?;
    let (_, version, zip) =
        artifacts::inspect_version(app, &request.sender, &id, query.version.as_deref()).await?;
    Ok(Download {
        file_name: format!("{}-{}.zip", id.name, version.version),
        body: zip.into(),
    })
}

async fn remove(request: Request<RemoveArtifact>) -> Result<(), Failure> {
    let (app, query) = (request.app.application(), &request.query);
    let removal = match query.version.as_deref() {
        // An unset variable in a script must not remove all versions.
        Some("") => return Err(ApiError::invalid("version", "it must not be empty").into()),
        Some(version) => Change::RemoveVersion(version.into()),
        None => Change::RemoveAll,
    };
    let id = id(query.kind, &query.namespace, &query.name)?;
    Ok(artifacts::change(app, &request.sender, &id, &removal)
        .await
        .map(drop)?)
}

async fn set_label(request: Request<SetArtifactLabel>) -> Result<(), Failure> {
    let (app, query) = (request.app.application(), &request.query);
    let id = id(query.kind, &query.namespace, &query.name)?;
    let change = Change::SetLabel(query.label.clone(), request.body.version.clone());
    Ok(artifacts::change(app, &request.sender, &id, &change)
        .await
        .map(drop)?)
}

async fn remove_label(request: Request<RemoveArtifactLabel>) -> Result<(), Failure> {
    let (app, query) = (request.app.application(), &request.query);
    let id = id(query.kind, &query.namespace, &query.name)?;
    let change = Change::RemoveLabel(query.label.clone());
    Ok(artifacts::change(app, &request.sender, &id, &change)
        .await
        .map(drop)?)
}

async fn publish(request: Request<PublishPrompt>) -> Result<NamedVersion, Failure> {
    let (app, query) = (request.app.application(), &request.query);
    let (id, mut published) = (
        id(ArtifactKind::Prompt, &query.namespace, &query.name)?,
        NamedVersion::default(),
    );
    published.version = summaries::publish_prompt(app, &request.sender, &id, request.body).await?;
    Ok(published)
}
