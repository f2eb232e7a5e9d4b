//! Releases and removes versions. Each change is one entry of the store, conditional on the manifest that it has read.

use std::sync::Arc;

use rollcall_ai::layout::{self, Location};
use rollcall_ai::manifest::Manifest;
use rollcall_ai::release::{NewVersion, Write};
use rollcall_ai::{AiKind, SpecError, json};
use rollcall_consensus::parts::configurations::{Attributes, Condition};
use rollcall_core::ServiceKey;
use rollcall_node::Subject;
use rollcall_node::rights::Access;
use smol_str::ToSmolStr;

use super::endpoints;
use super::error::AiError;
use super::index::{Catalog, IndexEntry};
use super::own_services::{self, ServiceChanges, Usage};
use super::queries::{self, AiSelector};
use crate::application::Application;
use crate::configs::Refusal;
use crate::configs::writing::batch::BatchEdit;
use crate::request::sender::Sender;

/// Most attempts of a change. In each round, one of the concurrent changes of a manifest wins.
const ATTEMPTS: usize = 32;

/// What must exist before a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReleaseMode {
    /// The name must be new.
    Create,
    /// The name must exist. Adds or overwrites the version.
    Update,
    /// Adds the version, and never overwrites it.
    Add,
}

/// Stores a version, and returns the id of its server or agent.
///
/// # Cancellation
/// The version may be stored all the same.
pub async fn release(
    app: &Application,
    sender: &Sender,
    new: NewVersion,
    mode: ReleaseMode,
) -> Result<String, AiError> {
    let (namespace, name) = (new.namespace.as_str(), new.name.as_str());
    sender.check(Subject::AiResource { namespace, name })?;
    for service in &new.services {
        endpoints::check_right(sender, Access::Read, service, namespace, name)?;
    }
    let (app, sender) = (app.clone(), sender.clone());
    to_the_end(async move {
        let released = retrying(&app, || try_release(&app, &sender, &new, mode)).await;
        if let Some((service, _)) = &new.direct
            && released.as_ref().is_err_and(AiError::is_final)
        {
            own_services::abandon(&app, service);
        }
        released
    })
    .await
}

/// Removes a version, or all if none is named. Returns the name of the server or agent.
///
/// # Cancellation
/// It may be removed all the same.
pub async fn remove(app: &Application, sender: &Sender, wanted: AiSelector) -> Result<String, AiError> {
    let (app, sender) = (app.clone(), sender.clone());
    to_the_end(async move { retrying(&app, || try_remove(&app, &sender, &wanted)).await }).await
}

/// Services are cleaned up after the entry, also when the caller goes away.
async fn to_the_end(
    change: impl Future<Output = Result<String, AiError>> + Send + 'static,
) -> Result<String, AiError> {
    tokio::spawn(change)
        .await
        .map_err(|error| rollcall_node::NodeError::NotStored(error.to_string()))?
}

/// An error of one attempt of a change.
pub(super) trait AttemptError: From<Refusal> {
    /// True when a concurrent change has won.
    fn is_conflict(&self) -> bool;
}

impl AttemptError for AiError {
    fn is_conflict(&self) -> bool {
        matches!(self, AiError::Configuration(Refusal::Conflict))
    }
}

/// Makes attempts on the present state of the store, until none meets a concurrent change.
pub(super) async fn retrying<E: AttemptError, F: Future<Output = Result<String, E>>>(
    app: &Application,
    attempt: impl Fn() -> F,
) -> Result<String, E> {
    for _ in 0..ATTEMPTS {
        app.configurations().reads.catch_up().await?;
        match attempt().await {
            Err(error) if error.is_conflict() => app.ai().count_conflict(),
            done => return done,
        }
    }
    Err(Refusal::Conflict.into())
}

