//! The bridge to a running Nacos.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::endpoint::{Json, NoQuery, Nothing};
use crate::names::Name;
use crate::scalars::Time;

crate::endpoints! {
    /// Says whether a bridge runs. Does not ask Nacos.
    GetBridge: GET "bridge" (NoQuery, Nothing) -> Json<BridgeState>;
    /// Checks a Nacos, and starts the bridge to it.
    ///
    /// For the Nacos of the running bridge, this replaces the nodes, the login and the namespaces.
    StartBridge: POST "bridge" (NoQuery, Json<NewBridge>) -> Json<Bridge>;
    /// Compares both sides, and says whether Nacos can be switched off.
    ///
    /// Asks every Nacos node, which takes minutes for a large one. 404 when no bridge runs.
    GetBridgeStatus: GET "bridge/status" (BridgeStatusQuery, Nothing) -> Json<BridgeStatus>;
    /// Accepts the removals and changes at Nacos that wait for an operator.
    PruneBridge: POST "bridge/prune" (NoQuery, Nothing) -> Json<BridgePruned>;
    /// Writes the state of this cluster to Nacos, or lists what that would change.
    ///
    /// This repairs a Nacos that has lost data. Without a running bridge it needs `nacos`, and starts a bridge after the writes.
    PushBridge: POST "bridge/push" (NoQuery, Json<BridgePush>) -> Json<BridgePushed>;
    /// Takes over persistent instances and the settings of services, and ends the bridge.
    ///
    /// 409 unless Nacos can be switched off.
    FinishBridge: POST "bridge/finish" (FinishBridgeQuery, Nothing) -> Json<BridgeFinished>;
}

/// Whether a bridge runs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct BridgeState {
    /// The running bridge.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bridge: Option<Bridge>,
}

/// A running bridge.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Bridge {
    /// The URL of each Nacos node.
    pub nodes: Vec<String>,
    /// The user at Nacos.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Namespaces that are bridged beside those that Nacos lists.
    pub namespaces: Vec<String>,
    /// When it was started.
    pub started_at: Time,
}

/// The Nacos to bridge to.
#[derive(Clone, PartialEq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NewBridge {
    /// The URL of one Nacos node, which names the others, or of each. At most 32.
    pub nodes: Vec<String>,
    /// An administrator of Nacos.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The password of the user. No response has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// Namespaces that have instances, but that Nacos does not list. At most 100.
    #[serde(default)]
    pub namespaces: Vec<String>,
    /// Start although configurations, persistent instances or settings here differ from those of Nacos, and replace them.
    #[serde(default)]
    pub overwrite: bool,
    /// Start although Nacos requires logins and this cluster does not. Anybody can then read and write at Nacos through it.
    #[serde(
        default,
        rename = "allowOpenAccess",
        skip_serializing_if = "std::ops::Not::not"
    )]
    pub allow_open_access: bool,
}

impl fmt::Debug for NewBridge {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NewBridge").finish_non_exhaustive()
    }
}

/// How old a status may be.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct BridgeStatusQuery {
    /// Ask Nacos now. Otherwise a status of the last 30 s will do.
    #[serde(default)]
    pub fresh: bool,
}

/// How far the move is.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct BridgeStatus {
    /// The bridge.
    pub bridge: Bridge,
    /// When Nacos was asked.
    pub checked_at: Time,
    /// True when both sides have the same instances and configurations, so that applications can move.
    pub in_sync: bool,
    /// Can Nacos be switched off? Scripts that read over HTTP, and jobs that do not run now, are not seen.
    pub verdict: BridgeVerdict,
    /// The reasons for the verdict, and warnings. At most one of each kind.
    pub findings: Vec<BridgeFinding>,
    /// The nodes of Nacos.
    pub nodes: Vec<BridgeNode>,
    /// The applications on both sides, by name.
    pub applications: Vec<BridgeApplication>,
    /// The services, by name.
    pub services: Vec<BridgeService>,
    /// Number of configurations at Nacos, unless they could not be listed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub configurations: Option<usize>,
}

/// Whether Nacos can be switched off.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum BridgeVerdict {
    /// Nothing that can be seen needs it.
    Yes,
    /// Something needs it.
    No,
    /// A node on one side has not answered.
    Unknown,
}

/// Things of one kind that an operator should know.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct BridgeFinding {
    /// The kind.
    pub kind: BridgeFindingKind,
    /// False for a warning, which does not change the verdict.
    pub blocks: bool,
    /// What is the case, in English.
    pub message: String,
    /// What to do, in English.
    pub advice: String,
    /// Number of things.
    pub count: usize,
    /// The first 100 of them.
    pub items: Vec<String>,
}

