//! What needs attention. Each kind and each further code has a row in `docs/operate/recovery.md`.

#[cfg(test)]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Name, Time};

/// Something that needs attention.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct Problem {
    /// What is wrong. Unlike a `kind`, a code has only one meaning.
    pub code: ProblemCode,
    /// The code, or for a few codes the nearest kind.
    pub kind: ProblemKind,
    /// The service, or for `listenersBehind`, `rolloutPaused`, `secretsDenied` and `secretsRefused` the configuration.
    pub subject: Option<Name>,
    /// The member.
    pub node: Option<String>,
    /// Since when, if that is known.
    pub since: Option<Time>,
    /// The number of instances, subscribers, listeners, queries, applications, rules or mebibytes.
    pub count: Option<usize>,
    /// True with `noHealthyInstance` when no service of this name is registered. Then `count` is the number of
    /// subscribers that wait for it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unregistered: bool,
    /// More about `noHealthyInstance`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<ProblemDetail>,
    /// Particulars in English, as the kind describes them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// When the certificate, the token or the drain ends, for `certificateExpires`, `tokenExpires` and `namespaceDrained`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
}

impl Problem {
    /// A problem without particulars.
    pub fn new(code: impl Into<ProblemCode>) -> Self {
        let code = code.into();
        Problem {
            code,
            kind: code.kind(),
            subject: None,
            node: None,
            since: None,
            count: None,
            unregistered: false,
            detail: None,
            message: None,
            until: None,
        }
    }

    /// A problem of a member.
    pub fn at(node: &str, kind: ProblemKind) -> Self {
        Problem {
            node: Some(node.to_owned()),
            ..Problem::new(kind)
        }
    }
}

/// The name of a problem or a note. Most are named as their kind. Later versions add names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ProblemCode {
    /// A note: the namespace in `message` is drained, up to the time in `until`. Its kind is `readBySites`.
    NamespaceDrained,
    /// A note: the setting that `message` names has a well-known cluster secret. Its kind is `peerPortOpen`.
    ClusterSecretWellKnown,
    /// A listener has the configuration in `subject`, which this new store has never had. Queries for it get 503. Its kind is `awaitsImport`.
    ConfigurationMissing,
    /// A note: most disks were short of space, so the member has lately dropped `count` MiB of the data in `message`: `history`, or
    /// `proposals` for the texts of closed ones. Its kind is `diskSpaceLow`.
    DroppedForSpace,
    /// The problem is what its kind says.
    #[serde(untagged)]
    Kind(ProblemKind),
}

impl ProblemCode {
    fn kind(self) -> ProblemKind {
        match self {
            ProblemCode::NamespaceDrained => ProblemKind::ReadBySites,
            ProblemCode::ClusterSecretWellKnown => ProblemKind::PeerPortOpen,
            ProblemCode::ConfigurationMissing => ProblemKind::AwaitsImport,
            ProblemCode::DroppedForSpace => ProblemKind::DiskSpaceLow,
            ProblemCode::Kind(kind) => kind,
        }
    }
}

impl From<ProblemKind> for ProblemCode {
    fn from(kind: ProblemKind) -> Self {
        ProblemCode::Kind(kind)
    }
}

/// What is special about a service without a usable instance.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ProblemDetail {
    /// Its last instance went without a deregistration. It stays a problem for a day, or until it is dismissed.
    Lost,
    /// It has healthy instances, but each has the weight 0.
    Weightless,
    /// Its protection threshold is reached, so clients call unhealthy instances.
    Protected,
    /// A detail of a later version.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}

