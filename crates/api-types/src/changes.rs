//! Change sets: up to 100 configurations of one namespace that change completely or not at all.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::configurations::{ChangedKey, ConfigurationType, PublishBody, VersionChange};
use crate::{
    ApiError, DEFAULT_NAMESPACE, ErrorDetail, InNamespace, Json, Name, Nothing, Page, Paging, Time, U64,
    default_group, default_namespace,
};

/// Largest number of files in a set.
pub const MAX_FILES: usize = 100;
/// Largest size of the contents in a set of several files, in bytes.
pub const MAX_BYTES: usize = 4 << 20;

crate::endpoints! {
    /// Publishes and removes configurations of one namespace: all of them, or none.
    ///
    /// Needs the rights to read and to write each. A 409 names all files whose version is not their `baseVersion`.
    PublishChange: POST "changes" (PublishChangeQuery, Json<ChangeBody>) -> Json<ChangeResult>;
    /// Lists the changes of a namespace, the newest first. An ordinary publication is a change of one file.
    ListChanges: GET "changes" (ChangesQuery, Nothing) -> Json<ChangesPage>;
    /// Reads a change with its files, their versions and their changed keys.
    GetChange: GET "change" (ChangeQuery, Nothing) -> Json<Change>;
    /// Takes a change back: all its files, or none.
    ///
    /// 409 if a file has changed since. One that has its former state is skipped, so a repeated call succeeds.
    UndoChange: POST "change/undo" (ChangeQuery, Json<UndoBody>) -> Json<Undone>;
    /// Returns one change, or all since a time, with the contents before and afterwards.
    ExportChanges: GET "changes/export" (ExportChangesQuery, Nothing) -> Json<ChangeFile>, reads Linearizable;
    /// Merges a saved change with the configurations of a namespace, and returns the results. Changes nothing.
    PreviewChangeFile: POST "changes/take-over" (InNamespace, Json<ChangeFileBody>) -> Json<ChangeFilePreview>, reads Linearizable;
}

/// The change of one configuration in a set. Attributes that are left out stay as they are.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ChangeItem {
    /// The group.
    #[serde(default = "default_group")]
    pub group: String,
    /// The data id.
    pub name: String,
    /// The version that the author has seen; 0 to create the configuration.
    pub base_version: U64,
    /// The content. Required, except for a removal.
    pub content: Option<String>,
    /// True removes the configuration.
    #[serde(default)]
    pub remove: bool,
    /// The format.
    #[serde(rename = "type")]
    pub kind: Option<ConfigurationType>,
    /// The description.
    pub description: Option<String>,
    /// The application.
    pub application: Option<String>,
    /// The tags for searches.
    #[serde(default, deserialize_with = "crate::short_list::optional")]
    #[cfg_attr(test, schemars(!default))]
    pub tags: Option<Vec<String>>,
}

impl ChangeItem {
    /// Publishes a content, or without one removes the configuration.
    pub fn new(name: &Name, base_version: U64, content: Option<String>) -> Self {
        ChangeItem {
            group: name.group.clone(),
            name: name.name.clone(),
            base_version,
            remove: content.is_none(),
            content,
            ..ChangeItem::default()
        }
    }

    /// Its full name.
    pub fn name_in(&self, namespace: &str) -> Name {
        Name::new(namespace, &self.group, &self.name)
    }

    /// Its publication with this note; `None` for a removal.
    ///
    /// # Errors
    /// It is both, or neither.
    pub fn into_publication(self, note: Option<String>) -> Result<Option<PublishBody>, ApiError> {
        if self.remove == self.content.is_some() {
            return Err(ApiError::invalid(
                "content",
                "a change has either a content, or `remove`",
            ));
        }
        let Some(content) = self.content else {
            return match (self.kind, self.description, self.application, self.tags) {
                (None, None, None, None) => Ok(None),
                _ => Err(ApiError::invalid(
                    "remove",
                    "a removal has no attributes and no plan",
                )),
            };
        };
        Ok(Some(PublishBody {
            content,
            base_version: self.base_version,
            note,
            kind: self.kind,
            description: self.description,
            application: self.application,
            tags: self.tags,
        }))
    }

