//! `rollcall disable`, `enable`, `quarantine` and `weight`: one instance, or all at one address.

use clap::{Arg, Command};
use rollcall_api_types::naming::{
    ChangeInstances, InstanceAction, InstanceChange, InstanceSelector, TouchedInstances,
};
use rollcall_api_types::{ErrorCode, Span};
use rollcall_platform::printable::Printable;
use rollcall_settings::address::join;

use super::selection::{Selection, scope_flags, short_name};
use crate::common_flags::{json, option, switch, values};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::times::exact;
use crate::output::{Output, counted};

/// Describes the commands.
pub(super) fn describe() -> [Command; 4] {
    let command = |name: &'static str, last: &str, about: &'static str| {
        let words = Arg::new("words").num_args(1..=3).hide(true);
        Command::new(name)
            .about(about)
            .override_usage(format!(
                "rollcall {name} [OPTIONS] [service] <ip or ip:port>{last}"
            ))
            .args([
                words,
                option("ip", "address", "the address, in place of the argument"),
            ])
            .args(scope_flags())
            .arg(option("cluster", "name", "only this cluster"))
            .args([
                switch("dry_run", "only list the instances that would be touched"),
                json(),
            ])
            .after_help("Without a service, it touches all instances at the address, in all namespaces.")
    };
    let for_a_while = [
        option("for", "time", "end it after this time, such as 10m").value_parser(str::parse::<Span>),
        option("reason", "text", "why, for your colleagues"),
    ];
    [
        command(
            "disable",
            "",
            "Hides instances from clients, until they are enabled or deregister",
        )
        .args(&for_a_while),
        command(
            "quarantine",
            "",
            "Hides instances from clients, however often they register again",
        )
        .args(&for_a_while),
        command("enable", "", "Shows disabled and quarantined instances again"),
        command(
            "weight",
            " <weight or reset>",
            "Overrides the weight of instances, from 0 to 10000",
        )
        .args(&for_a_while),
    ]
}

/// Runs the command with this name.
pub(crate) async fn run(call: &Invocation<'_>, name: &str) -> Result<Outcome, CommandError> {
    let mut words: Vec<String> = values(call.arguments, "words");
    let (action, weight, verb) = match name {
        "disable" => (InstanceAction::Disable, None, "disabled".into()),
        "enable" => (InstanceAction::Enable, None, "enabled".into()),
        "quarantine" => (InstanceAction::Quarantine, None, "quarantined".into()),
        _ => match words.pop().unwrap_or_default().as_str() {
            "reset" => (InstanceAction::ResetWeight, None, "reset the weight of".into()),
            text => {
                let weight = text
                    .parse::<f64>()
                    .ok()
                    .filter(|weight| (0.0..=10_000.0).contains(weight));
                let wrong =
                    || CommandError::Usage(format!("{text:?} is no weight, want 0 to 10000, or reset"));
                (
                    InstanceAction::Weight,
                    Some(weight.ok_or_else(wrong)?),
                    format!("gave the weight {text} to"),
                )
            }
        },
    };
    words.extend(call.text("ip"));
    let selection = match words.as_slice() {
        [address] => Selection::new(call, None, Some(address)),
        [service, address] => Selection::new(call, Some(service), Some(address)),
        _ => {
            return Err(CommandError::Usage(format!(
                "{name} needs an address, or a service and an address"
            )));
        }
    };
    let selector = InstanceSelector {
        services: selection.services.clone(),
        ip: selection.host(),
        port: selection.port(),
        cluster: call.text("cluster"),
    };
    let change = InstanceChange {
        action,
        weight,
        duration: call.value("for"),
        reason: call.text("reason"),
        dry_run: call.is_set("dry_run"),
        ..InstanceChange::default()
    };
    match call.connection.call::<ChangeInstances>(&selector, &change).await {
        Ok(touched) => {
            let verb = if change.dry_run { "would touch" } else { &verb };
            Ok(call.show(&touched, |touched| summary(verb, touched)).into())
        }
        Err(refusal) if refusal.code == Some(ErrorCode::NotFound) => {
            let elsewhere = selection.elsewhere(call).await;
            Err(CommandError::Failed(format!(
                "there is no instance{selection}, so nothing has changed{elsewhere}"
            )))
        }
        Err(refusal) => Err(refusal.into()),
    }
}

fn summary(verb: &str, touched: &TouchedInstances) -> Output {
    let until = touched.until.map(|until| format!(" until {}", exact(until)));
    let mut text = format!(
        "{verb} {}{}:\n",
        counted(touched.touched, "instance"),
        until.unwrap_or_default()
    );
    for key in &touched.instances {
        let (service, address) = (short_name(&key.service), join(&key.ip, key.port));
        let line = format_args!("{service} at {address} in namespace {}", key.service.namespace);
        text += &format!("  {}\n", Printable(line));
    }
    Output::Text(text)
}
