//! The words for problems and notes, in `status`, `members` and `store`.

use rollcall_api_types::naming::ProblemDetail::{Lost, Protected, Weightless};
use rollcall_api_types::naming::{Problem, ProblemCode, ProblemKind as Kind};

use crate::naming::selection::{arguments_for, short_name};
use crate::output::counted;
use crate::output::times::{age, exact};

const OTHER_LIST: &str = "has another member list than a peer, or cannot use the newest one";
const AWAITS_IMPORT: &str = "the cluster awaits an import, so reads of missing configurations get 503";
const BRIDGE_FAILING: &str =
    "the bridge cannot reach Nacos or log in there, so the sides drift apart and publications fail";

/// What is wrong and since when, its effect, and the next step.
pub(crate) fn sentence(problem: &Problem) -> String {
    let node = problem.node.as_deref().unwrap_or("a member");
    let message = problem.message.as_deref().unwrap_or_default();
    let (finding, advice) = match problem.code {
        ProblemCode::NamespaceDrained => (
            format!(
                "{message} is drained until {}",
                problem.until.map(exact).unwrap_or_default()
            ),
            format!(
                "Its calls go to other sites where they can. `rollcall sites drain -n {message} --undo` ends that"
            ),
        ),
        ProblemCode::ClusterSecretWellKnown => (
            format!("the {message} of {node} is a well-known sample"),
            "Anybody can join. See docs/operate/tls.md#change-the-cluster-secret".into(),
        ),
        ProblemCode::DroppedForSpace => (
            format!(
                "{node} has dropped {} MiB of {}, because most disks were short of space",
                problem.count.unwrap_or_default(),
                if message == "history" { "the history" } else { "the contents of closed proposals" }
            ),
            "Writes go on. Publish less often, or enlarge the volumes".into(),
        ),
        ProblemCode::ConfigurationMissing => (
            format!(
                "a listener has {}, which this new store has never had",
                problem.subject.as_ref().map(short_name).unwrap_or_default()
            ),
            "Queries for it get 503, so that clients keep their copies. Restore a backup, publish or remove it, or run `rollcall config complete`".into(),
        ),
        _ => (finding(problem), advice(problem)),
    };
    let since = problem.since.map(|since| format!(", for {}", age(since)));
    format!("{finding}{}. {advice}", since.unwrap_or_default())
}

fn lack_of_instances(problem: &Problem, name: &str) -> String {
    if problem.unregistered {
        let subscribers = counted(problem.count.unwrap_or_default(), "subscriber");
        format!("{name} is not registered, but has {subscribers}")
    } else if problem.detail == Some(Weightless) {
        format!("each healthy instance of {name} has the weight 0")
    } else {
        format!("{name} has no healthy instance")
    }
}

fn weakness(problem: &Problem, name: &str) -> String {
    let count = problem.count.unwrap_or_default();
    match problem.kind {
        Kind::MostInstancesLost => {
            format!("{name} has lost most of its instances, {count}, without deregistrations")
        }
        Kind::InstancesKeepEnding => {
            format!("instances of {name} have ended {count} times without a deregistration")
        }
        _ => format!("at least half of the instances of {name} are unhealthy"),
    }
}

fn refused(problem: &Problem, reason: &str) -> String {
    let applications = counted(problem.count.unwrap_or_default(), "application");
    let clients = problem.message.as_deref().unwrap_or_default();
    format!("the cluster refuses {applications} because of {reason} ({clients})")
}

fn unknown_source(source: &str, n_rules: usize) -> String {
    let rules = counted(n_rules, "fallback rule");
    format!("no site provides {source}, a source of {rules}")
}

fn denied_secrets(name: &str) -> String {
    format!(
        "listeners lack the permission for the secrets in {name}, so they get no change, and no content at their next start"
    )
}

fn borrowing_in_production(problem: &Problem, name: &str) -> String {
    let namespace = problem.subject.as_ref().map_or("", |it| &it.namespace);
    let sources = problem.message.as_deref().unwrap_or_default();
    format!("{name} in the production namespace {namespace} borrows instances from {sources}")
}

