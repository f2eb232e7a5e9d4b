//! Restores versions from a backup. A node takes them also without their key, so that no lost key keeps other data out.

use rollcall_configs::draft::table_key;
use rollcall_configs::secrets::SecretError;
use rollcall_consensus::parts::secrets::{Command, Outcome, Version, VersionId};
use rollcall_transfer::backup::secret_item::SecretItem;

use crate::application::Application;
use crate::configs::Refusal;
use crate::request::names::configuration_name;
use crate::store::vault::Secrets;

/// Checks a line. Returns what to write; `None` when this cluster has the same value.
pub(crate) fn restorable_secret(
    app: &Application,
    item: &SecretItem,
) -> Result<Option<(VersionId, Version)>, Refusal> {
    let (id, saved) = item.row()?;
    app.store().check()?;
    if app.configurations().has_upstream() {
        return Err(SecretError::Bridge.into());
    }
    let (vault, key) = (app.configurations().vault(), table_key(&id.key));
    // A re-encryption has changed the ciphertext, and not the value.
    let is_equal = |secrets: &Secrets| {
        let known = secrets.versions.get(&id.name)?;
        let (present, saved) = known.stored.ciphertext.as_ref().zip(saved.ciphertext.as_ref())?;
        Some(present == saved || (known.value.is_some() && known.value == vault.keys.decrypt(&id, saved)))
    };
    match vault.of(&key, is_equal).flatten() {
        None => Ok(Some((id, saved))),
        Some(true) => Ok(None),
        Some(false) => Err(SecretError::OtherValue(configuration_name(&key).into(), id.name).into()),
    }
}

pub(crate) async fn restore_secret(app: &Application, item: &SecretItem) -> Result<(), Refusal> {
    let Some((id, saved)) = restorable_secret(app, item)? else {
        return Ok(());
    };
    match app.store().execute(Command::restoring(id.clone(), saved)).await? {
        Outcome::Done => Ok(()),
        Outcome::TooMany => Err(SecretError::TooMany.into()),
        // This member has the other ciphertext now, and can compare the values.
        _ => restorable_secret(app, item)?.map_or(Ok(()), |_| Err(SecretError::Contended.into())),
    }
}
