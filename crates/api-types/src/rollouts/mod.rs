//! Rollouts: a new content reaches the listeners of a configuration in steps, and is withdrawn when they fail.

mod preview;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::preview::{RolloutApplication, RolloutPreview, RolloutService, RolloutSignal};
use crate::changes::{ChangeItem, missing};
use crate::configurations::{ConfigurationAttributes, ConfigurationType};
use crate::{ApiError, Json, May, Name, Nothing, Page, Paging, Span, Time, U64};

crate::endpoints! {
    /// Lists the last rollout of each configuration, the newest first. One that has ended stays for 7 days.
    ListRollouts: GET "rollouts" (RolloutsQuery, Nothing) -> Json<Page<Rollout>>;
    /// Shows the last rollout of a configuration, with what the leader sees of it now.
    ///
    /// Until it ends, its content is the gray release by IP addresses.
    GetRollout: GET "rollout" (Name, Nothing) -> Json<RolloutStatus>;
    /// Reads the content of the last rollout of a configuration, also after its withdrawal.
    ///
    /// 404 when the rollout was dismissed, or the history has dropped the content.
    GetRolloutContent: GET "rollout/content" (Name, Nothing) -> Json<RolloutContent>;
    /// Reads the attributes that the last rollout of a configuration publishes with its content.
    GetRolloutAttributes: GET "rollout/attributes" (Name, Nothing) -> Json<ConfigurationAttributes>;
    /// Checks a plan, and says how many listeners each step would reach. Changes nothing, and asks no health path.
    PreviewRollout: POST "rollout/preview" (Name, Json<RolloutPlan>) -> Json<RolloutPreview>, reads Local;
    /// Says what a start with this body would do, or why it would be refused. Changes nothing.
    ///
    /// Asks the health path if the caller may write the configuration, but never the check URL.
    CheckRollout: POST "rollout/check" (Name, Json<RolloutBody>) -> Json<RolloutPreview>, reads Local;
    /// Starts a rollout: the listeners of the first step get the content.
    ///
    /// 409 for a plan that cannot work, beside a gray release, during a bridge, and unless `baseVersion` is the present
    /// version. A repeated request gets the rollout that is open. For the present content and attributes, nothing is stored,
    /// and the response is a `promoted` rollout with the id 0.
    StartRollout: POST "rollout" (Name, Json<RolloutBody>) -> Json<Rollout>;
    /// Pauses, resumes, promotes or aborts a rollout.
    ControlRollout: PUT "rollout" (Name, Json<RolloutControl>) -> Json<Rollout>;
    /// Removes a rollout that has ended from the list.
    DismissRollout: DELETE "rollout" (Name, Nothing) -> Nothing;
}

/// Which rollouts to list.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct RolloutsQuery {
    /// The id of the namespace. Without it, all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// How a rollout proceeds. What is left out comes from the rule for the configuration, or else has its default.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RolloutPlan {
    /// How many listeners have the content at each step: rising counts such as `3`, then rising shares such as `10%`. At most
    /// 10; the default is `1`, `10%`, `50%`. A step for everybody follows the last one, and then the publication.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::short_list::required"
    )]
    pub steps: Vec<String>,
    /// How long each step is watched once its listeners have the content, from `1s` to `1d`. The default is `2m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait: Option<Span>,
    /// An HTTP path that must respond with 200 at each instance, such as `/actuator/health`. Empty for none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub health_path: Option<String>,
    /// The port of that path, if it is not that of the instance. Listeners without an instance are then asked too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub health_port: Option<u16>,
    /// A URL that must respond with 200 all the time. Readers of the configuration see it. Empty for none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_url: Option<String>,
    /// True lets a step end by its time for an application without a health signal. Otherwise it waits for a person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timed: Option<bool>,
    /// Services to watch beside those in the namespace of the configuration, as `namespace##group@@name` with the id of the
    /// namespace. At most 20, which the author may read. Those of a rule are always watched.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::short_list::required"
    )]
    pub services: Vec<String>,
}

/// A new version of a configuration, to be published in steps. Attributes that are left out stay as they are.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RolloutBody {
    /// The content. Required without `items`.
    pub content: Option<String>,
    /// The version that the author has seen; 0 for a new configuration. Required without `items`.
    pub base_version: Option<U64>,
    /// The steps and the health signals.
    #[serde(default)]
    pub plan: RolloutPlan,
    /// Why, in at most 1,000 characters.
    pub note: Option<String>,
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
    /// The files of a set, in place of the content, the base version and the attributes. The query names any of them.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::short_list::optional"
    )]
    #[cfg_attr(test, schemars(!default))]
    pub items: Option<Vec<ChangeItem>>,
}

