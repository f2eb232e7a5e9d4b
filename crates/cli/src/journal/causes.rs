//! The cause of the state of an instance, and the advice, in words.

use rollcall_api_types::events::{Advice, Cause, CheckFailure, ExplainedState, InstanceExplanation};
use rollcall_core::model::host;
use rollcall_core::model::host_port::join;

use super::wording::author;
use crate::naming::selection::{arguments_for, quoted};

fn node_of(instance: &InstanceExplanation) -> String {
    let node = instance.node.as_ref();
    node.map_or_else(|| "its node".into(), |node| format!("node {node}"))
}

/// A further sentence, or nothing.
fn seen_by_check(instance: &InstanceExplanation) -> String {
    match instance.check {
        Some(CheckFailure::Refused) => " It cannot connect.".into(),
        Some(CheckFailure::NoResponse) => " It gets no response.".into(),
        Some(CheckFailure::Status { status }) => format!(" It gets the status {status}."),
        Some(CheckFailure::UnknownHost) => " The host name has no address.".into(),
        Some(CheckFailure::Other) | None => String::new(),
    }
}

/// Why the instance is in its state, in whole sentences.
pub(super) fn cause(instance: &InstanceExplanation) -> String {
    use ExplainedState::{Disabled, Gone, Orphaned, Quarantined, Unhealthy, Up, Weightless};
    let (node, by) = (node_of(instance), author(instance.by.as_ref()));
    let detail = |unknown| instance.reason.as_deref().unwrap_or(unknown);
    let sentence = match (instance.state, instance.cause) {
        (_, Cause::Replaced) => {
            let successor = detail("another instance");
            return format!("Its client has replaced it by {successor}: a connection has one registration for each service.");
        }
        (_, Cause::AccountLocked | Cause::AccountRemoved | Cause::TokenExpired) => {
            let fate = match instance.cause {
                Cause::AccountLocked => "was locked",
                Cause::TokenExpired => "has expired",
                _ => "was removed",
            };
            let account = detail("an account");
            return format!("Its client had logged in as {account}, which {fate}, so {node} has closed the connection.");
        }
        (_, Cause::BeatsRefused) => return format!("Its heartbeats were refused: {}.", detail("see above")),
        (Quarantined, _) => format!("It was hidden from clients{by}."),
        (Disabled, Cause::Operator) => format!("It was disabled{by}, so clients do not get it."),
        (Disabled, Cause::Registered) => "Its own client has registered it as disabled.".into(),
        (Weightless, Cause::Operator) => format!("The weight was set{by}, so most clients send it nothing. Dubbo ignores this weight, and stops calling only after `rollcall disable`."),
        (Weightless | Unhealthy, Cause::Registered) => "Its own client has registered it so.".into(),
        (Orphaned, _) => format!("Its client was connected to {node}, which is lost."),
        (_, Cause::NodeLost) => format!("Its client was connected to {node}, which was lost, and has not registered at another node in time."),
        (_, Cause::MoveFailed) => format!("Its client has left {node} on request, and has not registered at another node in time."),
        (_, Cause::Deregistered) => format!("It was deregistered{by}, as an application does when it shuts down."),
        (_, Cause::ConnectionClosed) => format!("The connection of its client to {node} was closed without a deregistration."),
        (_, Cause::ConnectionSilent) => format!("Its client has stopped answering, so {node} has closed the connection."),
        (_, Cause::CutOff) => format!("Its client was cut off by {node}: it did not read, flooded the node or broke HTTP/2, or memory was short."),
        (_, Cause::BeatsStopped) => "Its heartbeats have stopped.".into(),
        (Up, Cause::BeatsResumed) => "Its heartbeats have come back.".into(),
        (Up, Cause::Probe) => "Its health check succeeds.".into(),
        (_, Cause::Probe) => format!("The health check from {node} fails.{}", seen_by_check(instance)),
        (_, Cause::Registered) => format!("It was registered{by} at {node}."),
        (Gone, Cause::Operator) => format!("It was removed{by}, with a command of operators."),
        (_, Cause::Operator) => format!("It was changed{by}."),
        (Gone, Cause::Mirrored) => "It was registered at Nacos, which no longer lists it: it has left, or was disabled there.".into(),
        (_, Cause::Mirrored) => "It is registered at Nacos, and the bridge shows it as Nacos does.".into(),
        (_, Cause::BridgeEnded) => "It was still registered at Nacos when the bridge ended.".into(),
        (_, Cause::Expired) => "An override has reached its end.".into(),
        (_, Cause::Repair) => "The nodes have repaired a difference between their data, as after a network partition.".into(),
        (Disabled, _) => "It is not recorded who has disabled it.".into(),
        (_, Cause::BeatsResumed | Cause::Unknown) => {
            "The cause is not recorded: it is older than the history, or it happened at a node of another release.".into()
        }
    };
    match &instance.reason {
        Some(reason) => format!("{sentence} The reason: \"{reason}\"."),
        None => sentence,
    }
}

