//! Copies the secrets of a configuration to another one. Numbers stay, so that the same content means the same there.

use rollcall_api_types::Name;
use rollcall_api_types::secrets::CopiedSecrets;
use rollcall_configs::draft::store_key;
use rollcall_configs::secrets::SecretError;
use rollcall_consensus::parts::secrets::{Command, Version, VersionId, VersionName};

use super::administration::{add, check_takes, shared_key};
use crate::application::Application;
use crate::configs::Refusal;
use crate::configs::api_values::key_of;
use crate::request::names::configuration_name;
use crate::request::sender::Sender;
use crate::store::vault::{KnownVersion, Secrets};

/// Copies each version that has a value, and that the target lacks. Checks all of them before it writes one.
///
/// # Errors
/// A [`SecretError`], a wrong name, or an error of the store. After the last, a repetition copies the rest.
pub async fn copy(
    app: &Application,
    sender: &Sender,
    source: &Name,
    target: &Name,
) -> Result<CopiedSecrets, Refusal> {
    let source = key_of(source)?;
    let target = key_of(target)?;
    shared_key(app, sender).await?;
    let vault = app.configurations().vault();
    let taken = |name| SecretError::NumberTaken(target.data_id().into(), name);
    let mut commands = Vec::new();
    let mut present = 0;
    let mut n_bytes = 0;
    for (name, known) in vault
        .of(&source, |secrets| secrets.versions.clone())
        .unwrap_or_default()
    {
        let Some(original) = &known.stored.ciphertext else {
            continue;
        };
        if vault.of(&target, |secrets| has_copy(secrets, &name, &known)) == Some(true) {
            present += 1;
            continue;
        }
        if vault.of(&target, |secrets| secrets.highest(&name.secret)) >= Some(name.number) {
            return Err(taken(name).into());
        }
        let Some(value) = &known.value else {
            return Err(SecretError::MissingKey(vault.member.clone(), original.key_id).into());
        };
        n_bytes += known.n_bytes();
        let id = VersionId {
            key: store_key(&target),
            name: name.clone(),
        };
        let version = Version {
            ciphertext: Some(vault.keys.encrypt(&id, value)?),
            ..known.stored
        };
        commands.push((name, Command::copying(id, version)));
    }
    let copied = commands.len();
    if copied + present == 0 {
        return Err(SecretError::NothingToCopy(configuration_name(&source).into()).into());
    }
    check_takes(app, &target, n_bytes)?;
    for (name, command) in commands {
        if !add(app, &target, command).await? {
            return Err(taken(name).into());
        }
    }
    Ok(CopiedSecrets { copied, present })
}

/// A copy keeps the author and the millisecond of its original. Values are compared only then, or that would answer guesses.
fn has_copy(secrets: &Secrets, name: &VersionName, original: &KnownVersion) -> bool {
    secrets.versions.get(name).is_some_and(|known| {
        known.stored.created == original.stored.created
            && known.stored.author.user == original.stored.author.user
            && known.value == original.value
    })
}
