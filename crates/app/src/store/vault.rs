//! This member's copy of all secrets, decrypted, and the expansion of each present release. None of this reaches a disk.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::RwLock;
use rollcall_api_types::Name;
use rollcall_api_types::configurations::ContentFinding;
use rollcall_configs::draft::table_key;
use rollcall_configs::secrets::{EncryptionKeys, Expansion, SecretError, SecretValue, escaped_kind};
use rollcall_configs::table::Releases;
use rollcall_consensus::parts::configurations::Release;
use rollcall_consensus::parts::secrets::{Change, Class, Version, VersionName};
use rollcall_core::{ConfigurationKey, Metrics};
use rollcall_platform::metrics::counters;
use smol_str::SmolStr;

counters! {
    pub(crate) struct Counts {
        /// Contents with secrets that this node has sent to their recipients.
        deliveries = "rollcall_secret_deliveries",
        /// Queries for contents with secrets that this node has refused, for lack of the permission or of a key.
        refusals = "rollcall_secret_refusals",
    }
}

/// A version with its value, if this node can decrypt it.
#[derive(Clone)]
pub(crate) struct KnownVersion {
    pub(crate) stored: Version,
    pub(crate) value: Option<SecretValue>,
}

impl KnownVersion {
    /// The size of its ciphertext.
    pub(crate) fn n_bytes(&self) -> usize {
        self.stored.ciphertext.as_ref().map_or(0, |it| it.bytes.len())
    }

    pub(crate) fn is_undecryptable(&self) -> bool {
        self.stored.ciphertext.is_some() && self.value.is_none()
    }
}

/// A release with references.
pub(crate) struct Prepared {
    /// The versions that it names, each once.
    pub(crate) names: Vec<VersionName>,
    /// The same with commas between them, for the audit log.
    pub(crate) listed: String,
    pub(crate) expansion: Result<Expansion, SecretError>,
}

/// The secrets of one configuration.
#[derive(Default)]
pub(crate) struct Secrets {
    pub(crate) versions: BTreeMap<VersionName, KnownVersion>,
    /// By the version of the release; `None` for one without references.
    pub(crate) releases: BTreeMap<u64, Option<Arc<Prepared>>>,
}

impl Secrets {
    /// The highest version of a secret, destroyed or not; 0 for none.
    pub(crate) fn highest(&self, secret: &SmolStr) -> u32 {
        let name = |number| VersionName {
            secret: secret.clone(),
            number,
        };
        self.versions
            .range(name(0)..=name(u32::MAX))
            .next_back()
            .map_or(0, |(name, _)| name.number)
    }

    /// Checks that a version has a ciphertext.
    pub(crate) fn check(&self, key: &ConfigurationKey, name: &VersionName) -> Result<(), ContentFinding> {
        match self
            .versions
            .get(name)
            .and_then(|known| known.stored.ciphertext.as_ref())
        {
            Some(_) => Ok(()),
            None if name.number <= self.highest(&name.secret) => Err(ContentFinding::DestroyedSecret {
                version: name.to_string(),
            }),
            None => Err(ContentFinding::MissingSecret {
                name: Name::new(key.namespace(), key.group(), key.data_id()).to_string(),
                version: name.to_string(),
            }),
        }
    }

    /// `None` for a version without a ciphertext.
    pub(crate) fn class(&self, name: &VersionName) -> Option<Class> {
        self.versions.get(name)?.stored.class()
    }

    pub(crate) fn prepared(&self, release: u64) -> Option<&Arc<Prepared>> {
        self.releases.get(&release)?.as_ref()
    }

