//! What the handlers for prompts and for skills share.

use rollcall_ai::artifact::{ArtifactId, ArtifactKind, Change, Manifest};
use rollcall_app::ai::artifacts::{self, ArtifactError, Wanted};
use serde_json::Value;

use super::common::{NameFilter, PageItems, given};
use crate::http::app::HttpApp;
use crate::http::reply::Reply;
use crate::http::request::paging::Page;
use crate::http::request::params::Params;
use crate::status_codes::{HttpFailure, UnsupportedParameter};

pub(super) const VERSION_TO_REMOVE: UnsupportedParameter = UnsupportedParameter::new(
    "version",
    "to remove one version, use `rollcall prompts remove` or `rollcall skills remove`",
);

/// Which items a list has, beside the filter for their names.
pub(super) type ManifestFilter<'a> = &'a (dyn Fn(&Manifest) -> bool + Sync);

/// The prompt or skill whose name is in the parameter `field`.
pub(super) fn named(params: &Params, kind: ArtifactKind, field: &str) -> Result<ArtifactId, HttpFailure> {
    Ok(ArtifactId::new(
        kind,
        params.namespace(),
        (field, given(params, field)),
    )?)
}

pub(super) fn wanted<'a>(params: &'a Params, md5: &'a str) -> Wanted<'a> {
    Wanted::new(given(params, "version"), given(params, "label"), md5)
}

/// Makes a change, and returns the version that it has added or submitted.
pub(super) async fn change(
    app: &HttpApp,
    params: &Params,
    id: &ArtifactId,
    change: Change,
) -> Result<String, HttpFailure> {
    let is_removal = matches!(
        change,
        Change::RemoveAll | Change::RemoveDraft | Change::RemoveLabel(_)
    );
    match artifacts::change(app.application(), params.sender(), id, &change).await {
        // The admin SDK repeats a call whose response is lost.
        Err(ArtifactError::NotFound(..)) if is_removal => Ok(String::new()),
        done => Ok(done?),
    }
}

/// A page of summaries. The parameter `field` has the name to look for.
pub(super) async fn list(
    app: &HttpApp,
    params: &Params,
    (kind, field): (ArtifactKind, &str),
    wanted: Option<ManifestFilter<'_>>,
    summary: fn(&ArtifactId, &Manifest) -> Value,
) -> Result<Reply, HttpFailure> {
    let (app, page) = (app.application(), Page::read(params)?);
    let (namespace, filter) = (
        params.namespace(),
        NameFilter::read(params, given(params, field), "blur")?,
    );
    let caught_up = app.configurations().reads.catch_up().await;
    let mut all = artifacts::list(app, params.sender(), (kind, namespace), &|name| {
        filter.matches(name)
    })?;
    if let Some(is_wanted) = wanted {
        for id in std::mem::take(&mut all) {
            let (manifest, _) = artifacts::manifest(app, &id).await?;
            all.extend(is_wanted(&manifest).then_some(id));
        }
    }
    if all.is_empty() {
        caught_up?;
    }
    let mut items = PageItems::default();
    for id in page.of(&all) {
        let (manifest, _) = artifacts::manifest(app, id).await?;
        // One without versions has been removed in this moment.
        if !manifest.versions.is_empty() {
            items.push(&summary(id, &manifest))?;
        }
    }
    Ok(items.reply(params, page, all.len()))
}

/// The number of versions that clients get.
pub(super) fn n_online(manifest: &Manifest) -> usize {
    manifest.versions.iter().filter(|it| it.is_online()).count()
}
