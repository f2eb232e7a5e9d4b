//! Export, import and copies for the native API, with an outcome for each configuration.

use std::collections::BTreeSet;

use bytes::Bytes;
use md5::{Digest, Md5};
use rollcall_api_types::configurations::{
    CloneBody, ConfigurationsQuery, ContentWarning, ExportQuery, ImportQuery, TransferOutcome,
    TransferPolicy, TransferReport, TransferredItem,
};
use rollcall_api_types::{ApiError, Conditional, ErrorCode, ErrorDetail, Etag};
use rollcall_configs::draft;
use rollcall_consensus::parts::configurations::{Condition, ReleaseKey};
use rollcall_core::{Limit, NameRange};
use rollcall_formats::zip_entries::ZipFault;
use rollcall_transfer::import::Item;
use rollcall_transfer::import::archive::{Fault, Unknown};
use rollcall_transfer::import::protocol::{ImportKind, Options, Outcome, Policy};

use crate::application::Application;
use crate::audit::Changed;
use crate::configs::api_values::{author_of, key_of, namespace_id, not_found};
use crate::configs::reading::filter::Filter;
use crate::configs::request_error::{RequestError, check_readable};
use crate::configs::transfer::export::Chosen;
use crate::configs::transfer::import::{Import, ImportFailure};
use crate::configs::writing::delivery_warnings;
use crate::request::conditions;
use crate::request::sender::Sender;

/// The releases that an export has.
///
/// # Errors
/// A wrong name, or an item that does not exist or that `sender` may not read.
pub async fn exported(
    app: &Application,
    sender: &Sender,
    query: &ExportQuery,
) -> Result<Chosen, RequestError> {
    let (namespace, table) = (
        namespace_id(&query.namespace)?.to_owned(),
        app.configurations().table.clone(),
    );
    let listed = ConfigurationsQuery {
        group: query.group.clone(),
        text: query.text.clone(),
        kind: query.kind,
        application: query.application.clone(),
        tag: query.tag.clone(),
        ..ConfigurationsQuery::default()
    };
    let (filter, mut named) = (Filter::new(&listed, sender)?, BTreeSet::new());
    for item in &query.item {
        let parts = item.split_once('/');
        let (group, data_id) = parts.ok_or_else(|| ApiError::invalid("item", "want `group/name`"))?;
        let key = draft::key(&namespace, group, data_id)?;
        check_readable(sender, &key)?;
        if table.releases(&key).formal().is_none() {
            return Err(not_found(&key, &ReleaseKey::Formal).at("item").into());
        }
        named.insert(key);
    }
    let scan = move |_: &_| {
        let range = NameRange {
            namespace: Some(namespace.as_str()),
            ..filter.range()
        };
        let found = table.find_page(range, 0..usize::MAX, |key, release| {
            (named.is_empty() || named.contains(key))
                && filter.sender.scope.shows(key)
                && filter.picks(key, release, false)
        });
        found.items
    };
    Ok(app.scans().run(scan).await)
}

/// Brings configurations into a namespace.
pub struct Transfer<'a> {
    import: Import<'a>,
    app: &'a Application,
    query: &'a ImportQuery,
    if_match: Option<&'a Etag>,
}

impl<'a> Transfer<'a> {
    /// A transfer by `sender`. `note` takes the changes for the audit log.
    pub fn new(
        app: &'a Application,
        sender: &'a Sender,
        query: &'a Conditional<ImportQuery>,
        note: &'a (dyn Fn(Vec<Changed>) + Sync),
    ) -> Self {
        let (query, if_match) = (&query.target, query.if_match.as_ref());
        let options = Options {
            policy: match query.policy {
                TransferPolicy::Skip => Policy::Skip,
                TransferPolicy::Overwrite => Policy::Overwrite,
            },
            origin: Some(ImportKind::Server), // With this one, an equal configuration is left alone, whoever has published it.
            check: query.dry_run,
        };
        let import = Import {
            exec: app.executor(),
            configurations: app.configurations(),
            sender,
            author: author_of(sender),
            options,
            note,
        };
        Transfer {
            import,
            app,
            query,
            if_match,
        }
    }

    /// Imports a zip file.
    ///
    /// # Errors
    /// The file cannot be read, or the namespace does not exist. After an error of the store some configurations may be
    /// written, and the same request may come again.
    pub async fn import(&self, file: Bytes) -> Result<TransferReport, RequestError> {
        let to = namespace_id(&self.query.namespace)?;
        let (items, unknown, _alone) = self.import.read_zip(Some(file), to, self.app.scans()).await?;
        Ok(TransferReport {
            unrecognized: unknown.iter().map(unrecognized).collect(),
            ..self.write(items).await?
        })
    }

    /// Copies configurations with their attributes.
    ///
    /// # Errors
    /// An original does not exist or may not be read, or two copies have one name; then nothing is written. Also as
    /// [`Transfer::import`].
    pub async fn copy(&self, body: CloneBody) -> Result<TransferReport, RequestError> {
        let (import, to) = (&self.import, namespace_id(&self.query.namespace)?);
        import.check_namespace(to)?;
        import
            .exec
            .node()
            .limits()
            .check(Limit::Batch, body.items.len())?;
        if body.items.is_empty() {
            return Err(ApiError::invalid("items", "want at least one configuration")
                .because(ErrorDetail::Required)
                .into());
        }
        let _alone = import.configurations.transfers.may_transfer().await;
        import.configurations.store.catch_up().await?;
        let (mut items, mut names, mut room) = (Vec::new(), BTreeSet::new(), import.largest());
        for copied in body.items {
            let key = key_of(&copied.from)?;
            check_readable(import.sender, &key)?;
            let copy = import
                .copy_of(&key, to, copied.group, copied.name, &mut room)
                .await?;
            let copy = copy.ok_or_else(|| not_found(&key, &ReleaseKey::Formal))?;
            if !names.insert((copy.group.clone(), copy.data_id.clone())) {
                let name = format!("{}/{}", copy.group, copy.data_id);
                let error = ApiError::invalid("items", format_args!("two copies are named {name}"));
                return Err(error.because(ErrorDetail::SameCopyName { name }).into());
            }
            items.push(copy);
        }
        self.write(items).await
    }

