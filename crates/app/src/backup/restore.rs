//! Restores the lines of a backup. Replaces what has the same name, and keeps the rest.
//!
//! Whatever a node has stored comes back, so the limits of the node do not apply, and neither do its rules for instances and operator
//! settings. The other kinds share their checks with the APIs. **Give a stricter check only to the APIs.**

use futures_util::stream::{self, TryStreamExt};
use rollcall_api_types::{ApiError, ErrorCode};
use rollcall_configs::draft::{self, store_key, table_key};
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::users::Row;
use rollcall_consensus::parts::{fallbacks, restores};
use rollcall_core::Limits;
use rollcall_core::registry::{Record, RecordKey};
use rollcall_node::NodeError;
use rollcall_transfer::backup::item::{Item, Known};
use rollcall_transfer::backup::origin::Moment;
use rollcall_transfer::backup::restore_report::RestoreReport;
use rollcall_users::validation::{self, UserError};
use smol_str::{SmolStr, format_smolstr};
use tracing::warn;

use crate::ai::artifacts::backup as artifacts;
use crate::application::Application;
use crate::backup::credentials::{CredentialRestore, check_keys};
use crate::configs::Refusal;
use crate::configs::baselines::{check_fingerprints, check_owner};
use crate::configs::request_error::RequestError;
use crate::fallbacks::administration::write as write_fallback;
use crate::fallbacks::checks::check_form as check_fallback;
use crate::naming::persistent_instances;
use crate::review::backup::{restorable_proposal, restorable_rule, restore_proposal};
use crate::rollouts::backup::{restorable_rollout, restore_rollout};
use crate::rules::administration::put as put_rule;
use crate::secrets::backup::{report_destroyed, restorable_secret, restore_secret};
use crate::sites::administration::{restorable_site, restore_site};
use crate::switches::{self, SwitchError};
use crate::webhooks::backup as webhooks;

/// Largest number of instances of one request that wait for the store at a time.
const WRITES: usize = 128;