    fn prepare(
        &mut self,
        key: &ConfigurationKey,
        release: &Release,
        content: &[u8],
        member: &SmolStr,
    ) -> Option<Arc<Prepared>> {
        let found = Expansion::references(content, |name| self.check(key, name));
        let mut names = Vec::from_iter(found.iter().flatten().map(|(_, name)| name.clone()));
        names.sort();
        names.dedup();
        let value = |name: &VersionName| {
            let known = self.versions.get(name);
            known.and_then(|known| known.value.clone()).ok_or_else(|| {
                let key_id = known.and_then(|known| Some(known.stored.ciphertext.as_ref()?.key_id));
                SecretError::MissingKey(member.clone(), key_id.unwrap_or_default())
            })
        };
        let prepared = (found != Ok(Vec::new())).then(|| {
            let expansion = found.and_then(|all| {
                let values: Result<Vec<_>, _> = all.iter().map(|(_, name)| value(name)).collect();
                let kind = escaped_kind(key.data_id(), release.attributes.kind.as_deref());
                Expansion::new(kind, content, &all, &values?)
            });
            Arc::new(Prepared {
                expansion,
                listed: Vec::from_iter(names.iter().map(ToString::to_string)).join(","),
                names,
            })
        });
        self.releases.insert(release.version, prepared.clone());
        prepared
    }
}

pub(crate) type All = BTreeMap<ConfigurationKey, Secrets>;

#[derive(Default)]
struct State {
    present: All,
    /// What the store has told since it began anew. Readers go on with `present` until all is told.
    coming: Option<All>,
}

impl State {
    fn newest(&mut self) -> &mut All {
        self.coming.as_mut().unwrap_or(&mut self.present)
    }
}

/// All secrets.
pub(crate) struct Vault {
    pub(crate) keys: EncryptionKeys,
    /// The address of this node.
    pub(crate) member: SmolStr,
    /// False until there is a secret, so that other clusters take no lock.
    has_any: AtomicBool,
    state: RwLock<State>,
    pub(crate) counts: Counts,
}

impl fmt::Debug for Vault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Vault")
            .field("keys", &self.keys)
            .finish_non_exhaustive()
    }
}

impl Vault {
    pub(crate) fn new(keys: EncryptionKeys, member: &str) -> Self {
        Vault {
            keys,
            member: member.into(),
            has_any: AtomicBool::new(false),
            state: RwLock::default(),
            counts: Counts::default(),
        }
    }

    #[inline]
    pub(crate) fn has_any(&self) -> bool {
        self.has_any.load(Ordering::Acquire)
    }

    /// True when a client of this node may hold a value: it may have got it from a member that is ahead of this one.
    pub(crate) fn is_in_use(&self) -> bool {
        self.has_any() || !self.keys.is_empty()
    }

    /// Looks at the secrets of a configuration; `None` if it has never had one.
    pub(crate) fn of<T>(&self, key: &ConfigurationKey, look: impl FnOnce(&Secrets) -> T) -> Option<T> {
        self.has_any()
            .then(|| self.state.read().present.get(key).map(look))
            .flatten()
    }

    /// True when a configuration has had a secret.
    pub(crate) fn has_secrets(&self, key: &ConfigurationKey) -> bool {
        self.of(key, |_| ()).is_some()
    }

    pub(crate) fn of_all<T>(&self, look: impl FnOnce(&All) -> T) -> T {
        look(&self.state.read().present)
    }

    /// True when a present release has references.
    pub(crate) fn has_references(&self, key: &ConfigurationKey, release: u64) -> bool {
        self.of(key, |secrets| secrets.prepared(release).is_some()) == Some(true)
    }

    /// How a release with this content is served; `None` if as it is.
    pub(crate) fn for_content(
        &self,
        key: &ConfigurationKey,
        release: &Release,
        content: &[u8],
    ) -> Option<Arc<Prepared>> {
        // It is unknown if it has just been replaced, or the disk has not given its content.
        self.of(key, |secrets| secrets.releases.get(&release.version).cloned())?
            .unwrap_or_else(|| {
                let mut state = self.state.write();
                state
                    .present
                    .get_mut(key)?
                    .prepare(key, release, content, &self.member)
            })
    }

    pub(crate) fn begin_reload(&self) {
        self.state.write().coming = Some(All::new());
    }

    pub(crate) fn is_reloading(&self) -> bool {
        self.state.read().coming.is_some()
    }