    async fn warnings(&self, item: &Item) -> Vec<ContentWarning> {
        let Ok(key) = draft::key(&item.namespace, &item.group, &item.data_id) else {
            return Vec::new();
        };
        let content = item.content.as_bytes();
        let of_reference = self
            .import
            .configurations
            .writes
            .contents
            .reference_warning(&key, content);
        let mut all = Vec::from_iter(of_reference.map(|((line, _), detail)| ContentWarning {
            line: Some(line),
            detail,
        }));
        all.extend(delivery_warnings::of(self.app, self.import.sender, &key, content).await);
        all
    }

    /// The etag of the items and of what they would replace, and for each item the condition on which that is still there.
    async fn present_state(&self, items: &[Item]) -> Result<(Etag, Vec<Condition>), RequestError> {
        let Import {
            configurations,
            sender,
            ..
        } = self.import;
        configurations.store.catch_up().await?;
        let overwrites = self.query.policy == TransferPolicy::Overwrite;
        let (mut etags, mut conditions) = (Vec::new(), Vec::new());
        for item in items {
            let key = draft::key(&item.namespace, &item.group, &item.data_id).ok();
            let writable = key.filter(|key| sender.check(key).is_ok());
            let present = writable.and_then(|key| configurations.table().releases(&key).formal().cloned());
            // What is skipped may change freely.
            let replaced = present
                .as_ref()
                .map(|present| overwrites.then_some(present.version));
            let md5 = Md5::digest(item.content.as_bytes());
            etags.push(Etag::of(&(
                &item.group,
                &item.data_id,
                md5.to_vec(),
                &item.attributes,
                replaced,
            )));
            conditions.push(match present {
                Some(present) if overwrites => Condition::Md5(present.md5_text()),
                _ => Condition::Absent,
            });
        }
        Ok((Etag::of(&etags), conditions))
    }

    async fn write(&self, items: Vec<Item>) -> Result<TransferReport, RequestError> {
        let (mut etag, mut conditions) = (None, Vec::new());
        if self.query.dry_run || self.if_match.is_some() {
            let (present, unchanged) = self.present_state(&items).await?;
            if let Some(expected) = self.if_match {
                conditions::check("a configuration of the dry run", expected, Some(present.clone()))?;
                conditions = unchanged;
            }
            etag = self.query.dry_run.then_some(present);
        }
        let mut names = Vec::new();
        for item in &items {
            names.push((
                item.group.clone(),
                item.data_id.clone(),
                self.warnings(item).await,
            ));
        }
        let outcomes = names
            .into_iter()
            .zip(self.import.publish_items(items, conditions).await?);
        let items = outcomes.map(|((group, name, mut warnings), result)| {
            if !matches!(result.outcome, Outcome::Created | Outcome::Replaced) {
                warnings.clear();
            }
            let texts = Vec::from_iter(warnings.iter().map(ToString::to_string));
            let warning = (!texts.is_empty()).then(|| texts.join("; "));
            let (outcome, reason) = match result.outcome {
                Outcome::Created => (TransferOutcome::Created, warning),
                Outcome::Replaced => (TransferOutcome::Overwritten, warning),
                Outcome::Equal | Outcome::ImportedBefore => (TransferOutcome::Unchanged, None),
                Outcome::Exists | Outcome::ChangedHere | Outcome::NotTried => {
                    (TransferOutcome::Skipped, None)
                }
                Outcome::Refused(rule) => (TransferOutcome::Refused, Some(rule)),
            };
            TransferredItem {
                group,
                name,
                outcome,
                reason,
                detail: result.detail,
                warnings,
            }
        });
        Ok(TransferReport {
            dry_run: self.query.dry_run,
            items: items.collect(),
            unrecognized: Vec::new(),
            etag,
        })
    }
}

/// An entry of a zip file that is no configuration, with the reason.
pub(super) fn unrecognized(entry: &Unknown) -> String {
    match entry {
        Unknown::NoGroup(path) => format!("the path is not `group/name`: {path}"),
        other => other.to_string(),
    }
}

impl From<ImportFailure> for RequestError {
    fn from(error: ImportFailure) -> Self {
        match error {
            ImportFailure::Configuration(refusal) => refusal.into(),
            ImportFailure::Node(error) => error.into(),
            ImportFailure::NoNamespace => ApiError::not_found(error).at("namespace").into(),
            ImportFailure::AllForbidden(_) => ApiError::new(ErrorCode::Forbidden, error).into(),
            ImportFailure::Empty => ApiError::new(ErrorCode::Invalid, error)
                .because(ErrorDetail::EmptyZip)
                .into(),
            ImportFailure::Archive(Fault::Zip(ZipFault::NoZip)) => ApiError::new(ErrorCode::Invalid, error)
                .because(ErrorDetail::NoZip)
                .into(),
            ImportFailure::Archive(_) | ImportFailure::AllRefused(_) | ImportFailure::NoId(_) => {
                ApiError::new(ErrorCode::Invalid, error).into()
            }
        }
    }
}