impl RolloutBody {
    /// Rolls out these files. One has the form that earlier releases know.
    pub fn of(items: Vec<ChangeItem>) -> Self {
        match <[ChangeItem; 1]>::try_from(items) {
            Ok([one]) => RolloutBody {
                content: one.content,
                base_version: Some(one.base_version),
                kind: one.kind,
                description: one.description,
                application: one.application,
                tags: one.tags,
                ..RolloutBody::default()
            },
            Err(items) => RolloutBody {
                items: Some(items),
                ..RolloutBody::default()
            },
        }
    }

    /// The files of a request about `name`.
    ///
    /// # Errors
    /// It has both forms, or neither.
    pub fn into_items(self, name: &Name) -> Result<Vec<ChangeItem>, ApiError> {
        if self.items.is_none() && self.content.is_none() {
            return Err(missing("content"));
        }
        let one = ChangeItem {
            content: self.content,
            kind: self.kind,
            description: self.description,
            application: self.application,
            tags: self.tags,
            ..ChangeItem::default()
        };
        one.or_items(name, self.base_version, self.items)
    }
}

/// What a rollout publishes, or would have published.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct RolloutContent {
    /// The rollout.
    pub id: U64,
    /// The content.
    pub content: String,
}

/// How far the content has come in one application.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct RolloutReach {
    /// The name that its clients send.
    pub name: Option<String>,
    /// Its first services, as far as the caller may read them.
    pub services: Vec<Name>,
    /// The number of its listeners.
    pub listeners: usize,
    /// The number of listeners that were given the content.
    pub chosen: usize,
    /// Their first IP addresses; 5 at most.
    pub ips: Vec<String>,
}

/// What a person does to a rollout.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RolloutControl {
    /// The rollout that the caller has seen.
    pub id: U64,
    /// What to do.
    pub action: RolloutAction,
}

/// An act of a person.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum RolloutAction {
    /// Begins no further step. A bad sign still withdraws the content.
    Pause,
    /// Hands the content out again if it was taken back, and watches the step anew, with other listeners in the place of those
    /// that are gone or behind. After `noSignal` it begins the next step.
    Resume,
    /// Publishes the content for everybody now.
    Promote,
    /// Withdraws the content.
    Abort,
}

/// How far a rollout is.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum RolloutState {
    /// Chosen listeners, or at the last step all, have the content and are watched.
    Running,
    /// It waits for a person. With `heldBack`, all have the former content meanwhile.
    Paused,
    /// The content is published for everybody, and is watched for one more wait. Only in a rollout of version 0.2.0.
    Watching,
    /// It has ended with the publication. In a rollout of version 0.2.0, a `finding` is a bad sign that came afterwards.
    Promoted,
    /// A bad sign has ended it, and all have the former content.
    Withdrawn,
    /// A person has ended it, and all have the former content.
    Aborted,
    /// Another publication, or the removal of the configuration, has ended it.
    Superseded,
}

impl RolloutState {
    /// True while the content is a gray release.
    pub fn is_gray(self) -> bool {
        matches!(self, Self::Running | Self::Paused)
    }

    /// True when nothing more will happen.
    pub fn has_ended(self) -> bool {
        !self.is_gray() && self != Self::Watching
    }
}

/// Why a rollout waits, or has stopped.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum RolloutCause {
    /// The connection of an instance was closed.
    ConnectionClosed,
    /// An instance has stopped responding, or sending heartbeats.
    Silent,
    /// An instance has become unhealthy.
    Unhealthy,
    /// An instance has disabled itself.
    Disabled,
    /// The health path fails where it had passed.
    HealthPath,
    /// The check URL fails.
    CheckUrl,
    /// An instance has deregistered: a deployment, or a shutdown because of the content.
    Deregistered,
    /// Addresses without the content fail too, or clients have lost their node. Only in a rollout of version 0.2.0.
    Outage,
    /// A chosen listener has not fetched the content.
    Behind,
    /// A chosen listener is gone, and nothing says why.
    Absent,
    /// No listener of an application that has the content has a health signal.
    NoSignal,
    /// The journal lacks events of a part of the step.
    JournalGap,
    /// A member does not respond.
    SilentMember,
    /// The store has no leader, so the rollout can neither go on nor be withdrawn.
    NoQuorum,
    /// A bridge to Nacos runs, so the content cannot be published. Only in a rollout of version 0.2.0.
    Bridge,
    /// It has come from a backup.
    Restored,
    /// A person has asked for it.
    Operator,
    /// A listener has ended after it had fetched the content, without a deregistration.
    ListenerEnded,
    /// After a deregistration, an address has fetched the content and has not come back healthy.
    RestartFailed,
    /// A member runs a version that cannot watch listeners.
    OlderMember,
    /// A cause of a later version.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}

/// A cause with its place and time.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct RolloutFinding {
    /// The cause.
    pub cause: RolloutCause,
    /// The instance as `ip:port`, the IP address of the listener, or the member. For `operator` the person.
    pub subject: Option<String>,
    /// When it was seen.
    pub time: Time,
    /// All of that in English.
    pub message: String,
}