/// What is wrong.
pub(crate) fn finding(problem: &Problem) -> String {
    let node = problem.node.as_deref().unwrap_or("a member");
    let name = problem.subject.as_ref().map(short_name).unwrap_or_default();
    let message = problem.message.as_deref().unwrap_or_default();
    let aside = String::from_iter(problem.message.iter().map(|text| format!(" ({text})")));
    let until = problem.until.map(exact).unwrap_or_default();
    let count = problem.count.unwrap_or_default();
    let [items, versions, callers] = ["item", "version", "subscriber"].map(|noun| counted(count, noun));
    match problem.kind {
        Kind::Overloaded => format!("{node} is overloaded, or short of CPU"),
        Kind::Minority => format!("{node} is cut off from most members"),
        Kind::NoLeader => "the store has no leader, and takes no writes".into(),
        Kind::NodeAway => format!("{node} does not serve"),
        Kind::ClockAhead => format!("the clock of {node} is {count} s ahead"),
        Kind::ClockBehind => format!("the clock of {node} is {count} s behind"),
        Kind::LinkFailing => format!("messages between {node} and other members are lost{aside}"),
        Kind::NodeImpaired => format!("{node} is impaired, or has been within the last 30 s"),
        Kind::ReplicasDiffer | Kind::DiskSlow => message.to_owned(),
        Kind::Store if names_its_node(problem) => message.to_owned(),
        Kind::Store => format!("the store at {node} reports: {message}"),
        Kind::DiskFailing => format!("{node} cannot write to data_dir"),
        Kind::CertificateExpired => format!("the certificate of {node} for {message} has expired"),
        Kind::TlsFilesBroken => format!("{node} cannot use its TLS files for {message}"),
        Kind::UnlistedNodes => {
            format!("{node} hears from nodes that no member lists, and that its log names")
        }
        Kind::MassExpiry => format!("many clients of {node} fell silent at once"),
        Kind::RefusesClients => format!("{node} keeps refusing clients for lack of CPU or memory"),
        Kind::ProxyHeaderRefused => format!("{node} has refused a connection from {message}"),
        Kind::ProxyProtocolFailing => format!("{node} keeps refusing connections from {message}"),
        Kind::GrpcProxySuspected => format!("a proxy or an SDK seems to mix up gRPC calls to {node}{aside}"),
        Kind::GrpcProxyFailing => format!("a proxy balances single gRPC calls to {node}{aside}"),
        Kind::ProductionBorrows => borrowing_in_production(problem, &name),
        Kind::ProductionLinked => format!("the fallback rule {message} has only one end in production"),
        Kind::MemoryShort => format!("{node} is short of memory"),
        Kind::UnconfirmedLists => {
            format!("the cluster has not confirmed the lists of {node}, which lacks the data of most members")
        }
        Kind::AwaitsImport => AWAITS_IMPORT.into(),
        Kind::BridgeFailing => BRIDGE_FAILING.into(),
        Kind::BridgeIncomplete => format!("the bridge holds back or refuses {items}"),
        Kind::SiteUnreachable => format!("{node} cannot read a site{aside}"),
        Kind::SiteUnknown => unknown_source(message, count),
        Kind::WebhooksHeld => format!("restored webhooks send nothing: {message}"),
        Kind::ReadBySites => format!("another site reads {message}"),
        Kind::NoHealthyInstance => lack_of_instances(problem, &name),
        Kind::KeptList => format!("clients still get the last list of {name}"),
        Kind::PushesFailing => format!("pushes of {name} fail"),
        Kind::ListenersBehind => format!("listeners lack the current {name}"),
        Kind::RolloutPaused => format!("the rollout of {name} waits for a person"),
        Kind::SecretsDenied => denied_secrets(&name),
        Kind::SecretsRefused => format!("{name} was refused to {message} because of its secrets"),
        Kind::TokensRevoked => refused(problem, "revoked tokens"),
        Kind::TokenKeyUnknown => refused(problem, "tokens of an unknown key"),
        Kind::CredentialsRefused => refused(problem, "unusable credentials"),
        Kind::PermissionsMissing => refused(problem, "missing permissions"),
        Kind::TokenExpires => format!("the {message} is in use, and expires at {until}"),
        Kind::SecretsUndecryptable => format!("{node} lacks the encryption key for {versions} of secrets"),
        Kind::CertificateExpires => format!("the certificate of {node} for {message} expires at {until}"),
        Kind::MemoryHigh => format!("{node} uses more than 70 % of memory_limit"),
        Kind::MemberListsDiffer => format!("{node} {OTHER_LIST}"),
        Kind::LoginsDiffer => format!("{node} serves everybody, while other nodes ask for a login"),
        Kind::PeerPortOpen => format!("{node} accepts members without a cluster secret"),
        Kind::PushesOff => "pushes are switched off, so subscribers learn of changes late".into(),
        Kind::LimitReached => format!("{node} has just refused calls above the limit {message}"),
        Kind::LimitNear => format!("{node} has used 80 % or more of the limit {message}"),
        Kind::HistoryFull => format!("the history at {node} is at or near history_size"),
        Kind::DiskSpaceLow => format!("a snapshot of the store may not fit on the disk of {node}"),
        Kind::EventsLost => format!("the journal of {node} loses events"),
        Kind::AuditLogFailing => format!("{node} writes entries of the audit log to its process log"),
        Kind::OldSettingsKept => format!("{node} has returned with old operator settings"),
        Kind::WebhookFailing => format!("{node} fails to deliver events to a webhook{aside}"),
        Kind::InterfaceUnregistered => format!("{name} has {callers}, but only its application registers"),
        Kind::NodeDrained => format!("{node} is drained"),
        Kind::NodeWithoutVote => format!("{node} has no vote in the store, and stands by for one"),
        Kind::ManyUnhealthy | Kind::MostInstancesLost | Kind::InstancesKeepEnding => weakness(problem, &name),
        Kind::Other => "one that only a newer release knows".into(),
    }
}

