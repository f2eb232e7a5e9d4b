//! Changes a configuration only if it still has the version that its author has seen, and keeps a note in the history.

use rollcall_api_types::configurations::{
    GrayBody, GrayReleaseQuery, PromoteBody, PublishBody, Published, RemoveQuery, RestoreBody,
    UndoneLastChange, WithdrawQuery,
};
use rollcall_api_types::{ApiError, ErrorDetail, ItemKind, Name, U64};
use rollcall_configs::draft::{self, Draft, is_encrypted, store_key, table_key};
use rollcall_configs::refusal::Refusal;
use rollcall_configs::table::Releases;
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{Action, Attributes, Edit, Outcome, Release, ReleaseKey};
use rollcall_core::{ConfigurationKey, Limit};
use rollcall_runtime::executor::Executor;
use smol_str::SmolStr;

use crate::configs::Configurations;
use crate::configs::api_values::{author_of, gray_of, key_of, kind_of, leading, not_found};
use crate::configs::request_error::RequestError;
use crate::configs::writing::submit::{CheckedEdit, Grouping};
use crate::request::names::configuration_name;
use crate::request::sender::Sender;
use crate::request::value_errors;

/// Longest note, in characters.
const NOTE: usize = 1_000;

/// A release with the version that an author has seen, and the field of the request that says so.
type Base = (ReleaseKey, U64, &'static str);

fn base(which: ReleaseKey, version: U64) -> Base {
    (which, version, "baseVersion")
}

/// The changes of one caller, whose right to write was checked at admission.
///
/// Each method fails with a conflict when a base version is not the present one. After an error of the store, and when its
/// future is dropped, the change may still be made, but only on the same condition.
#[derive(Clone, Copy)]
pub struct Editor<'a> {
    /// The node.
    pub exec: &'a Executor,
    /// All configurations.
    pub configurations: &'a Configurations,
    /// The author.
    pub sender: &'a Sender,
}