    /// Takes a change of the store, and returns its configuration.
    pub(crate) fn apply_change(&self, Change { id, now }: &Change) -> ConfigurationKey {
        let key = table_key(&id.key);
        let known = now.clone().map(|stored| KnownVersion {
            value: stored
                .ciphertext
                .as_ref()
                .and_then(|it| self.keys.decrypt(id, it)),
            stored,
        });
        let mut state = self.state.write();
        let versions = &mut state.newest().entry(key.clone()).or_default().versions;
        match known {
            Some(known) => versions.insert(id.name.clone(), known),
            None => versions.remove(&id.name),
        };
        self.has_any.store(true, Ordering::Release);
        key
    }

    /// Gives the coming secrets the expansions that exist, and returns their configurations.
    pub(crate) fn carry_over(&self) -> Vec<ConfigurationKey> {
        let State { present, coming } = &mut *self.state.write();
        let carry = |(key, secrets): (&ConfigurationKey, &mut Secrets)| {
            secrets.releases = present
                .get(key)
                .map(|former| former.releases.clone())
                .unwrap_or_default();
            key.clone()
        };
        coming.iter_mut().flatten().map(carry).collect()
    }

    /// True unless a release is of a configuration without secrets, or can be served already. Values never change.
    pub(crate) fn awaits(&self, key: &ConfigurationKey, release: u64) -> bool {
        let state = self.state.read();
        state
            .coming
            .as_ref()
            .unwrap_or(&state.present)
            .get(key)
            .is_some_and(|secrets| {
                let known = secrets.releases.get(&release);
                known.is_none_or(|known| known.as_ref().is_some_and(|it| it.expansion.is_err()))
            })
    }

    /// Works out how a release is served. Returns true when it has references, and a value for each.
    pub(crate) fn prepare(&self, key: &ConfigurationKey, release: &Release, content: &[u8]) -> bool {
        let mut state = self.state.write();
        let prepared = state
            .newest()
            .get_mut(key)
            .and_then(|it| it.prepare(key, release, content, &self.member));
        prepared.is_some_and(|prepared| prepared.expansion.is_ok())
    }

    pub(crate) fn complete(&self) {
        let mut state = self.state.write();
        if let Some(coming) = state.coming.take() {
            state.present = coming;
        }
    }

    /// Forgets all releases of a configuration but these.
    pub(crate) fn retain(&self, key: &ConfigurationKey, releases: &Releases) {
        if let Some(secrets) = self.state.write().present.get_mut(key) {
            secrets
                .releases
                .retain(|version, _| releases.all().any(|release| release.version == *version));
        }
    }

    fn count(&self, picks: fn(&KnownVersion) -> bool) -> usize {
        self.of_all(|all| {
            all.values()
                .flat_map(|it| it.versions.values())
                .filter(|it| picks(it))
                .count()
        })
    }

    /// The number of versions that have a value.
    pub(crate) fn n_versions(&self) -> usize {
        self.count(|known| known.stored.ciphertext.is_some())
    }

    pub(crate) fn n_undecryptable(&self) -> usize {
        self.count(KnownVersion::is_undecryptable)
    }

    /// The nonces of all ciphertexts, as one number. Equal sums stand for equal secrets, and say nothing of their values.
    pub(crate) fn digest(&self) -> Option<u64> {
        let nonce = |known: &KnownVersion| known.stored.ciphertext.as_ref()?.nonce.first_chunk().copied();
        self.of_all(|all| {
            let nonces = all.values().flat_map(|it| it.versions.values()).filter_map(nonce);
            nonces.map(u64::from_be_bytes).reduce(u64::wrapping_add)
        })
    }

    pub(crate) fn metrics(&self, out: &mut Metrics) {
        out.gauge(
            "rollcall_secret_versions",
            "Versions of secrets that are not destroyed",
            self.n_versions(),
        );
        out.gauge(
            "rollcall_secrets_undecryptable",
            "Versions of secrets whose encryption key this node lacks",
            self.n_undecryptable(),
        );
        self.counts.metrics(out);
    }
}