/// The manifest that a release changes. An update by id may rename a server.
fn existing<'a>(
    catalog: &'a Catalog,
    new: &NewVersion,
    mode: ReleaseMode,
) -> Result<Option<&'a Arc<IndexEntry>>, AiError> {
    let (named, taken) = (catalog.named(&new.name), || {
        AiError::Exists(new.kind, new.name.clone())
    });
    match mode {
        ReleaseMode::Create if named.is_some() => Err(taken()),
        ReleaseMode::Create | ReleaseMode::Add => Ok(named),
        ReleaseMode::Update => match if new.id.is_empty() {
            named
        } else {
            catalog.with_id(&new.id)
        } {
            None => Err(AiError::NotFound(new.kind, json::or(&new.id, &new.name).into())),
            Some(entry) if entry.name != new.name && named.is_some() => Err(taken()),
            found => Ok(found),
        },
    }
}

fn new_location(catalog: &Catalog, new: &NewVersion) -> Result<Location, SpecError> {
    let is_free = |id: &String| catalog.with_id(id).is_none();
    let id = match new.kind {
        AiKind::Agent => Some(layout::agent_id(&new.name)),
        AiKind::Mcp if new.id.is_empty() => (0..=catalog.entries.len())
            .map(|attempt| layout::mcp_id(&new.namespace, &new.name, attempt))
            .find(is_free),
        AiKind::Mcp => layout::check_id(&new.id).map(|()| Some(new.id.clone()).filter(is_free))?,
    };
    let id = id.ok_or_else(|| SpecError::invalid("serverSpecification.id", "another server has it"))?;
    Ok(Location {
        kind: new.kind,
        namespace: new.namespace.clone(),
        id,
    })
}

async fn try_release(
    app: &Application,
    sender: &Sender,
    new: &NewVersion,
    mode: ReleaseMode,
) -> Result<String, AiError> {
    let catalog = app.ai().catalog(new.kind, &new.namespace).await?;
    let entry = existing(&catalog, new, mode)?.map(Arc::as_ref);
    let (location, mut manifest) = match entry {
        Some(entry) => {
            sender.check(queries::subject(entry))?;
            (entry.location.clone(), app.ai().manifest(entry).await?)
        }
        None => (new_location(&catalog, new)?, Manifest::new(new.kind)),
    };
    let exists = manifest.has(&new.version);
    let mut usage = match (entry, new.kind) {
        (_, AiKind::Mcp) if exists && mode == ReleaseMode::Add => {
            return Err(AiError::VersionExists(new.name.clone(), new.version.clone()));
        }
        (_, AiKind::Agent) if exists && mode == ReleaseMode::Add => return Ok(location.id),
        (Some(entry), AiKind::Mcp) if exists || entry.name != new.name => {
            Usage::of(app, entry, &new.version).await?
        }
        _ => Usage::default(),
    };
    usage.staying.extend(new.services.iter().cloned());
    let writes = new.writes(&location, &mut manifest, app.executor().now().wall)?;
    for name in entry.iter().map(|entry| &entry.name).chain([&new.name]) {
        if name != manifest.name() {
            check_name_is_left(&location, name, &usage)?;
        }
    }
    let edits = edits(app, &location, entry, manifest.name(), writes);
    if new.kind == AiKind::Agent {
        check_owner(app, &edits, &new.name).await?;
    }
    commit(
        app,
        sender,
        edits,
        ServiceChanges::new(app, sender, &usage, new.direct.as_ref()),
    )
    .await?;
    Ok(location.id)
}

/// Refuses to keep endpoints under a name that is free afterwards: the next server of that name would take them over.
fn check_name_is_left(location: &Location, name: &str, usage: &Usage) -> Result<(), SpecError> {
    let is_own =
        |service: &&ServiceKey| layout::is_own_service(service, location.kind, &location.namespace, name);
    usage.staying.iter().find(is_own).map_or(Ok(()), |service| {
        let rule = format!(
            "a version would keep its endpoints in the service {}, which is of another name; rename with the latest \
             version, and remove the others that have such a service",
            service.name()
        );
        Err(SpecError::invalid("serverSpecification.name", rule))
    })
}

