//! Sets, lists, destroys and re-encrypts secrets. Admission control has checked the permission for each change.

use rollcall_api_types::secrets::{
    AddedSecret, Reencrypted, SecretBody, SecretClass, SecretQuery, SecretState, SecretVersion,
    SecretVersionQuery, SecretsQuery,
};
use rollcall_api_types::{Page, Time, U64};
use rollcall_configs::draft::store_key;
use rollcall_configs::harm::MAX_NAMED_LISTENERS;
use rollcall_configs::secrets::{KeyId, SecretError, SecretValue, newest_escaping, references};
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::hex;
use rollcall_consensus::parts::secrets::{Class, Command, Outcome, Version, VersionId, VersionName};
use rollcall_core::ConfigurationKey;
use rollcall_node::Subject;
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};

use super::checks::check_fit;
use crate::application::Application;
use crate::configs::Refusal;
use crate::configs::api_values::{author_of, key_of, namespace_id};
use crate::configs::reading::listeners;
use crate::configs::request_error::{RequestError, check_readable};
use crate::request::member_questions::{Question, ask_others};
use crate::request::names::configuration_name;
use crate::request::sender::Sender;
use crate::store::vault::{All, KnownVersion, Secrets};

/// Times that a new version takes the next number, because another one has come first.
const MAX_ATTEMPTS: usize = 8;
/// Versions in one command of a re-encryption.
const REENCRYPTED_AT_A_TIME: usize = 100;
/// All ciphertexts together may have this number of bytes, or `memory_limit` divided by [`MEMORY_PER_BYTE`] if that is more.
const TOTAL_BYTES: usize = 16 << 20;
/// A node needs up to six times their size, so they get a quarter of its memory.
const MEMORY_PER_BYTE: usize = 24;

/// Asks a member for the ids of its keys.
#[derive(Serialize, Deserialize)]
pub(crate) struct KeyIds;

impl Question for KeyIds {
    const NAME: &'static str = "encryptionKeyIds";
    type Answer = Vec<KeyId>;

    async fn answer(self, app: &Application, _: Scope) -> Vec<KeyId> {
        app.configurations().vault().keys.ids().collect()
    }
}

/// The id of the key that encrypts, if each member that responds has that key. Afterwards this member has all secrets.
pub(super) async fn shared_key(app: &Application, sender: &Sender) -> Result<KeyId, Refusal> {
    let first = app
        .configurations()
        .vault()
        .keys
        .ids()
        .next()
        .ok_or(SecretError::NoKeys)?;
    let mut answers = ask_others(app, sender, KeyIds).await.answers.into_iter();
    if let Some((member, _)) = answers.find(|(_, ids)| !ids.contains(&first)) {
        return Err(SecretError::MissingKey(member, first).into());
    }
    app.store().catch_up().await?;
    Ok(first)
}

fn version_id(key: &ConfigurationKey, secret: &str, number: u32) -> Result<VersionId, SecretError> {
    let name = VersionName {
        secret: secret.into(),
        number,
    };
    references::is_name(secret)
        .then(|| VersionId {
            key: store_key(key),
            name,
        })
        .ok_or(SecretError::Name)
}

/// Adds the next version of a secret.
///
/// # Errors
/// A [`SecretError`], a wrong name, or an error of the store. After the last, the version may exist. So for all functions here.
pub async fn set(
    app: &Application,
    sender: &Sender,
    query: &SecretQuery,
    body: SecretBody,
) -> Result<AddedSecret, Refusal> {
    let key = key_of(&query.name)?;
    let mut id = version_id(&key, &query.secret, 0)?;
    let value = SecretValue::new(&body.value, body.verbatim)?.with_escaping(newest_escaping(key.data_id()));
    shared_key(app, sender).await?;
    let configurations = app.configurations();
    check_takes(app, &key, body.value.len())?;
    for _ in 0..MAX_ATTEMPTS {
        let highest = configurations
            .vault()
            .of(&key, |secrets| secrets.highest(&id.name.secret));
        id.name.number = highest.unwrap_or(0).saturating_add(1);
        let version = Version {
            author: author_of(sender).author(),
            created: app.executor().now().wall.0,
            ciphertext: Some(configurations.vault().keys.encrypt(&id, &value)?),
        };
        if add(app, &key, Command::adding(id.clone(), version)).await? {
            return Ok(added(app, sender, &key, &id.name, value.class()).await);
        }
    }
    Err(SecretError::Contended.into())
}