    /// The files of a request about `name` that has either `items`, or `base_version` and the fields of this item.
    pub(crate) fn or_items(
        self,
        name: &Name,
        base_version: Option<U64>,
        items: Option<Vec<ChangeItem>>,
    ) -> Result<Vec<ChangeItem>, ApiError> {
        let is_named = |item: &ChangeItem| item.group == name.group && item.name == name.name;
        match (items, base_version) {
            (None, Some(base_version)) => Ok(vec![ChangeItem {
                group: name.group.clone(),
                name: name.name.clone(),
                base_version,
                ..self
            }]),
            (None, None) => Err(missing("baseVersion")),
            (Some(items), None) if self == ChangeItem::default() => match items.iter().any(is_named) {
                true => Ok(items),
                false => Err(ApiError::invalid(
                    "name",
                    "the query must name one of the `items`",
                )),
            },
            (Some(_), _) => Err(ApiError::invalid(
                "items",
                "with them, each content, base version and attribute belongs into its item",
            )),
        }
    }
}

/// The refusal of a body about one file that lacks a field.
pub(crate) fn missing(field: &str) -> ApiError {
    ApiError::invalid(field, "it is required without `items`").because(ErrorDetail::Required)
}

/// Where a set is published.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PublishChangeQuery {
    /// The id of the namespace.
    #[serde(default = "default_namespace")]
    pub namespace: String,
    /// True only checks the set, and says what the rules ask for.
    #[serde(default)]
    pub dry_run: bool,
}

/// A set to publish.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ChangeBody {
    /// Why, in at most 1,000 characters.
    pub note: Option<String>,
    /// 1 to 100 files. Several have at most 4 MiB together.
    #[serde(deserialize_with = "crate::short_list::required")]
    pub items: Vec<ChangeItem>,
}

/// A published set, or the result of a dry run.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct ChangeResult {
    /// The id, which is the version of the first item. Each further item has the next version. Null in a dry run.
    pub id: Option<U64>,
    /// In a dry run: true when the set needs a proposal.
    pub review: bool,
    /// In a dry run: true when the set needs a rollout. Beside `review`, the approval starts that.
    pub rollout: bool,
}

/// Which changes to list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ChangesQuery {
    /// The id of the namespace.
    #[serde(default = "default_namespace")]
    pub namespace: String,
    /// Only those with a file of this group.
    pub group: Option<String>,
    /// Only those from this time on.
    pub since: Option<Time>,
    /// Only those before this time.
    pub until: Option<Time>,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// A page of changes.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct ChangesPage {
    /// The changes.
    #[serde(flatten)]
    pub page: Page<Change>,
    /// The time of the oldest change that the cluster has kept; null if there is none.
    pub begins: Option<Time>,
}

impl From<ChangesPage> for Page<Change> {
    fn from(page: ChangesPage) -> Self {
        page.page
    }
}

/// Names a change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ChangeQuery {
    /// Its id, or the version of any of its files.
    pub id: U64,
    /// The id of its namespace. With it, a change of another namespace gets 404.
    pub namespace: Option<String>,
}

/// A change of one or several configurations.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Change {
    /// Its id, which is the version of its first file.
    pub id: U64,
    /// The id of the namespace.
    pub namespace: String,
    /// When it was made.
    pub time: Time,
    /// Who has made or proposed it; null for an anonymous caller.
    pub author: Option<String>,
    /// Who has approved it.
    pub approver: Option<String>,
    /// Why it was made.
    pub note: Option<String>,
    /// The files that the caller may read.
    pub files: Vec<ChangedFile>,
    /// The number of further files: the caller may not read them, or the history has dropped them.
    pub hidden_files: usize,
    /// True when the caller may write all its files.
    pub may_undo: bool,
}

/// What a change has done to one configuration.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ChangedFile {
    /// The group.
    pub group: String,
    /// The data id.
    pub name: String,
    /// What has happened to it.
    pub change: VersionChange,
    /// The version before; 0 for a new one.
    pub base_version: U64,
    /// The version that the change has made.
    pub version: U64,
    /// The paths of the first 20 changed keys.
    pub keys: Vec<String>,
    /// The number of all changed keys; null if the content has no keys, or they are not known.
    pub key_count: Option<usize>,
}

/// A configuration within a namespace.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct FileName {
    /// The group.
    #[serde(default = "default_group")]
    pub group: String,
    /// The data id.
    pub name: String,
}

/// What to take back.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct UndoBody {
    /// The files that stay as they are.
    #[serde(default, deserialize_with = "crate::short_list::required")]
    pub except: Vec<FileName>,
    /// Why, in at most 1,000 characters.
    pub note: Option<String>,
}