/// A kind of problem.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ProblemKind {
    /// The member is short of CPU: its tasks keep waiting longer than 0.2 s.
    Overloaded,
    /// The member is cut off from most others.
    Minority,
    /// The replicated store has no leader, so it takes no writes.
    NoLeader,
    /// The member does not serve, or does not respond.
    NodeAway,
    /// The clock of the member is `count` seconds ahead, so the others refuse it.
    ClockAhead,
    /// The clock of the member is `count` seconds behind, so the others refuse it.
    ClockBehind,
    /// The member runs, but messages between it and others are lost. `message` has the other end, if that may be at fault.
    LinkFailing,
    /// The member is impaired, or has been a moment ago, so others own its services.
    NodeImpaired,
    /// The member has other persistent data than another one. `message` names both and the parts, or says that the leader lacks writes.
    ReplicasDiffer,
    /// The disk of the member is so slow that elections of the replicated store may fail.
    DiskSlow,
    /// The replicated store has the problem in `message` with the member.
    Store,
    /// The member cannot write to `data_dir`.
    DiskFailing,
    /// A certificate of the member has ended. `message` is `clients` or `members`.
    CertificateExpired,
    /// The member cannot use its TLS files, and would not start again. `message` is `clients` or `members`.
    TlsFilesBroken,
    /// The member hears from nodes that have the cluster secret, and that no member lists.
    UnlistedNodes,
    /// Many clients of the member fell silent at once, and it still lists their instances.
    MassExpiry,
    /// The member keeps refusing clients for lack of CPU or memory.
    RefusesClients,
    /// The member keeps refusing connections of a trusted proxy, or of several addresses, because of their PROXY headers.
    /// `message` has the latest address and reason.
    ProxyProtocolFailing,
    /// A trusted proxy, or several addresses, keep sharing or splitting gRPC connections. `message` has the latest address and sign.
    GrpcProxyFailing,
    /// The member is short of memory.
    MemoryShort,
    /// The member lacks the data of a majority, so its lists may have dead instances, and lack new ones.
    UnconfirmedLists,
    /// With `awaits_import`, the import is not declared complete. Reads of missing configurations get 503.
    AwaitsImport,
    /// The bridge cannot reach Nacos, or Nacos refuses its login. Configurations cannot be published.
    BridgeFailing,
    /// The bridge holds back or refuses removals or changes, and an operator must decide. `count` is their number.
    BridgeIncomplete,
    /// The member has got no current lists of a namespace of a site for 15 s, which need not be its fault. `message` has the source, its state
    /// and the last error.
    SiteUnreachable,
    /// `count` fallback rules have the remote source in `message`, which no site provides. It adds nothing.
    SiteUnknown,
    /// A restore has left the webhooks in `message` disabled, and no administrator has decided about them.
    WebhooksHeld,
    /// `count` applications have used revoked tokens for a minute or more. `message` has the user and the addresses.
    TokensRevoked,
    /// No instance of the service is healthy, visible and of a weight above 0, although it has instances or subscribers,
    /// or has lost its last instance.
    NoHealthyInstance,
    /// Clients still get the last list of the service, because of a guard.
    KeptList,
    /// Subscribers of the service do not acknowledge pushes.
    PushesFailing,
    /// Listeners lack the current content of the configuration.
    ListenersBehind,
    /// The rollout of the configuration has paused by itself, and waits for a person.
    RolloutPaused,
    /// Listeners lack the permission for the secrets in the configuration. They get no change, and no content at their next start.
    SecretsDenied,
    /// Queries for the configuration were refused because of its secrets, the last one within 15 minutes. `message` has the
    /// address and the login of the caller, which may run without the configuration.
    SecretsRefused,
    /// The member lacks the key of `count` versions of secrets, and refuses the contents that name them.
    SecretsUndecryptable,
    /// A note: `count` applications keep sending tokens that no key of the cluster has signed. `message` has the addresses.
    TokenKeyUnknown,
    /// A note: `count` applications keep being refused for their credentials. `message` has the reason and the addresses.
    CredentialsRefused,
    /// A note: `count` applications keep being refused for a missing permission. `message` has the account and the addresses.
    PermissionsMissing,
    /// A note: callers of the service, which is in a production namespace, get instances of the sources in `message`.
    ProductionBorrows,
    /// A note: the fallback rule in `message` links a production namespace with an unmarked one.
    ProductionLinked,
    /// A note: another site has polled this cluster within ten minutes. `message` has the namespaces, the account and the addresses.
    ///
    /// It is also the kind of the code `namespaceDrained`.
    ReadBySites,
    /// A note: the member has refused a connection because of its PROXY header. `message` has the address and the reason.
    ProxyHeaderRefused,
    /// A note: a proxy seems to share or split gRPC connections to the member. `message` has the address and the sign.
    GrpcProxySuspected,
    /// A note: a certificate of the member ends within 14 days. `message` is `clients` or `members`.
    CertificateExpires,
    /// A note: the machine token in `message` is in use, and ends within 14 days.
    TokenExpires,
    /// A note: the member uses more than 70 % of `memory_limit`.
    MemoryHigh,
    /// A note: the member has another member list than a peer, or cannot use the newest one.
    MemberListsDiffer,
    /// A note: the member serves everybody, while others ask for a login.
    LoginsDiffer,
    /// A note: the member accepts members without a cluster secret.
    ///
    /// It is also the kind of the code `clusterSecretWellKnown`.
    PeerPortOpen,
    /// A note: the switch `pushEnabled` is off.
    PushesOff,
    /// A note: the member has refused calls above the limit in `message` in the last minute.
    LimitReached,
    /// A note: 80 % of the limit in `message` are used.
    LimitNear,
    /// A note: the history has 80 % of `history_size`, at which size removes entries before their age does.
    HistoryFull,
    /// A note: a snapshot of the replicated store may not fit on the disk of the member.
    DiskSpaceLow,
    /// A note: the journal of the member has dropped events, or failed to write them, in the last minute.
    EventsLost,
    /// A note: entries of the audit log of the member went to its process log in the last minute.
    AuditLogFailing,
    /// A note: the member has returned after seven days or more with its operator settings, so removed ones may be back.
    OldSettingsKept,
    /// A note: the member, which leads, fails to deliver to a webhook.
    WebhookFailing,
    /// A note: nobody registers the Dubbo interface under this name, but it is mapped to an application.
    InterfaceUnregistered,
    /// A note: the member is drained, so it sends its clients to the others.
    NodeDrained,
    /// A note: the member has all data of the store, and no vote. `message` is what would give it one: `expected_members` or `members`.
    NodeWithoutVote,
    /// A note: `count` instances of the service are unhealthy, which is at least as many as are healthy.
    ManyUnhealthy,
    /// A note: within 15 minutes, the service has lost `count` instances without a deregistration, and has fewer left.
    MostInstancesLost,
    /// A note: within 15 minutes, instances of the service have ended `count` times without a deregistration, and returned.
    InstancesKeepEnding,
    /// A kind of a later version.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}

impl ProblemKind {
    /// True for an advance warning or advice.
    pub fn is_note(self) -> bool {
        matches!(
            self,
            Self::CertificateExpires
                | Self::TokenExpires
                | Self::TokenKeyUnknown
                | Self::CredentialsRefused
                | Self::PermissionsMissing
                | Self::ProductionBorrows
                | Self::ProductionLinked
                | Self::ReadBySites
                | Self::ProxyHeaderRefused
                | Self::GrpcProxySuspected
                | Self::MemoryHigh
                | Self::MemberListsDiffer
                | Self::LoginsDiffer
                | Self::PeerPortOpen
                | Self::PushesOff
                | Self::LimitReached
                | Self::LimitNear
                | Self::HistoryFull
                | Self::DiskSpaceLow
                | Self::EventsLost
                | Self::AuditLogFailing
                | Self::OldSettingsKept
                | Self::WebhookFailing
                | Self::InterfaceUnregistered
                | Self::NodeDrained
                | Self::NodeWithoutVote
                | Self::ManyUnhealthy
                | Self::MostInstancesLost
                | Self::InstancesKeepEnding
        )
    }
}