/// Checks that a configuration can have secrets, and that this node has room for `n_bytes` more of them.
pub(super) fn check_takes(
    app: &Application,
    key: &ConfigurationKey,
    n_bytes: usize,
) -> Result<(), SecretError> {
    let configurations = app.configurations();
    let formal = configurations.table().releases(key).formal().cloned();
    check_fit(
        key,
        &formal.map(|formal| formal.attributes.clone()).unwrap_or_default(),
    )?;
    let (n_present, limit) = used_and_allowed_bytes(app);
    match n_present + n_bytes <= limit {
        true => Ok(()),
        false => Err(SecretError::TooLarge(limit)),
    }
}

/// The size of all values, and its limit at this node.
pub(crate) fn used_and_allowed_bytes(app: &Application) -> (usize, usize) {
    let vault = app.configurations().vault();
    let used = vault.of_all(|all| versions(all).map(|(.., known)| known.n_bytes()).sum());
    (
        used,
        TOTAL_BYTES.max(app.executor().node().memory.limit() / MEMORY_PER_BYTE),
    )
}

/// Writes a command that adds a version. Returns false if its number is taken.
pub(super) async fn add(
    app: &Application,
    key: &ConfigurationKey,
    command: Command,
) -> Result<bool, Refusal> {
    match app.store().execute(command).await {
        Ok(Outcome::HasReference) => Err(SecretError::HasReference(key.data_id().into()).into()),
        Ok(Outcome::TooMany) => Err(SecretError::TooMany.into()),
        Ok(outcome) => Ok(outcome == Outcome::Done),
        Err(StoreError::SecretsBesideBridge) => Err(SecretError::Bridge.into()),
        Err(error) => Err(error.into()),
    }
}

fn shown_class(class: Class) -> SecretClass {
    match class {
        Class::Verbatim => SecretClass::Verbatim,
        Class::Simple => SecretClass::Simple,
        Class::Text => SecretClass::Text,
    }
}

async fn added(
    app: &Application,
    sender: &Sender,
    key: &ConfigurationKey,
    name: &VersionName,
    class: Class,
) -> AddedSecret {
    let (mut denied, _) = listeners::present(app, sender, std::slice::from_ref(key)).await;
    denied.retain(|listener| !listener.receives_secrets);
    let named = denied
        .iter()
        .take(MAX_NAMED_LISTENERS)
        .map(listeners::Listening::label);
    AddedSecret {
        class: shown_class(class),
        version: name.number,
        reference: name.reference(),
        denied_listeners: named.collect(),
        denied_count: denied.len(),
    }
}

/// Removes the value of a version. Succeeds also if it is destroyed already.
///
/// # Errors
/// As [`set`].
pub async fn destroy(app: &Application, query: &SecretVersionQuery) -> Result<(), Refusal> {
    let key = key_of(&query.of.name)?;
    let id = version_id(&key, &query.of.secret, query.version)?;
    // Only keys make sure that callers must log in.
    if app.configurations().vault().keys.is_empty() {
        return Err(SecretError::NoKeys.into());
    }
    let refusal = match app.store().execute(Command::Destroy(id.clone())).await? {
        Outcome::Done => return Ok(()),
        Outcome::UsedByRelease(version) => SecretError::Used(id.name, "version", version),
        Outcome::UsedByProposal(proposal) => SecretError::Used(id.name, "proposal", proposal),
        _ => SecretError::Missing(configuration_name(&key).into(), id.name),
    };
    Err(refusal.into())
}