/// What an undo has done.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct Undone {
    /// The id of the change that the undo has made; null if all files had their former state.
    pub id: Option<U64>,
    /// The files that it has changed.
    pub files: Vec<Name>,
}

/// Which changes to save. It has either `id` or `since`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ExportChangesQuery {
    /// One change.
    pub id: Option<U64>,
    /// All changes of the namespace from this time on.
    pub since: Option<Time>,
    /// The id of the namespace. For `since`, the default is `public`. With `id`, a change of another namespace gets 404.
    pub namespace: Option<String>,
    /// Only this group.
    pub group: Option<String>,
    /// Only these data ids, in which `*` stands for any characters. Each must match a changed configuration.
    #[serde(default)]
    pub name: Vec<String>,
}

impl ExportChangesQuery {
    /// The namespace that is read. `None` for an `id` without a namespace: the change may then be of any.
    pub fn read_namespace(&self) -> Option<&str> {
        let default = self.id.is_none().then_some(DEFAULT_NAMESPACE);
        self.namespace.as_deref().or(default)
    }
}

/// A saved change. Attributes other than the type, and gray releases, are left out. Secrets stay references.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ChangeFile {
    /// The number of the format: 1.
    pub format: u32,
    /// Where the change was made.
    pub source: ChangeSource,
    /// What its authors have said, the oldest first.
    #[serde(deserialize_with = "crate::short_list::required")]
    pub notes: Vec<String>,
    /// Its configurations.
    #[serde(deserialize_with = "crate::short_list::required")]
    pub items: Vec<SavedItem>,
    /// The SHA-256 of all other values, which shows damage and edits.
    pub checksum: String,
}

/// Where a saved change was made.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ChangeSource {
    /// The name of the cluster.
    pub cluster: String,
    /// The id of the namespace.
    pub namespace: String,
    /// Its name, if it has one.
    pub namespace_name: Option<String>,
}

/// A configuration in a saved change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SavedItem {
    /// The group.
    pub group: String,
    /// The data id.
    pub name: String,
    /// The format.
    #[serde(rename = "type")]
    pub kind: ConfigurationType,
    /// The content before the change; null if it has created the configuration.
    pub before: Option<String>,
    /// The content afterwards; null if it has removed the configuration.
    pub after: Option<String>,
}

/// A saved change to merge.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ChangeFileBody {
    /// The text of the file.
    pub file: String,
    /// Replaces the ends of data ids, such as `-dev.yml=-prod.yml`.
    #[serde(default, deserialize_with = "crate::short_list::required")]
    pub rename: Vec<String>,
}

/// What a saved change would do to a namespace.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct ChangeFilePreview {
    /// Where it was made.
    pub source: ChangeSource,
    /// The notes of its authors as one, in at most 1,000 characters.
    pub note: Option<String>,
    /// Its configurations.
    pub items: Vec<MergedItem>,
}

/// What a saved change would do to one configuration.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct MergedItem {
    /// The item of the file, with its name here.
    pub saved: SavedItem,
    /// The version here; 0 for none.
    pub base_version: U64,
    /// The content here.
    pub present: Option<String>,
    /// The content that it would get; null for a removal. In a conflict, the side of the saved change has won.
    pub content: Option<String>,
    /// True when the configuration stays as it is.
    pub unchanged: bool,
    /// Why a person must decide on `content`.
    pub conflict: Option<TakeOverConflict>,
    /// How `content` changes the keys, the added ones first.
    pub keys: Vec<ChangedKey>,
    /// The paths of those whose new value has a word of the source's names that those of the target lack.
    pub source_specific: Vec<String>,
}

/// Why a saved change of a configuration cannot be taken over as it is.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(tag = "code", rename_all = "camelCase")]
#[allow(missing_docs, reason = "each code describes its arguments")]
pub enum TakeOverConflict {
    /// The target has values of its own at these `places`, which are key paths or lines.
    OwnValues { places: Vec<String> },
    /// These `lines` of the content have a new reference to a secret, whose number belongs to the source.
    Secret { lines: Vec<usize> },
    /// The merge gives these `keys` values that nobody has meant. Without any, its content cannot be read.
    Unexpected { keys: Vec<String> },
    /// The source has created the configuration, and the target has another content.
    Exists,
    /// The source has changed the configuration, and the target lacks it.
    Missing,
    /// The source has removed the configuration, and the target has it.
    Removed,
}
