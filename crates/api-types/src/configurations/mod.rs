//! Configurations, their versions and their listeners.

mod baselines;
mod compare;
mod configuration;
mod findings;
mod history;
mod keys;
mod list;
mod listeners;
mod merge;
mod transfer;
mod writes;

pub use self::baselines::{
    AppliedFolder, AppliedFolders, Baseline, BaselineOwner, BaselinesBody, BaselinesQuery, MAX_BASELINES,
    NamedBaseline,
};
pub use self::compare::{
    CompareQuery, ComparedBy, ComparedSide, Comparison, ComparisonResult, Difference, DifferenceLabel,
    TakeOverBody, TakeOverResult,
};
pub use self::configuration::{
    Configuration, ConfigurationAttributes, ConfigurationQuery, ConfigurationType, ConfigurationVersion,
    GrayRelease, GrayReleaseQuery, GrayReleaseWithContent, Revision, VersionChange, VersionsQuery,
};
pub use self::findings::{ContentFinding, ContentWarning, CutOffListeners, PlaceFault, SyntaxToken};
pub use self::history::{
    HistoryEntry, HistoryEntryQuery, HistoryEntryWithContent, UndoEffect, UndoneLastChange,
};
pub use self::keys::{
    ChangedKey, ChangedKeys, ChangedKeysBody, KeyChangeCause, KeyHistoryQuery, KeyObstacle, KeyVersion,
    OverriddenKey,
};
pub use self::list::{
    ConfigurationFilters, ConfigurationSummary, ConfigurationsPage, ConfigurationsQuery, MatchingLine,
};
pub use self::listeners::{
    ConfigurationListener, ListenerCounts, ListenerProtocol, ListenerState, ListenersPage, ListenersQuery,
};
pub use self::merge::{MergeBody, MergeChoice, MergeConflict, MergeResult};
pub use self::transfer::{
    CloneBody, ClonedName, ExportQuery, ImportQuery, TransferOutcome, TransferPolicy, TransferReport,
    TransferredItem, UnpackedConfiguration, UnpackedFile,
};
pub use self::writes::{
    ALLOW_RISKS, AUTHOR, CheckBody, CheckResult, FoundRisk, GrayBody, PromoteBody, PublishBody, Published,
    RemoveQuery, RestoreBody, SyntaxMistake, WithdrawQuery,
};
use crate::{Conditional, InNamespace, Json, Name, NoQuery, Nothing, Page, Zip};