impl Editor<'_> {
    /// Creates or changes a configuration.
    ///
    /// # Errors
    /// A broken rule, a conflict, or an error of the store. So for all methods here.
    pub async fn publish(self, name: &Name, body: PublishBody) -> Result<Published, RequestError> {
        let bases = [base(ReleaseKey::Formal, body.base_version)];
        let edit = self.prepare(name, body).await?;
        self.submit(edit, &bases, &author_of(self.sender)).await
    }

    /// Checks a publication, and returns it without making it.
    pub(crate) async fn prepare(self, name: &Name, body: PublishBody) -> Result<CheckedEdit, RequestError> {
        let (key, bases) = (key_of(name)?, [base(ReleaseKey::Formal, body.base_version)]);
        let note = note(body.note)?;
        let releases = self.releases(&key, &bases).await?;
        check_bases(&key, &releases, &bases)?;
        let present = releases.formal();
        let former = present
            .map(|present| present.attributes.clone())
            .unwrap_or_default();
        // Only a reader may learn that a content is the present one.
        let readable = present.filter(|_| self.sender.scope.shows(&key));
        if is_encrypted(key.data_id(), &former)
            && !self.has_text(readable.map(|one| &**one), &body.content).await?
        {
            return Err(encrypted(&key).into());
        }
        let kind = former
            .kind
            .clone()
            .unwrap_or_else(|| draft::kind_of(key.data_id()).into());
        let attributes = Attributes {
            kind: body.kind.map(|kind| kind_of(kind).into()),
            description: body.description.map(SmolStr::from).or(former.description),
            app: body.application.map(SmolStr::from).or(former.app),
            tags: body
                .tags
                .map(|tags| joined("tags", &tags))
                .transpose()?
                .or(former.tags),
            ..former
        };
        let mut draft = self.checked(self.draft(&key, body.content, attributes)).await?;
        draft.attributes.kind.get_or_insert(kind);
        let publication = draft.check(&self.configurations.table, self.exec.node().limits())?;
        let action = Action::Publish(Box::new(publication));
        self.edit(action, &bases, note, &author_of(self.sender)).await
    }

    /// Publishes a former version anew.
    ///
    /// # Errors
    /// Also when the history does not have this version of this configuration.
    pub async fn restore(self, name: &Name, body: RestoreBody) -> Result<Published, RequestError> {
        let (key, bases) = (key_of(name)?, [base(ReleaseKey::Formal, body.base_version)]);
        let note = note(body.note)?;
        let (release, text) = self.configurations.history.version(&key, body.version).await?;
        check_bases(&key, &self.releases(&key, &bases).await?, &bases)?;
        let mut attributes = release.attributes;
        // The store would keep the present ones in their place.
        attributes.app.get_or_insert_default();
        attributes.tags.get_or_insert_default();
        let mut draft = self.draft(&key, text, attributes);
        draft.author.standing.reverts = true;
        let draft = match self.checked(draft).await {
            // The reason may quote the content.
            Err(RequestError::Configuration(Refusal::Syntax { .. })) if !self.sender.scope.shows(&key) => {
                return Err(ApiError::invalid("version", "its content is not what its type says").into());
            }
            checked => checked?,
        };
        self.write_draft(&key, draft, &bases, note).await
    }

    /// Takes back the last change, whatever version that has made.
    ///
    /// # Errors
    /// Also when the history lacks that change.
    pub async fn undo_last(self, name: &Name) -> Result<UndoneLastChange, RequestError> {
        let (key, writes) = (key_of(name)?, &self.configurations.writes);
        let Some(effect) = writes.undo(&key, author_of(self.sender), self.exec).await? else {
            let name = configuration_name(&key);
            let message = format!("{name} has no history of its last change, so nothing can be undone");
            return Err(ApiError::not_found(message).into());
        };
        Ok(UndoneLastChange {
            effect: self.sender.scope.shows(&key).then_some(effect),
        })
    }

    /// Removes a configuration with its gray releases.
    ///
    /// # Errors
    /// Also when there is none.
    pub async fn remove(self, query: RemoveQuery) -> Result<(), RequestError> {
        let base = base(ReleaseKey::Formal, query.base_version);
        self.remove_release(&key_of(&query.name)?, base, query.note).await
    }

    /// Checks the removal of a configuration, and returns it without making it.
    pub(crate) async fn prepare_removal(
        self,
        name: &Name,
        version: U64,
        said: Option<String>,
    ) -> Result<CheckedEdit, RequestError> {
        let (key, bases) = (key_of(name)?, [base(ReleaseKey::Formal, version)]);
        let releases = self.releases(&key, &bases).await?;
        check_bases(&key, &releases, &bases)?;
        leading(&releases).ok_or_else(|| not_found(&key, &ReleaseKey::Formal))?;
        let action = Action::Remove(store_key(&key), ReleaseKey::Formal);
        self.edit(action, &bases, note(said)?, &author_of(self.sender))
            .await
    }

    /// Starts or changes a gray release.
    ///
    /// # Errors
    /// Also for an encrypted configuration.
    pub async fn publish_gray(
        self,
        query: &GrayReleaseQuery,
        body: GrayBody,
    ) -> Result<Published, RequestError> {
        let (key, note) = (key_of(&query.name)?, note(body.note)?);
        let bases = [base(gray_of(query.tag.as_deref())?, body.base_version)];
        if query.tag.is_some() != body.ips.is_empty() {
            let rule = "a gray release has either at least one IP address, or a `tag`";
            return Err(ApiError::invalid("ips", rule)
                .because(ErrorDetail::GrayAudience)
                .into());
        }
        let releases = self.releases(&key, &bases).await?;
        check_bases(&key, &releases, &bases)?;
        let formal = releases.formal().map(|formal| formal.attributes.clone());
        if is_encrypted(key.data_id(), &formal.unwrap_or_default()) {
            return Err(encrypted(&key).into());
        }
        let draft = Draft {
            addresses: Some(joined("ips", &body.ips)?),
            tag: query.tag.as_deref().map(SmolStr::new),
            ..self.draft(&key, body.content, Attributes::default())
        };
        let mut draft = self.checked(draft).await?;
        draft.attributes.kind = None; // A gray release has the type of its configuration.
        self.write_draft(&key, draft, &bases, note).await
    }

    /// Ends a gray release.
    ///
    /// # Errors
    /// Also when there is none.
    pub async fn withdraw(self, query: WithdrawQuery) -> Result<(), RequestError> {
        let base = base(gray_of(query.release.tag.as_deref())?, query.base_version);
        self.remove_release(&key_of(&query.release.name)?, base, query.note)
            .await
    }

    /// Makes a gray release the formal release.
    ///
    /// # Errors
    /// Also when there is none.
    pub async fn promote(
        self,
        query: &GrayReleaseQuery,
        body: PromoteBody,
    ) -> Result<Published, RequestError> {
        let (key, which, note) = (
            key_of(&query.name)?,
            gray_of(query.tag.as_deref())?,
            note(body.note)?,
        );
        let bases = [
            (which.clone(), body.gray_version, "grayVersion"),
            base(ReleaseKey::Formal, body.base_version),
        ];
        if self.releases(&key, &bases).await?.get(&which).is_none() {
            return Err(not_found(&key, &which).into());
        }
        let (action, writer) = (Action::Promote(store_key(&key), which), author_of(self.sender));
        let edit = self.edit(action, &bases, note, &writer).await?;
        self.submit(edit, &bases, &writer).await
    }

    async fn remove_release(
        self,
        key: &ConfigurationKey,
        base: Base,
        said: Option<String>,
    ) -> Result<(), RequestError> {
        let (which, bases, note) = (base.0.clone(), [base], note(said)?);
        let releases = self.releases(key, &bases).await?;
        let takes_gray_along = which == ReleaseKey::Formal && releases.gray().next().is_some();
        let is_missing = which == ReleaseKey::Formal && self.configurations.copies.is_missing(key);
        if releases.get(&which).is_none() && !takes_gray_along && !is_missing {
            return Err(not_found(key, &which).into());
        }
        let (action, writer) = (Action::Remove(store_key(key), which), author_of(self.sender));
        let edit = self.edit(action, &bases, note, &writer).await?;
        self.submit(edit, &bases, &writer).await.map(drop)
    }

    /// The extension of a new configuration names its type, so that its first content is checked too.
    pub(crate) fn draft(self, key: &ConfigurationKey, text: String, mut attributes: Attributes) -> Draft {
        if self.configurations.table.releases(key).formal().is_none() {
            attributes
                .kind
                .get_or_insert_with(|| draft::kind_of(key.data_id()).into());
        }
        Draft::formal(key, text, attributes, author_of(self.sender))
    }

    async fn checked(self, draft: Draft) -> Result<Draft, RequestError> {
        self.exec
            .node()
            .limits()
            .check(Limit::Message, draft.text.len())?;
        Ok(self.configurations.writes.contents.check_syntax(draft).await?)
    }

    async fn has_text(self, release: Option<&Release>, text: &str) -> Result<bool, RequestError> {
        match release {
            Some(release) => Ok(self.configurations.texts.text(release.version).await? == text.as_bytes()),
            None => Ok(false),
        }
    }

    /// The releases of a configuration. The author may have read at a member that is ahead of this one.
    async fn releases(self, key: &ConfigurationKey, bases: &[Base]) -> Result<Releases, RequestError> {
        let table = &self.configurations.table;
        if check_bases(key, &table.releases(key), bases).is_err() {
            self.configurations.store.catch_up().await?;
        }
        Ok(table.releases(key))
    }

    async fn write_draft(
        self,
        key: &ConfigurationKey,
        draft: Draft,
        bases: &[Base],
        note: Option<SmolStr>,
    ) -> Result<Published, RequestError> {
        let writer = draft.author.clone();
        let draft = self.configurations.writes.with_kind(key, draft);
        let publication = draft.check(&self.configurations.table, self.exec.node().limits())?;
        let edit = self
            .edit(Action::Publish(Box::new(publication)), bases, note, &writer)
            .await?;
        self.submit(edit, bases, &writer).await
    }

    async fn edit(
        self,
        action: Action,
        bases: &[Base],
        note: Option<SmolStr>,
        writer: &Writer,
    ) -> Result<CheckedEdit, RequestError> {
        let edit = Edit {
            action,
            base: bases
                .iter()
                .map(|(which, version, _)| (which.clone(), version.0))
                .collect(),
            note,
            origin: self.configurations.history.authorship(writer, self.exec),
        };
        Ok(self
            .configurations
            .writes
            .checked(edit, writer, self.exec)
            .await?)
    }

    /// Returns the version that is published, or 0 after a removal. A conflict names the field of its base.
    async fn submit(
        self,
        edit: CheckedEdit,
        bases: &[Base],
        writer: &Writer,
    ) -> Result<Published, RequestError> {
        let (writes, key) = (&self.configurations.writes, table_key(edit.action.key()));
        let version = match writes
            .submit(vec![edit], Grouping::Set, writer, self.exec)
            .await?
        {
            Outcome::Published { version } => U64(version),
            Outcome::Missing => return Err(not_found(&key, &ReleaseKey::Formal).into()),
            Outcome::Refused => {
                check_bases(&key, &writes.table.releases(&key), bases)?;
                // Only the version 0 can come back: somebody has created the release, and removed it again.
                return Err(conflict(&key, None, "baseVersion").into());
            }
            _ => U64(0),
        };
        Ok(Published { version })
    }
}