/// Refuses to overwrite what is not of this agent. A damaged card counts as that of its application.
async fn check_owner(app: &Application, edits: &[BatchEdit], name: &str) -> Result<(), AiError> {
    for BatchEdit { key, .. } in edits {
        if let Some((release, text)) = app.ai().read(key).await?
            && release.attributes.app.as_deref() != Some(name)
            && !json::parse("", &text).is_ok_and(|card| card["name"] == name)
        {
            return Err(AiError::Collision(key.clone()));
        }
    }
    Ok(())
}

async fn try_remove(app: &Application, sender: &Sender, wanted: &AiSelector) -> Result<String, AiError> {
    let entry = queries::entry(app, sender, wanted).await?;
    let (location, mut manifest) = (&entry.location, app.ai().manifest(&entry).await?);
    let is_meant = |version: &str| wanted.version.is_empty() || wanted.version == version;
    let going: Vec<_> = manifest
        .versions()
        .filter(|version| is_meant(version))
        .map(str::to_owned)
        .collect();
    if going.is_empty() {
        return Err(AiError::NoVersion(
            wanted.kind,
            entry.name.clone(),
            wanted.version.to_string(),
        ));
    }
    let usage = Usage::of(app, &entry, &wanted.version).await?;
    manifest.remove(is_meant);
    if let Some((_, latest)) = app.ai().read(&location.specification(manifest.latest())).await? {
        manifest.fall_back_to(&latest);
    }
    let rest = (!manifest.details().is_empty()).then(|| manifest.stored().to_string());
    let parts: std::collections::BTreeSet<_> =
        going.iter().flat_map(|version| location.parts(version)).collect();
    let mut writes = vec![(location.manifest(), rest)];
    writes.extend(parts.into_iter().map(|key| (key, None)));
    let edits = edits(app, location, Some(&entry), &entry.name, writes);
    commit(app, sender, edits, ServiceChanges::new(app, sender, &usage, None)).await?;
    Ok(entry.name.clone())
}

/// Gives each write its attributes and conditions. `entry` is the manifest that was read.
fn edits(
    app: &Application,
    location: &Location,
    entry: Option<&IndexEntry>,
    name: &str,
    writes: Vec<Write>,
) -> Vec<BatchEdit> {
    let claims_name = location.kind == AiKind::Mcp && entry.is_none_or(|entry| entry.name != name);
    let edit = |(key, text): Write| {
        let is_manifest = key == location.manifest();
        let base = match is_manifest {
            true => entry.map_or(0, |entry| entry.revision),
            false => app.ai().release(&key).map_or(0, |release| release.version),
        };
        let attributes = Attributes {
            kind: Some("json".into()),
            app: Some(name.into()),
            tags: Some(location.tags(&key, name).into()),
            ..Attributes::default()
        };
        (text.is_some() || base != 0).then(|| BatchEdit {
            key,
            base: Some(base),
            content: text.map(|text| (text, attributes)),
            condition: if is_manifest && claims_name {
                Condition::UniqueApp
            } else {
                Condition::None
            },
        })
    };
    writes.into_iter().filter_map(edit).collect()
}

async fn commit(
    app: &Application,
    sender: &Sender,
    edits: Vec<BatchEdit>,
    services: ServiceChanges<'_>,
) -> Result<(), AiError> {
    let (configurations, exec) = (app.configurations(), app.executor());
    let writer = sender.writer(sender.author(sender.said_name.clone()), sender.from.to_smolstr());
    services.prepare()?;
    if !configurations.upstream.is_set() {
        configurations
            .writes
            .write_batch(edits, services.commands()?, &writer, exec)
            .await?;
    } else {
        // Nacos takes one change at a time. Their order still keeps a manifest from naming a missing part.
        let one_by_one = async {
            for edit in edits {
                let edit = BatchEdit {
                    condition: Condition::None,
                    ..edit
                };
                configurations
                    .writes
                    .write_batch(vec![edit], Vec::new(), &writer, exec)
                    .await?;
            }
            Ok(())
        };
        services.around(one_by_one).await?;
    }
    services.clean_up();
    Ok(())
}