fn way_to_a_vote(problem: &Problem) -> &'static str {
    match problem.message.as_deref() {
        Some("members") => "For a further vote, put it into the member lists of the voters",
        _ => "For a further vote, raise expected_members at a voter",
    }
}

fn advice_on_instances(problem: &Problem, subject: &str) -> String {
    let why = format!("See `rollcall why {subject}`");
    let or_dismiss = format!("{why}, or run `rollcall dismiss {subject}`");
    match problem.detail {
        _ if problem.kind == Kind::InterfaceUnregistered => {
            format!("That is enough for Dubbo 3. {or_dismiss}")
        }
        _ if problem.unregistered => or_dismiss,
        Some(Lost) => format!("The last one went without a deregistration. {or_dismiss}"),
        Some(Protected) => format!("Its protection threshold lets clients call the unhealthy ones. {why}"),
        _ => why,
    }
}

/// The effect, unless the finding says it, and the next step.
fn advice(problem: &Problem) -> String {
    let node = problem.node.as_deref().unwrap_or_default();
    let subject = problem.subject.as_ref().map(arguments_for).unwrap_or_default();
    let why = format!("See `rollcall why {subject}`");
    match problem.kind {
        Kind::Overloaded => "Its clients wait. See `rollcall clients --busiest`, or give it more CPU".into(),
        Kind::Minority => "It sends its clients to the others. See `rollcall members`".into(),
        Kind::NoLeader => "See `rollcall store`".into(),
        Kind::NodeAway => "Fewer nodes can fail now. See `rollcall members`".into(),
        Kind::ClockAhead | Kind::ClockBehind => "The other members refuse it. Set its clock".into(),
        Kind::LinkFailing => "It may refuse clients and fail writes. Check its network, MTU and load".into(),
        Kind::NodeImpaired => "Others own its services meanwhile. Check its network and its disk, and its CPU load".into(),
        Kind::ReplicasDiffer => "Until then, what a client gets depends on its node".into(),
        Kind::DiskSlow => "Relieve the disk, or move data_dir to a faster one".into(),
        Kind::Store if names_its_node(problem) => "See `rollcall store`".into(),
        Kind::Store => "See `rollcall store` there".into(),
        Kind::DiskFailing => "A restart may lose its latest data. Check the disk; its log names the file".into(),
        Kind::CertificateExpired => "They refuse new connections. Replace its files before any restart".into(),
        Kind::TlsFilesBroken => "It would not start again. See `rollcall settings` there".into(),
        Kind::UnlistedNodes => {
            "Their clients see other instances. Add them to the member lists, or stop them".into()
        }
        Kind::MassExpiry => {
            "It still lists their instances, which may be dead. Check the network to them".into()
        }
        Kind::RefusesClients => "Stop the caller that floods it, or give the nodes more".into(),
        Kind::ProxyHeaderRefused | Kind::ProxyProtocolFailing => {
            "Let exactly the trusted_proxies send PROXY headers. A balancer that keeps the addresses of clients must send none".into()
        }
        Kind::GrpcProxySuspected | Kind::GrpcProxyFailing => {
            "Clients may lack their configurations and registrations. Let the proxy or mesh pass the gRPC port on as TCP, then restart them. Without a proxy, upgrade the SDK: Python needs 2.0.3".into()
        }
        Kind::ProductionBorrows => format!("Its calls depend on that source. {why}"),
        Kind::ProductionLinked => "Mark both namespaces, or remove the rule. See `rollcall fallbacks list -A`".into(),
        Kind::MemoryShort => "New clients and registrations may be refused. See `rollcall members`".into(),
        Kind::UnconfirmedLists => {
            "They may have dead instances, and lack new ones. See `rollcall members`".into()
        }
        Kind::AwaitsImport => "Bring the data with `rollcall config import` or `rollcall restore`, and then run `rollcall config complete`. If a bridge to Nacos ran, run `rollcall bridge start` first".into(),
        Kind::BridgeFailing | Kind::BridgeIncomplete => "See `rollcall bridge status`".into(),
        Kind::SiteUnreachable => "Stale lists are only the last resort, and missing ones add nothing. See `rollcall sites list`".into(),
        Kind::SiteUnknown => "It adds nothing. Run `rollcall sites set`, or see `rollcall fallbacks list -A`".into(),
        Kind::WebhooksHeld => "If this cluster replaces the saved one, run `rollcall webhooks enable NAME`. If it is a copy, run `rollcall webhooks disable NAME`".into(),
        Kind::ReadBySites => "Its callers may use instances here without subscribing here. See `rollcall sites list`, and `rollcall status` there".into(),
        Kind::NoHealthyInstance | Kind::InterfaceUnregistered => advice_on_instances(problem, &subject),
        Kind::PushesFailing => format!("See `rollcall subscribers {subject}`"),
        Kind::ListenersBehind | Kind::SecretsDenied => format!("See `rollcall config listeners {subject}`"),
        Kind::RolloutPaused => format!("See `rollcall config rollout status {subject}`"),
        Kind::SecretsRefused => {
            "That client may run without it. Check its token with `rollcall rights`, and restart it".into()
        }
        Kind::TokensRevoked => "Restart them: most SDKs log in again only after hours".into(),
        Kind::TokenKeyUnknown => "Restart them, or add the former key to `token_keys` unless it was stolen. For the key of the cluster, use `generated,NEW`, then `NEW,generated`, and after `token_life`, `NEW`".into(),
        Kind::CredentialsRefused => "Repair the account, or restart them with valid credentials. See `rollcall audit --contains refused`".into(),
        Kind::PermissionsMissing => "See `rollcall audit --contains refused`, and `rollcall rights add`".into(),
        Kind::TokenExpires => "Give its users a new one, then remove it. See `rollcall tokens`".into(),
        Kind::SecretsUndecryptable => {
            format!("It refuses the contents that name them. See `rollcall secrets list --node {node}`")
        }
        Kind::CertificateExpires => "Replace its files; that needs no restart".into(),
        Kind::MemoryHigh => "At 75 % it refuses new clients. Give it more memory".into(),
        Kind::MemberListsDiffer => "Give all nodes the same list".into(),
        Kind::LoginsDiffer => "Set `auth` alike on all nodes".into(),
        Kind::PeerPortOpen => "Set `cluster_secret_file` on all nodes".into(),
        Kind::PushesOff => "Run `rollcall switches set pushEnabled true`".into(),
        Kind::LimitReached => "Mend the caller, or raise the limit".into(),
        Kind::LimitNear => "Remove what is unused, or raise the limit".into(),
        Kind::HistoryFull => "Beyond it, busy configurations lose entries before history_life ends. Raise it if the disk has room".into(),
        Kind::DiskSpaceLow => "A member that falls behind needs one. Enlarge that disk, or free space on it".into(),
        Kind::EventsLost => "Its timeline gets gaps. Check its disk, and see `rollcall events`".into(),
        Kind::AuditLogFailing => "Check the disk, and keep that log".into(),
        Kind::OldSettingsKept => "Check whether removed overrides or namespaces are back".into(),
        Kind::WebhookFailing => "See `rollcall webhooks`".into(),
        Kind::KeptList | Kind::ManyUnhealthy | Kind::MostInstancesLost | Kind::InstancesKeepEnding => why,
        Kind::NodeDrained => format!("It avoids gRPC clients. `rollcall drain {node} --undo` ends that"),
        Kind::NodeWithoutVote => way_to_a_vote(problem).into(),
        Kind::Other => "See `rollcall --version`".into(),
    }
}

/// True when the message is clear without knowing which node says it.
fn names_its_node(problem: &Problem) -> bool {
    let both = problem.message.as_deref().zip(problem.node.as_deref());
    both.is_some_and(|(message, node)| message.contains(node) && !message.contains("this node"))
}