fn check_bases(key: &ConfigurationKey, releases: &Releases, bases: &[Base]) -> Result<(), ApiError> {
    for (which, version, field) in bases {
        let present = releases.get(which).map(|present| &**present);
        if present.map_or(0, |present| present.version) != version.0 {
            return Err(conflict(key, present, field));
        }
    }
    Ok(())
}

fn conflict(key: &ConfigurationKey, present: Option<&Release>, field: &str) -> ApiError {
    let version = present.map_or(0, |present| present.version);
    let name = configuration_name(key).to_string();
    let (state, detail) = match present {
        None => (
            "was removed, or never existed",
            ItemKind::Configuration.missing(&name),
        ),
        Some(present) if present.audience.is_some() => {
            ("has another gray release", ErrorDetail::HasGrayRelease)
        }
        Some(_) => (
            "has been published meanwhile",
            ErrorDetail::PublishedMeanwhile { name: name.clone() },
        ),
    };
    let message = format!("{name} {state}: {field} must be {version}");
    ApiError {
        current_version: Some(U64(version)),
        ..ApiError::conflict(message).because(detail).at(field)
    }
}

fn encrypted(key: &ConfigurationKey) -> ApiError {
    let rule = format!(
        "{} is encrypted, so only a client with the key can publish a content",
        configuration_name(key)
    );
    ApiError::invalid("content", rule).because(ErrorDetail::Encrypted)
}

fn note(said: Option<String>) -> Result<Option<SmolStr>, ApiError> {
    remark("note", said)
}

/// What somebody says about a change in this field, unless it is blank.
pub(crate) fn remark(field: &str, said: Option<String>) -> Result<Option<SmolStr>, ApiError> {
    match said.filter(|note| !note.trim().is_empty()) {
        Some(note) if note.chars().nth(NOTE).is_some() => Err(value_errors::too_long(field, NOTE)),
        note => Ok(note.map(SmolStr::from)),
    }
}

/// The items with commas between them, as the store has lists.
fn joined(field: &str, items: &[String]) -> Result<SmolStr, ApiError> {
    match items
        .iter()
        .any(|item| item.trim().is_empty() || item.contains(','))
    {
        true => Err(
            ApiError::invalid(field, "an item must not be blank, nor have a comma")
                .because(ErrorDetail::ListItem),
        ),
        false => Ok(items.join(",").into()),
    }
}