/// Why a line is refused, or is not written.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The line is no item of a backup.
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    /// The line has a persistent instance or a webhook, and this node has no store.
    #[error(transparent)]
    NoStore(StoreError),
    /// The lines have credentials, the cluster has its own, and the caller has not asked to replace them.
    #[error(
        "the cluster has accounts already, and those of a backup may bring back revoked rights. Leave out the lines of accounts, \
         permissions, signing keys and sites, as `rollcall restore --merge` does, or send withCredentials=true"
    )]
    HasCredentials,
    /// The lines have or name this version of a secret, and the caller has not asked to bring it back.
    #[error(
        "the secret {0} is destroyed in this cluster. Leave out the lines that have or name it, as `rollcall restore --merge` does, \
         or send withCredentials=true"
    )]
    DestroyedSecret(SmolStr),
    /// An instance or a setting is refused.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// A user, a permission or a machine token is refused.
    #[error(transparent)]
    User(#[from] UserError),
    /// A configuration is refused.
    #[error(transparent)]
    Configuration(#[from] Refusal),
    /// A switch is refused.
    #[error(transparent)]
    Switch(#[from] SwitchError),
    /// A webhook, a rule or a proposal is refused.
    #[error(transparent)]
    Api(#[from] ApiError),
}

impl From<RequestError> for RestoreError {
    fn from(error: RequestError) -> Self {
        match error {
            RequestError::Api(error) => error.into(),
            RequestError::Configuration(refusal) => refusal.into(),
            RequestError::Node(error) => error.into(),
            RequestError::InFile(_, error) => (*error).into(),
            RequestError::Unreadable(_) | RequestError::Unwritable(_) => {
                ApiError::new(ErrorCode::Forbidden, error).into()
            }
        }
    }
}

/// What the caller of a restore asks for.
#[derive(Clone, Copy, Debug, Default)]
pub struct RestoreOptions {
    /// Changes nothing.
    pub is_check: bool,
    /// Writes accounts, permissions, signing keys and sites, although the cluster has its own, and secrets that it has destroyed.
    pub with_credentials: bool,
    /// The same, and accounts get their saved times.
    pub keeps_times: bool,
    /// Writes the enabled webhooks as enabled, also in place of present ones.
    pub enables_webhooks: bool,
    /// These are the last lines of a backup of this moment.
    pub finishes: Option<Moment>,
}

/// One restore at a node. Check all lines first, so that a wrong one changes nothing.
pub struct Restore<'a>(pub &'a Application);

impl Restore<'_> {
    /// Reads a line, and checks whether [`Restore::write_part`] may do what it says.
    ///
    /// # Errors
    /// The rule that the line breaks.
    pub fn check(&self, line: &str) -> Result<Known, RestoreError> {
        let (exec, node) = (self.0.executor(), self.0.executor().node());
        let (item, limits) = (Item::from_line(line.as_bytes())?, Limits::for_restore());
        let known = item.known().map_err(NodeError::AboveLimit)?;
        match &known {
            Known::Access(item) => {
                let anew = || item.clone().into_row(exec.now().wall);
                validation::row(&item.row_with_saved_times().unwrap_or_else(anew), limits)?;
            }
            Known::Instance(_, instance) if !instance.has_address() => {}
            Known::Instance(service, instance) => {
                self.0.store().check().map_err(RestoreError::NoStore)?;
                node.persistent.check_saved(service, instance, exec.now())?;
            }
            Known::Webhook(item) => {
                self.0.store().check().map_err(RestoreError::NoStore)?;
                webhooks::restorable(item)?;
            }
            Known::TokenKeys(keys) => check_keys(keys)?,
            Known::Site(item) => restorable_site(self.0, item).map(drop)?,
            Known::Configuration(draft) if artifacts::is_part(draft) => artifacts::check(self.0, draft)?,
            Known::Configuration(draft) => {
                self.0
                    .configurations()
                    .upstream
                    .check_none("a restore of configurations")?;
                draft.clone().check(self.0.configurations().table(), limits)?;
            }
            Known::Baseline(key, baseline, owner) => {
                self.0.store().check().map_err(RestoreError::NoStore)?;
                draft::key(&key.namespace, &key.group, &key.data_id)?;
                check_fingerprints(baseline)?;
                check_owner(owner)?;
            }
            Known::Fallback(key, rule) => {
                self.0.store().check().map_err(RestoreError::NoStore)?;
                check_fallback(key, rule)?;
            }
            Known::Rollout(item) => restorable_rollout(self.0, item).map(drop)?,
            Known::Secret(item) => restorable_secret(self.0, item).map(drop)?,
            Known::Rule(item) => restorable_rule(self.0, item).map(drop)?,
            Known::Proposal(item) => restorable_proposal(self.0, item).map(drop)?,
            Known::Record(RecordKey::Switch(name), Record::Switch(value)) => {
                switches::check(name, value, limits)?
            }
            Known::Override(..) | Known::Record(..) => {}
        }
        Ok(known)
    }

    /// Writes the items of checked lines, which are a part of a backup. Returns what they do.
    ///
    /// # Errors
    /// [`RestoreError::HasCredentials`] or [`RestoreError::DestroyedSecret`], and then nothing has changed. Or the first write that fails: then some items may be
    /// written, and the same ones may come again.
    pub async fn write_part(
        &self,
        mut items: Vec<Known>,
        options: RestoreOptions,
    ) -> Result<RestoreReport, RestoreError> {
        let credentials = CredentialRestore::begin(self.0, &items, options.keeps_times).await?;
        if credentials.needs_consent && !options.with_credentials {
            return Err(RestoreError::HasCredentials);
        }
        let mut report = credentials.report(&items);
        report_destroyed(self.0, &items, &mut report).await?;
        if let Some(secret) = report.destroyed_secrets.first()
            && !(options.with_credentials || options.keeps_times)
        {
            return Err(RestoreError::DestroyedSecret(secret.clone()));
        }
        skip_without_address(&mut items, &mut report);
        if !options.enables_webhooks {
            webhooks::hold(self.0, &mut items, &mut report).await?;
        }
        if options.is_check {
            return Ok(report);
        }
        for instance in &report.skipped_instances {
            warn!(%instance, "a restore leaves out an instance without an address");
        }
        // The first write of an account would generate a key.
        let (keys, items): (Vec<_>, Vec<_>) = items
            .into_iter()
            .partition(|item| matches!(item, Known::TokenKeys(_)));
        for item in keys {
            self.write(item, &credentials, options).await?;
        }
        // The only administrator of a new cluster may be none in the backup. The store takes that only when there is another.
        // And no content must be served without its secrets.
        let (first, rest): (Vec<_>, Vec<_>) = items
            .into_iter()
            .partition(|item| self.is_administrator(item) || matches!(item, Known::Secret(_)));
        // These refer to the versions that their configurations get.
        let (last, rest) = rest.into_iter().partition(|item| match item {
            Known::Configuration(draft) => artifacts::is_manifest(draft),
            _ => matches!(item, Known::Proposal(_) | Known::Rollout(_)),
        });
        for items in [first, rest, last] {
            stream::iter(items.into_iter().map(Ok))
                .try_for_each_concurrent(WRITES, |item| self.write(item, &credentials, options))
                .await?;
        }
        if let Some(moment) = options.finishes {
            report.is_noted = self.note_end(moment).await?;
        }
        Ok(report)
    }

    /// Returns false where no note can be written: without a store, and while a member runs an earlier release.
    async fn note_end(&self, Moment(saved): Moment) -> Result<bool, ApiError> {
        let store = self.0.store();
        if store.check().is_err() {
            return Ok(false);
        }
        match store.execute(restores::Command::Note(saved)).await {
            Ok(_) => Ok(true),
            Err(StoreError::OlderMembers(_)) => Ok(false),
            Err(error) => Err(ApiError::unavailable(error)),
        }
    }

    fn is_administrator(&self, item: &Known) -> bool {
        let Known::Access(item) = item else {
            return false;
        };
        matches!(item.clone().into_row(self.0.executor().now().wall), Row::User(user) if user.can_administer())
    }

    async fn write(
        &self,
        item: Known,
        credentials: &CredentialRestore<'_>,
        options: RestoreOptions,
    ) -> Result<(), RestoreError> {
        let exec = self.0.executor();
        match item {
            Known::Access(item) => credentials.write(&item).await?,
            Known::TokenKeys(keys) => credentials.write_keys(keys).await?,
            Known::Site(item) => restore_site(self.0, &item).await?,
            Known::Instance(service, instance) => {
                persistent_instances::restore(self.0, &service, instance).await?
            }
            Known::Webhook(item) => webhooks::restore(self.0, &item, options.enables_webhooks).await?,
            Known::Configuration(draft) if artifacts::is_part(&draft) => {
                artifacts::restore(self.0, *draft).await?
            }
            Known::Configuration(draft) => {
                self.0
                    .configurations()
                    .writes
                    .publish_within(*draft, Limits::for_restore(), exec)
                    .await?
            }
            Known::Baseline(key, baseline, owner) => {
                let baselines = [(store_key(&table_key(&key)), (baseline, Some(*owner)))].into();
                self.0
                    .configurations()
                    .baselines
                    .write(baselines, Limits::for_restore())
                    .await?
            }
            Known::Fallback(key, rule) => write_fallback(self.0, fallbacks::Command::Set(key, rule)).await?,
            Known::Rollout(item) => restore_rollout(self.0, &item).await?,
            Known::Secret(item) => restore_secret(self.0, &item).await?,
            Known::Rule(item) => put_rule(self.0, restorable_rule(self.0, &item)?).await?,
            Known::Proposal(item) => restore_proposal(self.0, &item).await?,
            Known::Override(service, row, value) => {
                exec.with_node(|node, turn| {
                    let details = node.registry().service(&service).and_then(|it| it.details(&row));
                    let registered = details.as_ref().map(|details| &*details.shown.instance);
                    let value = node.override_forms.present().of(value, registered);
                    node.registry().restore_override(&service, &row, value, turn);
                });
            }
            Known::Record(RecordKey::Switch(name), Record::Switch(value)) => {
                exec.with_node(|node, turn| node.switches.set(&name, value, false, turn))
                    .map_err(NodeError::AboveLimit)?;
            }
            Known::Record(key, record) => {
                exec.with_node(|node, turn| node.records.set_saved(&key, record, turn))?
            }
        }
        Ok(())
    }
}

/// Nobody can call such an instance, and no API takes it.
fn skip_without_address(items: &mut Vec<Known>, report: &mut RestoreReport) {
    items.retain(|item| match item {
        Known::Instance(service, instance) if !instance.has_address() => {
            let name = format_smolstr!("{}:{} of {service}", instance.ip, instance.port);
            report.skipped_instances.insert(name);
            false
        }
        _ => true,
    });
}