/// A kind of finding.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum BridgeFindingKind {
    /// Requests to Nacos fail.
    NacosSilent,
    /// Members of this cluster do not answer.
    MemberSilent,
    /// Nacos has more nodes than the bridge knows.
    UnknownNodes,
    /// Clients are connected to Nacos, or subscribe or listen there.
    Clients,
    /// Ephemeral instances are registered at Nacos.
    Instances,
    /// Lists of instances are not equal yet.
    ListsDiffer,
    /// One side refuses instances of the other.
    RefusedInstances,
    /// Configurations are not equal yet.
    ConfigurationsDiffer,
    /// Configurations of Nacos cannot be copied.
    RefusedConfigurations,
    /// Nacos lacks configurations or persistent instances that stay here until an operator decides.
    HeldRemovals,
    /// Nacos has other contents or values that may be older. Those here stay until an operator decides.
    HeldChanges,
    /// Gray releases are open at Nacos.
    GrayReleases,
    /// Warning: instances are disabled at Nacos, and will be enabled when they register here.
    DisabledInstances,
    /// Warning: configurations or persistent instances exist only here.
    OnlyHere,
    /// Warning: Nacos has users that cannot log in here.
    MissingUsers,
    /// Warning: settings of services or clusters differ.
    SettingsDiffer,
    /// Warning: users, passwords, roles or permissions differ.
    AccountsDiffer,
    /// Warning: Nacos requires logins, and members of this cluster do not.
    OpenAccess,
}

/// A node of Nacos.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct BridgeNode {
    /// Its URL.
    pub url: String,
    /// Its version, if it answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Why it does not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// Where the clients of an application are. Clients count by IP address.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct BridgeApplication {
    /// The name that its clients give, or else a service that their address provides. Empty if there is neither.
    pub name: String,
    /// Number of its addresses at Nacos.
    pub at_nacos: usize,
    /// Number of its addresses here.
    pub at_rollcall: usize,
    /// The first 100 addresses at Nacos.
    pub addresses: Vec<String>,
}

/// The instances of a service on both sides.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct BridgeService {
    /// The service.
    #[serde(flatten)]
    pub name: Name,
    /// Instances that are registered here.
    pub native: usize,
    /// Instances that are mirrored from Nacos.
    pub mirrored: usize,
    /// Instances that are exported to Nacos.
    pub exported: usize,
    /// Instances that one side refuses.
    pub refused: usize,
    /// True when callers on both sides get the same instances, with the same weights and metadata.
    pub equal: bool,
    /// When Nacos has last sent the list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listed_at: Option<Time>,
}

/// The removals that were confirmed.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct BridgePruned {
    /// Number of configurations that were removed here.
    pub removed: usize,
    /// Number of configurations that have got the content of Nacos.
    #[serde(default)]
    pub replaced: usize,
    /// Number of instances that were removed here, or have got the values of Nacos.
    #[serde(default)]
    pub instances: usize,
}

/// How to write the state of this cluster to Nacos.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct BridgePush {
    /// The Nacos to write to, when no bridge runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nacos: Option<NewBridge>,
    /// Make the changes. Otherwise they are only listed.
    #[serde(default)]
    pub apply: bool,
}

/// What a push changes at Nacos.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct BridgePushed {
    /// The changes.
    pub changes: Vec<BridgeChange>,
    /// Those that Nacos has refused, each with the reason. No bridge is started then.
    pub failed: Vec<String>,
    /// Differences that stay, in English: users and permissions, and what only Nacos has.
    pub not_written: Vec<String>,
    /// Instances whose registration had no effect at Nacos, and that got an override there. It hides later registrations.
    #[serde(default)]
    pub overridden: Vec<String>,
}

/// One change at Nacos.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct BridgeChange {
    /// What is done.
    pub action: BridgeChangeAction,
    /// With what, in English.
    pub item: String,
}

/// What a push does with an item at Nacos.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum BridgeChangeAction {
    /// Nacos lacks it.
    Create,
    /// Nacos has it with other values.
    Replace,
    /// Both sides had it, and it has been removed here since.
    Remove,
}

/// How to end the bridge.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct FinishBridgeQuery {
    /// End it whatever the verdict is. Callers on each side lose the providers of the other.
    #[serde(default)]
    pub force: bool,
}

/// What the end of the bridge has taken over.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct BridgeFinished {
    /// Number of persistent instances that have become native.
    pub persistent_instances: usize,
    /// The steps that have failed, and that `force` has skipped.
    pub skipped: Vec<String>,
    /// The settings, users and permissions that still differ from those of Nacos, in English.
    #[serde(default)]
    pub differences: Vec<String>,
}
