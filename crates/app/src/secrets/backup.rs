//! Restores versions from a backup. A node takes them also without their key, so that no lost key keeps other data out.
//!
//! A version may have been destroyed because its value has leaked. So it comes back only on request, as a revoked token does.

use rollcall_configs::draft::{Draft, table_key};
use rollcall_configs::secrets::SecretError;
use rollcall_consensus::parts::secrets::{Command, Outcome, Version, VersionId, VersionName, references};
use rollcall_core::ConfigurationKey;
use rollcall_transfer::backup::item::Known;
use rollcall_transfer::backup::restore_report::RestoreReport;
use rollcall_transfer::backup::secret_item::SecretItem;
use smol_str::format_smolstr;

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
    if app.configurations().upstream.is_set() {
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

/// Reports the items that would bring back a destroyed version, or that cannot be written without one.
pub(crate) async fn report_destroyed(
    app: &Application,
    items: &[Known],
    report: &mut RestoreReport,
) -> Result<(), Refusal> {
    if items.iter().any(|item| matches!(item, Known::Secret(_))) {
        app.store().catch_up().await?;
    }
    let vault = app.configurations().vault();
    if !vault.is_in_use() {
        return Ok(());
    }
    for (place, item) in (0..).zip(items) {
        let mut versions = needed_versions(item);
        versions.retain(|(key, name)| vault.of(key, |secrets| is_destroyed(secrets, name)) == Some(true));
        if !versions.is_empty() {
            report.lines_of_destroyed_secrets.push(place);
        }
        let names = versions
            .iter()
            .map(|(key, name)| format_smolstr!("{name} of {}", configuration_name(key)));
        report.destroyed_secrets.extend(names);
    }
    Ok(())
}

/// Of the destroyed versions of a secret, only the highest one has a row.
fn is_destroyed(secrets: &Secrets, name: &VersionName) -> bool {
    let next = secrets.versions.range(name..).next();
    next.is_some_and(|(next, known)| {
        next.secret == name.secret && (next != name || known.stored.ciphertext.is_none())
    })
}

/// The versions whose values an item has, or that its contents name.
fn needed_versions(item: &Known) -> Vec<(ConfigurationKey, VersionName)> {
    let named_in = |namespace: &str, group: &str, data_id: &str, content: &str| {
        let names = references::find(content.as_bytes()).filter_map(|found| found.version);
        Vec::from_iter(names.map(|name| (ConfigurationKey::new(namespace, group, data_id), name)))
    };
    let of_draft = |draft: &Draft| named_in(&draft.namespace, &draft.group, &draft.data_id, &draft.text);
    match item {
        Known::Secret(item) => {
            let usable = item.row().ok().filter(|(_, saved)| saved.ciphertext.is_some());
            Vec::from_iter(usable.map(|(id, _)| (table_key(&id.key), id.name)))
        }
        Known::Configuration(draft) => of_draft(draft),
        Known::Proposal(item) => {
            let files = item.files().into_iter();
            files
                .flat_map(|file| named_in(&item.namespace, &file.group, &file.data_id, &file.content))
                .collect()
        }
        Known::Rollout(item) => {
            let files = item.further.iter().chain([&item.configuration]);
            files.flat_map(|file| of_draft(&file.clone().into())).collect()
        }
        _ => Vec::new(),
    }
}