/// What helps, as the end of a sentence; `None` for an instance that is up.
pub(super) fn advice(instance: &InstanceExplanation) -> Option<String> {
    let (ip, node) = (&instance.ip, node_of(instance));
    let (named, address) = (arguments_for(&instance.service), join(ip, instance.port));
    let subject = format!("{named} {}", quoted(&address));
    let enable = format!("if it may take traffic again, run `rollcall enable {subject}`.");
    let check_client = format!("look at the log and the settings of the application at {ip}.");
    Some(match instance.state.advice(instance.cause)? {
        Advice::Enable => enable,
        Advice::WaitOrEnable => format!("wait for the application, or {enable}"),
        Advice::ResetWeight => format!("run `rollcall weight {subject} reset`."),
        Advice::SeeOverrides => format!("see `rollcall overrides {named}`."),
        Advice::RegisterAgain => "register it again, if that was a mistake.".into(),
        Advice::StartAgain => format!("start the application at {ip} again, if it should run."),
        Advice::UseBatch => "if both should be listed, register them in one batch (`batchRegisterInstance`), or with a client each.".into(),
        Advice::CheckAccount => format!("see in `rollcall audit` who has done that. Restore the account, or give the application at {ip} another one."),
        Advice::ReplaceToken => format!("make a new token with `rollcall tokens add`, and restart the application at {ip} with it."),
        Advice::MendRefusal => "mend what the refusal names. The client then registers again by itself.".into(),
        Advice::CheckCrash => format!("check whether the process at {ip} has crashed or was killed, or a proxy has dropped the connection."),
        Advice::CheckHang => format!("check whether the process at {ip} hangs, as in a long GC pause, or its machine or network is down."),
        Advice::CheckHeartbeats => format!("check that the process at {ip} runs, and that it reaches the nodes over HTTP."),
        Advice::CheckPort if matches!(instance.check, Some(CheckFailure::Status { .. })) => check_client,
        Advice::CheckPort if host::ip_of(ip).is_none() => format!("check that the nodes can look up the name {ip}, that {address} listens, and that they can reach it."),
        Advice::CheckPort => format!("check that {address} listens, and that the nodes can reach it."),
        Advice::CheckServerList => format!("check that the application at {ip} runs, and that it has the addresses of all nodes."),
        Advice::CheckMembers => "see `rollcall members`, and check that the client knows the other nodes.".into(),
        Advice::ReadNodeLog => format!("look for \"the node ends a connection\" in the log of {node}, which has the reason."),
        Advice::CheckNacos => format!("look up {ip} in the console of Nacos, and see `rollcall bridge status`."),
        Advice::MoveClient => format!("point the `server-addr` of the application at {ip} to this cluster, and restart it."),
        Advice::Verify => format!("run `rollcall verify`, and {check_client}"),
        Advice::CheckClient | Advice::Other => check_client,
    })
}
