//! Finds manifests by name, and caches prepared versions. Both follow from the configurations, and are made on first use.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::RwLock;
use rollcall_ai::definition::{Definition, References};
use rollcall_ai::layout::{Location, manifest_group};
use rollcall_ai::manifest::Manifest;
use rollcall_ai::{AiKind, SpecError};
use rollcall_api_types::ColdSort;
use rollcall_consensus::parts::configurations::Release;
use rollcall_core::ConfigurationKey;
use rollcall_platform::metrics::{Sources, counters};
use rollcall_platform::work_limit::WorkLimit;
use smol_str::SmolStr;
use tracing::warn;

use super::cache::{self, AiCache, Cached};
use super::error::AiError;
use crate::configs::group_watch::GroupWatch;
use crate::configs::{Configurations, Refusal};

pub use super::cache::Prepared;

/// Number of uploads of skills that are unpacked at a time. Each may take 40 MiB.
const UPLOADS: u32 = 2;

counters! {
    struct Counts {
        /// Stored manifests of MCP servers and agents that did not parse
        unreadable = "rollcall_ai_manifests_unreadable",
        /// Changes of MCP servers, agents, prompts and skills that met a concurrent change. Each is tried up to 32 times
        conflicts = "rollcall_ai_write_conflicts",
    }
}

/// A stored manifest.
#[derive(Debug)]
pub struct IndexEntry {
    /// Where it is.
    pub location: Location,
    /// The name in it. If it does not parse, its application or its id.
    pub name: String,
    /// The version of its configuration.
    pub(super) revision: u64,
    pub(super) n_versions: usize,
    /// Why it does not parse.
    pub error: Option<SpecError>,
}

/// The manifests of one kind in one namespace.
#[derive(Debug, Default)]
pub(super) struct Catalog {
    generation: u64,
    /// By name. If an import has brought a name twice, the oldest readable one is first.
    pub(super) entries: Vec<Arc<IndexEntry>>,
}

impl Catalog {
    pub(super) fn named(&self, name: &str) -> Option<&Arc<IndexEntry>> {
        let at = self.entries.partition_point(|entry| entry.name.as_str() < name);
        self.entries.get(at).filter(|entry| entry.name == name)
    }

    pub(super) fn with_id(&self, id: &str) -> Option<&Arc<IndexEntry>> {
        self.entries.iter().find(|entry| entry.location.id == id)
    }
}

/// The index.
pub struct AiIndex {
    configurations: Arc<Configurations>,
    manifests: Arc<GroupWatch>,
    catalogs: RwLock<HashMap<(AiKind, SmolStr), Arc<Catalog>>>,
    /// Lets the queries after a change share one scan.
    scanning: tokio::sync::Mutex<()>,
    pub(super) cache: AiCache,
    pub(super) uploads: Arc<WorkLimit>,
    counts: Arc<Counts>,
}

impl AiIndex {
    pub(crate) fn new(configurations: Arc<Configurations>, sources: &Sources) -> Self {
        let counts = Arc::new(Counts::default());
        let counted = counts.clone();
        let uploads = Arc::new(WorkLimit::new(UPLOADS));
        let queue = uploads.clone();
        sources.add(move |_, out| {
            counted.metrics(out);
            let help = "Uploads of skills that wait while two are unpacked. Beyond 32 they get 503";
            out.gauge("rollcall_ai_uploads_waiting", help, queue.n_waiting());
        });
        AiIndex {
            manifests: configurations.watch_groups([AiKind::Mcp, AiKind::Agent].map(manifest_group)),
            configurations,
            catalogs: RwLock::default(),
            scanning: tokio::sync::Mutex::default(),
            cache: cache::new(),
            uploads,
            counts,
        }
    }

    pub(super) fn count_conflict(&self) {
        self.counts.conflicts.add();
    }

    /// The manifests in this member's copy of the store. Parses only those that have changed.
    pub(super) async fn catalog(&self, kind: AiKind, namespace: &str) -> Result<Arc<Catalog>, Refusal> {
        let (wanted, key) = (self.manifests.generation(), (kind, SmolStr::new(namespace)));
        let known = || self.catalogs.read().get(&key).cloned();
        let current = || known().filter(|catalog| catalog.generation >= wanted);
        if let Some(catalog) = current() {
            return Ok(catalog);
        }
        let _scanning = self.scanning.lock().await;
        if let Some(catalog) = current() {
            return Ok(catalog);
        }
        let catalog = Arc::new(Box::pin(self.scan(kind, namespace, &known().unwrap_or_default())).await?);
        // Callers may name any number of empty namespaces.
        match catalog.entries.is_empty() {
            true => self.catalogs.write().remove(&key),
            false => self.catalogs.write().insert(key, catalog.clone()),
        };
        Ok(catalog)
    }