crate::endpoints! {
    /// Lists configurations, or searches their contents.
    ///
    /// Without `sort`, the order is that of namespace, group and name. Removed ones come in the order of their removal,
    /// the newest first.
    ListConfigurations: GET "configurations" (ConfigurationsQuery, Nothing) -> Json<ConfigurationsPage>;
    /// Lists the groups, applications and tags that the configurations of a namespace have.
    GetConfigurationFilters: GET "configurations/filters" (InNamespace, Nothing) -> Json<ConfigurationFilters>;
    /// Reads a configuration, or one of its versions.
    GetConfiguration: GET "configuration" (ConfigurationQuery, Nothing) -> Json<Configuration>;
    /// Creates or changes a configuration.
    ///
    /// Responds with 409 and `currentVersion` unless `baseVersion` is the present version.
    PublishConfiguration: PUT "configuration" (Name, Json<PublishBody>) -> Json<Published>;
    /// Removes a configuration with its gray releases. Its versions stay in the history.
    RemoveConfiguration: DELETE "configuration" (RemoveQuery, Nothing) -> Nothing;
    /// Lists the versions of a configuration, the newest first, also of a removed one.
    ListConfigurationVersions: GET "configuration/versions" (VersionsQuery, Nothing) -> Json<Page<ConfigurationVersion>>;
    /// Lists the entries of the history of a configuration, the newest first.
    ///
    /// Unlike the versions, they include the changes of gray releases.
    ListHistoryEntries: GET "configuration/entries" (VersionsQuery, Nothing) -> Json<Page<HistoryEntry>>;
    /// Reads an entry of the history with its content.
    GetHistoryEntry: GET "configuration/entry" (HistoryEntryQuery, Nothing) -> Json<HistoryEntryWithContent>;
    /// Lists the kept versions that have changed a key, the newest first.
    ListKeyVersions: GET "configuration/key-history" (KeyHistoryQuery, Nothing) -> Json<Page<KeyVersion>>;
    /// Says which keys an edit changes. Changes nothing.
    ///
    /// Unlike a comparison, it follows the items of a list in YAML, JSON and properties when they shift.
    PreviewChangedKeys: POST "configuration/changed-keys" (Name, Json<ChangedKeysBody>) -> Json<ChangedKeys>, reads Local;
    /// Publishes a former version anew, with its attributes.
    ///
    /// This rolls back a change, or brings back a removed configuration. It never removes one.
    RestoreConfiguration: POST "configuration/restore" (Name, Json<RestoreBody>) -> Json<Published>;
    /// Takes back the last change of a configuration or of one of its gray releases, even an undo.
    ///
    /// It needs no base version, so do not repeat it after a failure: a second call takes back the first. 404 if the history lacks
    /// the last change.
    UndoLastChange: POST "configuration/undo" (Name, Nothing) -> Json<UndoneLastChange>;
    /// Lists the clients that listen to a configuration, at all members, and whether each has fetched it.
    ListConfigurationListeners: GET "configuration/listeners" (ListenersQuery, Nothing) -> Json<ListenersPage>;
    /// Checks the syntax of a content. Changes nothing.
    CheckConfiguration: POST "configuration/check" (Name, Json<CheckBody>) -> Json<CheckResult>, reads Local;
    /// Brings chosen keys of another content into a content, and returns the result. Changes nothing.
    ///
    /// All other keys, the comments and the layout stay.
    PreviewTakeOver: POST "configuration/take-over" (Name, Json<TakeOverBody>) -> Json<TakeOverResult>, reads Local;
    /// Merges two edits of a content, and returns the result or the conflicts. Changes nothing.
    ///
    /// YAML, JSON and properties are merged by keys, and other contents by lines. After conflicts, call it again with `choices`.
    PreviewMerge: POST "configuration/merge" (Name, Json<MergeBody>) -> Json<MergeResult>, reads Local;
    /// Reads a gray release with its content.
    GetGrayRelease: GET "configuration/gray" (GrayReleaseQuery, Nothing) -> Json<GrayReleaseWithContent>;
    /// Starts or changes a gray release: another content for some IP addresses, or for the clients with a tag.
    PublishGrayRelease: PUT "configuration/gray" (GrayReleaseQuery, Json<GrayBody>) -> Json<Published>;
    /// Withdraws a gray release. Its clients get the formal release again.
    WithdrawGrayRelease: DELETE "configuration/gray" (WithdrawQuery, Nothing) -> Nothing;
    /// Makes a gray release the formal release, and ends it.
    PromoteGrayRelease: POST "configuration/gray/promote" (GrayReleaseQuery, Json<PromoteBody>) -> Json<Published>;
    /// Compares the contents in two namespaces, or those of two configurations.
    ///
    /// Lists only what differs, and only names that the caller may read on both sides.
    CompareConfigurations: GET "compare" (CompareQuery, Nothing) -> Json<Page<Comparison>>;
    /// Exports configurations of a namespace as a zip file, in the form of Nacos. It also has their tags, which Nacos 2 ignores.
    ExportConfigurations: GET "configurations/export" (ExportQuery, Nothing) -> Zip;
    /// Imports a zip file into a namespace.
    ImportConfigurations: POST "configurations/import" (Conditional<ImportQuery>, Zip) -> Json<TransferReport>;
    /// Says that all configurations of a former server are here, or that there are none.
    ///
    /// From then on, clients hear that the others do not exist.
    DeclareConfigurationsComplete: POST "configurations/complete" (NoQuery, Nothing) -> Nothing;
    /// Returns the configurations in a zip file, so that they can be proposed. Changes nothing.
    ///
    /// At most 100, whose contents together have at most `message_limit` bytes.
    UnpackConfigurations: POST "configurations/unpack" (InNamespace, Zip) -> Json<UnpackedFile>, reads Local;
    /// Copies configurations into a namespace.
    CloneConfigurations: POST "configurations/clone" (Conditional<ImportQuery>, Json<CloneBody>) -> Json<TransferReport>;
    /// Lists what `rollcall config apply` remembers of the configurations of a namespace, in descending order of group and name.
    ListBaselines: GET "configurations/baselines" (BaselinesQuery, Nothing) -> Json<Page<NamedBaseline>>, reads Linearizable;
    /// Reads the baseline of one configuration. It has no fingerprints unless `rollcall config apply` manages that.
    GetBaseline: GET "configuration/baseline" (Name, Nothing) -> Json<Baseline>;
    /// Sets baselines, all or none. Needs the right to write their configurations, and changes none of these.
    ///
    /// 409 if one has a lower revision than its source has stored.
    SetBaselines: PUT "configurations/baselines" (InNamespace, Json<BaselinesBody>) -> Nothing;
    /// Says which folders `rollcall config apply` has applied to which namespaces.
    GetAppliedFolders: GET "configurations/folders" (NoQuery, Nothing) -> Json<AppliedFolders>, reads Linearizable;
}