/// A step of a rollout.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct RolloutStep {
    /// As in the plan; `each` for a step that tries each application that has not had the content; `all` for the last step.
    pub size: String,
    /// The number of listeners that it has added. 0 for a step that is still to come, or was skipped because it would add none.
    pub added: usize,
    /// When it began; null for the same steps.
    pub began_at: Option<Time>,
}

/// A rollout.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Rollout {
    /// The configuration. Of a set: the one that the request names, or else the first one. `baseVersion` and `md5` are about it.
    #[serde(flatten)]
    pub name: Name,
    /// Tells it from other rollouts of the configuration.
    pub id: U64,
    /// How far it is.
    pub state: RolloutState,
    /// State, step and finding as one line in English.
    pub summary: String,
    /// Why it is paused or has stopped.
    pub finding: Option<RolloutFinding>,
    /// The plan with its defaults.
    pub plan: RolloutPlan,
    /// The number of the present or last step, from 1.
    pub step: usize,
    /// All steps.
    pub steps: Vec<RolloutStep>,
    /// The number of listeners that were given the content.
    pub chosen: usize,
    /// The number of listeners when the step began.
    pub listeners: usize,
    /// True while it is paused and all have the former content.
    #[serde(default)]
    pub held_back: bool,
    /// Its applications, first those that have got the content; 100 at most.
    #[serde(default)]
    pub applications: Vec<RolloutReach>,
    /// Signs and departures that were too few to count; the first 20.
    #[serde(default)]
    pub tolerated: Vec<RolloutFinding>,
    /// The number of all of those.
    #[serde(default)]
    pub tolerated_count: usize,
    /// As in the preview.
    #[serde(default)]
    pub added_keys: Vec<String>,
    /// The version that it replaces; 0 for a new configuration.
    pub base_version: U64,
    /// The MD5 of its content; empty for a removal.
    pub md5: String,
    /// Who has started it.
    pub author: Option<String>,
    /// What the author has said.
    pub note: Option<String>,
    /// When it began.
    pub started_at: Time,
    /// When its state or its step has changed last.
    pub changed_at: Time,
    /// What the caller may do with it.
    pub may: May,
    /// Of a set of several files: those that the caller may read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<RolloutFile>,
    /// The number of its files that the caller may not read; absent for none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hidden_files: Option<usize>,
}

impl Rollout {
    /// Its file with this name, if the caller may read it.
    pub fn file(&self, name: &Name) -> Option<RolloutFile> {
        let named = (self.name == *name).then(|| RolloutFile {
            name: name.clone(),
            base_version: self.base_version,
            md5: Some(self.md5.clone()),
        });
        self.files
            .iter()
            .find(|file| file.name == *name)
            .cloned()
            .or(named)
    }
}

/// One file of a set that is rolled out.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct RolloutFile {
    /// The configuration.
    #[serde(flatten)]
    pub name: Name,
    /// The version that it replaces; 0 for a new configuration.
    pub base_version: U64,
    /// The MD5 of its content. Null for a removal, which waits for the promotion.
    pub md5: Option<String>,
}

/// A rollout with its live view.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct RolloutStatus {
    /// The rollout.
    #[serde(flatten)]
    pub rollout: Rollout,
    /// What the leader sees.
    #[serde(flatten)]
    pub progress: RolloutProgress,
}

/// What the leader sees of a rollout.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct RolloutProgress {
    /// What keeps the step from ending, beside its wait.
    pub hold: Option<RolloutFinding>,
    /// The rest of the wait; null while it does not run.
    pub time_left: Option<Span>,
    /// The number of chosen listeners that have the content now.
    pub fetched: usize,
    /// The chosen addresses and connections, those with a problem first; 200 at most.
    pub addresses: Vec<RolloutAddress>,
}

/// An address, or a connection from it, that was given the content.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct RolloutAddress {
    /// The IP address.
    pub ip: String,
    /// True for one connection from an address that has several listeners.
    #[serde(default)]
    pub connection: bool,
    /// The number of its listeners. Long polls from one address cannot be told apart.
    #[serde(default)]
    pub listeners: usize,
    /// The step that has added it, from 1.
    pub step: usize,
    /// The name of its application.
    pub application: Option<String>,
    /// How it is; null while it is not watched.
    pub state: Option<RolloutAddressState>,
}

/// How a chosen address is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum RolloutAddressState {
    /// It shows a bad sign, or its health path has just failed.
    Failing,
    /// It does not listen.
    Absent,
    /// It has not fetched the content yet.
    Behind,
    /// It has the content, and no health signal.
    NoSignal,
    /// It has the content, and is healthy.
    Healthy,
}