    async fn scan(&self, kind: AiKind, namespace: &str, former: &Catalog) -> Result<Catalog, Refusal> {
        let generation = self.manifests.generation();
        let mut stored = self
            .configurations
            .table()
            .in_group(Some(namespace), manifest_group(kind));
        stored.cold_sort_by_key(|(_, release)| release.id);
        let former: HashMap<_, _> = former
            .entries
            .iter()
            .map(|entry| (entry.revision, entry))
            .collect();
        let mut entries = Vec::with_capacity(stored.len());
        for (key, release) in stored {
            match former.get(&release.version) {
                Some(entry) => entries.push(Arc::clone(entry)),
                None => entries.extend(self.read_entry(kind, &key).await?.map(Arc::new)),
            }
        }
        entries.cold_sort_by(|a, b| (&a.name, a.error.is_some()).cmp(&(&b.name, b.error.is_some())));
        Ok(Catalog { generation, entries })
    }

    async fn read_entry(&self, kind: AiKind, key: &ConfigurationKey) -> Result<Option<IndexEntry>, Refusal> {
        let Some((location, (release, text))) = Location::of_manifest(kind, key).zip(self.read(key).await?)
        else {
            return Ok(None);
        };
        let attributes = &release.attributes;
        let (name, n_versions, error) = match Manifest::parse(kind, &text) {
            Ok(manifest) => (manifest.name().into(), manifest.details().len(), None),
            // Applications may have ordinary configurations in a group named `agent`.
            Err(_)
                if kind == AiKind::Agent && attributes.tags.as_deref() != Some(&location.tags(key, "")) =>
            {
                return Ok(None);
            }
            Err(error) => {
                self.counts.unreadable.add();
                warn!(configuration = %key, error = ?error.to_string(), "the manifest of an {kind} does not parse");
                let app = attributes.app.as_deref().filter(|app| !app.is_empty());
                (app.unwrap_or(&location.id).into(), 0, Some(error))
            }
        };
        Ok(Some(IndexEntry {
            location,
            name,
            revision: release.version,
            n_versions,
            error,
        }))
    }

    pub(super) fn release(&self, key: &ConfigurationKey) -> Option<Arc<Release>> {
        self.configurations.table().release(key, &Default::default())
    }

    /// The formal release in this member's copy of the store.
    pub(super) async fn read(
        &self,
        key: &ConfigurationKey,
    ) -> Result<Option<(Arc<Release>, Bytes)>, Refusal> {
        if self.release(key).is_none() {
            return Ok(None);
        }
        let found = Box::pin(self.configurations.reads.find(key, &Default::default())).await?;
        Ok(found.map(|found| (found.release, found.text)))
    }

    /// The present content of a manifest, which may be newer than `entry`.
    pub async fn manifest(&self, entry: &IndexEntry) -> Result<Manifest, AiError> {
        let (kind, key) = (entry.location.kind, entry.location.manifest());
        let (_, text) = self
            .read(&key)
            .await?
            .ok_or_else(|| AiError::NotFound(kind, entry.name.clone()))?;
        Manifest::parse(kind, &text).map_err(|error| AiError::Unreadable(key, error))
    }

    /// A version; the latest one for an empty text.
    pub(super) async fn version(&self, entry: &IndexEntry, version: &str) -> Result<Arc<Prepared>, AiError> {
        let key = (entry.revision, SmolStr::new(version));
        let is_current = |(key, revision): &(ConfigurationKey, u64)| {
            self.release(key).is_some_and(|now| now.version == *revision)
        };
        if let Some(Cached::Version(prepared)) = self.cache.get(&key)
            && prepared.parts.iter().all(is_current)
        {
            return Ok(prepared);
        }
        let prepared = Arc::new(Box::pin(self.prepare(entry, version)).await?);
        self.cache.insert(key, Cached::Version(prepared.clone()));
        Ok(prepared)
    }

    async fn prepare(&self, entry: &IndexEntry, version: &str) -> Result<Prepared, AiError> {
        let (location, manifest) = (&entry.location, self.manifest(entry).await?);
        let version = if version.is_empty() {
            manifest.latest()
        } else {
            version
        };
        if !manifest.has(version) {
            return Err(AiError::NoVersion(
                location.kind,
                entry.name.clone(),
                version.into(),
            ));
        }
        let (mut parts, mut texts) = (Vec::new(), Vec::new());
        for key in location.parts(version) {
            let (release, text) = self.read(&key).await?.unzip();
            parts.extend(release.map(|release| (key, release.version)));
            texts.push(text);
        }
        let texts: Vec<_> = texts.iter().map(Option::as_deref).collect();
        let definition = Definition::parse(location, &manifest, version, &texts)
            .map_err(|error| AiError::Unreadable(location.specification(version), error))?;
        Ok(Prepared { definition, parts })
    }

    /// What all versions refer to, without those that cannot be read.
    pub(super) async fn references(&self, entry: &IndexEntry) -> Result<Vec<References>, AiError> {
        let (location, manifest, mut all) = (&entry.location, self.manifest(entry).await?, Vec::new());
        let versions: Vec<_> = manifest.versions().collect();
        for version in versions {
            if let Some((_, stored)) = self.read(&location.specification(version)).await? {
                all.extend(References::parse(location, manifest.name(), version, &stored));
            }
        }
        Ok(all)
    }
}