/// Moves all versions that this node can decrypt to the first key.
///
/// # Errors
/// As [`set`].
pub async fn reencrypt(app: &Application, sender: &Sender) -> Result<Reencrypted, Refusal> {
    let first = shared_key(app, sender).await?;
    let vault = app.configurations().vault();
    let left_behind = |all: &All| {
        let mut found = Vec::new();
        for (key, name, known) in versions(all) {
            if let Some(ciphertext) = &known.stored.ciphertext
                && (ciphertext.key_id != first || known.value.is_none())
            {
                let id = VersionId {
                    key: store_key(key),
                    name: name.clone(),
                };
                found.push((id, ciphertext.nonce, known.value.clone()));
            }
        }
        found
    };
    let mut moved = 0;
    for some in vault.of_all(left_behind).chunks(REENCRYPTED_AT_A_TIME) {
        let mut replacements = Vec::new();
        for (id, nonce, value) in some {
            if let Some(value) = value {
                replacements.push((id.clone(), *nonce, vault.keys.encrypt(id, value)?));
            }
        }
        if let Outcome::Reencrypted(n_moved) = app.store().execute(Command::Reencrypt(replacements)).await? {
            moved += usize::try_from(n_moved).unwrap_or_default();
        }
    }
    Ok(Reencrypted {
        key_id: hex(&first),
        moved,
        remaining: vault.of_all(left_behind).len(),
    })
}

fn versions(all: &All) -> impl Iterator<Item = (&ConfigurationKey, &VersionName, &KnownVersion)> {
    all.iter().flat_map(|(key, secrets)| {
        secrets
            .versions
            .iter()
            .map(move |(name, known)| (key, name, known))
    })
}

/// A page of the versions that `sender` may see.
///
/// # Errors
/// A wrong namespace or cursor, or a configuration that `sender` names in full and may not see.
pub async fn list(
    app: &Application,
    sender: &Sender,
    query: SecretsQuery,
) -> Result<Page<SecretVersion>, RequestError> {
    let namespace = query
        .namespace
        .as_deref()
        .map(namespace_id)
        .transpose()?
        .map(str::to_owned);
    if let (Some(namespace), Some(group), Some(name)) = (&namespace, &query.group, &query.name) {
        let key = ConfigurationKey::new(namespace, group, name);
        if !sender.may(Subject::secrets_of(&key)).write {
            check_readable(sender, &key)?;
        }
    }
    let (application, sender) = (app.clone(), sender.clone());
    let scan = move |_: &_, _| {
        let is_wanted = |key: &ConfigurationKey| {
            [
                (&namespace, key.namespace()),
                (&query.group, key.group()),
                (&query.name, key.data_id()),
            ]
            .into_iter()
            .all(|(wanted, own)| wanted.as_deref().is_none_or(|wanted| wanted == own))
                && (sender.scope.shows(key) || sender.may(Subject::secrets_of(key)).write)
        };
        let found = application.configurations().vault().of_all(|all| {
            let wanted = all.iter().filter(|(key, _)| is_wanted(key));
            wanted.flat_map(|(key, secrets)| shown(key, secrets)).collect()
        });
        Page::of(found, &query.paging, |it: &SecretVersion| {
            (it.name.clone(), it.secret.clone(), it.version)
        })
    };
    Ok(app.scans().page(scan).await?)
}

fn shown<'a>(key: &'a ConfigurationKey, secrets: &'a Secrets) -> impl Iterator<Item = SecretVersion> + 'a {
    secrets.versions.iter().map(move |(name, known)| {
        let names_it = |release: &&u64| {
            secrets
                .prepared(**release)
                .is_some_and(|it| it.names.contains(name))
        };
        SecretVersion {
            name: configuration_name(key),
            secret: name.secret.to_string(),
            version: name.number,
            reference: name.reference(),
            author: known.stored.author.user.as_deref().map(Into::into),
            time: Time(known.stored.created),
            state: match known.value {
                Some(_) => SecretState::Usable,
                None if known.is_undecryptable() => SecretState::Undecryptable,
                None => SecretState::Destroyed,
            },
            key_id: known.stored.ciphertext.as_ref().map(|it| hex(&it.key_id)),
            class: known.stored.class().map(shown_class),
            used_by: secrets
                .releases
                .keys()
                .filter(names_it)
                .map(|release| U64(*release))
                .collect(),
        }
    })
}

/// Refuses to start a bridge beside secrets.
///
/// # Errors
/// [`SecretError::Bridge`].
pub fn check_none_exist(app: &Application) -> Result<(), SecretError> {
    match app.configurations().vault().n_versions() {
        0 => Ok(()),
        _ => Err(SecretError::Bridge),
    }
}
